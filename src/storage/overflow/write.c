// SPDX-License-Identifier: Apache-2.0
//
// Keeps a row's entries in the overflow relation equal to its large values (OVERFLOW-2). They are
// ordinary writes of the row's transaction, so logging, replication and rollback cover them.
#include "storage/overflow/stub.h"

typedef struct Change {
    Ctx *ctx;
    Scope *scope;
    WriteSet *set;
    const KeyPlace *row;
    Snapshot newest;
    Str directory; /* before the change */
} Change;

static Status get_entry(const Change *change, uint32_t column_id, Str *out)
{
    return overflow_get(change->ctx, change->scope, &change->newest,
                        overflow_place(change->scope, change->row, column_id), out);
}

/* An empty value deletes the entry. */
static Status set_entry(const Change *change, uint32_t column_id, Str value)
{
    KeyPlace at = overflow_place(change->scope, change->row, column_id);

    return value.len
               ? writeset_put(change->ctx, change->set, at.relation, at.key, value, TIMESTAMP_MAX)
               : writeset_delete(change->ctx, change->set, at.relation, at.key, TIMESTAMP_MAX);
}

/* Without an entry to stand for, the placeholder's bytes are the user's own value. */
static Status store_value(const Change *change, uint32_t column_id, Str value)
{
    Status st = OK;
    Str old;

    if (stub_lists(change->directory, column_id)) {
        if (str_equal(value, OVERFLOW_PLACEHOLDER))
            return OK;
        TRY(get_entry(change, column_id, &old));
        if (str_equal(value, old))
            return OK;
    }
    TRY(set_entry(change, column_id, value));
done:
    return st;
}

static Status store_values(const Change *change, const Stub *stub)
{
    Status st = OK;
    ByteReader carried = {.rest = stub->carried};

    for (size_t i = 0; i < stub->columns.len / sizeof(uint32_t); i++) {
        Str value = bytes_take_str(&carried);
        if (value.len == 0)
            FAIL(change->ctx, E_DATA_CORRUPTED, "a row was written without its large values");
        TRY(store_value(change, stub_word(stub->columns, i), value));
    }
    for (size_t i = 0; i < change->directory.len / sizeof(uint32_t); i++) {
        if (!stub_lists(stub->columns, stub_word(change->directory, i)))
            TRY(set_entry(change, stub_word(change->directory, i), STR("")));
    }
    if (!str_equal(stub->columns, change->directory))
        TRY(set_entry(change, OVERFLOW_DIRECTORY, stub->columns));
done:
    return st;
}

/* Cuts the carried values off *row. */
static Status change_entries(Ctx *ctx, Storage *storage, WriteSet *set, const OverflowWrite *write,
                             Str *row)
{
    Status st = OK;
    Stub stub = {0};
    Change change = {
        .ctx = ctx,
        .scope = scope_open(NULL, "overflow write"),
        .set = set,
        .row = &write->at,
        .newest = {.view = storage_view_pin(storage), .read_ts = TIMESTAMP_MAX, .own = set}};

    if (overflow_is_stub(*row))
        TRY(stub_parse(ctx, *row, &stub));
    if (!write->is_new)
        TRY(get_entry(&change, OVERFLOW_DIRECTORY, &change.directory));
    TRY(store_values(&change, &stub));
    row->len -= stub.carried.len;
done:
    storage_view_unpin(change.newest.view);
    scope_close(change.scope);
    return st;
}

Status overflow_write(Ctx *ctx, Storage *storage, WriteSet *set, const OverflowWrite *write)
{
    Status st = OK;
    const KeyPlace *at = &write->at;
    Str row = write->row ? *write->row : STR("");

    if (overflow_is_stub(row) ? relation_can_overflow(at->relation)
                              : !write->is_new && overflow_may_exist(at->relation)) {
        TRY(writeset_check_size(ctx, at->key, row));
        TRY(change_entries(ctx, storage, set, write, &row));
    }
    st = write->row ? writeset_put(ctx, set, at->relation, at->key, row, write->seen_ts)
                    : writeset_delete(ctx, set, at->relation, at->key, write->seen_ts);
done:
    return st;
}

static Status drop_unlisted(Ctx *ctx, Storage *storage, WriteSet *set, const KeyPlace *row,
                            Str columns)
{
    Change change = {
        .ctx = ctx,
        .scope = scope_open(NULL, "overflow write"),
        .set = set,
        .row = row,
        .newest = {.view = storage_view_pin(storage), .read_ts = TIMESTAMP_MAX, .own = set}};
    Status st = get_entry(&change, OVERFLOW_DIRECTORY, &change.directory);

    for (size_t i = 0; st == OK && i < change.directory.len / sizeof(uint32_t); i++) {
        if (!stub_lists(columns, stub_word(change.directory, i)))
            st = set_entry(&change, stub_word(change.directory, i), STR(""));
    }
    storage_view_unpin(change.newest.view);
    scope_close(change.scope);
    return st;
}

Status overflow_repeat(Ctx *ctx, Storage *storage, WriteSet *set, const OverflowWrite *write)
{
    static const uint32_t directory = OVERFLOW_DIRECTORY;
    Status st = OK;
    const KeyPlace *at = &write->at;
    bool is_entry = at->relation & RELATION_OVERFLOW_BIT;
    size_t row_key_bytes = at->key.len - MIN(at->key.len, sizeof directory);

    if (!is_entry && !(write->row && overflow_is_stub(*write->row)))
        return overflow_write(ctx, storage, set, write);
    if (!write->row)
        return writeset_delete(ctx, set, at->relation, at->key, write->seen_ts);
    if (is_entry && row_key_bytes &&
        memcmp(at->key.ptr + row_key_bytes, &directory, sizeof directory) == 0)
        TRY(drop_unlisted(
            ctx, storage, set,
            &(KeyPlace){at->relation & ~RELATION_OVERFLOW_BIT, {at->key.ptr, row_key_bytes}},
            *write->row));
    TRY(writeset_put(ctx, set, at->relation, at->key, *write->row, write->seen_ts));
done:
    return st;
}
