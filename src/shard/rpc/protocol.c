// SPDX-License-Identifier: Apache-2.0
//
// Encoders and decoders of the messages.
// See protocol.h.
#include "shard/rpc/protocol.h"

#include "base/memory.h"

void claim_encode(StrBuf *out, const Claim *claim)
{
    bytes_put_u64(out, claim->term);
    bytes_put_u32(out, claim->node);
    bytes_put_u64(out, claim->number);
    bytes_put_u32(out, (uint32_t)claim->pid);
    bytes_put_u64(out, claim->lease);
    bytes_put_str(out, claim->locks);
}

bool claim_decode(ByteReader *reader, Claim *out)
{
    out->term = bytes_take_u64(reader);
    out->node = bytes_take_u32(reader);
    out->number = bytes_take_u64(reader);
    out->pid = (int32_t)bytes_take_u32(reader);
    out->lease = bytes_take_u64(reader);
    out->locks = bytes_take_str(reader);
    reader->bad |= out->node == 0;
    return !reader->bad;
}

void lock_item_encode(StrBuf *out, const LockTag *tag, uint8_t mode)
{
    bytes_put_u8(out, (uint8_t)tag->kind);
    bytes_put_u8(out, mode);
    bytes_put_u32(out, tag->object);
    bytes_put_str(out, tag->key);
}

bool lock_item_decode(ByteReader *reader, LockTag *tag, uint8_t *mode)
{
    static const uint8_t strongest[] = {[LOCK_ROW] = ROW_UPDATE,
                                        [LOCK_TABLE] = TABLE_ACCESS_EXCLUSIVE - TABLE_ACCESS_SHARE,
                                        [LOCK_BULK] = BULK_ESCALATED};

    if (reader->rest.len == 0)
        return false;
    tag->kind = (LockKind)bytes_take_u8(reader);
    *mode = bytes_take_u8(reader);
    tag->object = bytes_take_u32(reader);
    tag->key = bytes_take_str(reader);
    reader->bad |= tag->kind >= ARRAY_COUNT(strongest) || *mode > strongest[tag->kind];
    return !reader->bad;
}

void set_header_encode(StrBuf *out, const SetHeader *header)
{
    bytes_put_u32(out, header->set);
    bytes_put_u32(out, header->incarnation);
    bytes_put_u64(out, header->home_term);
    bytes_put_u32(out, (uint32_t)header->pid);
    bytes_put_u64(out, header->owner);
    bytes_put_u8(out, header->flags);
    bytes_put_u8(out, header->keeps_snapshot);
    bytes_put_u64(out, header->late_max);
    bytes_put_u64(out, header->read_ts);
    bytes_put_u64(out, header->synced_ts);
    bytes_put_str(out, header->ops);
}

void set_header_decode(ByteReader *reader, SetHeader *out)
{
    out->set = bytes_take_u32(reader);
    out->incarnation = bytes_take_u32(reader);
    out->home_term = bytes_take_u64(reader);
    out->pid = (int32_t)bytes_take_u32(reader);
    out->owner = bytes_take_u64(reader);
    out->flags = bytes_take_u8(reader);
    out->keeps_snapshot = bytes_take_u8(reader);
    out->late_max = bytes_take_u64(reader);
    out->read_ts = bytes_take_u64(reader);
    out->synced_ts = bytes_take_u64(reader);
    out->ops = bytes_take_str(reader);
    reader->bad |= !set_id_is_valid(out->set);
}

void row_op_encode(StrBuf *out, const RowOp *op, WriteMark mark)
{
    bytes_put_u8(out, (uint8_t)op->kind);
    bytes_put_u8(out, (uint8_t)op->mode);
    bytes_put_u32(out, op->relation);
    bytes_put_u64(out, mark);
    bytes_put_str(out, op->key);
    bytes_put_str(out, op->row);
}

void row_op_decode(ByteReader *reader, RowOp *out, WriteMark *mark)
{
    out->kind = (RowOpKind)bytes_take_u8(reader);
    out->mode = (RowLock)bytes_take_u8(reader);
    out->relation = bytes_take_u32(reader);
    *mark = bytes_take_u64(reader);
    out->key = bytes_take_str(reader);
    out->row = bytes_take_str(reader);
    reader->bad |= out->mode > ROW_UPDATE || *mark == 0;
}

void rows_result_encode(StrBuf *out, const RowsResult *result)
{
    bytes_put_u8(out, (uint8_t)result->stop);
    bytes_put_u64(out, result->applied_bytes);
    bytes_put_u64(out, result->met_ts);
    strbuf_append_str(out, txn_name_key(&result->name));
    bytes_put_str(out, result->row);
    strbuf_append(out, result->blockers, result->blockers_count * sizeof *result->blockers);
}

void rows_result_decode(ByteReader *reader, RowsResult *out)
{
    out->stop = (RowsStop)bytes_take_u8(reader);
    out->applied_bytes = bytes_take_u64(reader);
    out->met_ts = bytes_take_u64(reader);
    out->name = txn_name_decode(reader);
    out->row = bytes_take_str(reader);
    for (out->blockers_count = 0; reader->rest.len && out->blockers_count < BLOCKERS_MAX;)
        out->blockers[out->blockers_count++] = (int32_t)bytes_take_u32(reader);
    reader->bad |= out->stop > ROWS_FLAGGED;
}

void key_range_encode(StrBuf *out, KeyRange range)
{
    bytes_put_str(out, range.low);
    bytes_put_u8(out, range.has_high);
    bytes_put_str(out, range.has_high ? range.high : STR(""));
}

KeyRange key_range_decode(ByteReader *reader)
{
    KeyRange range = {.low = bytes_take_str(reader)};

    range.has_high = bytes_take_u8(reader);
    range.high = bytes_take_str(reader);
    return range;
}

TxnName txn_name_decode(ByteReader *reader)
{
    TxnName name = {0};
    Str bytes = bytes_take(reader, sizeof name);

    memcpy(&name, bytes.ptr, bytes.len);
    return name;
}

/* By SQLSTATE, since the numbers of a Status differ between releases. */
void call_error_encode(StrBuf *out, const Error *error)
{
    bytes_put_str(out, str_from(error_sqlstate(error->status)));
    bytes_put_str(out, str_from(error->message));
    bytes_put_str(out, str_from(error->detail));
    bytes_put_str(out, str_from(error->hint));
    bytes_put_str(out, str_from(error->schema_name));
    bytes_put_str(out, str_from(error->table_name));
    bytes_put_str(out, str_from(error->column_name));
    bytes_put_str(out, str_from(error->constraint_name));
    bytes_put_str(out, str_from(error->datatype_name));
}

/* A node of an older release sends no names, and ignores them. */
static char *take_name(ByteReader *reader)
{
    Str name = reader->rest.len ? bytes_take_str(reader) : STR("");
    char *copy = name.len ? mem_alloc(name.len + 1) : NULL;

    if (copy) {
        memcpy(copy, name.ptr, name.len);
        copy[name.len] = '\0';
    }
    return copy;
}

Status call_error_decode(Ctx *ctx, ByteReader *reader)
{
    Str sqlstate = bytes_take_str(reader), message = bytes_take_str(reader);
    Str detail = bytes_take_str(reader), hint = bytes_take_str(reader);
    Status status = E_INTERNAL;

    if (ctx->error.status != OK)
        return ctx->error.status;
    for (int i = STATUS_COUNT - 1; i > OK; i--)
        status = str_is(sqlstate, error_sqlstate((Status)i)) ? (Status)i : status;
    error_raise(ctx, status, "%.*s", (int)message.len, message.ptr);
    if (detail.len)
        error_detail(ctx, "%.*s", (int)detail.len, detail.ptr);
    if (hint.len)
        error_hint(ctx, "%.*s", (int)hint.len, hint.ptr);
    ctx->error.schema_name = take_name(reader);
    ctx->error.table_name = take_name(reader);
    ctx->error.column_name = take_name(reader);
    ctx->error.constraint_name = take_name(reader);
    ctx->error.datatype_name = take_name(reader);
    return status;
}

Status call_check(Ctx *ctx, const ByteReader *reader)
{
    if (!reader->bad)
        return OK;
    error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed message from another node");
    return E_PROTOCOL_VIOLATION;
}
