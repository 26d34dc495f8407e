// SPDX-License-Identifier: Apache-2.0
//
// The text and binary forms of point; see point.h.
// Any thread.
#include "types/scalar/point.h"

#include "types/float.h"
#include "types/io_int.h"

static Status point_input(TYPE_READ_PARAMS)
{
    Str body = str_trim(text);
    Point point;

    if (body.len >= 2 && body.ptr[0] == '(' && body.ptr[body.len - 1] == ')')
        body = str_make(body.ptr + 1, body.len - 2);
    const char *comma = body.len ? memchr(body.ptr, ',', body.len) : NULL;
    if (comma == NULL)
        return io_bad_syntax(ctx, "point", text);
    size_t length = (size_t)(comma - body.ptr);
    FloatParse result = float_parse(str_make(body.ptr, length), &point.x);
    if (result == FLOAT_OK)
        result = float_parse(str_make(comma + 1, body.len - length - 1), &point.y);
    if (result == FLOAT_OUT_OF_RANGE)
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type point",
                           (int)text.len, text.ptr);
    return result == FLOAT_OK ? point_pack(ctx, scope, point, out)
                              : io_bad_syntax(ctx, "point", text);
}

static void point_output(TYPE_WRITE_PARAMS)
{
    Point point = point_unpack(vector_str(v, row));

    strbuf_append_char(out, '(');
    float_print(out, point.x, io ? io->float_shorter : 0);
    strbuf_append_char(out, ',');
    float_print(out, point.y, io ? io->float_shorter : 0);
    strbuf_append_char(out, ')');
}

static Status point_receive(TYPE_READ_PARAMS)
{
    Status st = io_want_bytes(ctx, text, sizeof(Point));

    if (st != OK)
        return st;
    uint64_t bits[] = {io_get_be(text.ptr, 8), io_get_be(text.ptr + 8, 8)};
    return type_keep_bytes(ctx, scope, str_make((const char *)bits, sizeof bits), out);
}

static void point_send(TYPE_WRITE_PARAMS)
{
    uint64_t bits[2];

    memcpy(bits, vector_str(v, row).ptr, sizeof bits);
    io_put_be(out, bits[0], 8);
    io_put_be(out, bits[1], 8);
}

const TypeOps point_ops = {.io = {point_input, point_output, point_receive, point_send},
                           .unordered = true};
