// SPDX-License-Identifier: Apache-2.0
//
// A piece's row is a format byte, the relation, and the table in the catalog's encoding.
// See piece.h.
#include "node/piece.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "catalog/codec.h"
#include "catalog/row_stamp.h"
#include "catalog/table_layout.h"
#include "node/checksum.h"
#include "storage/table/table.h"

#define FORMAT          1u
/* Fewer than for a whole table, since a scan reads many pieces. */
#define COLUMN_ROWS_MIN 1000u

void piece_row_encode(StrBuf *out, RelationId relation, Str table)
{
    bytes_put_u8(out, FORMAT);
    bytes_put_u32(out, relation);
    strbuf_append_str(out, table);
}

static RelationId take_relation(ByteReader *row)
{
    return bytes_take_u8(row) == FORMAT ? bytes_take_u32(row) : 0;
}

RelationId piece_row_relation(Str row)
{
    return take_relation(&(ByteReader){.rest = row});
}

bool piece_describe(Storage *storage, Scope *scope, RelationId piece, StorageTable *out)
{
    return piece_describe_own(storage, NULL, scope, piece, out);
}

bool piece_describe_own(Storage *storage, const WriteSet *own, Scope *scope, RelationId piece,
                        StorageTable *out)
{
    Status st = OK;
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage), .own = own};
    Str key = {(const char *)&piece, sizeof piece};
    ByteReader row = {0};
    bool found = false;
    Object *object;
    Ctx ctx;

    ctx_init(&ctx);
    TRY(table_get(&ctx, scope, &snapshot, RELATION_SHARD_PIECES, key, &row.rest, &found));
    found = found && take_relation(&row) && row.rest.len;
    if (!found)
        goto done;
    TRY(catalog_decode(&ctx, scope, row.rest, &object));
    bool is_committed;
    TRY(storage_newest(&ctx, storage, RELATION_SHARD_PIECES, key, &object->version, &is_committed));
    found = is_committed || own;
    ((Table *)object)->relation.id = piece;
    *out = table_in_columns(scope, (const Table *)object);
    out->since = object->version; /* the times in its statistics are those of another storage */
    uint64_t rows, bytes;
    storage_relation_size(storage, piece, &rows, &bytes);
    out->always |= rows >= COLUMN_ROWS_MIN;
done:
    storage_view_unpin(snapshot.view);
    ctx_free(&ctx);
    return st == OK && found;
}

// --- checking -----------------------------------------------------------------------------------

#define STEP_ROWS 256u

/* Rows are decoded, since replicas may store them in different versions of the table's schema. */
static Status check_piece(Ctx *ctx, Storage *storage, const Snapshot *snapshot, RelationId piece,
                          CheckCounts *counts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "piece"), *step = scope_open(scope, "rows");
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    RowCodec *codec = NULL;
    StorageTable table;
    RawScan *scan;
    Batch batch;

    if (piece_describe(storage, scope, piece, &table)) {
        const RowSchema *schema = relation_schema(table.relation);
        uint32_t count = schema->columns_count; /* equal values have equal checksums */
        count -= count && schema->columns[count - 1].column_id == ROW_STAMP_COLUMN_ID;
        uint32_t *columns = scope_new_array(scope, uint32_t, count + 1);
        for (uint32_t i = 0; i < count; i++)
            columns[i] = i;
        codec = row_codec_new(scope, table.relation, columns, count);
    }
    TRY(table_raw_scan_open(ctx, scope, snapshot, piece, (KeyRange){0}, false, &scan));
    for (uint32_t count = 1; count; scope_reset(step)) {
        TRY(table_raw_scan_next(ctx, scan, keys, rows, STEP_ROWS, &count));
        for (uint32_t i = 0; i < count; i++)
            counts->checksum += hash_xxh64(keys[i].ptr, keys[i].len);
        if (!codec || !count)
            continue;
        TRY(row_decode(ctx, step, codec, rows, count, &batch));
        counts->checksum += checksum_rows(piece, &batch, batch.columns_count);
        counts->rows += count;
    }
    counts->shards++;
done:
    scope_close(scope);
    return st;
}

Status pieces_check(Ctx *ctx, Storage *storage, CheckCounts *counts)
{
    Status st = OK;
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    Scope *scope = scope_open(NULL, "pieces");
    RawScan *scan;
    Str key, row;

    TRY(table_raw_scan_open(ctx, scope, &snapshot, RELATION_SHARD_PIECES, (KeyRange){0}, false,
                            &scan));
    for (uint32_t count = 1; count;) {
        TRY(table_raw_scan_next(ctx, scan, &key, &row, 1, &count));
        if (count)
            TRY(check_piece(ctx, storage, &snapshot, bytes_take_u32(&(ByteReader){.rest = key}),
                            counts));
    }
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}
