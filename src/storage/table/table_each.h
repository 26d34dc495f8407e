// SPDX-License-Identifier: Apache-2.0
//
// Look-ups of several keys that give the rows' bytes, as index entries need. A sharded relation is
// asked for all keys in one round of calls. Any thread.
#ifndef DBASPOT_STORAGE_TABLE_TABLE_EACH_H
#define DBASPOT_STORAGE_TABLE_TABLE_EACH_H

#include "storage/table/table.h"

/* As table_get for each of the keys: rows[i] is valid if found[i]. */
Status table_get_each(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                      const Str *keys, uint32_t count, Str *rows, bool *found);

#endif
