// SPDX-License-Identifier: Apache-2.0
//
// Counts that have a key of their own in the state relation: of each value of a DISTINCT aggregate
// in a group, and of the matches of each key of an outer join. A count of zero is not stored. The
// changed counts are kept in a hash table, and move to a private write set when that gets large.
#include "exec/incremental/incremental_int.h"

#define TABLE_BYTES_MAX ((size_t)16 << 20)
#define MAP_SLOT_BYTES  96

typedef struct Tallies {
    Scope *scope; /* of the hash table */
    StrMap *counts;
    size_t bytes;
    WriteSet *moved; /* may be NULL */
} Tallies;

typedef struct Tally {
    int64_t loaded, count;
} Tally;

void tallies_open(Maintenance *m)
{
    m->tallies = scope_new(m->scope, Tallies);
}

static void free_moved(void *writes)
{
    writeset_free(writes);
}

static Str count_bytes(const int64_t *count)
{
    return str_make((const char *)count, sizeof *count);
}

static Status move_out(Maintenance *m)
{
    Status st = OK;
    Tallies *self = m->tallies;
    void *value;
    Str key;

    if (self->moved == NULL) {
        self->moved = writeset_new();
        writeset_use_pool(self->moved, m->env.memory);
        scope_defer(m->scope, free_moved, self->moved);
    }
    for (uint32_t at = 0; strmap_next(self->counts, &at, &key, &value);) {
        const Tally *tally = value;
        if (tally->count != tally->loaded)
            TRY(writeset_put(m->ctx, self->moved, m->state, key, count_bytes(&tally->count),
                             TIMESTAMP_MAX));
    }
    scope_close(self->scope);
    *self = (Tallies){.moved = self->moved};
done:
    return st;
}

static Status load(Maintenance *m, Str key, Tally **out)
{
    Status st = OK;
    Tallies *self = m->tallies;
    Str bytes;

    if (self->bytes > TABLE_BYTES_MAX)
        TRY(move_out(m));
    if (self->scope == NULL) {
        self->scope = scope_open(m->scope, "tallies");
        self->counts = strmap_new(self->scope);
    }
    bool found = self->moved && writeset_get(self->moved, m->state, key, &bytes) == WRITE_ROW;
    if (!found && !m->rebuilds)
        TRY(table_get(m->ctx, m->scratch, m->env.snapshot, m->state, key, &bytes, &found));
    if (found && bytes.len != sizeof(int64_t))
        TRY(incremental_corrupt(m->ctx));
    TRY(scope_charge(m->ctx, self->scope, key.len + MAP_SLOT_BYTES));
    self->bytes += key.len + MAP_SLOT_BYTES;
    Tally *tally = *out = scope_new(self->scope, Tally);
    if (found)
        memcpy(&tally->loaded, bytes.ptr, bytes.len);
    tally->count = tally->loaded;
    strmap_put(self->counts, str_copy(self->scope, key), tally);
done:
    return st;
}

Status tally_add(Maintenance *m, int sign, int *change)
{
    Status st = OK;

    TRY(view_store_shorten_key(m));
    Tally *tally = m->tallies->counts ? strmap_get(m->tallies->counts, strbuf_str(&m->key)) : NULL;
    if (tally == NULL)
        TRY(load(m, strbuf_str(&m->key), &tally));
    *change = (tally->count + sign > 0) - (tally->count > 0);
    tally->count += sign;
done:
    return st;
}

static Status store(Maintenance *m, Str key, int64_t count)
{
    Status st = ctx_check_cancel(m->ctx);

    return st == OK ? view_store_write(m, m->state, key, count ? count_bytes(&count) : (Str){0})
                    : st;
}

Status tallies_finish(Maintenance *m)
{
    Status st = OK;
    const Tallies *self = m->tallies;
    WriteIter *moved = self->moved ? writeset_iter_new(m->scope, self->moved) : NULL;
    WriteItem item;
    int64_t count;
    void *value;
    Str key;

    if (!m->keeps_state)
        return OK;
    while (moved && writeset_iter_next(moved, &item)) {
        memcpy(&count, item.row.ptr, sizeof count);
        TRY(store(m, item.key, count));
    }
    for (uint32_t at = 0; self->counts && strmap_next(self->counts, &at, &key, &value);) {
        const Tally *tally = value;
        if (tally->count != tally->loaded)
            TRY(store(m, key, tally->count));
    }
done:
    return st;
}
