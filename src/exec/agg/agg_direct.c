// SPDX-License-Identifier: Apache-2.0
//
// Finds groups without hashing most rows. Where equal keys follow each other,
// only the first of each run is looked up. Otherwise, while integer keys stay within a small range,
// an array indexed by them remembers each group's tuple. Strings from small dictionaries count as
// integers, by the numbers that they get when they first appear. The hash table remains the
// authority.
#include "base/select.h"
#include "base/vectorize.h"
#include "exec/agg/agg_table.h"
#include "types/nulls.h"

#define KEYS_MAX    4
#define ROWS_MIN    256
#define SLOTS_MAX   (UINT64_C(1) << 21)
#define WINDOWS_MAX 8
/* The array is made once the rows seen are this share of its slots. */
#define SEEN_SHARE  16
#define SLACK_SHARE 16
/* A batch's dictionary is numbered if it has at most so many strings. */
#define WORDS_MAX   (BATCH_ROWS_MAX / 4)
#define NO_ROW      UINT16_MAX

/* The values of one key that the array covers. */
typedef struct KeyWindow {
    int64_t low, high;
} KeyWindow;

typedef struct AggDirect {
    KeyWindow windows[KEYS_MAX];
    AggTable *words[KEYS_MAX]; /* of a string key: the values so far; a state is a number, from 1 */
    int32_t words_count[KEYS_MAX];
    uint32_t windows_made;
    uint64_t rows_seen;
    bool lacks_runs;
    Scope *scope;
    Tuple *slots; /* NULL: none for the present windows */
} AggDirect;

static bool is_integer(const Vector *v)
{
    return v->phys >= PHYS_INT16 && v->phys <= PHYS_INT64;
}

static bool is_coded(const Vector *v)
{
    return v->phys == PHYS_STRING && v->form != VECTOR_FLAT;
}

static bool suits_array(const Batch *keys)
{
    bool suits = keys->columns_count <= KEYS_MAX;

    for (uint32_t i = 0; suits && i < keys->columns_count; i++)
        suits = is_coded(&keys->columns[i]) ||
                (is_integer(&keys->columns[i]) && keys->columns[i].type.oid != OID_NUMERIC);
    return suits;
}

VECTORIZED static void widen(Vector v, uint32_t rows, int64_t *out)
{
    if (v.phys == PHYS_INT16) {
        for (uint32_t row = 0; row < rows; row++)
            out[row] = vector_at(&v, int16_t, row);
    } else if (v.phys == PHYS_INT32) {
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

/* Sets the bytes of the rows that may differ from the one before; exactly so for integers without
 * NULLs. */
VECTORIZED static void mark_changes(Vector v, uint32_t rows, uint8_t *restrict starts)
{
    int64_t values[BATCH_ROWS_MAX];

    if (is_integer(&v)) {
        widen(v, rows, values);
        for (size_t row = 1; row < rows; row++)
            starts[row] |= values[row] != values[row - 1];
    } else if (v.phys == PHYS_STRING) { /* a join repeats the very view */
        for (uint32_t row = 1; row < rows; row++)
            starts[row] |= memcmp(&vector_at(&v, StrView, row), &vector_at(&v, StrView, row - 1),
                                  sizeof(StrView)) != 0;
    } else {
        memset(starts, 1, rows);
    }
    for (uint32_t row = 1; v.validity && row < rows; row++)
        starts[row] |= vector_is_null(&v, row) != vector_is_null(&v, row - 1);
}

static Status find_by_runs(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                           Tuple *tuples)
{
    Status st = OK;
    uint32_t rows = keys->rows_count, heads[BATCH_ROWS_MAX];
    uint8_t starts[BATCH_ROWS_MAX] = {1};

    for (uint32_t i = 0; i < keys->columns_count; i++)
        mark_changes(keys->columns[i], rows, starts);
    uint32_t count = select_bytes(starts, NULL, rows, heads);
    table->direct->lacks_runs = count > (suits_array(keys) ? rows / 2 : rows - rows / 4);
    TRY(find_some(ctx, scope, table, keys, &(TupleRows){tuples, heads, count}));
    for (uint32_t row = rows; row-- > 0; count -= starts[row])
        tuples[row] = tuples[count - 1];
done:
    return st;
}

/* The table's last tuple, if it has the keys of the batch's first row. */
static Tuple continued_tuple(const AggTable *table, const Batch *keys)
{
    const TupleChunk *chunk = table->tuples.last;
    Tuple last =
        chunk ? chunk->tuples + (size_t)(chunk->count - 1) * table->layout.tuple_bytes : NULL;
    uint32_t row = 0, rejected;

    for (uint32_t i = 0; last && i < keys->columns_count; i++) {
        TupleMatch match = {.layout = &table->layout,
                            .field = i,
                            .v = &keys->columns[i],
                            .tuples = &last,
                            .rejected = &rejected};
        if (tuple_match(&match, &row, 1) == 0)
            last = NULL;
    }
    return last;
}

Status agg_table_find_sorted(Ctx *ctx, AggTable *table, const Batch *keys, Tuple *tuples)
{
    Status st = OK;
    uint32_t rows = keys->rows_count, heads[BATCH_ROWS_MAX];
    Tuple of_runs[BATCH_ROWS_MAX + 1];

    ASSERT(rows <= BATCH_ROWS_MAX && table->slots == NULL);
    of_runs[0] = rows ? continued_tuple(table, keys) : NULL;
    uint8_t starts[BATCH_ROWS_MAX] = {of_runs[0] == NULL};
    for (uint32_t i = 0; i < keys->columns_count; i++)
        mark_changes(keys->columns[i], rows, starts);
    uint32_t count = select_bytes(starts, NULL, rows, heads);
    TRY(tuple_buffer_append(ctx, &table->tuples, keys, &(TupleRows){tuples, heads, count}));
    for (uint32_t i = 0; i < count; i++) {
        of_runs[i + 1] = tuples[heads[i]];
        agg_clear_states(agg_tuple_states(table, of_runs[i + 1]), table->states_bytes);
    }
    for (size_t row = 0, run = 0; row < rows; row++) {
        run += starts[row];
        tuples[row] = of_runs[run];
    }
done:
    return st;
}

VECTORIZED static uint32_t last_index(Vector v, uint32_t rows)
{
    uint32_t last = 0;

    for (uint32_t row = 0; v.form == VECTOR_DICT && row < rows; row++)
        last = MAX(last, v.indexes[row]);
    return last;
}

/* Replaces a coded string key by the numbers of its values. Only the entries of the dictionary that
   occur are looked up; `last` is the greatest of them. */
static Status number_words(Ctx *ctx, Scope *scope, AggDirect *self, uint32_t key, Batch *keys,
                           uint32_t last)
{
    Status st = OK;
    const Vector v = keys->columns[key];
    uint16_t row_of[WORDS_MAX];
    uint32_t rows[WORDS_MAX], count = 0;
    Tuple found[WORDS_MAX];
    int32_t *numbers = scope_new_array(scope, int32_t, last + 1);

    memset(row_of, 0xff, (last + 1) * sizeof *row_of);
    for (uint32_t row = 0; row < keys->rows_count; row++)
        row_of[vector_index(&v, row)] = (uint16_t)row;
    for (uint32_t i = 0; i <= last; i++) {
        if (row_of[i] != NO_ROW)
            rows[count++] = row_of[i];
    }
    Batch words = {keys->rows_count, 1, &keys->columns[key]};
    TRY(find_some(ctx, scope, self->words[key], &words, &(TupleRows){found, rows, count}));
    for (uint32_t i = 0; i < count; i++) {
        int32_t *number = agg_tuple_states(self->words[key], found[i]);
        if (*number == 0)
            *number = ++self->words_count[key];
        numbers[vector_index(&v, rows[i])] = *number;
    }
    keys->columns[key] = (Vector){.type = sql_type(OID_INT4),
                                  .phys = PHYS_INT32,
                                  .form = v.form,
                                  .values = numbers,
                                  .indexes = v.indexes};
done:
    return st;
}

/* Makes integers of all keys. *suits is false if a dictionary is too large for that to pay. */
static Status number_keys(Ctx *ctx, Scope *scope, AggTable *table, Batch *keys, bool *suits)
{
    Status st = OK;
    AggDirect *self = table->direct;
    uint32_t lasts[KEYS_MAX] = {0};

    *suits = suits_array(keys);
    for (uint32_t i = 0; i < keys->columns_count && *suits; i++) {
        if (is_coded(&keys->columns[i]))
            lasts[i] = last_index(keys->columns[i], keys->rows_count);
        *suits = lasts[i] < keys->rows_count / 4;
    }
    if (!*suits)
        return OK;
    Vector *columns = scope_new_array(scope, Vector, keys->columns_count + 1);
    for (uint32_t i = 0; i < keys->columns_count; i++)
        columns[i] = keys->columns[i];
    keys->columns = columns;
    for (uint32_t i = 0; i < keys->columns_count; i++) {
        if (!is_coded(&columns[i]))
            continue;
        if (self->words[i] == NULL)
            self->words[i] = agg_table_new(table->tuples.scope, &table->layout.fields[i].type, 1,
                                           sizeof(int32_t));
        TRY(number_words(ctx, scope, self, i, keys, lasts[i]));
    }
done:
    return st;
}

/* NULL is the digit after the window's last. False if a value lies outside the window. */
VECTORIZED static bool add_digits(KeyWindow window, Vector v, uint32_t rows,
                                  uint32_t *restrict codes)
{
    uint64_t last = (uint64_t)window.high - (uint64_t)window.low, outside = 0;
    uint32_t nulls[BATCH_ROWS_MAX], nulls_count = vector_select_nulls(&v, rows, nulls);
    int64_t values[BATCH_ROWS_MAX];

    widen(v, rows, values);
    for (uint32_t i = 0; i < nulls_count; i++)
        values[nulls[i]] = window.high;
    for (uint32_t row = 0; row < rows; row++) {
        uint64_t digit = (uint64_t)values[row] - (uint64_t)window.low;
        outside |= digit > last;
        codes[row] = codes[row] * ((uint32_t)last + 2) + (uint32_t)digit;
    }
    for (uint32_t i = 0; i < nulls_count; i++)
        codes[nulls[i]]++;
    return !outside;
}

static void extend(KeyWindow *window, const Vector *v, uint32_t rows)
{
    int64_t values[BATCH_ROWS_MAX];

    widen(*v, rows, values);
    for (uint32_t row = 0; row < rows; row++) {
        if (!vector_is_null(v, row))
            *window = (KeyWindow){MIN(window->low, values[row]), MAX(window->high, values[row])};
    }
    if (window->low > window->high) /* only NULLs so far */
        *window = (KeyWindow){0, 0};
    int128_t slack = ((int128_t)window->high - window->low) / SLACK_SHARE;
    *window = (KeyWindow){(int64_t)MAX(window->low - slack, INT64_MIN),
                          (int64_t)MIN(window->high + slack, INT64_MAX)};
}

/* The number of slots that the codes index; 0 if the windows had to change. */
static uint64_t make_codes(AggDirect *self, const Batch *keys, uint32_t *codes)
{
    uint64_t slots = 1;

    memset(codes, 0, keys->rows_count * sizeof *codes);
    for (uint32_t i = 0; i < keys->columns_count; i++) {
        KeyWindow *window = &self->windows[i];
        if (self->windows_made == 0)
            *window = (KeyWindow){INT64_MAX, INT64_MIN};
        if (self->windows_made == 0 ||
            !add_digits(*window, keys->columns[i], keys->rows_count, codes)) {
            extend(window, &keys->columns[i], keys->rows_count);
            slots = 0;
        }
        uint64_t last = MIN((uint64_t)window->high - (uint64_t)window->low, SLOTS_MAX);
        slots = MIN(slots * (last + 2), SLOTS_MAX + 1);
    }
    return slots;
}

static Status find_by_codes(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                            const uint32_t *codes, Tuple *tuples)
{
    Status st = OK;
    Tuple *slots = table->direct->slots, found[BATCH_ROWS_MAX];
    uint32_t rows = keys->rows_count, missed[BATCH_ROWS_MAX];
    uint8_t is_missed[BATCH_ROWS_MAX];

    for (uint32_t row = 0; row < rows; row++) {
        Tuple tuple = tuples[row] = slots[codes[row]];
        is_missed[row] = tuple == NULL;
    }
    uint32_t count = select_bytes(is_missed, NULL, rows, missed);
    if (count)
        TRY(find_some(ctx, scope, table, keys, &(TupleRows){found, missed, count}));
    for (uint32_t i = 0; i < count; i++)
        tuples[missed[i]] = slots[codes[missed[i]]] = found[i];
done:
    return st;
}

bool agg_table_is_direct(const AggTable *table)
{
    return table->direct && table->direct->slots;
}

Status agg_table_find_direct(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                             size_t bytes_max, Tuple *tuples)
{
    Status st = OK;
    uint32_t codes[BATCH_ROWS_MAX];
    void *memory;

    if (keys->rows_count < ROWS_MIN || keys->rows_count > BATCH_ROWS_MAX ||
        (table->direct && table->direct->windows_made >= WINDOWS_MAX))
        return agg_table_find(ctx, table, keys, NULL, tuples);
    if (table->direct == NULL) {
        table->direct = scope_new(table->tuples.scope, AggDirect);
        table->direct->scope = scope_open(table->tuples.scope, "direct groups");
    }
    AggDirect *self = table->direct;
    if (!self->lacks_runs)
        return find_by_runs(ctx, scope, table, keys, tuples);
    Batch numbers = *keys;
    bool suits;
    TRY(number_keys(ctx, scope, table, &numbers, &suits));
    if (!suits)
        return agg_table_find(ctx, table, keys, NULL, tuples);
    uint64_t slots = make_codes(self, &numbers, codes);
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
