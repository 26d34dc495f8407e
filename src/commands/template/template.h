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
    U64Map *oids; /* by the number from which an oid is derived */
    Oid database;
} Renumbering;

void renumbering_add(Renumbering *r, Oid old, Oid number);
/* Changes the object's oid and references in place. REQUIRES: it is the caller's own deep copy. */
void renumber_object(const Renumbering *r, Object *object);

/* Copies the objects and rows of `source`. *copied is false for a built-in template to which
 * nothing was added. */
Status ddl_copy_database(Ddl *d, const Object *source, const Object *target, bool *copied);
/* Inserts `values` over the rows of `from` into `to`, a table of another database, without index
 * entries. The catalog then sees all databases. */
Status ddl_copy_rows(Ddl *d, const Table *from, const Table *to, AstNode **values);

#endif
