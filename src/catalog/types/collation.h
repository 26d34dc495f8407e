// SPDX-License-Identifier: Apache-2.0
//
// Collations: the built-in ones, with one for each ICU locale, and those of CREATE COLLATION. They
// decide order and case; a nondeterministic one also decides equality. Any thread.
#ifndef DBASPOT_CATALOG_TYPES_COLLATION_H
#define DBASPOT_CATALOG_TYPES_COLLATION_H

#include "catalog/class/class.h"

#define OID_COLLATION_DEFAULT      100
#define OID_COLLATION_C            950
#define OID_COLLATION_POSIX        951
#define OID_COLLATION_UCS_BASIC    962
/* The function that marks an explicit COLLATE in bound expressions. */
#define COLLATE_FUNC_OID           9250
/* The other functions of func/scalar/collation.def. */
#define COLLATION_KEY_FUNC_OID     14100
#define COLLATION_VALUE_FUNC_OID   14101
#define COLLATION_LOWER_FUNC_OID   14102
#define COLLATION_UPPER_FUNC_OID   14103
#define COLLATION_INITCAP_FUNC_OID 14450
#define COLLATION_FOLD_FUNC_OID    15741

typedef struct Collation {
    ClassObject head;
    Str locale; /* ICU's, maybe after LOCALE_NONDETERMINISTIC; empty: byte order */
} Collation;

/* NULL if there is none. */
const Collation *catalog_collation(const Catalog *catalog, Oid oid);
const Collation *catalog_find_collation(const Catalog *catalog, Scope *scope, Oid schema, Str name);
/* The built-in ICU collation for a name of libc's, such as en_US.UTF-8; NULL if there is none. */
const Collation *collation_of_libc_name(Scope *scope, Str name);
/* ICU's locale; empty for byte order. 0 and the collation "default" stand for the database's. */
Str catalog_collation_locale(const Catalog *catalog, Oid collation);

bool catalog_is_nondeterministic(const Catalog *catalog, Oid collation);
/* Set on a user's collation whose LC_CTYPE is "C" or "POSIX". */
#define PROPERTY_ASCII_CTYPE "ascii_ctype"
/* Whether only ASCII characters have cases and classes under it. 0 and "default" as above. */
bool catalog_collation_is_ascii(const Catalog *catalog, Oid collation);

typedef struct DatabaseLocale {
    Str collate, ctype; /* libc's names */
    Str icu;            /* of the default collation; empty: byte order */
} DatabaseLocale;

/* NULL: that of a database without locale options. */
DatabaseLocale database_locale(const Object *database);

/* True if a column of the index is ordered by an ICU collation. */
bool index_is_collated(const Index *index);
/* True if its entries do not hold the values of a column, but only what makes them equal. */
bool index_is_nondeterministic(const Index *index);
/* False if another version of ICU wrote its entries: it can be neither searched nor maintained. */
bool index_order_is_current(const Index *index);
/* 55000 unless index_order_is_current. */
Status index_check_order(Ctx *ctx, const Index *index);

#endif
