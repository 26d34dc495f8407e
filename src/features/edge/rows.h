// SPDX-License-Identifier: Apache-2.0
//
// The visible rows of a multi-writer table, which follow its records through nested statements
// with the session's privileges. Errors go to the session's Ctx. The session's thread.
#ifndef DBASPOT_EDGE_ROWS_H
#define DBASPOT_EDGE_ROWS_H

#include "catalog/sync/versions.h"
#include "session/nested/nested.h"
#include "sync/site.h"

typedef enum SyncedQuery {
    SYNCED_INSERT,
    SYNCED_UPDATE,
    SYNCED_DELETE,
    SYNCED_SELECT,
    SYNCED_RESOLVE,
    SYNCED_FILTER
} SyncedQuery;

typedef struct SyncedTable {
    Arguments filter_arguments;
    Session *session;
    Scope *scope, *scratch;
    const SyncTable *selection;
    const Table *table;
    const Versions *versions;
    Str function;
    bool has_triggers, has_policies, is_edge;
    bool skips_triggers; /* some do not fire for synced rows */
    uint32_t privileges;
    NestedQuery queries[SYNCED_FILTER + 1];
    /* The last statement that gave defaults, and the columns that got them. */
    NestedQuery *filling;
    SyncedQuery filling_kind;
    bool *filled;
} SyncedTable;

/* Locks the table, which the role must be able to read. */
Status synced_table_open(Session *session, const SyncStore *store, const SyncTable *selection,
                         SyncedTable *out);
/* Only a role that could replace the triggers may write past them. */
Status synced_table_check_triggers(const SyncedTable *self);
/* A row of NULLs with that key. */
Status synced_table_parse_key(const SyncedTable *self, Str key, Datum **out);
Status synced_table_passes(SyncedTable *self, Str key, bool *out);
/* Whether the role sees a row with that key. */
Status synced_table_shows(SyncedTable *self, Str key, bool *out);
Status synced_table_apply(SyncedTable *self, const SyncChange *change);

#endif
