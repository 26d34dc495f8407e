// SPDX-License-Identifier: Apache-2.0
//
// A local relation gains nothing from a batch, so its keys are looked up in turn. See
// table_each.h.
#include "storage/table/table_each.h"

#include "storage/sharded/remote_table.h"

Status table_get_each(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                      const Str *keys, uint32_t count, Str *rows, bool *found)
{
    Status st = OK;

    if (relation_is_sharded(relation) && count > 0) {
        RemoteRead request = {.scope = scope,
                              .snapshot = snapshot,
                              .relation = relation,
                              .keys = keys,
                              .keys_count = count};

        return remote_table_get(ctx, &request, rows, found);
    }
    for (uint32_t i = 0; i < count && st == OK; i++)
        st = table_get(ctx, scope, snapshot, relation, keys[i], &rows[i], &found[i]);
    return st;
}
