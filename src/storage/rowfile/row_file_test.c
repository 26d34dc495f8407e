// SPDX-License-Identifier: Apache-2.0
//
// Row files of random keys and rows give what was written, by key and by number. After damage at
// any place they give that or no answer.
#include "storage/rowfile/row_file_int.h"

#include "os/random.h"
#include "storage/ros/entries.h"
#include "storage/ros/writer.h"
#include "storage/table/table_int.h"

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 1500, GROUP_ROWS = 700, SEEDS = 12, HUGE_BYTES = 40000 };

static const RowColumn columns[] = {
    {.column_id = 1, .type = {OID_INT8, -1}},
    {.column_id = 2, .type = {OID_BYTEA, -1}},
};
static const RowSchema schema = {7, ARRAY_COUNT(columns), columns};

typedef struct Fixture {
    Ctx ctx;
    Scope *root, *scope;
    Random random;
    char dir[300];
    RosStore store;
    RosFile *file;
    Str keys[ROWS], rows[ROWS];
    bool is_huge[ROWS];
} Fixture;

static void check(const Fixture *self, Status st)
{
    if (st != OK)
        fail_msg("%s", self->ctx.error.message);
}

static uint32_t below(Fixture *self, uint32_t end)
{
    return (uint32_t)random_below(&self->random, end);
}

static int compare_keys(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

/* Many are prefixes of others, or alike for more than eight bytes. */
static Str random_key(Fixture *self, uint32_t length_max)
{
    static const char letters[] = {0, 0, 0, 0, 0, 1, (char)0xff};
    uint32_t length = below(self, length_max);
    char *bytes = scope_alloc(self->scope, length + 1);

    for (uint32_t i = 0; i < length; i++)
        bytes[i] = letters[below(self, sizeof letters)];
    return str_make(bytes, length);
}

static void make_keys(Fixture *self, uint32_t length_max)
{
    StrMap *seen = strmap_new(self->scope);

    for (uint32_t i = 0; i < ROWS;) {
        self->keys[i] = random_key(self, length_max);
        if (!strmap_get(seen, self->keys[i]))
            strmap_put(seen, self->keys[i++], self);
    }
    qsort(self->keys, ROWS, sizeof *self->keys, compare_keys);
}

static void make_rows(Fixture *self, uint32_t length_max, Vector *vectors)
{
    for (uint32_t c = 0; c < 3; c++)
        vector_init_flat(&vectors[c], self->scope, sql_type(c ? OID_BYTEA : OID_INT8), ROWS);
    for (uint32_t i = 0; i < ROWS; i++) {
        self->is_huge[i] = below(self, 300) == 0;
        uint32_t length = self->is_huge[i] ? HUGE_BYTES : below(self, length_max);
        uint32_t letters = self->is_huge[i] || i % 3 == 0 ? 256 : 4;
        char *bytes = scope_alloc(self->scope, length + 1);

        for (uint32_t at = 0; at < length; at++)
            bytes[at] = (char)below(self, letters);
        vector_flat(&vectors[0], int64_t)[i] = i;
        vector_flat(&vectors[1], StrView)[i] = strview_make(bytes, length);
        vector_flat(&vectors[2], StrView)[i] = strview_make(self->keys[i].ptr, self->keys[i].len);
        if (i % 11 == 0)
            bitmap_clear(vector_make_validity(&vectors[0], self->scope, ROWS), i);
    }
}

static void write_files(Fixture *self, Vector *vectors)
{
    static const Str names[] = {STR("a"), STR("b")};
    RosWriterSpec spec = {.store = &self->store,
                          .relation = 1,
                          .schema = &schema,
                          .names = names,
                          .group_rows = GROUP_ROWS,
                          .file_rows = 2 * ROWS};
    StrBuf *encoded = scope_new(self->scope, StrBuf);
    RosFile *const *files;
    RosWriter *writer;
    size_t ends[ROWS];
    uint32_t count;
    uint64_t bytes;

    check(self, ros_writer_open(&self->ctx, self->scope, &spec, &writer));
    check(self, ros_writer_add(&self->ctx, writer, &(Batch){ROWS, 3, vectors}));
    check(self, ros_writer_finish(&self->ctx, writer, &files, &count));
    self->file = files[0];
    strbuf_init_in(encoded, self->scope);
    check(self, ros_rows_encode(&self->ctx, self->file, vectors, ROWS, encoded, ends));
    for (uint32_t i = 0; i < ROWS; i++)
        self->rows[i] =
            str_make(encoded->ptr + (i ? ends[i - 1] : 0), ends[i] - (i ? ends[i - 1] : 0));
    RowFileWrite write = {.from = self->file, .bytes_max = UINT64_MAX};
    check(self, file_open(&self->ctx, files_os(), row_file_path(self->scope, self->file),
                          FILE_WRITE | FILE_CREATE, &write.to));
    check(self, row_file_write(&self->ctx, self->scope, &write, &bytes));
    file_close(write.to);
    self->file->row_file.state = ROW_FILE_STORED;
}

static Fixture *set_up(uint64_t seed, size_t cache_bytes)
{
    static const uint32_t key_lengths[] = {12, 40, 600}, row_lengths[] = {2, 200, 1500, 9000};
    const char *parent = getenv("TMPDIR");
    Scope *scope = scope_open(NULL, "test");
    Fixture *self = scope_new(scope, Fixture);
    Vector vectors[3];

    self->scope = scope_open(scope, "files");
    random_seed(&self->random, seed);
    (void)snprintf(self->dir, sizeof self->dir, "%s/dbaspot-row-file-XXXXXX",
                   parent ? parent : "/tmp");
    assert_non_null(mkdtemp(self->dir));
    self->store = (RosStore){.files = files_os(),
                             .dir = self->dir,
                             .cache = column_cache_new(cache_bytes),
                             .keeper = row_file_keeper_new(NULL),
                             .group_bytes_max = UINT64_MAX};
    self->root = scope;
    make_keys(self, key_lengths[seed % ARRAY_COUNT(key_lengths)]);
    make_rows(self, row_lengths[seed % ARRAY_COUNT(row_lengths)], vectors);
    write_files(self, vectors);
    return self;
}

static void tear_down(Fixture *self)
{
    scope_close(self->scope);
    column_cache_free(self->store.cache);
    row_file_keeper_free(self->store.keeper);
    check(self, files_remove_tree(&self->ctx, files_os(), self->dir));
    ctx_free(&self->ctx);
    scope_close(self->root);
}

/* False: there is no answer. */
static bool expect_key(Fixture *self, Str key)
{
    uint32_t group = ros_file_group_of_key(self->file, key), row = 0;
    RowFound found;

    if (group == UINT32_MAX)
        group = 0;
    while (row < ROWS && str_compare(self->keys[row], key) < 0)
        row++;
    bool exists = row < ROWS && str_equal(self->keys[row], key);
    check(self, row_file_find(&self->ctx, self->scope, self->file, group, key, &found));
    if (!found.is_answered)
        return exists && self->is_huge[row] && row_file_exists(self->file);
    assert_int_equal(self->file->groups[group].first_row + found.row, row);
    assert_int_equal(found.is_exact, exists);
    assert_true(!exists || str_equal(found.bytes, self->rows[row]));
    return true;
}

static void expect_numbers(Fixture *self, uint32_t group)
{
    const RosGroup *rows = &self->file->groups[group];
    uint32_t numbers[] = {below(self, rows->rows_count), 0, rows->rows_count - 1,
                          below(self, rows->rows_count)};
    FileRows from = {self->file, group, numbers, ARRAY_COUNT(numbers), true};
    Str keys[ARRAY_COUNT(numbers)], found[ARRAY_COUNT(numbers)];
    bool is_answered, has_huge = false;

    check(self, row_file_read(&self->ctx, self->scope, &from, keys, found, &is_answered));
    for (uint32_t i = 0; i < from.count; i++) {
        uint32_t row = rows->first_row + numbers[i];

        has_huge |= self->is_huge[row];
        assert_true(!is_answered ||
                    (str_equal(keys[i], self->keys[row]) && str_equal(found[i], self->rows[row])));
    }
    assert_int_equal(is_answered, !has_huge);
}

static void rows_are_where_they_were_written(void **state UNUSED)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        Fixture *self = set_up(seed, (size_t)8 << 20);

        for (uint32_t row = 0; row < ROWS; row++) {
            assert_true(expect_key(self, self->keys[row]));
            assert_true(expect_key(self, random_key(self, 20)));
            expect_numbers(self, row % self->file->groups_count);
        }
        tear_down(self);
    }
}

static void flip_bit(Fixture *self, File *file, uint64_t bit)
{
    uint8_t byte;

    check(self, file_read(&self->ctx, file, &byte, 1, bit / 8));
    byte ^= (uint8_t)(1u << bit % 8);
    check(self, file_write(&self->ctx, file, &byte, 1, bit / 8));
}

/* Each kind of part is read by the lookup of some key. */
static void expect_damage_found(Fixture *self)
{
    uint32_t row = 0;

    self->file->row_file.state = ROW_FILE_STORED;
    while (row < ROWS && expect_key(self, self->keys[row]))
        row++;
    assert_int_equal(self->file->row_file.state, ROW_FILE_DAMAGED);
    assert_int_equal(self->ctx.error.status, OK);
    column_cache_limit(self->store.cache, 0);
    column_cache_limit(self->store.cache, (size_t)8 << 20);
}

static void damage_gives_no_wrong_answer(void **state UNUSED)
{
    Fixture *self = set_up(1, (size_t)8 << 20);
    uint64_t bytes;
    File *file;

    check(self, file_open(&self->ctx, files_os(), row_file_path(self->scope, self->file),
                          FILE_WRITE, &file));
    check(self, file_size(&self->ctx, file, &bytes));
    for (uint32_t i = 0; i < 90; i++) {
        const uint64_t from_end[] = {bytes, 12000, sizeof(Trailer)};
        uint64_t bit = 8 * bytes - 1 - random_below(&self->random, 8 * from_end[i % 3]);

        flip_bit(self, file, bit);
        expect_damage_found(self);
        flip_bit(self, file, bit);
    }
    self->file->tail.crc++; /* the row file is that of another column file */
    expect_damage_found(self);
    self->file->tail.crc--;
    for (uint64_t left = bytes; left > 0;) {
        left = left * 2 / 3;
        check(self, file_truncate(&self->ctx, file, left));
        expect_damage_found(self);
    }
    file_close(file);
    tear_down(self);
}

static void cache_column(Fixture *self, RosFile *file, uint32_t column)
{
    const Chunk *chunk;

    check(self, ros_file_pin(&self->ctx, file, 0, column, &chunk));
    column_cache_unpin(chunk);
    assert_true(ros_file_is_cached(file, 0, column));
}

static void an_index_prefers_its_row_file_until_its_keys_are_cached(void **state UNUSED)
{
    Fixture *self = set_up(0, SIZE_MAX);
    StorageTable table = entries_in_columns(self->scope, 2, false);
    RosWriterSpec spec = {.store = &self->store,
                          .relation = 2,
                          .schema = relation_schema(table.relation),
                          .names = table.names,
                          .group_rows = ROWS,
                          .file_rows = 2 * ROWS};
    RosFile *const *files;
    RosWriter *writer;
    Batch entries;
    uint32_t count;

    check(self, entries_encode(&self->ctx, self->scope, &(EntryBatch){self->keys, self->keys, ROWS},
                               &entries));
    check(self, ros_writer_open(&self->ctx, self->scope, &spec, &writer));
    check(self, ros_writer_add(&self->ctx, writer, &entries));
    check(self, ros_writer_finish(&self->ctx, writer, &files, &count));
    files[0]->row_file.state = ROW_FILE_STORED;
    cache_column(self, files[0], 1);
    assert_true(table_prefers_row_file(files[0], 0, NULL, 1));
    cache_column(self, files[0], ROS_KEY_COLUMN);
    assert_false(table_prefers_row_file(files[0], 0, NULL, 1));
    tear_down(self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_where_they_were_written),
        cmocka_unit_test(damage_gives_no_wrong_answer),
        cmocka_unit_test(an_index_prefers_its_row_file_until_its_keys_are_cached),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
