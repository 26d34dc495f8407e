// SPDX-License-Identifier: Apache-2.0
//
// Views without aggregation. Changes are netted by row contents. To find a row that must go, the
// state relation has a key for each row: the hash of its contents, then its row id.
#include "base/hash.h"
#include "exec/incremental/incremental_int.h"

#define PREFIX_BYTES   9
#define KEY_BYTES      17
#define MAP_SLOT_BYTES 96

static Str locator(char key[KEY_BYTES], Str row, uint64_t row_id)
{
    uint64_t parts[] = {hash_xxh64(row.ptr, row.len), __builtin_bswap64(row_id)};

    key[0] = STATE_GROUP;
    memcpy(key + 1, parts, sizeof parts);
    return str_make(key, KEY_BYTES);
}

static Status insert_row(Maintenance *m, Str row)
{
    Status st = OK;
    char key[KEY_BYTES];

    TRY(ctx_check_cancel(m->ctx));
    TRY(view_store_replace(m, ++m->last_row_id, (Str){0}, row));
    if (m->keeps_state)
        TRY(view_store_write(m, m->state, locator(key, row, m->last_row_id), STR("")));
done:
    return st;
}

static Status remove_rows(Maintenance *m, Str row, int64_t count)
{
    Status st = OK;
    Scope *scope = scope_open(m->scope, "equal rows");
    char low[KEY_BYTES], high[KEY_BYTES];
    KeyRange range = {locator(low, row, 0), locator(high, row, UINT64_MAX), true};
    RawScan *scan;

    TRY(table_raw_scan_open(m->ctx, scope, m->env.snapshot, m->state, range, false, &scan));
    while (count > 0) {
        Str key, value, stored;
        uint32_t found;
        uint64_t row_id;
        scope_reset(m->scratch);
        TRY(ctx_check_cancel(m->ctx));
        TRY(table_raw_scan_next(m->ctx, scan, &key, &value, 1, &found));
        if (!found || key.len != KEY_BYTES) {
            st = incremental_corrupt(m->ctx);
            break;
        }
        memcpy(&row_id, key.ptr + PREFIX_BYTES, sizeof row_id);
        row_id = __builtin_bswap64(row_id);
        TRY(view_store_get(m, row_id, &stored));
        if (!str_equal(stored, row))
            continue;
        TRY(view_store_replace(m, row_id, row, (Str){0}));
        if (m->keeps_state)
            TRY(view_store_write(m, m->state, key, (Str){0}));
        count--;
    }
done:
    scope_close(scope);
    return st;
}

Status plain_rows_add(Maintenance *m, const Batch *batch, const int8_t *signs)
{
    Status st = OK;
    Str *rows;

    TRY(view_store_encode(m, batch, &rows));
    for (uint32_t i = 0; i < batch->rows_count; i++) {
        if (m->rebuilds) {
            TRY(insert_row(m, rows[i]));
            continue;
        }
        int64_t *net = strmap_get(m->changes, rows[i]);
        if (net == NULL) {
            TRY(scope_charge(m->ctx, m->scope, rows[i].len + MAP_SLOT_BYTES));
            net = scope_new(m->scope, int64_t);
            strmap_put(m->changes, str_copy(m->scope, rows[i]), net);
        }
        *net += signs[i];
    }
done:
    return st;
}

Status plain_rows_finish(Maintenance *m)
{
    Status st = OK;
    Str row;
    void *value;

    for (uint32_t at = 0; strmap_next(m->changes, &at, &row, &value);) {
        int64_t net = *(int64_t *)value;
        if (net < 0)
            TRY(remove_rows(m, row, -net));
        for (; net > 0; net--) {
            scope_reset(m->scratch);
            TRY(insert_row(m, row));
        }
    }
done:
    return st;
}
