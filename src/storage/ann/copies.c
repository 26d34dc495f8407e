// SPDX-License-Identifier: Apache-2.0
//
// Chains are found in a table with linear probing, which is at most half full. A 128-bit hash
// stands for its code, so the codes need not be kept. See copies.h.
#include "storage/ann/copies.h"

#include "base/hash.h"
#include "os/thread.h"
#include "storage/ann/ann_int.h"

typedef struct Chain {
    uint64_t hash[2];
    uint32_t last_row;
} Chain;

struct AnnCopies {
    Mutex mutex;
    Chain *chains;
    uint32_t chains_count;
    uint32_t *table; /* numbers of chains */
    size_t table_size;
    uint32_t *next;
    bool has_copies;
};

static void free_mutex(void *mutex)
{
    mutex_free(mutex);
}

Status ann_copies_new(Ctx *ctx, Scope *scope, uint32_t rows_count, AnnCopies **out)
{
    Status st = OK;
    AnnCopies *self = *out = scope_new(scope, AnnCopies);
    size_t room = (size_t)rows_count + 1;

    mutex_init(&self->mutex);
    scope_defer(scope, free_mutex, &self->mutex);
    self->table_size = 2 * room;
    TRY(scope_alloc_data(ctx, scope, room * sizeof(Chain), (void **)&self->chains));
    TRY(scope_alloc_data(ctx, scope, self->table_size * sizeof(uint32_t), (void **)&self->table));
    TRY(scope_alloc_data(ctx, scope, room * sizeof(uint32_t), (void **)&self->next));
    memset(self->table, 0xff, self->table_size * sizeof(uint32_t));
    memset(self->next, 0xff, room * sizeof(uint32_t));
done:
    return st;
}

bool ann_copies_add(AnnCopies *self, uint32_t row, Str code)
{
    uint128_t hash = hash_xxh128(code.ptr, code.len, 0);
    Chain added = {{(uint64_t)hash, (uint64_t)(hash >> 64)}, row};
    size_t at = added.hash[0] % self->table_size;

    mutex_lock(&self->mutex);
    while (self->table[at] != ANN_NO_ROW &&
           memcmp(self->chains[self->table[at]].hash, added.hash, sizeof added.hash) != 0)
        at = (at + 1) % self->table_size;
    bool is_first = self->table[at] == ANN_NO_ROW;
    if (is_first) {
        self->table[at] = self->chains_count++;
    } else {
        self->next[self->chains[self->table[at]].last_row] = row;
        self->has_copies = true;
    }
    self->chains[self->table[at]] = added;
    mutex_unlock(&self->mutex);
    return is_first;
}

const uint32_t *ann_copies_chains(const AnnCopies *self)
{
    return self->has_copies ? self->next : NULL;
}
