// SPDX-License-Identifier: Apache-2.0
//
// CREATE DATABASE ... TEMPLATE. Oids are unique across databases, so each copied object gets a new
// one and every reference to it is renumbered. One thread.
#ifndef DBASPOT_COMMANDS_TEMPLATE_TEMPLATE_H
#define DBASPOT_COMMANDS_TEMPLATE_TEMPLATE_H

#include "base/map.h"
#include "commands/ddl_int.h"

typedef struct Renumbering {
    Scope *scope;
    const Catalog *catalog; /* sees all databases */
    U64Map *oids;           /* by the number from which an oid is derived */
    Oid database;
    U64Map *large_objects; /* those whose number is also an object's; they keep it */
} Renumbering;

/* The number from which the oid of an object, or of one of its types, is derived. */
Oid renumbering_number_of(Oid oid);
void renumbering_add(Renumbering *r, Oid old, Oid number);
/* Whether its values are or contain those of the type oid or of a reg* type. */
bool renumbering_names_objects(const Catalog *catalog, Oid type);
/* Whether renumber_value can change its values. */
bool renumbering_affects(const Catalog *catalog, Oid type);
/* Turns a value of the source into one of `type` in the copy. REQUIRES: the catalog has both. */
Status renumber_value(Ctx *ctx, Scope *scope, const Renumbering *r, SqlType type, Datum *value);
/* Changes the object's oid and references in place. REQUIRES: it is the caller's own deep copy. */
void renumber_object(const Renumbering *r, Object *object);

/* Copies the objects and rows of `source`. *copied is false for a built-in template to which
 * nothing was added. */
Status ddl_copy_database(Ddl *d, const Object *source, const Object *target, bool *copied);
/* Gives the rows of `from` to `filter`, which passes them on to `copy`, the ddl_copy_sink of a
 * table in another database. The catalog then sees all databases. */
Status ddl_copy_rows(Ddl *d, const Table *from, const ExecSink *filter, const ExecSink *copy);

#endif
