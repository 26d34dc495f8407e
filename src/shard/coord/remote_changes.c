// SPDX-License-Identifier: Apache-2.0
//
// The keys of a sharded relation that were written between two snapshots, one shard after another.
// See remote_txn.h.
#include "shard/coord/remote_txn.h"

static Status lock_map(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap **out)
{
    Status st = remote_enter(ctx, self);

    if (st == OK)
        st = maps_lock(ctx, self, relation, out);
    return remote_leave(self, st == OK && !*out ? remote_table_unreachable(ctx) : st);
}

static Status list_shard(Ctx *ctx, const RemoteRead *request, const Shard *shard, Timestamp since,
                         ChangedKeys each, void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(request->scope, "changed keys");
    SetCall *call =
        set_call_new(scope, snapshot_remote(request->snapshot)->coordinator, shard->set);
    Str *keys = scope_new_array(scope, Str, BATCH_ROWS_MAX);
    ByteReader *reply = &call->call.reply;

    for (Str from = STR(""); from.ptr;) {
        StrBuf *body = set_call_begin(call, CALL_CHANGES,
                                      (SetHeader){.read_ts = request->snapshot->cluster_ts});
        uint32_t count = 0;

        bytes_put_u32(body, shard->piece);
        bytes_put_u64(body, since);
        bytes_put_str(body, from);
        TRY(set_call_run(ctx, call));
        bytes_take_u64(reply);
        bool has_more = reply->rest.len >= CALL_BYTES_TARGET;
        while (reply->rest.len) {
            for (count = 0; reply->rest.len && count < BATCH_ROWS_MAX; count++)
                keys[count] = bytes_take_str(reply);
            TRY(call_check(ctx, reply));
            TRY(ctx_check_cancel(ctx));
            TRY(each(arg, keys, count));
        }
        /* The least greater key ends in a zero byte. */
        from = has_more ? str_make(str_to_c(scope, keys[count - 1]), keys[count - 1].len + 1)
                        : (Str){0};
    }
done:
    scope_close(scope);
    return st;
}

Status remote_changes(Ctx *ctx, const RemoteRead *request, Timestamp since, ChangedKeys each,
                      void *arg)
{
    const ShardMap *map = NULL;
    Status st = lock_map(ctx, snapshot_remote(request->snapshot), request->relation, &map);

    for (uint32_t i = 0; st == OK && map && i < map->count; i++)
        st = list_shard(ctx, request, &map->shards[i], since, each, arg);
    return st;
}
