// SPDX-License-Identifier: Apache-2.0
//
// Compares a table's rows on both sides, in any order. Each row's hash is added to one of many
// buckets, which its key chooses. To explain a difference, only the rows of a few unequal buckets
// are kept in memory. See import.h.
#include "cli/import/import.h"

#include "base/hash.h"

#define BUCKETS       16384
#define EXAMPLES_MAX  10
#define KEY_BYTES_MAX 200

typedef struct KeptRow {
    Str text;
    int64_t count; /* in the source, less those that the target has */
} KeptRow;

typedef struct Reading {
    const Import *import;
    const ImportTable *table;
    Scope *scope;
    StrBuf key;
    uint64_t rows;
    uint128_t sums[BUCKETS]; /* the source's rows add, and the target's subtract */
    bool is_chosen[BUCKETS];
    bool is_target;
    StrMap *kept; /* KeptRow by key */
    ARRAY(KeptRow *) kept_in_order;
    RowComparison *result;
} Reading;

static Str take_field(Str *row)
{
    size_t length = 0;

    while (length < row->len && row->ptr[length] != '\t' && row->ptr[length] != '\n')
        length++;
    Str field = str_make(row->ptr, length);
    size_t skipped = MIN(length + 1, row->len);

    *row = str_make(row->ptr + skipped, row->len - skipped);
    return field;
}

/* The number of columns up to the last one of the key; 0 without a key. */
static uint32_t key_end(const ImportTable *table)
{
    uint32_t end = table->columns.count;

    while (end > 0 && !table->columns.data[end - 1].is_key)
        end--;
    return end;
}

/* Without a key, the whole row identifies itself. */
static void append_key(const ImportTable *table, Str row, const char *separator, StrBuf *out)
{
    uint32_t end = key_end(table), taken = 0;

    for (uint32_t i = 0; i < (end ? end : table->columns.count) && row.len; i++) {
        Str field = take_field(&row);

        if (end && !table->columns.data[i].is_key)
            continue;
        strbuf_append_c(out, taken++ ? separator : "");
        strbuf_append_str(out, field);
    }
}

const char *import_key_text(const Import *self, const ImportTable *table, Str row)
{
    StrBuf *names = import_new_text(self), *values = import_new_text(self);
    size_t valid_bytes;

    for (uint32_t i = 0; i < table->columns.count; i++) {
        if (table->columns.data[i].is_key)
            strbuf_printf(names, "%s%s", names->len ? ", " : "", table->columns.data[i].name);
    }
    append_key(table, row, ", ", values);
    bool is_cut = values->len > KEY_BYTES_MAX;

    values->len = MIN(values->len, KEY_BYTES_MAX);
    if (values->len && !str_utf8_valid(strbuf_str(values), &valid_bytes))
        values->len = valid_bytes;
    if (is_cut)
        strbuf_append_c(values, "...");
    if (names->len == 0)
        return scope_printf(self->scope, "(%s)", strbuf_c(values));
    return scope_printf(self->scope, "(%s)=(%s)", strbuf_c(names), strbuf_c(values));
}

/* Leaves the row's key in `key`. */
static size_t bucket_of(Reading *self, Str row)
{
    strbuf_clear(&self->key);
    append_key(self->table, row, "\t", &self->key);
    return (size_t)(hash_xxh128(strbuf_c(&self->key), self->key.len, 0) % BUCKETS);
}

static void sum_row(void *arg, Str row)
{
    Reading *self = arg;
    uint128_t hash = hash_xxh128(row.ptr, row.len, 0);

    if (self->is_target) {
        self->sums[bucket_of(self, row)] -= hash;
    } else {
        self->sums[bucket_of(self, row)] += hash;
        self->rows++;
    }
}

static void add_example(const Reading *self, Str row, const char *column, const char *result)
{
    const Import *import = self->import;

    if (self->result->examples.count < EXAMPLES_MAX)
        array_push(import->scope, &self->result->examples,
                   ((RowDifference){import_key_text(import, self->table, row), column, result}));
}

static void compare_fields(const Reading *self, Str original, Str copied)
{
    Str row = original;

    for (uint32_t i = 0; i < self->table->columns.count; i++) {
        if (!str_equal(take_field(&original), take_field(&copied)))
            add_example(self, row, self->table->columns.data[i].name, "value differs");
    }
}

static void explain_row(void *arg, Str row)
{
    Reading *self = arg;

    if (!self->is_chosen[bucket_of(self, row)])
        return;
    KeptRow *kept = strmap_get(self->kept, strbuf_str(&self->key));

    if (self->is_target && (kept == NULL || kept->count-- <= 0)) {
        add_example(self, row, NULL, IMPORT_EXTRA);
    } else if (self->is_target) {
        compare_fields(self, kept->text, row);
    } else if (kept) {
        kept->count++;
    } else {
        kept = scope_new(self->scope, KeptRow);
        *kept = (KeptRow){str_copy(self->scope, row), 1};
        strmap_put(self->kept, str_copy(self->scope, strbuf_str(&self->key)), kept);
        array_push(self->scope, &self->kept_in_order, kept);
    }
}

static Status read_sides(Reading *self, void (*receive)(void *arg, Str row))
{
    Status st = OK;
    const Import *import = self->import;
    const char *sql = import_copy_out_sql(import, self->table, self->table->columns.count);

    self->is_target = false;
    TRY(pg_client_copy_out(import->ctx, import->source.client, sql, receive, self));
    self->is_target = true;
    TRY(pg_client_copy_out(import->ctx, import->target.client, sql, receive, self));
done:
    return st;
}

Status import_compare_rows(const Import *self, const ImportTable *table, bool explains,
                           RowComparison *out)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "comparison");
    Reading *reading = scope_new(scope, Reading);
    uint32_t chosen_count = 0;

    *out = (RowComparison){0};
    reading->import = self;
    reading->table = table;
    reading->scope = scope;
    reading->kept = strmap_new(scope);
    reading->result = out;
    strbuf_init_in(&reading->key, scope);
    TRY(read_sides(reading, sum_row));
    for (size_t i = 0; i < BUCKETS && chosen_count < EXAMPLES_MAX; i++) {
        reading->is_chosen[i] = reading->sums[i] != 0;
        chosen_count += reading->is_chosen[i];
    }
    out->source_rows = reading->rows;
    out->is_equal = chosen_count == 0;
    if (out->is_equal || !explains)
        goto done;
    TRY(read_sides(reading, explain_row));
    for (uint32_t i = 0; i < reading->kept_in_order.count; i++) {
        if (reading->kept_in_order.data[i]->count > 0)
            add_example(reading, reading->kept_in_order.data[i]->text, NULL, IMPORT_MISSING);
    }
done:
    scope_close(scope);
    return st;
}
