// SPDX-License-Identifier: Apache-2.0
//
// A sorted array; when it is full its last entry becomes the bound. Buffers of entries that leave
// are reused, so monotonic input needs no more memory than any other. See extremes.h.
#include "exec/incremental/state/extremes.h"

#include "base/array.h"

#define KEPT_MAX 16

typedef struct Extreme {
    Str key;
    uint32_t value_bytes, capacity;
    int64_t count;
} Extreme;

struct Extremes {
    ARRAY(Extreme) kept;
    Extreme bound; /* an empty key: none */
    Extreme spare;
};

Status extremes_add(Ctx *ctx, Scope *scope, Extremes **self, Str key, uint32_t value_bytes,
                    int sign)
{
    Status st = OK;
    Extremes *set = *self = *self ? *self : scope_new(scope, Extremes);
    uint32_t at = 0;
    int order = 1;
    int to_bound = set->bound.key.len ? str_compare(key, set->bound.key) : -1;

    if (to_bound == 0)
        set->bound.count += sign;
    if (to_bound >= 0)
        return OK;
    for (uint32_t end = set->kept.count; at < end && order != 0;) {
        uint32_t middle = (at + end) / 2;
        order = str_compare(key, set->kept.data[middle].key);
        if (order < 0)
            end = middle;
        else
            at = middle + (order > 0);
    }
    if (order == 0) {
        Extreme *found = &set->kept.data[at];
        found->count += sign;
        if (found->count == 0) {
            set->spare = *found;
            memmove(found, found + 1, (--set->kept.count - at) * sizeof *found);
        }
        return OK;
    }
    Extreme added = {{set->spare.key.ptr, key.len}, value_bytes, set->spare.capacity, sign};
    set->spare = (Extreme){0};
    if (added.capacity < key.len) {
        TRY(scope_charge(ctx, scope, key.len + 2 * sizeof added));
        added.key.ptr = scope_alloc(scope, key.len);
        added.capacity = (uint32_t)key.len;
    }
    memcpy((char *)added.key.ptr, key.ptr, key.len);
    array_push(scope, &set->kept, added);
    memmove(&set->kept.data[at + 1], &set->kept.data[at],
            (set->kept.count - 1 - at) * sizeof added);
    set->kept.data[at] = added;
    if (set->kept.count == KEPT_MAX) {
        set->spare = set->bound;
        set->bound = set->kept.data[--set->kept.count];
    }
done:
    return st;
}

bool extremes_first(const Extremes *self, Str *value)
{
    if (self == NULL || self->kept.count == 0)
        return false;
    const Extreme *first = &self->kept.data[0];
    *value = str_make(first->key.ptr + first->key.len - first->value_bytes, first->value_bytes);
    return true;
}

/* A bound that no row has any more may be an erased value. The key right after the last kept one
   bounds the same entries. */
static void encode_bound(const Extremes *self, StrBuf *out)
{
    bool is_gone = self->bound.key.len && self->bound.count <= 0;
    Str key = is_gone ? array_last(&self->kept).key : self->bound.key;

    bytes_put_u64(out, is_gone ? 0 : (uint64_t)self->bound.count);
    bytes_put_u32(out, (uint32_t)key.len + is_gone);
    if (key.len)
        strbuf_append_str(out, key);
    if (is_gone)
        bytes_put_u8(out, 0);
}

void extremes_encode(const Extremes *self, StrBuf *out)
{
    uint32_t count = self ? self->kept.count : 0;

    bytes_put_u8(out, (uint8_t)count);
    if (count)
        encode_bound(self, out);
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_str(out, self->kept.data[i].key);
        bytes_put_u32(out, self->kept.data[i].value_bytes);
        bytes_put_u64(out, (uint64_t)self->kept.data[i].count);
    }
}

Extremes *extremes_decode(Scope *scope, ByteReader *in)
{
    uint32_t count = bytes_take_u8(in);

    if (count == 0)
        return NULL;
    Extremes *self = scope_new(scope, Extremes);
    self->bound.count = (int64_t)bytes_take_u64(in);
    self->bound.key = bytes_take(in, bytes_take_u32(in));
    in->bad |= count >= KEPT_MAX;
    for (uint32_t i = 0; i < count && !in->bad; i++) {
        Extreme entry = {.key = bytes_take_str(in)};
        entry.capacity = (uint32_t)entry.key.len;
        entry.value_bytes = bytes_take_u32(in);
        entry.count = (int64_t)bytes_take_u64(in);
        in->bad |= entry.value_bytes > entry.key.len;
        array_push(scope, &self->kept, entry);
    }
    return self;
}
