// SPDX-License-Identifier: Apache-2.0
//
// Reads the protocol's binary forms for the `receive` operation of types; see wire_reader.h.
// Any thread.
#include "types/wire_reader.h"

#include "types/io_int.h"

Str wire_take(WireReader *reader, size_t bytes)
{
    Str taken = {reader->rest.ptr, bytes};

    reader->truncated |= bytes > reader->rest.len;
    if (reader->truncated || bytes == 0)
        return STR("");
    reader->rest = str_make(taken.ptr + bytes, reader->rest.len - bytes);
    return taken;
}

uint64_t wire_take_uint(WireReader *reader, int bytes)
{
    Str taken = wire_take(reader, (size_t)bytes);

    return io_get_be(taken.ptr, (int)taken.len);
}

Str wire_take_cstring(WireReader *reader)
{
    Str text =
        wire_take(reader, reader->rest.len ? strnlen(reader->rest.ptr, reader->rest.len) : 0);

    wire_take(reader, 1);
    return text;
}

Status wire_take_datum(Ctx *ctx, Scope *scope, WireReader *reader, SqlType type,
                       const TypeIoContext *io, Datum *out)
{
    uint64_t length = wire_take_uint(reader, 4);

    *out = datum_null(type);
    if (length == UINT32_MAX)
        return OK;
    Str bytes = wire_take(reader, length);
    return reader->truncated ? wire_finish(ctx, reader)
                             : type_receive(ctx, scope, type, bytes, io, out);
}

Status wire_finish(Ctx *ctx, const WireReader *reader)
{
    if (reader->truncated)
        return error_raise(ctx, E_INVALID_BINARY, "insufficient data left in message");
    if (reader->rest.len)
        return error_raise(ctx, E_INVALID_BINARY, "incorrect binary data format");
    return OK;
}
