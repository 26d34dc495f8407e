// SPDX-License-Identifier: Apache-2.0
//
// NOT NULL as a constraint with a name, as in PostgreSQL 18. A valid one is Column.not_null; its
// name is derived unless it is stored. One that is NOT VALID is a check with not_null_attnum, so
// nothing relies on it. Any thread.
#ifndef DBASPOT_CATALOG_CONSTRAINT_NOT_NULL_H
#define DBASPOT_CATALOG_CONSTRAINT_NOT_NULL_H

#include "catalog/catalog.h"

/* The check that stands for the column's NOT NULL … NOT VALID; NULL if there is none. */
const CheckConstraint *not_null_pending(const Table *table, const Column *column);
/* The column of such a check; NULL for any other check. */
const Column *not_null_column(const Table *table, const CheckConstraint *check);
/* The stored name, else table_column_not_null, shortened and numbered as needed. */
Str not_null_name(Scope *scope, const Table *table, const Column *column);
/* The column whose constraint has the name, valid or not; NULL if there is none. Derived names
   count only under postgres_version = 18. */
const Column *not_null_find(const Catalog *catalog, Scope *scope, const Table *table, Str name);
/* The mark says that the table declares the constraint itself, even if a parent has it too. */
bool not_null_is_marked_own(Scope *scope, const Table *table, const Column *column);
void not_null_mark_own(Scope *scope, Object *table, const Column *column, bool is_own);

/* A valid constraint has no oid of its own. This one is made of its table's and its column's. */
Oid not_null_oid(Oid table, const Column *column);
const Column *not_null_by_oid(const Catalog *catalog, Oid oid);
/* The columns of a foreign table or other view, as those of a table. */
Table not_null_holder(const Object *view);

/* A domain's NOT NULL has a name, a comment and an oid too, which only version 18 shows. */
#define PROPERTY_NOT_NULL_NAME    "not_null_name"
#define PROPERTY_NOT_NULL_COMMENT "not_null_comment"
Str domain_not_null_name(Scope *scope, const UserType *domain);
Str domain_not_null_comment(const UserType *domain);
Oid domain_not_null_oid(const UserType *domain);
const UserType *domain_by_not_null(const Catalog *catalog, Oid oid);

#endif
