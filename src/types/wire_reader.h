// SPDX-License-Identifier: Apache-2.0
//
// A bounds-checked reader of the protocol's binary forms. A read past the end yields zeros and is
// reported once, by wire_finish. Plain data.
#ifndef DBASPOT_TYPES_WIRE_READER_H
#define DBASPOT_TYPES_WIRE_READER_H

#include "types/ops.h"

typedef struct WireReader {
    Str rest;
    bool truncated;
} WireReader;

Str wire_take(WireReader *reader, size_t bytes);
/* Big-endian. */
uint64_t wire_take_uint(WireReader *reader, int bytes);
/* A NUL-terminated string, without the terminator. */
Str wire_take_cstring(WireReader *reader);
/* A length word (-1: NULL) and the binary form of a value. */
Status wire_take_datum(Ctx *ctx, Scope *scope, WireReader *reader, SqlType type,
                       const TypeIoContext *io, Datum *out);
/* 22P03 unless the input was consumed exactly. */
Status wire_finish(Ctx *ctx, const WireReader *reader);

#endif
