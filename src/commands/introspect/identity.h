// SPDX-License-Identifier: Apache-2.0
//
// Between an object's address (its catalog, oid and column) and its names, as pg_identify_object
// and pg_get_object_address have them. Both read the system catalogs' rows, so they know exactly
// the objects that those list. The session's thread.
#ifndef DBASPOT_COMMANDS_INTROSPECT_IDENTITY_H
#define DBASPOT_COMMANDS_INTROSPECT_IDENTITY_H

#include "commands/introspect/catalog_rows.h"
#include "sql/sql.h"

typedef ARRAY(Str) NameList;

typedef struct ObjectAddress {
    Oid class, oid;
    int32_t column;
} ObjectAddress;

typedef struct Identity {
    const char *kind; /* NULL: there is no such object */
    Str schema;       /* not quoted; its ptr is NULL if there is none */
    Str name;         /* likewise; a routine or a part of another object has none */
    Str text;
    NameList names, args;
} Identity;

typedef struct Identifier {
    Ctx *ctx;
    Scope *scope; /* of the results */
    const BindEnv *env;
    CatalogReader *reader;
} Identifier;

Str identity_quote(Scope *scope, Str name);
/* With its schema, unless the standard names it. */
Str identity_of_type(Scope *scope, const BindEnv *env, Oid type);
Status identity_of_object(const Identifier *self, ObjectAddress address, Identity *out);
/* The object with the kind, names and arguments of `wanted`. out->class is 0 if there is none. */
Status identity_find(const Identifier *self, const Identity *wanted, ObjectAddress *out);

#endif
