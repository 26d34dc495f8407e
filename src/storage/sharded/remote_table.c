// SPDX-License-Identifier: Apache-2.0
//
// Rows of sharded relations arrive encoded and are decoded here, so data nodes need no schema to
// serve them. See remote_table.h.
#include "storage/sharded/remote_table.h"

struct RemoteTableScan {
    RemoteScan *rows;
    Scope *batch;
    RowCodec *early, *rest; /* `rest` NULL: all columns are early */
    bool with_key;
    Str *keys, *values;
};

Status remote_table_unreachable(Ctx *ctx)
{
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "the rows of a sharded table are only available in its cluster");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status remote_table_get(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found)
{
    const Snapshot *snapshot = request->snapshot;

    if (!snapshot->remote)
        return remote_table_unreachable(ctx);
    for (uint32_t i = 0; snapshot->observer && i < request->keys_count; i++)
        snapshot->observer->note(snapshot->observer, request->relation, NULL, &request->keys[i]);
    return snapshot->remote->ops->get(ctx, request, rows, found);
}

Status remote_table_get_many(Ctx *ctx, const RemoteRead *request, const RowCodec *codec,
                             bool *found, Batch *out)
{
    Status st = OK;
    Str *rows = scope_new_array(request->scope, Str, request->keys_count + 1);
    uint32_t count = 0;

    TRY(remote_table_get(ctx, request, rows, found));
    for (uint32_t i = 0; i < request->keys_count; i++) {
        rows[count] = rows[i];
        count += found[i];
    }
    TRY(row_decode(ctx, request->scope, codec, rows, count, out));
done:
    return st;
}

Status remote_table_split(Ctx *ctx, const RemoteRead *request, uint32_t parts_max, KeyRange **out,
                          uint32_t *count)
{
    if (!request->snapshot->remote)
        return remote_table_unreachable(ctx);
    return request->snapshot->remote->ops->split(ctx, request, parts_max, out, count);
}

Status remote_table_raw_scan(Ctx *ctx, const RemoteRead *request, RemoteScan **out)
{
    const Snapshot *snapshot = request->snapshot;

    if (!snapshot->remote)
        return remote_table_unreachable(ctx);
    if (snapshot->observer)
        snapshot->observer->note(snapshot->observer, request->relation, &request->range, NULL);
    return snapshot->remote->ops->scan(ctx, request, out);
}

Status remote_table_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot,
                              const ScanSpec *spec, RemoteTableScan **out)
{
    RemoteTableScan *scan = *out = scope_new(scope, RemoteTableScan);
    uint32_t early = spec->early_count ? spec->early_count : spec->columns_count;
    RemoteRead request = {.scope = scope,
                          .snapshot = snapshot,
                          .relation = spec->relation->id,
                          .range = spec->range,
                          .descending = spec->descending};

    scan->batch = scope_open(scope, "remote batch");
    scan->with_key = spec->with_key;
    scan->early = row_codec_new(scope, spec->relation, spec->columns, early);
    if (spec->early_count)
        scan->rest = row_codec_new(scope, spec->relation, spec->columns + early,
                                   spec->columns_count - early);
    return remote_table_raw_scan(ctx, &request, &scan->rows);
}

static void add_keys(Scope *scope, const Str *keys, Batch *batch)
{
    Vector *columns = scope_new_array(scope, Vector, batch->columns_count + 1);
    Vector *added = &columns[batch->columns_count];

    for (uint32_t i = 0; i < batch->columns_count; i++)
        columns[i] = batch->columns[i];
    vector_init_flat(added, scope, sql_type(OID_BYTEA), batch->rows_count);
    for (uint32_t i = 0; i < batch->rows_count; i++)
        vector_flat(added, StrView)[i] = strview_make(keys[i].ptr, keys[i].len);
    batch->columns = columns;
    batch->columns_count++;
}

Status remote_table_scan_next(Ctx *ctx, RemoteTableScan *scan, uint32_t rows_max, Batch *out)
{
    Status st = OK;
    uint32_t count;

    scope_reset(scan->batch);
    scan->keys = scope_new_array(scan->batch, Str, rows_max);
    scan->values = scope_new_array(scan->batch, Str, rows_max);
    TRY(scan->rows->next(ctx, scan->rows, scan->keys, scan->values, rows_max, &count));
    TRY(row_decode(ctx, scan->batch, scan->early, scan->values, count, out));
    if (scan->with_key && !scan->rest)
        add_keys(scan->batch, scan->keys, out);
done:
    return st;
}

Status remote_table_scan_rest(Ctx *ctx, RemoteTableScan *scan, const uint32_t *rows, uint32_t count,
                              Batch *out)
{
    Status st = OK;
    Str *keys = scope_new_array(scan->batch, Str, count + 1);
    Str *values = scope_new_array(scan->batch, Str, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        keys[i] = scan->keys[rows ? rows[i] : i];
        values[i] = scan->values[rows ? rows[i] : i];
    }
    TRY(row_decode(ctx, scan->batch, scan->rest, values, count, out));
    if (scan->with_key)
        add_keys(scan->batch, keys, out);
done:
    return st;
}

bool table_is_rewritten(const Snapshot *snapshot, const WriteSet *writes, RelationId relation,
                        Str key)
{
    Str now = {0}, before = {0};
    WriteFound found = writes ? writeset_get(writes, relation, key, &now) : WRITE_ABSENT;
    WriteFound seen = snapshot->own
                          ? writeset_get_at(writes, relation, key, snapshot->own_mark, &before)
                          : WRITE_ABSENT;

    return found != seen || (found == WRITE_ROW && now.ptr != before.ptr);
}
