// SPDX-License-Identifier: Apache-2.0
//
// Retention policies and legal holds. A policy is the table options expire_column and expire_after.
// A hold is a row trigger on the built-in function dbaspot_legal_hold. Any thread.
#ifndef DBASPOT_CATALOG_RETENTION_POLICY_H
#define DBASPOT_CATALOG_RETENTION_POLICY_H

#include "catalog/routine/routine.h"

#define OID_FUNCTION_LEGAL_HOLD 9610u

typedef struct RetentionPolicy {
    const Column *column; /* NULL: there is no policy */
    Str after;            /* an interval */
} RetentionPolicy;

/* The table's own. */
RetentionPolicy retention_policy(const Table *table);
/* That, or for a partition without one its nearest ancestor's. */
RetentionPolicy retention_policy_in_force(const Catalog *catalog, Scope *scope, const Table *table);

static inline bool object_is_legal_hold(const Object *object)
{
    return object->kind == OBJECT_TRIGGER &&
           ((const Trigger *)object)->function == OID_FUNCTION_LEGAL_HOLD;
}

/* Triggers; a partition has copies of its ancestors'. */
ClassObjects retention_holds(const Catalog *catalog, Scope *scope, Oid table);

#endif
