// SPDX-License-Identifier: Apache-2.0
//
// Row values: packing, order, hashes, text and binary forms; see record.h. A numeric field carries
// its own scale, as array elements do (TYPES-3).
#include "types/record.h"

#include "base/hash.h"
#include "types/compare.h"
#include "types/io_int.h"
#include "types/key.h"
#include "types/public_oid.h"
#include "types/row/composite.h"

#define FIELD_HEADER_BYTES 12
#define BYTES_MAX          ((size_t)1 << 30)
#define HAS_NAMES          (UINT32_C(1) << 31)

typedef struct FieldHeader {
    Oid type;
    int32_t typmod;
    int32_t length; /* -1: NULL */
} FieldHeader;
static_assert(sizeof(FieldHeader) == FIELD_HEADER_BYTES, "a field's header has no holes");

/* The names' bytes; empty: there are none. */
Str record_names_bytes(Str bytes)
{
    uint32_t words[2];

    ASSERT(bytes.len >= sizeof words[0]);
    memcpy(words, bytes.ptr, sizeof words[0]);
    if (!(words[0] & HAS_NAMES))
        return (Str){0};
    memcpy(words, bytes.ptr, sizeof words);
    return (Str){bytes.ptr + sizeof words, words[1]};
}

bool record_names(Str bytes, ArrayView *out)
{
    Str names = record_names_bytes(bytes);

    if (names.ptr)
        array_view(names, out);
    return names.ptr != NULL;
}

RecordReader record_read(Str bytes)
{
    Str names = record_names_bytes(bytes);
    RecordReader reader = {.at =
                               names.ptr ? names.ptr + names.len : bytes.ptr + sizeof reader.left};

    memcpy(&reader.left, bytes.ptr, sizeof reader.left);
    reader.left &= ~HAS_NAMES;
    return reader;
}

bool record_next(RecordReader *reader, Datum *out)
{
    FieldHeader header;

    if (reader->left == 0)
        return false;
    reader->left--;
    memcpy(&header, reader->at, sizeof header);
    reader->at += sizeof header;
    *out = datum_null((SqlType){header.type, header.typmod});
    if (header.length < 0)
        return true;
    out->is_null = false;
    datum_from_flat_bytes(str_make(reader->at, (size_t)header.length), out);
    reader->at += header.length;
    return true;
}

static FieldHeader field_header(const Datum *field, Str value)
{
    return (FieldHeader){field->type.oid, field->type.typmod,
                         field->is_null ? -1 : (int32_t)value.len};
}

Status record_make(Ctx *ctx, Scope *scope, const Datum *fields, uint32_t count, Str names,
                   StrView *out)
{
    Status st = OK;
    uint32_t head[2] = {names.len ? count | HAS_NAMES : count, (uint32_t)names.len};
    size_t head_bytes = names.len ? sizeof head : sizeof head[0];
    size_t bytes = head_bytes + names.len;
    void *start;

    for (uint32_t i = 0; i < count; i++) {
        Datum field = fields[i];
        io_unscale_numeric(&field);
        bytes += FIELD_HEADER_BYTES + datum_flat_bytes(&field).len;
    }
    if (bytes > BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "row size exceeds the maximum allowed (%d)",
             (int)BYTES_MAX);
    TRY(scope_alloc_data(ctx, scope, bytes, &start));
    memcpy(start, head, head_bytes);
    char *at = (char *)start + head_bytes;
    if (names.len)
        memcpy(at, names.ptr, names.len);
    at += names.len;
    for (uint32_t i = 0; i < count; i++) {
        Datum field = fields[i];
        io_unscale_numeric(&field);
        Str value = datum_flat_bytes(&field);
        FieldHeader header = field_header(&field, value);
        memcpy(at, &header, sizeof header);
        at += sizeof header;
        if (value.len)
            memcpy(at, value.ptr, value.len);
        at += value.len;
    }
    *out = strview_make(start, bytes);
done:
    return st;
}

void record_append(StrBuf *out, const Datum *fields, uint32_t count)
{
    strbuf_append(out, &count, sizeof count);
    for (uint32_t i = 0; i < count; i++) {
        Datum field = fields[i];
        io_unscale_numeric(&field);
        Str value = datum_flat_bytes(&field);
        FieldHeader header = field_header(&field, value);

        strbuf_append(out, &header, sizeof header);
        strbuf_append_str(out, value);
    }
}

/* Composite types nest only as deeply as DDL declares them; a damaged file could go further. */
#define NESTING_MAX 200

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "stored row value is malformed");
}

static Status check_field(Ctx *ctx, const FieldHeader *header, Str value)
{
    static _Thread_local uint32_t depth;
    Datum field = {.type = {header->type, header->typmod}};
    const TypeOps *ops = type_ops(header->type);

    if (depth == NESTING_MAX || !datum_from_flat_bytes(value, &field))
        return malformed(ctx);
    depth++;
    Status st = ops && ops->check ? ops->check(ctx, value) : OK;
    depth--;
    return st;
}

static Status check_record(Ctx *ctx, Str bytes)
{
    Status st = OK;
    uint32_t head[2] = {0};
    size_t at = sizeof head[0];
    FieldHeader header;

    if (bytes.len < at)
        return malformed(ctx);
    memcpy(head, bytes.ptr, MIN(bytes.len, sizeof head));
    if (head[0] & HAS_NAMES) {
        at = sizeof head + head[1];
        if (at > bytes.len)
            return malformed(ctx);
    }
    for (uint32_t left = head[0] & ~HAS_NAMES; left > 0; left--) {
        if (bytes.len - at < sizeof header)
            return malformed(ctx);
        memcpy(&header, bytes.ptr + at, sizeof header);
        at += sizeof header;
        size_t length = (size_t)MAX(header.length, 0);
        if (type_info(header.type) == NULL || length > bytes.len - at ||
            (header.type == OID_NUMERIC && header.typmod >= 0))
            return malformed(ctx);
        if (header.length >= 0)
            TRY(check_field(ctx, &header, str_make(bytes.ptr + at, length)));
        at += length;
    }
    st = at == bytes.len ? OK : malformed(ctx);
done:
    return st;
}

/* --- order and hashes --- */

int record_compare(Str a, Str b)
{
    RecordReader x = record_read(a), y = record_read(b);
    Datum left, right;

    while (x.left && y.left) {
        record_next(&x, &left);
        record_next(&y, &right);
        if (left.type.oid != right.type.oid)
            return left.type.oid < right.type.oid ? -1 : 1;
        if (left.is_null || right.is_null) {
            if (left.is_null != right.is_null)
                return left.is_null ? 1 : -1;
            continue;
        }
        int order = datum_compare(&left, &right);
        if (order)
            return order;
    }
    return (x.left > 0) - (y.left > 0);
}

uint64_t record_hash(Str bytes)
{
    RecordReader reader = record_read(bytes);
    uint64_t hash = reader.left;
    Datum field;

    while (record_next(&reader, &field))
        hash = hash_combine(hash, datum_hash(&field));
    return hash;
}

Status record_check_similar(Ctx *ctx, Scope *scope, Str a, Str b)
{
    Status st = OK;
    RecordReader x = record_read(a), y = record_read(b);
    Datum left, right;
    uint32_t count = x.left;

    while (x.left && y.left) {
        record_next(&x, &left);
        record_next(&y, &right);
        if (left.type.oid != right.type.oid)
            FAIL(ctx, E_DATATYPE_MISMATCH,
                 "cannot compare dissimilar column types %s and %s at record column %u",
                 type_format(scope, sql_type(left.type.oid)),
                 type_format(scope, sql_type(right.type.oid)), count - x.left);
    }
    if (x.left || y.left)
        FAIL(ctx, E_DATATYPE_MISMATCH,
             "cannot compare record types with different numbers of columns");
done:
    return st;
}

bool record_is_null(Str bytes, bool negated)
{
    RecordReader reader = record_read(bytes);
    Datum field;

    while (record_next(&reader, &field)) {
        if (field.is_null == negated)
            return false;
    }
    return true;
}

/* --- text and binary forms --- */

/* In quotes if it would not be read back as it is. */
static void append_field(StrBuf *out, Str text)
{
    bool quote = text.len == 0;

    for (size_t i = 0; i < text.len; i++)
        quote |= strchr("\"\\(), \t\n\r\v\f", text.ptr[i]) != NULL;
    if (!quote) {
        strbuf_append_str(out, text);
        return;
    }
    strbuf_append_char(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\')
            strbuf_append_char(out, text.ptr[i]);
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, '"');
}

static void output_record(StrBuf *out, SqlType type UNUSED, const Vector *v, uint32_t row,
                          const TypeIoContext *io)
{
    RecordReader reader = record_read(strview_str(&vector_at(v, StrView, row)));
    Datum field;
    StrBuf text;

    strbuf_init(&text);
    strbuf_append_char(out, '(');
    for (bool first = true; record_next(&reader, &field); first = false) {
        if (!first)
            strbuf_append_char(out, ',');
        if (field.is_null)
            continue;
        strbuf_clear(&text);
        type_output_datum(&text, &field, io);
        append_field(out, text.len ? strbuf_str(&text) : STR(""));
    }
    strbuf_append_char(out, ')');
    strbuf_free(&text);
}

static void send_record(StrBuf *out, SqlType type UNUSED, const Vector *v, uint32_t row,
                        const TypeIoContext *io)
{
    RecordReader reader = record_read(strview_str(&vector_at(v, StrView, row)));
    Datum field;

    io_put_be(out, reader.left, 4);
    while (record_next(&reader, &field)) {
        io_put_be(out, type_public_oid(field.type.oid), 4);
        io_send_datum(out, &field, io);
    }
}

const TypeOps record_ops = {.io = {composite_input, output_record, composite_receive, send_record},
                            .compare = record_compare,
                            .hash = record_hash,
                            .sort_key = key_append_record,
                            .check = check_record};
