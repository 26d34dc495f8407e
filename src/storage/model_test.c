// SPDX-License-Identifier: Apache-2.0
//
// Random histories against a naive model: every version that was ever committed, in an array a key.
// Commits, bulk loads, snapshots that stay open, point reads, scans both ways, as bytes and by
// columns, newest versions, flushes, moves to tier 5, full compactions, memory that runs short,
// restarts, crashes and power failures, in random order from a seed. A snapshot reads through the
// view of its opening or through the current one; both must say what the model says. So must what
// is read at a time that is past, if it is kept. The disk fails at times, under the log and tiers 3
// and 5: then an operation may be refused, but what it says must be right, and nothing that was
// acknowledged may be missing afterwards. Half of the histories are encrypted. DBASPOT_SEED replays
// one seed; SOAK=1 runs many.
#include "os/clock.h"
#include "os/random.h"
#include "os/sim_disk.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"
#include "storage/table/table.h"
#include "storage/write/load.h"
#include "storage/write/writeset_int.h"

#include <errno.h>
#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 2500, VERSIONS_MAX = 200, SNAPSHOTS = 6, RELATION = 1001, ROW_BYTES_MAX = 8000 };

typedef struct ModelVersion {
    Timestamp ts;
    uint32_t value; /* 0: deleted */
} ModelVersion;

typedef struct ModelKey {
    ModelVersion versions[VERSIONS_MAX]; /* oldest first */
    uint32_t count;
} ModelKey;

typedef struct OpenSnapshot {
    StorageView *view; /* NULL: none */
    Timestamp read_ts;
} OpenSnapshot;

typedef struct Model {
    uint64_t seed;
    Random random;
    Storage *storage;
    ModelKey keys[KEYS];
    OpenSnapshot snapshots[SNAPSHOTS];
    uint32_t next_value;
    Timestamp acknowledged;
    Timestamp complete_from; /* older versions may be forgotten */
    SimDisk *disk;           /* NULL: the real one */
    bool failing;            /* the disk does, now and then */
    uint64_t moves;
} Model;

static Ctx ctx;
static char dir[300];
static Model model;
static _Atomic Timestamp horizon;
static uint64_t refusals; /* in all histories */
static uint64_t loads;    /* that were committed */
static uint64_t gathers;  /* of news, for scans */

static Timestamp get_horizon(void *arg)
{
    (void)arg;
    return atomic_load(&horizon);
}

/* The oldest timestamp that a snapshot is open at; published before what it lets go can be read. */
static void set_horizon(void)
{
    Timestamp oldest = TIMESTAMP_MAX;

    for (int i = 0; i < SNAPSHOTS; i++) {
        if (model.snapshots[i].view)
            oldest = MIN(oldest, model.snapshots[i].read_ts);
    }
    atomic_store(&horizon, oldest);
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)random_below(&model.random, bound);
}

static void check(Status st)
{
    if (st != OK)
        fail_msg("seed %llu: %s", (unsigned long long)model.seed, ctx.error.message);
}

/* While the disk fails, what needs it may be refused; false then. */
static bool went_well(Status st)
{
    if (st != OK && model.failing && (st == E_IO || st == E_DISK_FULL)) {
        error_clear(&ctx);
        refusals++;
        return false;
    }
    check(st);
    return true;
}

/* --- rows ----------------------------------------------------------------------------------- */

enum { COLUMNS = 4 };

static const char *const words[] = {"", "a word", "another word, too long for a view", "b", "c"};

static const RowColumn columns[COLUMNS] = {
    {.column_id = 7, .type = {OID_INT8, -1}, .missing = {.type = {OID_INT8, -1}, .is_null = true}},
    {.column_id = 2, .type = {OID_BYTEA, -1}},
    {.column_id = 3, .type = {OID_INT4, -1}},
    {.column_id = 9, .type = {OID_TEXT, -1}},
};
static const RowSchema schema = {3, COLUMNS, columns};
static const RowSchema *const schemas[] = {&schema};
static const Relation relation = {RELATION, schemas, 1};

static bool describe(void *arg, Scope *scope, RelationId id, StorageTable *out)
{
    static const Str names[COLUMNS] = {STR("value"), STR("body"), STR("rest"), STR("word")};

    (void)arg, (void)scope;
    *out = (StorageTable){.relation = &relation, .names = names, .compression = COMPRESSION_LZ4};
    return id == RELATION;
}

/* A row's values, which all follow from one number; `body` has room for ROW_BYTES_MAX. */
static void datums_of(uint32_t value, char *body, Datum *out)
{
    size_t len = 8 + value * 7919u % (ROW_BYTES_MAX - 8);
    const char *word = words[value % ARRAY_COUNT(words)];

    memset(body, (char)value, len);
    out[0] = (Datum){.type = columns[0].type, .int64 = (int64_t)value * value};
    out[1] = (Datum){.type = columns[1].type, .string = strview_make(body, len)};
    out[2] = (Datum){.type = columns[2].type, .is_null = value % 7 == 0, .int32 = (int)value % 100};
    out[3] = (Datum){.type = columns[3].type, .string = strview_make(word, strlen(word))};
}

/* A provider that hides nothing: what it keeps is encrypted all the same. */
static Status wrap_key(Ctx *unused, const void *arg, const uint8_t key[CIPHER_KEY_BYTES],
                       StrBuf *out)
{
    (void)unused, (void)arg;
    strbuf_append(out, key, CIPHER_KEY_BYTES);
    return OK;
}

static Status unwrap_key(Ctx *unused, const void *arg, Str wrapped, uint8_t key[CIPHER_KEY_BYTES])
{
    (void)unused, (void)arg;
    memcpy(key, wrapped.ptr, CIPHER_KEY_BYTES);
    return OK;
}

enum { RETENTION_US = 200000 };

static Status try_open(bool read_only)
{
    StorageOptions options = {.dir = dir,
                              .memory_limit = (size_t)8 << 20,
                              .generation_bytes = (size_t)1 << 18,
                              .segment_bytes = (size_t)1 << 20,
                              .horizon = get_horizon,
                              .describe = describe,
                              .group_rows = 64,
                              .retention_us = model.seed % 3 ? 0 : RETENTION_US,
                              .read_only = read_only};
    if (model.seed / 2 % 2)
        options.keys = (KeyProvider){wrap_key, unwrap_key, NULL};
    Files *files = model.disk ? sim_disk_files(model.disk) : files_os();

    atomic_store(&horizon, 0);
    return storage_open_on(&ctx, &options, files, &model.storage);
}

/* --- the model ---------------------------------------------------------------------------- */

static Str key_of(uint32_t number, char *bytes)
{
    /* Keys that are prefixes of each other, with zeros and ones in them. */
    static const char tails[] = {0, 1, (char)0xff, 'k'};
    size_t len = 0;

    bytes[len++] = (char)(number / 60);
    for (uint32_t rest = number % 60; rest > 0; rest /= 4)
        bytes[len++] = tails[rest % 4];
    bytes[len++] = (char)(number % 60);
    return str_make(bytes, len);
}

static Str row_of(uint32_t value, char *bytes)
{
    Scope *scope = scope_open(NULL, "row");
    Datum datums[COLUMNS];
    Vector vectors[COLUMNS];
    Batch batch = {1, COLUMNS, vectors};
    static char body[ROW_BYTES_MAX];
    StrBuf row;
    size_t end;

    strbuf_init_in(&row, scope);
    datums_of(value, body, datums);
    for (uint32_t i = 0; i < COLUMNS; i++)
        datum_to_vector(&datums[i], scope, &vectors[i]);
    check(row_encode_batch(&ctx, &relation, &batch, 0, 1, &row, &end));
    memcpy(bytes, row.ptr, row.len);
    scope_close(scope);
    return str_make(bytes, end);
}

static uint32_t model_get(uint32_t key, Timestamp ts)
{
    const ModelKey *versions = &model.keys[key];
    uint32_t at = versions->count;

    while (at > 0 && versions->versions[at - 1].ts > ts)
        at--;
    return at ? versions->versions[at - 1].value : 0;
}

static void model_put(uint32_t key, Timestamp ts, uint32_t value)
{
    ModelKey *versions = &model.keys[key];

    if (versions->count == VERSIONS_MAX) {
        model.complete_from = MAX(model.complete_from, versions->versions[VERSIONS_MAX / 2].ts);
        memmove(versions->versions, versions->versions + VERSIONS_MAX / 2,
                VERSIONS_MAX / 2 * sizeof *versions->versions);
        versions->count = VERSIONS_MAX / 2;
    }
    versions->versions[versions->count++] = (ModelVersion){ts, value};
}

/* --- steps ----------------------------------------------------------------------------------- */

enum { WRITES_MAX = 150 };

static void commit(void)
{
    WriteSet *set = writeset_new();
    uint32_t keys[WRITES_MAX];
    uint32_t values[WRITES_MAX];
    uint32_t count = 1 + below(below(100) ? 8 : WRITES_MAX); /* some get their own generation */
    char key[16];
    char row[ROW_BYTES_MAX + 200];
    Timestamp ts;

    for (uint32_t i = 0; i < count; i++) {
        keys[i] = below(4) ? below(KEYS) : below(10);
        values[i] = below(5) ? ++model.next_value : 0;
        if (values[i])
            check(
                writeset_put(&ctx, set, RELATION, key_of(keys[i], key), row_of(values[i], row), 0));
        else
            check(writeset_delete(&ctx, set, RELATION, key_of(keys[i], key), 0));
    }
    if (!went_well(storage_commit(&ctx, model.storage, set, 1, NULL, NULL, &ts)))
        count = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool again = false;

        for (uint32_t j = i + 1; j < count; j++)
            again = again || keys[j] == keys[i];
        if (!again)
            model_put(keys[i], ts, values[i]);
    }
    writeset_free(set);
    if (count && below(8) == 0 && went_well(storage_wait_durable(&ctx, model.storage, ts)))
        model.acknowledged = ts;
}

static Status refuse(Ctx *to, void *arg, Timestamp ts)
{
    (void)arg, (void)ts;
    return error_raise(to, E_SERIALIZATION_FAILURE, "no");
}

/* A commit that gets a time and is refused then. */
static void commit_in_vain(void)
{
    WriteSet *set = writeset_new();
    char key[16];
    Timestamp ts;

    check(writeset_delete(&ctx, set, RELATION, key_of(below(KEYS), key), 0));
    Status st = storage_commit(&ctx, model.storage, set, 1, refuse, NULL, &ts);
    if (st == E_SERIALIZATION_FAILURE)
        error_clear(&ctx);
    else
        assert_false(went_well(st));
    writeset_free(set);
}

/* --- bulk loads ------------------------------------------------------------------------------- */

/* All keys in their order. */
static const uint32_t *sorted_keys(void);
static void expect_row(uint32_t key, uint32_t value, Str row);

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

/* Some of the keys are new there: deleted first, and the deletions moved away. */
static bool make_room(const uint32_t *keys, uint32_t count)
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
    return committed && went_well(storage_wait_durable(&ctx, model.storage, ts)) &&
           went_well(storage_settle(&ctx, model.storage, RELATION));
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

static void load(void)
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

static void toggle_snapshot(void)
{
    OpenSnapshot *snapshot = &model.snapshots[below(SNAPSHOTS)];

    if (snapshot->view) {
        storage_view_unpin(snapshot->view);
        snapshot->view = NULL;
        set_horizon();
        return;
    }
    /* Registered first, then the view, as transactions do. */
    snapshot->read_ts = storage_installed_ts(model.storage);
    atomic_store(&horizon, MIN(atomic_load(&horizon), snapshot->read_ts));
    snapshot->view = storage_view_pin(model.storage);
}

static void close_snapshots(void)
{
    for (int i = 0; i < SNAPSHOTS; i++) {
        if (model.snapshots[i].view)
            storage_view_unpin(model.snapshots[i].view);
        model.snapshots[i].view = NULL;
    }
}

static void expect_row(uint32_t key, uint32_t value, Str row)
{
    char expected[ROW_BYTES_MAX + 200];

    if (value == 0 || !str_equal(row, row_of(value, expected)))
        fail_msg("seed %llu: key %u has a wrong row", (unsigned long long)model.seed, key);
}

static void expect_model(uint32_t key, Timestamp ts, Str row)
{
    expect_row(key, model_get(key, ts), row);
}

static Status read_key(const Snapshot *snapshot)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    uint32_t key = below(KEYS);
    char bytes[16];
    bool found;
    Str row;

    /* Warming admits a row at its first read. */
    Snapshot cached = *snapshot;
    cached.spot = key % 2 ? &(SpotReader){.origin = SPOT_WARMING} : NULL;
    TRY(table_get(&ctx, scope, &cached, RELATION, key_of(key, bytes), &row, &found));
    if (found)
        expect_model(key, snapshot->read_ts, row);
    else
        assert_int_equal(model_get(key, snapshot->read_ts), 0);
done:
    scope_close(scope);
    return st;
}

static int compare_keys(const void *a, const void *b)
{
    char left[16];
    char right[16];
    Str left_key = key_of(*(const uint32_t *)a, left);
    Str right_key = key_of(*(const uint32_t *)b, right);

    return str_compare(left_key, right_key);
}

static const uint32_t *sorted_keys(void)
{
    static uint32_t order[KEYS];

    if (order[0] == order[1]) {
        for (uint32_t i = 0; i < KEYS; i++)
            order[i] = i;
        qsort(order, KEYS, sizeof *order, compare_keys);
    }
    return order;
}

static Status scan(const Snapshot *snapshot)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    const uint32_t *order = sorted_keys();
    bool descending = below(2);
    uint32_t first = below(KEYS);
    uint32_t last = first + below(KEYS - first);
    char low[16];
    char high[16];
    char bytes[16];
    RawScan *raw;
    Str keys[100];
    Str rows[100];
    uint32_t count = 0;
    uint32_t at = 0;

    KeyRange range = {key_of(order[first], low), key_of(order[last], high), true};
    TRY(table_raw_scan_open(&ctx, scope, snapshot, RELATION, range, descending, &raw));
    for (uint32_t i = first; i < last; i++) {
        uint32_t key = order[descending ? last - 1 - (i - first) : i];

        if (model_get(key, snapshot->read_ts) == 0)
            continue;
        if (at == count) {
            TRY(table_raw_scan_next(&ctx, raw, keys, rows, ARRAY_COUNT(keys), &count));
            at = 0;
        }
        if (at == count || !str_equal(keys[at], key_of(key, bytes)))
            fail_msg("seed %llu: a scan misses key %u", (unsigned long long)model.seed, key);
        expect_model(key, snapshot->read_ts, rows[at++]);
    }
    if (at == count)
        TRY(table_raw_scan_next(&ctx, raw, keys, rows, ARRAY_COUNT(keys), &count));
    else
        count -= at;
    assert_int_equal(count, 0);
done:
    scope_close(scope);
    return st;
}

/* What a scan by columns must give: the values of rows that pass the zone may not be missing. */
typedef struct ColumnScan {
    ScanSpec spec;
    uint32_t at[COLUMNS]; /* the columns, by place */
    ScanZone zone;
    TableScan *scan;
    Batch batch;
    Batch rest;
    uint32_t row;
} ColumnScan;

static Status open_column_scan(Scope *scope, const Snapshot *snapshot, KeyRange range,
                               ColumnScan *out)
{
    uint32_t count = 1 + below(COLUMNS);

    for (uint32_t i = 0; i < COLUMNS; i++)
        out->at[i] = (i + model.next_value) % COLUMNS;
    out->zone = (ScanZone){.column_id = columns[0].column_id, .has_low = true};
    out->zone.low = (Datum){.type = columns[0].type, .int64 = below(model.next_value + 1)};
    out->zone.low.int64 *= out->zone.low.int64;
    out->spec = (ScanSpec){.relation = &relation,
                           .columns = out->at,
                           .columns_count = count,
                           .early_count = below(2) ? 1 + below(count) : 0,
                           .range = range,
                           .with_key = true,
                           .descending = below(2),
                           .zones = &out->zone,
                           .zones_count = below(2)};
    return table_scan_open(&ctx, scope, snapshot, &out->spec, &out->scan);
}

static void check_value(const ColumnScan *scan, uint32_t column, const Vector *v, uint32_t row,
                        const Datum *expected)
{
    Datum found = datum_from_vector(v, row);
    bool same = found.is_null == expected->is_null;

    if (same && !found.is_null && v->phys == PHYS_STRING)
        same = strview_equal(&found.string, &expected->string);
    else if (same && !found.is_null)
        same = memcmp(found.bytes, expected->bytes, phys_size[v->phys]) == 0;
    if (!same)
        fail_msg("seed %llu: column %u is wrong", (unsigned long long)model.seed, scan->at[column]);
}

/* The scan's next row is that of this key, if *same. */
static Status read_next(ColumnScan *scan, Str key, const Datum *expected, bool *same)
{
    Status st = OK;
    uint32_t early = scan->spec.early_count ? scan->spec.early_count : scan->spec.columns_count;
    const Batch *last = scan->spec.early_count ? &scan->rest : &scan->batch;

    *same = false;
    if (scan->row == scan->batch.rows_count) {
        TRY(table_scan_next(&ctx, scan->scan, &scan->batch));
        if (scan->spec.early_count)
            TRY(table_scan_rest(&ctx, scan->scan, NULL, scan->batch.rows_count, &scan->rest));
        scan->row = 0;
    }
    if (scan->row == scan->batch.rows_count)
        goto done;
    Datum found = datum_from_vector(&last->columns[last->columns_count - 1], scan->row);
    *same = str_equal(strview_str(&found.string), key);
    if (!*same)
        goto done;
    for (uint32_t i = 0; i < scan->spec.columns_count; i++) {
        const Vector *v = i < early ? &scan->batch.columns[i] : &scan->rest.columns[i - early];
        check_value(scan, i, v, scan->row, &expected[scan->at[i]]);
    }
    scan->row++;
done:
    return st;
}

static Status scan_by_columns(const Snapshot *snapshot)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    const uint32_t *order = sorted_keys();
    static char body[ROW_BYTES_MAX];
    uint32_t first = below(KEYS);
    uint32_t last = first + below(KEYS - first);
    char low[16], high[16], bytes[16];
    Datum expected[COLUMNS];
    ColumnScan scan = {0};
    bool same;

    KeyRange range = {key_of(order[first], low), key_of(order[last], high), true};
    TRY(open_column_scan(scope, snapshot, range, &scan));
    for (uint32_t i = first; i < last; i++) {
        uint32_t key = order[scan.spec.descending ? last - 1 - (i - first) : i];
        uint32_t value = model_get(key, snapshot->read_ts);

        if (value == 0)
            continue;
        datums_of(value, body, expected);
        bool wanted = scan.spec.zones_count == 0 || expected[0].int64 >= scan.zone.low.int64;
        TRY(read_next(&scan, key_of(key, bytes), expected, &same));
        if (!same && wanted)
            fail_msg("seed %llu: a scan by columns misses key %u", (unsigned long long)model.seed,
                     key);
    }
    if (scan.row == scan.batch.rows_count)
        TRY(table_scan_next(&ctx, scan.scan, &scan.batch));
    else
        scan.batch.rows_count -= scan.row;
    assert_int_equal(scan.batch.rows_count, 0);
done:
    scope_close(scope);
    return st;
}

/* True if the past can still be read; then it stays until set_horizon. */
static bool reach_back(Timestamp ts)
{
    atomic_store(&horizon, MIN(atomic_load(&horizon), ts));
    return ts >= MAX(model.complete_from, 1) && storage_keeps(model.storage, ts);
}

/* Reads as one of the open snapshots, through its own view or the current one, or as a new one. */
static void read_something(void)
{
    const OpenSnapshot *open = &model.snapshots[below(SNAPSHOTS)];
    Snapshot snapshot = {.read_ts = storage_installed_ts(model.storage)};
    StorageView *view = storage_view_pin(model.storage);

    snapshot.view = view;
    if (open->view) {
        snapshot.read_ts = open->read_ts;
        snapshot.view = below(2) ? open->view : view;
    }
    const ModelKey *some = &model.keys[below(KEYS)];
    Timestamp past = some->count ? some->versions[below(some->count)].ts : 0;
    if (below(4) == 0 && reach_back(past)) {
        snapshot.read_ts = past;
        snapshot.view = view;
    }
    uint32_t kind = below(8);
    if (kind < 6)
        (void)went_well(read_key(&snapshot));
    else if (kind == 6)
        (void)went_well(scan(&snapshot));
    else
        (void)went_well(scan_by_columns(&snapshot));
    storage_view_unpin(view);
    set_horizon();
}

static void ask_newest(void)
{
    uint32_t key = below(KEYS);
    const ModelKey *versions = &model.keys[key];
    Timestamp newest;
    bool live;
    char bytes[16];

    if (!went_well(
            storage_newest(&ctx, model.storage, RELATION, key_of(key, bytes), &newest, &live)))
        return;
    if (!live && (versions->count == 0 || versions->versions[versions->count - 1].value == 0))
        return;
    Timestamp ts = versions->versions[versions->count - 1].ts;
    assert_true(live && versions->versions[versions->count - 1].value);
    /* A later time is right where every snapshot sees both. */
    if (newest != ts)
        assert_true(newest > ts && newest <= storage_horizon(model.storage));
}

/* Who has seen all up to some time must hear of what is newer. */
static void ask_newer(void)
{
    uint32_t key = below(KEYS);
    const ModelKey *versions = &model.keys[key];
    char bytes[16];
    KeyPlace at = {RELATION, key_of(key, bytes)};
    Timestamp last = versions->count ? versions->versions[versions->count - 1].ts : 0, newest;
    Timestamp above = MAX(storage_horizon(model.storage), last - below(2));
    bool live;

    if (!went_well(storage_newer(&ctx, model.storage, &at, above, &newest, &live)))
        return;
    if (last > above && last <= storage_horizon(model.storage))
        return; /* a commit that has become durable meanwhile: nobody was below it */
    if (last > above)
        assert_true(newest == last && live == (model_get(key, last) != 0));
    else
        assert_true(newest <= above);
}

static void expect_everything(void)
{
    StorageView *view = storage_view_pin(model.storage);
    Snapshot snapshot = {.view = view, .read_ts = storage_installed_ts(model.storage)};
    Scope *scope = scope_open(NULL, "test");
    char bytes[16];

    for (uint32_t key = 0; key < KEYS; key++) {
        bool found;
        Str row;

        check(table_get(&ctx, scope, &snapshot, RELATION, key_of(key, bytes), &row, &found));
        if (found)
            expect_model(key, snapshot.read_ts, row);
        else
            assert_int_equal(model_get(key, snapshot.read_ts), 0);
    }
    scope_close(scope);
    storage_view_unpin(view);
}

/* --- disks that fail, and what comes after ---------------------------------------------------- */

enum { ALL_FAULTS = SIM_WRITE | SIM_SYNC | SIM_READ | SIM_CREATE };

static void heal_disk(void)
{
    if (!model.disk)
        return;
    sim_disk_fail(model.disk, 0, 0, 0);
    sim_disk_limit(model.disk, 0);
    model.failing = false;
}

static void open_storage(void)
{
    if (model.disk && below(4) == 0) {
        /* Whoever cannot read its files must say so, not begin with half of them. */
        model.failing = true;
        sim_disk_fail(model.disk, 1 + below(ALL_FAULTS), below(60), EIO);
        bool opened = went_well(try_open(false));
        heal_disk();
        if (opened && wal_check(&ctx, model.storage->wal) == OK)
            return;
        error_clear(&ctx);
        if (opened)
            storage_crash(model.storage);
    }
    check(try_open(false));
}

static void report_problem(void *arg, const Error *error)
{
    (void)arg;
    fail_msg("seed %llu: %s", (unsigned long long)model.seed, error->message);
}

/* What lies on the disk is sound before anything is mended, and says the same as afterwards. */
static Timestamp inspect_files(void)
{
    StorageReport report = {.problem = report_problem};

    check(try_open(true));
    storage_check(model.storage, &report);
    Timestamp installed = storage_installed_ts(model.storage);
    storage_close(model.storage);
    return installed;
}

static void restart(bool crash)
{
    SimCrash power = {.survive_percent = below(100), .tear_bytes = 512};
    Timestamp last = crash ? model.acknowledged : storage_installed_ts(model.storage);
    StorageStats stats;

    close_snapshots();
    storage_stats(model.storage, &stats);
    model.moves += stats.moves_count;
    gathers += atomic_load(&model.storage->ros.gathers_count);
    if (model.failing || wal_check(&ctx, model.storage->wal) != OK)
        last = model.acknowledged;
    error_clear(&ctx);
    if (crash && model.disk && below(2))
        sim_disk_crash(model.disk, &power);
    if (crash)
        storage_crash(model.storage);
    else
        storage_close(model.storage);
    heal_disk();
    Timestamp inspected = below(3) ? 0 : inspect_files();
    open_storage();
    set_horizon();
    Timestamp installed = storage_installed_ts(model.storage);
    assert_true(inspected == 0 || inspected == installed);
    if (installed < last)
        fail_msg("seed %llu: an acknowledged commit is gone", (unsigned long long)model.seed);
    for (uint32_t key = 0; key < KEYS; key++) {
        ModelKey *versions = &model.keys[key];

        while (versions->count && versions->versions[versions->count - 1].ts > installed)
            versions->count--;
    }
    expect_everything();
}

static void fail_disk(void)
{
    if (!model.disk || model.failing)
        return;
    model.failing = true;
    if (below(3) == 0)
        sim_disk_limit(model.disk, 1 + below(8 << 20));
    else
        sim_disk_fail(model.disk, 1 + below(ALL_FAULTS), below(100), below(2) ? EIO : ENOSPC);
}

/* The log ends with its first failure; everything else goes on. */
static void end_failures(void)
{
    bool failed = model.failing;

    heal_disk();
    if (wal_check(&ctx, model.storage->wal) == OK) {
        /* A flush may have begun before; the next one does what it could not. */
        model.failing = failed;
        (void)went_well(storage_checkpoint(&ctx, model.storage));
        model.failing = false;
        check(storage_checkpoint(&ctx, model.storage));
        return;
    }
    error_clear(&ctx);
    restart(below(2));
}

static void step(void)
{
    uint32_t kind = below(1000);

    if (kind < 550)
        commit();
    else if (kind < 570)
        load();
    else if (kind < 600)
        commit_in_vain();
    else if (kind < 640)
        toggle_snapshot();
    else if (kind < 930)
        read_something();
    else if (kind < 950)
        ask_newest();
    else if (kind < 970)
        ask_newer();
    else if (kind < 975)
        fail_disk();
    else if (kind < 980)
        end_failures();
    else if (kind < 988)
        (void)went_well(storage_checkpoint(&ctx, model.storage));
    else if (kind < 990)
        wos_compact(model.storage->wos);
    else if (kind < 993)
        (void)went_well(storage_settle(&ctx, model.storage, RELATION));
    else if (kind < 995)
        column_cache_limit(model.storage->ros.cache, below(2) ? 0 : (size_t)1 << 20);
    else if (kind < 998)
        restart(below(2));
}

static void run(uint64_t seed, uint32_t steps)
{
    memset(&model, 0, sizeof model);
    model.seed = seed;
    random_seed(&model.random, seed);
    if (seed % 2)
        model.disk = sim_disk_new(seed);
    if (seed % 4 == 1)
        sim_disk_short_transfers(model.disk, true);
    check(try_open(false));
    set_horizon();
    for (uint32_t i = 0; i < steps; i++)
        step();
    heal_disk();
    restart(false);
    close_snapshots();
    storage_close(model.storage);
    check(files_remove_tree(&ctx, files_os(), dir));
    if (model.disk)
        sim_disk_free(model.disk);
    assert_true(model.moves > 0 || steps < 1000);
}

static void histories_agree_with_the_model(void **state)
{
    const char *seed = getenv("DBASPOT_SEED");
    uint64_t runs = getenv("SOAK") ? 400 : 3;

    (void)state;
    if (seed) {
        run(strtoull(seed, NULL, 10), 2500);
        runs = 0;
    }
    for (uint64_t i = 1; i <= runs; i++)
        run(i, getenv("SOAK") ? 2500 : 1500);
    assert_true(seed || (refusals > 0 && loads > 0 && gathers > 0));
}

static int set_up(void **state)
{
    const char *parent = getenv("TMPDIR");

    (void)state;
    snprintf(dir, sizeof dir, "%s/dbaspot-model-XXXXXX", parent ? parent : "/tmp");
    ctx_init(&ctx);
    return mkdtemp(dir) == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    check(files_remove_tree(&ctx, files_os(), dir));
    ctx_free(&ctx);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(histories_agree_with_the_model, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
