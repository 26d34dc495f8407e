// SPDX-License-Identifier: Apache-2.0
//
// A piece's row is a format byte, the relation, and the table in the catalog's encoding.
// See piece.h.
#include "node/piece.h"

#include "base/bytes.h"
#include "catalog/codec.h"
#include "catalog/table_layout.h"
#include "storage/table/table.h"

#define FORMAT 1u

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
    Status st = OK;
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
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
    TRY(storage_newest(&ctx, storage, RELATION_SHARD_PIECES, key, &object->version, &found));
    ((Table *)object)->relation.id = piece;
    *out = table_in_columns(scope, (const Table *)object);
done:
    storage_view_unpin(snapshot.view);
    ctx_free(&ctx);
    return st == OK && found;
}
