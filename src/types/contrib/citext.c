// SPDX-License-Identifier: Apache-2.0
//
// citext: text that compares, hashes and sorts as its lower-case form.
// Any thread.
#include "base/hash.h"
#include "types/ops.h"
#include "types/unicode.h"

static uint32_t next_folded(Str text, size_t *at)
{
    return unicode_lower(unicode_next(text, at));
}

static int citext_compare(Str a, Str b)
{
    for (size_t i = 0, k = 0;;) {
        uint32_t x = next_folded(a, &i), y = next_folded(b, &k);
        if (x != y || x == 0)
            return (x > y) - (x < y);
    }
}

static uint64_t citext_hash(Str text)
{
    uint64_t hash = 0;

    for (size_t at = 0; at < text.len;)
        hash = hash_u64(hash + next_folded(text, &at));
    return hash;
}

static Status citext_input(TYPE_READ_PARAMS)
{
    return type_keep_bytes(ctx, scope, text, out);
}

static Status citext_receive(TYPE_READ_PARAMS)
{
    Status st = type_check_utf8(ctx, text);

    return st == OK ? type_keep_bytes(ctx, scope, text, out) : st;
}

const TypeOps citext_ops = {
    .io = {citext_input, type_write_bytes, citext_receive, type_write_bytes},
    .compare = citext_compare,
    .hash = citext_hash,
    .sort_key = unicode_append_lower};
