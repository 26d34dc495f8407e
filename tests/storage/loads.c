// SPDX-License-Identifier: Apache-2.0
//
// Steps that load rows in bulk among other writes of a transaction.
#include "model.h"

/* All keys in their order. */

/* A transaction that loads rows, writes beside them, and sees both. */
typedef struct Loading {
    WriteSet *set;
    TableLoad *load; /* NULL: the rest goes as rows */
    bool written[KEYS];
    uint32_t values[KEYS];
} Loading;

static void make_batch(Scope *scope, const uint32_t *keys, const uint32_t *values, uint32_t count,
                       Batch *out)
{
    Vector *vectors = scope_new_array(scope, Vector, COLUMNS + 1);
    Datum datums[COLUMNS];

    *out = (Batch){count, COLUMNS + 1, vectors};
    for (uint32_t i = 0; i < COLUMNS; i++)
        vector_init_flat(&vectors[i], scope, columns[i].type, count);
    vector_init_flat(&vectors[COLUMNS], scope, sql_type(OID_BYTEA), count);
    for (uint32_t row = 0; row < count; row++) {
        Str key = key_of(keys[row], scope_alloc(scope, 16));

        datums_of(values[row], scope_alloc(scope, ROW_BYTES_MAX), datums);
        for (uint32_t i = 0; i < COLUMNS; i++) {
            size_t size = phys_size[vectors[i].phys];

            if (datums[i].is_null)
                bitmap_clear(vector_make_validity(&vectors[i], scope, count), row);
            memcpy((char *)vectors[i].values + row * size, datums[i].bytes, size);
        }
        vector_flat(&vectors[COLUMNS], StrView)[row] = strview_make(key.ptr, key.len);
    }
}

static void write_own(Loading *self, uint32_t key, uint32_t value)
{
    char bytes[16];
    char row[ROW_BYTES_MAX + 200];

    if (value)
        check(writeset_put(&ctx, self->set, RELATION, key_of(key, bytes), row_of(value, row), 0));
    else
        check(writeset_delete(&ctx, self->set, RELATION, key_of(key, bytes), 0));
    self->written[key] = true;
    self->values[key] = value;
}

/* Some rows with ascending keys, as a load if they fit. */
static Status load_some(Loading *self, const uint32_t *keys, uint32_t count)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    uint32_t *values = scope_new_array(scope, uint32_t, count);
    LoadFit fit = LOAD_NO_ROOM;
    Batch batch;

    for (uint32_t i = 0; i < count; i++)
        values[i] = ++model.next_value;
    make_batch(scope, keys, values, count, &batch);
    if (self->load)
        TRY(table_load_fits(&ctx, self->load, &batch.columns[COLUMNS], count, NULL, &fit));
    bool fits = fit == LOAD_FITS;
    if (fits)
        TRY(table_load_add(&ctx, self->load, &batch));
    if (!fits && self->load)
        TRY(table_load_finish(&ctx, self->load));
    if (!fits)
        self->load = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (!fits)
            write_own(self, keys[i], values[i]);
        self->written[keys[i]] = true;
        self->values[keys[i]] = values[i];
    }
done:
    scope_close(scope);
    return st;
}

static Status load_range(Loading *self, const uint32_t *keys, uint32_t count)
{
    Status st = OK;
    StorageTable table;

    (void)describe(NULL, NULL, RELATION, &table);
    TRY(table_load_open(&ctx, model.storage, &(LoadSpec){self->set, &table}, &self->load));
    for (uint32_t i = 0, some; i < count; i += some + below(3)) {
        some = 1 + below(60);
        some = MIN(some, count - i);
        TRY(load_some(self, keys + i, some));
    }
    if (self->load)
        TRY(table_load_finish(&ctx, self->load));
done:
    return st;
}

/* Its own statements see what it has loaded, written and deleted. */
static Status read_own(const Loading *self, const uint32_t *keys, uint32_t count)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.read_ts = storage_installed_ts(model.storage), .own = self->set};
    char bytes[16];
    bool found;
    Str row;

    snapshot.view = storage_view_pin(model.storage);
    snapshot_add_loads(&snapshot);
    for (uint32_t i = 0; i < count; i += 1 + below(20)) {
        uint32_t key = keys[i];
        uint32_t value = self->written[key] ? self->values[key] : model_get(key, snapshot.read_ts);

        TRY(table_get(&ctx, scope, &snapshot, RELATION, key_of(key, bytes), &row, &found));
        assert_int_equal(found, value != 0);
        if (found)
            expect_row(key, value, row);
    }
done:
    snapshot_drop_loads(&snapshot);
    storage_view_unpin(snapshot.view);
    scope_close(scope);
    return st;
}

bool delete_keys(const uint32_t *keys, uint32_t count)
{
    WriteSet *set = writeset_new();
    char bytes[16];
    Timestamp ts;

    for (uint32_t i = 0; i < count; i++)
        check(writeset_delete(&ctx, set, RELATION, key_of(keys[i], bytes), 0));
    bool committed = went_well(storage_commit(&ctx, model.storage, set, 1, NULL, NULL, &ts));
    for (uint32_t i = 0; i < count && committed; i++)
        model_put(keys[i], ts, 0);
    writeset_free(set);
    return committed && went_well(storage_wait_durable(&ctx, model.storage, ts));
}

/* Some of the keys are new there: deleted first, and the deletions moved away. */
static bool make_room(const uint32_t *keys, uint32_t count)
{
    return delete_keys(keys, count) && went_well(storage_settle(&ctx, model.storage, RELATION));
}

static void commit_load(Loading *self)
{
    bool loaded = self->set->loads != NULL;
    Timestamp ts;

    if (!went_well(storage_commit(&ctx, model.storage, self->set, 1, NULL, NULL, &ts)))
        return;
    loads += loaded;
    for (uint32_t key = 0; key < KEYS; key++) {
        if (self->written[key])
            model_put(key, ts, self->values[key]);
    }
    if (below(2) && went_well(storage_wait_durable(&ctx, model.storage, ts)))
        model.acknowledged = ts;
}

void load(void)
{
    static Loading self;
    uint32_t first = below(KEYS - 1), count = 1 + below(MIN(600u, KEYS - first - 1) + 1);
    const uint32_t *keys = sorted_keys() + first;

    if (storage_installed_ts(model.storage) == 0) /* nobody has made the table yet */
        return;
    count = MIN(count, KEYS - first);
    if (below(3) && !make_room(keys, count))
        return;
    memset(&self, 0, sizeof self);
    self.set = writeset_new();
    if (below(2))
        write_own(&self, below(KEYS), ++model.next_value);
    WriteMark mark = writeset_mark(self.set);
    Loading before = self;
    if (!went_well(load_range(&self, keys, count)))
        goto done;
    for (uint32_t i = below(10); i > 0; i--)
        write_own(&self, keys[below(count)], below(2) ? ++model.next_value : 0);
    if (!went_well(read_own(&self, keys, count)))
        goto done;
    if (below(5) == 0) {
        writeset_rollback(self.set, mark);
        self = before;
        if (!went_well(read_own(&self, keys, count)))
            goto done;
    }
    if (below(10) == 0 && !went_well(writeset_unload(&ctx, self.set)))
        goto done;
    if (below(10))
        commit_load(&self);
done:
    writeset_free(self.set);
}
