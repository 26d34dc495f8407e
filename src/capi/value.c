// SPDX-License-Identifier: Apache-2.0
//
// Values between C and SQL: what a program binds or appends becomes a datum of the type that is
// wanted, by the rules of an assignment; text is read as any type. Dates and times count from 1970
// outside, from 2000 inside. Any thread.
#include "capi/capi_int.h"

#include "types/cast.h"
#include "types/datetime.h"

#define DAYS_1970_TO_2000 10957
#define US_1970_TO_2000   INT64_C(946684800000000)

Datum value_text(const char *text, size_t length)
{
    if (text == NULL)
        return datum_null(sql_type(OID_TEXT));
    length = length == DBASPOT_TEXT ? strlen(text) : length;
    return (Datum){.type = {OID_TEXT, -1}, .string = strview_make(text, length)};
}

Datum value_blob(const void *bytes, size_t length)
{
    return (Datum){.type = {OID_BYTEA, -1}, .string = strview_make(bytes, length)};
}

Datum value_date(int32_t days)
{
    if (days != INT32_MAX && days != INT32_MIN)
        days = days < INT32_MIN + DAYS_1970_TO_2000 ? INT32_MIN : days - DAYS_1970_TO_2000;
    return (Datum){.type = {OID_DATE, -1}, .int32 = days};
}

Datum value_timestamp(int64_t us, SqlType target)
{
    Oid oid = target.oid == OID_TIMESTAMPTZ ? OID_TIMESTAMPTZ : OID_TIMESTAMP;

    if (us != INT64_MAX && us != INT64_MIN)
        us = us < INT64_MIN + US_1970_TO_2000 ? INT64_MIN : us - US_1970_TO_2000;
    return (Datum){.type = {oid, -1}, .int64 = us};
}

int32_t date_to_1970(int32_t days)
{
    return days > INT32_MAX - DAYS_1970_TO_2000 ? INT32_MAX
           : days == DATE_NEG_INFINITY          ? INT32_MIN
                                                : days + DAYS_1970_TO_2000;
}

int64_t timestamp_to_1970(int64_t us)
{
    return us > INT64_MAX - US_1970_TO_2000 ? INT64_MAX
           : us == TIMESTAMP_NEG_INFINITY   ? INT64_MIN
                                            : us + US_1970_TO_2000;
}

bool value_convert_integer(const Datum *in, SqlType target, Datum *out)
{
    int64_t value;

    switch (in->type.oid) {
    case OID_INT2: value = in->int16; break;
    case OID_INT4: value = in->int32; break;
    case OID_INT8: value = in->int64; break;
    default: return false;
    }
    if (in->is_null || (target.oid == OID_INT2 && (int16_t)value != value) ||
        (target.oid == OID_INT4 && (int32_t)value != value))
        return false;
    switch (target.oid) {
    case OID_INT2: out->int16 = (int16_t)value; break;
    case OID_INT4: out->int32 = (int32_t)value; break;
    case OID_INT8: out->int64 = value; break;
    default: return false;
    }
    out->type = target;
    out->is_null = false;
    return true;
}

Status value_convert(Ctx *ctx, Scope *scope, const Datum *in, SqlType target,
                     const TypeIoContext *io, Datum *out)
{
    Status st = OK;

    if (in->is_null) {
        *out = datum_null(target);
        return OK;
    }
    if (value_convert_integer(in, target, out))
        return OK;
    if (in->type.oid == OID_UUID && target.oid == OID_BYTEA) { /* Arrow's fixed_size_binary(16) */
        Str bytes = str_copy(scope, (Str){(const char *)&in->uuid, sizeof in->uuid});
        *out = value_blob(bytes.ptr, bytes.len);
        return OK;
    }
    if (in->type.oid == OID_TEXT) {
        TRY(type_check_utf8(ctx, strview_str(&in->string)));
        if (type_equal(target, in->type))
            *out = *in;
        else
            TRY(type_input(ctx, scope, target, strview_str(&in->string), io, out));
        goto done;
    }
    if (cast_find(in->type.oid, target.oid, CAST_ASSIGNMENT) == CAST_NONE)
        FAIL(ctx, E_DATATYPE_MISMATCH, "a value of type %s cannot be given for type %s",
             type_format(scope, in->type), type_format(scope, target));
    TRY(cast_datum(ctx, scope, in, target, false, io, out));
done:
    return st;
}

Status value_convert_vector(Ctx *ctx, Scope *scope, const Vector *in, uint32_t rows, SqlType target,
                            const TypeIoContext *io, Vector *out)
{
    Status st = OK;
    Vector source = *in;

    if (type_equal(in->type, target)) {
        *out = *in;
        return OK;
    }
    if (in->type.oid == OID_UUID && target.oid == OID_BYTEA) {
        vector_init_flat(out, scope, target, rows);
        for (uint32_t row = 0; row < rows; row++) {
            vector_flat(out, StrView)[row] =
                strview_make((const char *)&vector_at(in, Uuid, row), sizeof(Uuid));
            if (vector_is_null(in, row))
                bitmap_clear(vector_make_validity(out, scope, rows), row);
        }
        return OK;
    }
    if (type_exported(target).oid != in->type.oid &&
        cast_find(in->type.oid, target.oid, CAST_ASSIGNMENT) == CAST_NONE) {
        if (in->type.oid != OID_TEXT)
            FAIL(ctx, E_DATATYPE_MISMATCH, "a value of type %s cannot be given for type %s",
                 type_format(scope, in->type), type_format(scope, target));
        source.type = sql_type(OID_UNKNOWN);
    }
    TRY(cast_vector(ctx, scope, &source, rows, target, false, io, out));
done:
    return st;
}
