// SPDX-License-Identifier: Apache-2.0
//
// Look-ups and scans of pieces, as encoded rows. A scan keeps no cursor here: the coordinator asks
// for the rest of its range, so it can go on at another leader.
#include "exec/fragment/filtered_scan.h"
#include "shard/set/participant.h"
#include "storage/table/table_changes.h"
#include "txn/hidden.h"

#define STEP_ROWS 64u
/* A filtered scan returns after this time even with work left, so that a cancel is noticed. */
#define FILTER_NS (100 * SHARD_MS_NS)

typedef ARRAY(KeyPlace) PlaceList;

void reads_choose_timestamp(Served *call)
{
    if (call->header.flags & HEADER_LATEST) {
        bool has_own = call->branch->is_local && (call->header.flags & HEADER_HAS_LOCAL);
        Timestamp latest_ts = participant_latest_ts(call->participant, has_own);

        call->header.read_ts = MAX(call->header.read_ts, latest_ts);
    }
    bytes_put_u64(call->reply, call->header.read_ts);
}

static Status open_snapshot(Ctx *ctx, Served *call, WriteMark own_mark, const PlaceList *places,
                            const Snapshot **out)
{
    Status st = OK;

    TRY(call_check(ctx, &call->body));
    reads_choose_timestamp(call);
    bool has_written = call->branch->txn && txn_has_written(call->branch->txn);
    TRY((has_written ? participant_await_installed : participant_await_reads)(
        ctx, call->participant, call->header.read_ts, places->data, places->count));
    TRY(branch_snapshot(ctx, call, own_mark, out));
    TRY(hidden_check(ctx, *out, UINT64_MAX)); /* any piece may be an index */
done:
    return st;
}

Status reads_open_piece(Ctx *ctx, Served *call, RelationId piece, const Snapshot **out)
{
    return open_snapshot(ctx, call, 0,
                         &(PlaceList){.data = &(KeyPlace){.relation = piece}, .count = 1}, out);
}

Status reads_open_own(Ctx *ctx, Served *call, WriteMark own_mark, KeyPlace *places, uint32_t count,
                      const Snapshot **out)
{
    return open_snapshot(ctx, call, own_mark, &(PlaceList){.data = places, .count = count}, out);
}

Status reads_serve_get(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteMark own_mark = bytes_take_u64(&call->body);
    bool wants_rows = bytes_take_u8(&call->body);
    const Snapshot *snapshot = NULL;
    PlaceList places = {0};

    while (call->body.rest.len && !call->body.bad) {
        RelationId piece = bytes_take_u32(&call->body);
        array_push(call->scope, &places, (KeyPlace){piece, bytes_take_str(&call->body)});
    }
    TRY(open_snapshot(ctx, call, own_mark, &places, &snapshot));
    for (uint32_t i = 0; i < places.count && call->reply->len < CALL_BYTES_TARGET; i++) {
        const KeyPlace *at = &places.data[i];
        Str row = {0};
        bool found;
        if (wants_rows)
            TRY(table_get(ctx, call->scope, snapshot, at->relation, at->key, &row, &found));
        else
            found = table_is_rewritten(snapshot, snapshot->own, at->relation, at->key);
        bytes_put_u8(call->reply, found);
        bytes_put_str(call->reply, found ? row : STR(""));
    }
done:
    return st;
}

static Status put_rows(Ctx *ctx, RawScan *scan, uint32_t rows_max, size_t bytes_max, StrBuf *out)
{
    Status st = OK;
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    uint32_t count = 1;

    bytes_put_u32(out, 0);
    size_t start = out->len;
    while (count && rows_max && out->len - start < bytes_max) {
        TRY(table_raw_scan_next(ctx, scan, keys, rows, MIN(rows_max, STEP_ROWS), &count));
        for (uint32_t i = 0; i < count && out->len - start < bytes_max; i++, rows_max--) {
            bytes_put_str(out, keys[i]);
            bytes_put_str(out, rows[i]);
        }
    }
    uint32_t length = (uint32_t)(out->len - start);
    memcpy(out->ptr + start - sizeof length, &length, sizeof length);
    bytes_put_u8(out, count > 0);
done:
    return st;
}

Status reads_serve_scan(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteMark own_mark = bytes_take_u64(&call->body);
    bool descending = bytes_take_u8(&call->body);
    uint32_t rows_max = bytes_take_u32(&call->body);
    Scope *scope = scope_open(call->scope, "scan");
    const Snapshot *snapshot = NULL;
    ARRAY(KeyRange) ranges = {0};
    PlaceList places = {0};
    RawScan *scan;

    while (call->body.rest.len && !call->body.bad) {
        array_push(call->scope, &places, (KeyPlace){.relation = bytes_take_u32(&call->body)});
        array_push(call->scope, &ranges, key_range_decode(&call->body));
    }
    TRY(open_snapshot(ctx, call, own_mark, &places, &snapshot));
    for (uint32_t i = 0; i < ranges.count; i++, scope_reset(scope)) {
        TRY(table_raw_scan_open(ctx, scope, snapshot, places.data[i].relation, ranges.data[i],
                                descending, &scan));
        TRY(put_rows(ctx, scan, rows_max, CALL_BYTES_TARGET / ranges.count + 1, call->reply));
    }
done:
    return st;
}

static FilteredPart take_part(Served *call, PlaceList *places)
{
    FilteredPart part = {.table = bytes_take_u32(&call->body)};

    part.index = bytes_take_u32(&call->body);
    part.range = key_range_decode(&call->body);
    part.listed = bytes_take_str(&call->body);
    if (part.table)
        array_push(call->scope, places, (KeyPlace){.relation = part.table});
    if (part.index)
        array_push(call->scope, places, (KeyPlace){.relation = part.index});
    return part;
}

Status reads_serve_filter(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteMark own_mark = bytes_take_u64(&call->body);
    uint64_t digest = bytes_take_u64(&call->body);
    Str plan = bytes_take_str(&call->body);
    FilteredLimits limits = {.rows_max = bytes_take_u32(&call->body)};
    MemoryPool *memory = storage_pool(call->participant->node->storage);
    ExecEnv env = {.work_mem = memory_pool_share(memory), .memory = memory};
    Scope *scope = scope_open(NULL, "filtered scan");
    ARRAY(FilteredPart) parts = {0};
    PlaceList places = {0};
    PartReader *reader;

    scope_set_pool(scope, memory);
    if (digest != program_digest) /* the caller has yet to hear of this node's restart */
        FAIL(ctx, E_SERIALIZATION_FAILURE, "a node has changed its program during the query");
    limits.work_max = bytes_take_u32(&call->body);
    while (call->body.rest.len && !call->body.bad)
        array_push(call->scope, &parts, take_part(call, &places));
    call->body.bad |= limits.rows_max == 0;
    TRY(open_snapshot(ctx, call, own_mark, &places, &env.snapshot));
    TRY(part_reader_new(ctx, scope, &env, plan, &reader));
    for (uint32_t i = 0; i < parts.count; i++) {
        limits.bytes_max = CALL_BYTES_TARGET / parts.count + 1;
        limits.deadline_ns = clock_mono_ns() + FILTER_NS / parts.count;
        TRY(part_reader_read(reader, &parts.data[i], limits, call->reply));
    }
done:
    scope_close(scope);
    return st;
}

Status reads_serve_split(Ctx *ctx, Served *call)
{
    Status st = OK;
    Relation piece = {.id = bytes_take_u32(&call->body)};
    KeyRange range = key_range_decode(&call->body), *parts;
    uint32_t count = bytes_take_u32(&call->body);
    const Snapshot *snapshot = NULL;

    TRY(open_snapshot(ctx, call, 0, &(PlaceList){0}, &snapshot));
    TRY(table_split(ctx, call->scope, snapshot, &piece, range, MIN(count, UINT16_MAX), &parts,
                    &count));
    for (uint32_t i = 1; i < count; i++)
        bytes_put_str(call->reply, parts[i].low);
done:
    return st;
}

Status reads_serve_latest(Ctx *ctx, Served *call)
{
    bytes_put_u64(call->reply, participant_latest_ts(call->participant, false));
    return participant_await_installed(ctx, call->participant, 0, NULL, 0);
}

static Status put_changed(void *arg, const Str *keys, uint32_t count)
{
    StrBuf *list = arg;

    for (uint32_t i = 0; i < count; i++)
        bytes_put_str(list, keys[i]);
    return list->len < CALL_BYTES_TARGET ? OK : STATUS_ENOUGH;
}

Status reads_serve_changes(Ctx *ctx, Served *call)
{
    Status st = OK;
    KeyPlace piece = {.relation = bytes_take_u32(&call->body)};
    Timestamp since = bytes_take_u64(&call->body);
    KeyPlace from = {piece.relation, bytes_take_str(&call->body)};
    const Snapshot *snapshot = NULL;
    StrBuf list = {0};

    TRY(reads_open_piece(ctx, call, piece.relation, &snapshot));
    st = table_changed_keys(ctx, snapshot, &from, since, put_changed, &list);
    TRY(st == STATUS_ENOUGH ? OK : st);
    strbuf_append_str(call->reply, strbuf_str(&list));
    call->header.read_ts = since; /* fails if a restart has compacted the changes */
    TRY(branch_snapshot(ctx, call, 0, &snapshot));
done:
    strbuf_free(&list);
    return st;
}
