// SPDX-License-Identifier: Apache-2.0
//
// Finds the groups of integer keys without hashing most rows. Where equal keys follow each other,
// only the first of each run is looked up. Otherwise, while the keys stay within a small range, an
// array indexed by them remembers each group's tuple. The hash table remains the authority.
#include "base/vectorize.h"
#include "exec/agg/agg_table.h"

#define KEYS_MAX    4
#define ROWS_MIN    256
#define SLOTS_MAX   (UINT64_C(1) << 19)
#define WINDOWS_MAX 8
/* The array is made once the rows seen are this share of its slots. */
#define SEEN_SHARE  16
#define SLACK_SHARE 16

/* The values of one key that the array covers. */
typedef struct KeyWindow {
    int64_t low, high;
} KeyWindow;

typedef struct AggDirect {
    KeyWindow windows[KEYS_MAX];
    uint32_t windows_made;
    uint64_t rows_seen;
    bool lacks_runs;
    Scope *scope;
    Tuple *slots; /* NULL: none for the present windows */
} AggDirect;

static bool suits(const Batch *keys)
{
    bool suits = keys->rows_count >= ROWS_MIN && keys->rows_count <= BATCH_ROWS_MAX &&
                 keys->columns_count > 0 && keys->columns_count <= KEYS_MAX;

    for (uint32_t i = 0; suits && i < keys->columns_count; i++) {
        const Vector *v = &keys->columns[i];
        suits = (v->phys == PHYS_INT32 || v->phys == PHYS_INT64) && v->type.oid != OID_NUMERIC &&
                !v->validity;
    }
    return suits;
}

VECTORIZED static void widen(Vector v, uint32_t rows, int64_t *out)
{
    if (v.phys == PHYS_INT32) {
        for (uint32_t row = 0; row < rows; row++)
            out[row] = vector_at(&v, int32_t, row);
    } else {
        for (uint32_t row = 0; row < rows; row++)
            out[row] = vector_at(&v, int64_t, row);
    }
}

static Status find_some(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                        const TupleRows *some)
{
    Batch slice;

    batch_slice(&slice, scope, keys, some->rows, some->count);
    return agg_table_find(ctx, table, &slice, NULL, some->tuples);
}

static Status find_by_runs(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                           Tuple *tuples)
{
    Status st = OK;
    uint32_t rows = keys->rows_count, heads[BATCH_ROWS_MAX], count = 0;
    uint8_t starts[BATCH_ROWS_MAX] = {1};
    int64_t values[BATCH_ROWS_MAX];

    for (uint32_t i = 0; i < keys->columns_count; i++) {
        widen(keys->columns[i], rows, values);
        for (uint32_t row = 1; row < rows; row++)
            starts[row] |= values[row] != values[row - 1];
    }
    for (uint32_t row = 0; row < rows; row++) {
        heads[count] = row;
        count += starts[row];
    }
    table->direct->lacks_runs = count > rows / 2;
    TRY(find_some(ctx, scope, table, keys, &(TupleRows){tuples, heads, count}));
    for (uint32_t row = rows; row-- > 0; count -= starts[row])
        tuples[row] = tuples[count - 1];
done:
    return st;
}

/* False if a value lies outside the window. */
VECTORIZED static bool add_digits(KeyWindow window, const int64_t *values, uint32_t rows,
                                  uint32_t *codes)
{
    uint64_t last = (uint64_t)window.high - (uint64_t)window.low, outside = 0;

    for (uint32_t row = 0; row < rows; row++) {
        uint64_t digit = (uint64_t)values[row] - (uint64_t)window.low;
        outside |= digit > last;
        codes[row] = codes[row] * ((uint32_t)last + 1) + (uint32_t)digit;
    }
    return !outside;
}

static void extend(KeyWindow *window, const int64_t *values, uint32_t rows)
{
    for (uint32_t row = 0; row < rows; row++)
        *window = (KeyWindow){MIN(window->low, values[row]), MAX(window->high, values[row])};
    int128_t slack = ((int128_t)window->high - window->low) / SLACK_SHARE;
    *window = (KeyWindow){(int64_t)MAX(window->low - slack, INT64_MIN),
                          (int64_t)MIN(window->high + slack, INT64_MAX)};
}

/* The number of slots that the codes index; 0 if the windows had to change. */
static uint64_t make_codes(AggDirect *self, const Batch *keys, uint32_t *codes)
{
    int64_t values[BATCH_ROWS_MAX];
    uint64_t slots = 1;

    memset(codes, 0, keys->rows_count * sizeof *codes);
    for (uint32_t i = 0; i < keys->columns_count; i++) {
        KeyWindow *window = &self->windows[i];
        widen(keys->columns[i], keys->rows_count, values);
        if (self->windows_made == 0)
            *window = (KeyWindow){INT64_MAX, INT64_MIN};
        if (self->windows_made == 0 || !add_digits(*window, values, keys->rows_count, codes)) {
            extend(window, values, keys->rows_count);
            slots = 0;
        }
        uint64_t last = MIN((uint64_t)window->high - (uint64_t)window->low, SLOTS_MAX);
        slots = MIN(slots * (last + 1), SLOTS_MAX + 1);
    }
    return slots;
}

static Status find_by_codes(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                            const uint32_t *codes, Tuple *tuples)
{
    Status st = OK;
    Tuple *slots = table->direct->slots, found[BATCH_ROWS_MAX];
    uint32_t rows = keys->rows_count, missed[BATCH_ROWS_MAX], count = 0;

    for (uint32_t row = 0; row < rows; row++)
        tuples[row] = slots[codes[row]];
    for (uint32_t row = 0; row < rows; row++) {
        missed[count] = row;
        count += tuples[row] == NULL;
    }
    if (count)
        TRY(find_some(ctx, scope, table, keys, &(TupleRows){found, missed, count}));
    for (uint32_t i = 0; i < count; i++)
        tuples[missed[i]] = slots[codes[missed[i]]] = found[i];
done:
    return st;
}

Status agg_table_find_direct(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                             size_t bytes_max, Tuple *tuples)
{
    Status st = OK;
    uint32_t codes[BATCH_ROWS_MAX];
    void *memory;

    if (!suits(keys) || (table->direct && table->direct->windows_made >= WINDOWS_MAX))
        return agg_table_find(ctx, table, keys, NULL, tuples);
    if (table->direct == NULL) {
        table->direct = scope_new(table->tuples.scope, AggDirect);
        table->direct->scope = scope_open(table->tuples.scope, "direct groups");
    }
    AggDirect *self = table->direct;
    if (!self->lacks_runs)
        return find_by_runs(ctx, scope, table, keys, tuples);
    uint64_t slots = make_codes(self, keys, codes);
    self->rows_seen += keys->rows_count;
    if (slots == 0 || slots > MIN(SLOTS_MAX, bytes_max / sizeof(Tuple))) {
        self->windows_made = slots ? WINDOWS_MAX : self->windows_made + 1;
        self->slots = NULL;
        scope_reset(self->scope);
    } else if (self->slots == NULL && self->rows_seen >= slots / SEEN_SHARE) {
        TRY(scope_alloc_data(ctx, self->scope, slots * sizeof(Tuple), &memory));
        self->slots = memset(memory, 0, slots * sizeof(Tuple));
    }
    TRY(self->slots ? find_by_codes(ctx, scope, table, keys, codes, tuples)
                    : agg_table_find(ctx, table, keys, NULL, tuples));
done:
    return st;
}
