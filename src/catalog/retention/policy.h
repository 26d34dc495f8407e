// SPDX-License-Identifier: Apache-2.0
//
// Retention policies and legal holds. A policy is the table options expire_column and expire_after.
// A hold is a row trigger on the built-in function dbaspot_legal_hold. Any thread.
#ifndef DBASPOT_CATALOG_RETENTION_POLICY_H
#define DBASPOT_CATALOG_RETENTION_POLICY_H

#include "catalog/routine/shape.h"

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

/* The triggers that hold the table's rows: its own, and its inherited ones. A partition's own
   include copies of its ancestors'. */
ClassObjects retention_holds(const Catalog *catalog, Scope *scope, Oid table);
/* The holds of the tables that it INHERITS from, at any depth. It has no copies of them. */
ClassObjects retention_inherited_holds(const Catalog *catalog, Scope *scope, Oid table);
/* A row of the hold's table or of a descendant, as a row of the former. */
const Datum *retention_held_row(const Catalog *catalog, Scope *scope, const Trigger *hold,
                                const RowShape *shape, const Datum *row);
/* Whether the hold forbids updates of this column of its table or of a descendant. */
bool retention_holds_column(const Catalog *catalog, const Trigger *hold, Str column);

/* A dump creates triggers, holds among them, and foreign keys after it has loaded the rows. So that
   no row expires in between, pg_class shows their number as this option, and a table that is
   created with it expires nothing until it has as many again. */
#define RETENTION_AWAITS "expire_awaits"

/* The table's triggers and inherited holds, and the foreign keys that refer to it or to an
 * ancestor. */
uint32_t retention_guards(const Catalog *catalog, Scope *scope, const Table *table);
/* The stored value of RETENTION_AWAITS; 0 if there is none. */
uint32_t retention_awaited(const Table *table);
/* The table's options as pg_class shows them. */
Str retention_shown_options(const Catalog *catalog, Scope *scope, const Table *table);

#endif
