// SPDX-License-Identifier: Apache-2.0
//
// Values of composite types: text and binary input, casts from and to `record`, and the names of
// fields. See composite.h and types/record.h.
#include "types/row/composite.h"

#include "base/array.h"
#include "types/public_oid.h"
#include "types/record.h"
#include "types/wire_reader.h"

Status record_describe(Ctx *ctx, Scope *scope, const TypeIoContext *io, Oid type, RowField **out,
                       uint32_t *count)
{
    ARRAY(RowField) fields = {0};
    bool known = type_is_composite(type) && io && io->row_field;
    RowField field;

    while (known && io->row_field(io->reg_arg, type, fields.count, &field))
        array_push(scope, &fields, field);
    *out = fields.data;
    *count = fields.count;
    return known ? OK
                 : error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                               "input of anonymous composite types is not implemented");
}

Str record_field_name(const TypeIoContext *io, Oid type, Str bytes, uint32_t at, Datum *room)
{
    RowField field;
    ArrayView names;

    if (type_is_composite(type))
        return io && io->row_field && io->row_field(io->reg_arg, type, at, &field) ? field.name
                                                                                   : (Str){0};
    if (!record_names(bytes, &names) || at >= names.count)
        return (Str){0};
    *room = array_get(&names, at);
    return strview_str(&room->string);
}

Datum *record_fields(Scope *scope, Str bytes, uint32_t *count)
{
    RecordReader reader = record_read(bytes);
    Datum *fields = scope_new_array(scope, Datum, reader.left + 1);

    *count = 0;
    while (record_next(&reader, &fields[*count]))
        ++*count;
    return fields;
}

Status record_make_named(Ctx *ctx, Scope *scope, const Datum *fields, const RowField *attributes,
                         uint32_t count, StrView *out)
{
    Status st = OK;
    Datum *names = scope_new_array(scope, Datum, count + 1);
    StrView array;

    for (uint32_t i = 0; i < count; i++)
        names[i] = datum_string(OID_TEXT, attributes[i].name);
    TRY(array_make_1d(ctx, scope, sql_type(OID_TEXT), names, count, &array));
    TRY(record_make(ctx, scope, fields, count, strview_str(&array), out));
done:
    return st;
}

bool composite_scan_field(Str text, const char *ends, size_t *at, StrBuf *out)
{
    bool quoted = false;

    strbuf_clear(out);
    while (*at < text.len && (quoted || !strchr(ends, text.ptr[*at]))) {
        char c = text.ptr[(*at)++];
        if (*at < text.len && (c == '\\' || (c == '"' && quoted && text.ptr[*at] == '"')))
            strbuf_append_char(out, text.ptr[(*at)++]);
        else if (c == '"')
            quoted = !quoted;
        else
            strbuf_append_char(out, c);
    }
    return *at < text.len;
}

static Status malformed(Ctx *ctx, Str text, const char *detail)
{
    error_raise(ctx, E_INVALID_TEXT, "malformed record literal: \"%.*s\"", (int)text.len, text.ptr);
    error_detail(ctx, "%s", detail);
    return E_INVALID_TEXT;
}

Status composite_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Str body = str_trim(text);
    RowField *attributes;
    uint32_t count;
    size_t at = 1;
    StrBuf field;

    strbuf_init(&field);
    TRY(record_describe(ctx, scope, io, type.oid, &attributes, &count));
    if (body.len == 0 || body.ptr[0] != '(')
        TRY(malformed(ctx, text, "Missing left parenthesis."));
    Datum *fields = scope_new_array(scope, Datum, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0 && body.ptr[at++] != ',')
            TRY(malformed(ctx, text, "Too few columns."));
        size_t start = at;
        if (!composite_scan_field(body, ",)", &at, &field))
            TRY(malformed(ctx, text, "Unexpected end of input."));
        fields[i] = datum_null(attributes[i].type);
        if (at > start)
            TRY(type_input(ctx, scope, attributes[i].type, str_from(strbuf_c(&field)), io,
                           &fields[i]));
    }
    if (at == body.len || body.ptr[at] != ')')
        TRY(malformed(ctx, text, "Too many columns."));
    if (at + 1 != body.len)
        TRY(malformed(ctx, text, "Junk after right parenthesis."));
    TRY(record_make(ctx, scope, fields, count, (Str){0}, &out->string));
done:
    strbuf_free(&field);
    return st;
}

Status composite_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    WireReader reader = {.rest = text};
    uint32_t count, sent = (uint32_t)wire_take_uint(&reader, 4);
    RowField *attributes;

    TRY(record_describe(ctx, scope, io, type.oid, &attributes, &count));
    if (sent != count)
        FAIL(ctx, E_DATATYPE_MISMATCH, "wrong number of columns: %u, expected %u", sent, count);
    Datum *fields = scope_new_array(scope, Datum, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        Oid oid = type_own_oid((Oid)wire_take_uint(&reader, 4)), wanted = attributes[i].type.oid;
        /* The oids of user-defined types differ between databases. */
        if (oid != wanted && type_info(oid) && !type_is_user(oid) && !type_is_user(wanted))
            FAIL(ctx, E_DATATYPE_MISMATCH,
                 "binary data has type %u instead of expected %u in record column %u", oid, wanted,
                 i + 1);
        TRY(wire_take_datum(ctx, scope, &reader, attributes[i].type, io, &fields[i]));
    }
    TRY(wire_finish(ctx, &reader));
    TRY(record_make(ctx, scope, fields, count, (Str){0}, &out->string));
done:
    return st;
}

Status cast_row(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    bool to_record = call->target.oid == OID_RECORD;
    RowField *attributes;
    uint32_t count, given;

    TRY(record_describe(call->ctx, call->scope, call->io,
                        to_record ? in->type.oid : call->target.oid, &attributes, &count));
    for (uint32_t row = 0; row < rows; row++) {
        if (!cast_row_valid(in, row))
            continue;
        Datum *fields = record_fields(call->scope, vector_str(in, row), &given);
        StrView *result = &vector_flat(out, StrView)[row];
        if (given != count)
            FAIL(call->ctx, E_CANNOT_COERCE,
                 "cannot cast a record of %u columns to a type of %u columns", given, count);
        for (uint32_t i = 0; i < count && !to_record; i++)
            TRY(cast_datum(call->ctx, call->scope, &fields[i], attributes[i].type,
                           call->explicit_cast, call->io, &fields[i]));
        TRY(to_record ? record_make_named(call->ctx, call->scope, fields, attributes, count, result)
                      : record_make(call->ctx, call->scope, fields, count, (Str){0}, result));
    }
done:
    return st;
}
