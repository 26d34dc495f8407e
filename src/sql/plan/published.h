// SPDX-License-Identifier: Apache-2.0
//
// What a modification writes to the change journal: the entries' shape, and the publications' row
// filters. Part of a ModifyPlan.
#ifndef DBASPOT_SQL_PLAN_PUBLISHED_H
#define DBASPOT_SQL_PLAN_PUBLISHED_H

#include "catalog/stream/change_entry.h"
#include "sql/plan/expr.h"

typedef struct Published {
    PublishedIn memberships;
    const Table *versioned; /* NULL unless it is a multi-writer table */
    uint8_t kinds;          /* ChangeKind, of any publication */
    uint8_t checked_kinds;  /* of those that need a replica identity */
    Str shape;
    const bool *is_identity; /* by column */
    bool has_identity, is_full;
    ExprList filters; /* over the table's columns, in the shape's order */
    /* Published kinds for which a filter or a column list does not fit the replica identity. */
    uint8_t bad_filter_kinds, bad_list_kinds;
} Published;

/* Without its filters. NULL if the writes are neither published nor versioned. */
Published *published_new(const Catalog *catalog, Scope *scope, const Table *table);

#endif
