// SPDX-License-Identifier: Apache-2.0
//
// The cache saves calls, and stays within the memory of its statement.
#include "storage/sharded/read_ahead.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RELATION   7u
#define KEYS_COUNT 200u
#define ROW_BYTES  ((size_t)1000)
#define PLENTY     ((size_t)1 << 20)

/* Each row repeats the byte that is its key. */
typedef struct Shards {
    RemoteReader reader; /* first */
    uint32_t calls;
} Shards;

static Status get_rows(Ctx *ctx UNUSED, const RemoteRead *request, Str *rows, bool *found)
{
    ((Shards *)request->snapshot->remote)->calls++;
    for (uint32_t i = 0; i < request->keys_count; i++) {
        char *row = scope_alloc(request->scope, ROW_BYTES);

        memset(row, request->keys[i].ptr[0], ROW_BYTES);
        rows[i] = str_make(row, ROW_BYTES);
        found[i] = true;
    }
    return OK;
}

typedef struct Outcome {
    uint32_t calls;
    size_t charged_bytes;
} Outcome;

/* Fetches all keys ahead and reads them, for a statement that has `left` of its budget. */
static Outcome read_all(size_t work_mem, size_t left)
{
    static const RemoteReadOps ops = {.get = get_rows};
    Shards shards = {.reader.ops = &ops};
    Scope *statement = scope_open(NULL, "statement");
    Scope *scope = scope_open(statement, "cache");
    size_t used = 4 * PLENTY - left;
    char keys[KEYS_COUNT];
    Ctx ctx;

    ctx_init(&ctx);
    scope_set_budget(statement, 4 * PLENTY);
    assert_int_equal(scope_charge(&ctx, statement, used), OK);
    ReadAhead *cache = read_ahead_new(scope, &(Snapshot){.remote = &shards.reader}, work_mem);
    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        keys[i] = (char)i;
        read_ahead_want_key(cache, RELATION, str_make(&keys[i], 1));
    }
    assert_int_equal(read_ahead_fetch(&ctx, cache), OK);
    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        Str key = str_make(&keys[i], 1), row;
        RemoteRead request = {.scope = scope,
                              .snapshot = read_ahead_snapshot(cache, false),
                              .relation = RELATION,
                              .keys = &key,
                              .keys_count = 1};
        bool found;

        assert_int_equal(remote_table_get(&ctx, &request, &row, &found), OK);
        assert_true(found && row.len == ROW_BYTES && row.ptr[ROW_BYTES - 1] == keys[i]);
    }
    Outcome outcome = {shards.calls, scope_data_bytes(statement) - used};
    scope_close(scope);
    assert_int_equal(scope_data_bytes(statement), used);
    scope_close(statement);
    ctx_free(&ctx);
    return outcome;
}

static void one_call_serves_all_and_is_charged(void **state UNUSED)
{
    Outcome outcome = read_all(PLENTY, 4 * PLENTY);

    assert_int_equal(outcome.calls, 1);
    assert_in_range(outcome.charged_bytes, KEYS_COUNT * ROW_BYTES, KEYS_COUNT * ROW_BYTES * 2);
}

static void rows_beyond_work_mem_are_read_directly(void **state UNUSED)
{
    Outcome outcome = read_all(64 * ROW_BYTES, 4 * PLENTY);

    assert_in_range(outcome.calls, KEYS_COUNT - 64, KEYS_COUNT - 16);
    assert_in_range(outcome.charged_bytes, 32 * ROW_BYTES, 66 * ROW_BYTES);
}

static void a_short_budget_is_left_to_the_statement(void **state UNUSED)
{
    assert_in_range(read_all(PLENTY, 100 * ROW_BYTES).charged_bytes, ROW_BYTES, 52 * ROW_BYTES);
    for (size_t left = 0; left < 8 * ROW_BYTES; left += 100)
        assert_in_range(read_all(PLENTY, left).charged_bytes, 0, left);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_call_serves_all_and_is_charged),
        cmocka_unit_test(rows_beyond_work_mem_are_read_directly),
        cmocka_unit_test(a_short_budget_is_left_to_the_statement),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
