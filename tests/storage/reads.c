// SPDX-License-Identifier: Apache-2.0
//
// Steps that open snapshots, read through them and compare with the model.
#include "model.h"

void toggle_snapshot(void)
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

void close_snapshots(void)
{
    for (int i = 0; i < SNAPSHOTS; i++) {
        if (model.snapshots[i].view)
            storage_view_unpin(model.snapshots[i].view);
        model.snapshots[i].view = NULL;
    }
}

void expect_row(uint32_t key, uint32_t value, Str row)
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

const uint32_t *sorted_keys(void)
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

/* Mostly bounded by the extreme of some neighbouring rows, which is often that of their group. */
static ScanZone choose_zone(const uint32_t *keys, uint32_t count, Timestamp ts)
{
    bool is_low = below(2);
    uint32_t bound = 0;

    for (uint32_t i = 0, end = below(count + 1); i < end; i++) {
        uint32_t value = model_get(keys[i], ts);

        if (value && (!bound || (value > bound) == is_low))
            bound = value;
    }
    if (below(4) == 0)
        bound = below(model.next_value + 1);
    Datum square = {.type = columns[0].type, .int64 = (int64_t)bound * bound};
    return (ScanZone){.column_id = columns[0].column_id,
                      .has_low = is_low,
                      .has_high = !is_low,
                      .low = square,
                      .high = square};
}

static Status open_column_scan(Scope *scope, const Snapshot *snapshot, KeyRange range,
                               ColumnScan *out)
{
    uint32_t count = 1 + below(COLUMNS);

    for (uint32_t i = 0; i < COLUMNS; i++)
        out->at[i] = (i + model.next_value) % COLUMNS;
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
    ColumnScan scan = {.zone = choose_zone(order + first, last - first, snapshot->read_ts)};
    bool same;

    KeyRange range = {key_of(order[first], low), key_of(order[last], high), true};
    TRY(open_column_scan(scope, snapshot, range, &scan));
    for (uint32_t i = first; i < last; i++) {
        uint32_t key = order[scan.spec.descending ? last - 1 - (i - first) : i];
        uint32_t value = model_get(key, snapshot->read_ts);

        if (value == 0)
            continue;
        datums_of(value, body, expected);
        bool wanted = scan.spec.zones_count == 0 ||
                      (scan.zone.has_low ? expected[0].int64 >= scan.zone.low.int64
                                         : expected[0].int64 <= scan.zone.high.int64);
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
void read_something(void)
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

void read_many_keys(void)
{
    Snapshot snapshot = {.read_ts = storage_installed_ts(model.storage)};

    snapshot.view = storage_view_pin(model.storage);
    for (uint32_t i = 0; i < 1000; i++)
        (void)went_well(read_key(&snapshot));
    storage_view_unpin(snapshot.view);
}

void ask_newest(void)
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
void ask_newer(void)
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

void expect_everything(void)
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
