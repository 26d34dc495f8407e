// SPDX-License-Identifier: Apache-2.0
//
// Input and output of pg_snapshot and txid_snapshot.
// See snapshot.h.
#include "types/scalar/snapshot.h"

#include "types/scalar/lsn.h"

#include <endian.h>
#include <inttypes.h>

/* The ids of a value, in their order: xmin, xmax, and the running ones. */
typedef struct Ids {
    StrBuf text;
    uint64_t xmin, xmax, last;
    uint32_t count;
} Ids;

/* False if the id cannot stand there. A repeated one is left out. */
static bool add_id(Ids *ids, uint64_t id)
{
    if (ids->count < 2) {
        if (ids->count++ == 0)
            ids->xmin = id;
        ids->xmax = id;
        strbuf_printf(&ids->text, "%" PRIu64 ":", id);
        return (uint32_t)id != 0 && id >= ids->xmin;
    }
    if (id < ids->xmin || id >= ids->xmax || id < ids->last)
        return false;
    if (id != ids->last)
        strbuf_printf(&ids->text, "%s%" PRIu64, ids->count++ > 2 ? "," : "", id);
    ids->last = id;
    return true;
}

/* Consumes a number and the separator behind it, if that is there. */
static bool take_id(Str *rest, char separator, uint64_t *out)
{
    size_t at = 0;

    for (*out = 0; at < rest->len && rest->ptr[at] >= '0' && rest->ptr[at] <= '9'; at++) {
        if (__builtin_mul_overflow(*out, 10, out) ||
            __builtin_add_overflow(*out, (uint64_t)(rest->ptr[at] - '0'), out))
            return false;
    }
    bool is_last = at == rest->len;

    if (at == 0 || (is_last ? separator != ',' : rest->ptr[at] != separator))
        return false;
    *rest = str_make(rest->ptr + at + !is_last, rest->len - at - !is_last);
    return true;
}

static Status input(TYPE_READ_PARAMS)
{
    Ids ids = {0};
    Str rest = text;
    bool is_valid = true;

    for (uint64_t id; is_valid && (ids.count < 2 || rest.len);)
        is_valid = take_id(&rest, ids.count < 2 ? ':' : ',', &id) && add_id(&ids, id);
    Status st = is_valid
                    ? type_keep_bytes(ctx, scope, strbuf_str(&ids.text), out)
                    : (Status)error_raise(ctx, E_INVALID_TEXT,
                                          "invalid input syntax for type pg_snapshot: \"%.*s\"",
                                          (int)text.len, text.ptr);

    strbuf_free(&ids.text);
    return st;
}

/* The binary form is the number of running ids in 4 bytes, and then all ids in 8 bytes each. */
static Status receive(TYPE_READ_PARAMS)
{
    Ids ids = {0};
    uint32_t running = 0;

    if (text.len >= sizeof running)
        memcpy(&running, text.ptr, sizeof running);
    bool is_valid = text.len == sizeof running + (be32toh(running) + (size_t)2) * sizeof(uint64_t);

    for (size_t at = sizeof running; is_valid && at < text.len; at += sizeof(uint64_t))
        is_valid = add_id(&ids, lsn_number(str_make(text.ptr + at, sizeof(uint64_t))));
    Status st =
        is_valid ? type_keep_bytes(ctx, scope, strbuf_str(&ids.text), out)
                 : (Status)error_raise(ctx, E_INVALID_BINARY, "invalid external pg_snapshot data");

    strbuf_free(&ids.text);
    return st;
}

static void send(TYPE_WRITE_PARAMS)
{
    Str rest = vector_str(v, row);
    size_t start = out->len;
    uint32_t count = 0;

    strbuf_append_str(out, str_make((const char *)&count, sizeof count));
    for (uint64_t id; rest.len && take_id(&rest, count < 2 ? ':' : ',', &id); count++) {
        id = htobe64(id);
        strbuf_append_str(out, str_make((const char *)&id, sizeof id));
    }
    count = htobe32(count - 2);
    memcpy(out->ptr + start, &count, sizeof count);
}

const TypeOps snapshot_ops = {.io = {input, type_write_bytes, receive, send}, .unordered = true};
