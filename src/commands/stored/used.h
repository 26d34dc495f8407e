// SPDX-License-Identifier: Apache-2.0
//
// Keeps the objects that a new definition uses from being dropped before it commits. A DROP finds
// dependents by looking, and cannot see those of open transactions. One thread.
#ifndef DBASPOT_COMMANDS_STORED_USED_H
#define DBASPOT_COMMANDS_STORED_USED_H

#include "catalog/class/class.h"
#include "commands/ddl_int.h"

/* See txn/meaning_lock.h. Afterwards the catalog is the newest. */
Status ddl_lock_meaning(Ddl *d, Oid oid, bool changes_it);
/* Before looking for the users of a row type whose attributes change. */
Status ddl_lock_attributes(Ddl *d, Oid row_type);
/* Locks what `after` uses and `before`, which may be NULL, did not. STATUS_RETRY if one of those
   has gone since the statement looked. */
Status ddl_hold_used(Ddl *d, const Object *before, const Object *after);
/* Whether it is a routine, operator or cast with one of the extension's types. */
bool ddl_signature_uses(Ddl *d, const ClassObject *object, const Object *extension);

#endif
