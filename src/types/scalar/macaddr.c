// SPDX-License-Identifier: Apache-2.0
//
// macaddr and macaddr8: a value is its 6 or 8 bytes.
// Any thread.
#include "types/cast_int.h"
#include "types/io_int.h"

#include <ctype.h>

/* A 6-byte address becomes an 8-byte one with FF FE in the middle. False if the length is wrong. */
static bool make_address(Str bytes, Datum *out)
{
    char wide[8] = {[3] = (char)0xff, [4] = (char)0xfe};

    if (out->type.oid == OID_MACADDR8 && bytes.len == 6) {
        memcpy(wide, bytes.ptr, 3);
        memcpy(wide + 5, bytes.ptr + 3, 3);
        bytes = str_make(wide, sizeof wide);
    }
    out->string = strview_make(bytes.ptr, bytes.len);
    return bytes.len == (size_t)type_info(out->type.oid)->length;
}

static Status macaddr_input(TYPE_READ_PARAMS)
{
    Str body = str_trim(text);
    char bytes[8] = {0}, separator = 0;
    size_t count = 0, at = 0, separators = 0;
    bool short_octet = false;

    while (count < sizeof bytes && at < body.len && isxdigit((uint8_t)body.ptr[at])) {
        size_t start = at;
        for (; at < MIN(body.len, start + 2) && isxdigit((uint8_t)body.ptr[at]); at++)
            bytes[count] =
                (char)(bytes[count] * 16 + (body.ptr[at] & 15) + (body.ptr[at] > '9' ? 9 : 0));
        short_octet |= at - start < 2;
        count++;
        if (at + 1 < body.len &&
            (separator ? body.ptr[at] == separator : strchr(":-.", body.ptr[at]) != NULL)) {
            separator = body.ptr[at++];
            separators++;
        }
    }
    if (at < body.len || (short_octet && (type.oid == OID_MACADDR8 || separators != 5)) ||
        !make_address(str_make(bytes, count), out))
        return io_bad_syntax(ctx, type_info(type.oid)->name, text);
    return OK;
}

static void macaddr_output(TYPE_WRITE_PARAMS)
{
    Str bytes = vector_str(v, row);

    for (size_t i = 0; i < bytes.len; i++)
        strbuf_printf(out, i ? ":%02x" : "%02x", (uint8_t)bytes.ptr[i]);
}

static Status macaddr_receive(TYPE_READ_PARAMS)
{
    return make_address(text, out) ? OK
                                   : io_want_bytes(ctx, text, (size_t)type_info(type.oid)->length);
}

const TypeOps macaddr_ops = {
    .io = {macaddr_input, macaddr_output, macaddr_receive, type_write_bytes}};

CAST_KERNEL(cast_macaddr)
{
    Str from = datum_str(in);
    char bytes[6];

    if (from.len == 8 && memcmp(from.ptr + 3, "\xff\xfe", 2) != 0)
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE,
                           "macaddr8 data out of range to convert to macaddr");
    memcpy(bytes, from.ptr, 3);
    memcpy(bytes + 3, from.ptr + from.len - 3, 3);
    make_address(str_make(bytes, sizeof bytes), out);
    return OK;
}
