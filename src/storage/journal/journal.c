// SPDX-License-Identifier: Apache-2.0
//
// Each entry is read once to be counted, and once more to be deleted.
// See journal.h.
#include "storage/journal/journal.h"

#include "storage/table/table.h"

#define STEP_ENTRIES  64u
#define DELETIONS_MAX 8192u

void journal_stamp(char *key, size_t key_bytes, Timestamp commit_ts)
{
    static const char unstamped[sizeof commit_ts];
    uint64_t stamp = __builtin_bswap64(commit_ts);

    if (key_bytes >= sizeof(JournalKey) && memcmp(key, unstamped, sizeof unstamped) == 0)
        memcpy(key, &stamp, sizeof stamp);
}

/* `deletions` NULL: the entries are counted instead. */
static Status walk(Ctx *ctx, Storage *storage, JournalMeter *meter, KeyRange range,
                   WriteSet *deletions)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "journal");
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    Str keys[STEP_ENTRIES], rows[STEP_ENTRIES];
    RelationId relation = meter->is_of_hints   ? RELATION_HINTS
                          : meter->is_of_audit ? RELATION_AUDIT
                                               : RELATION_JOURNAL;
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, &snapshot, relation, range, false, &scan));
    for (uint32_t count = 1; count && (!deletions || writeset_rows(deletions) < DELETIONS_MAX);) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_raw_scan_next(ctx, scan, keys, rows, STEP_ENTRIES, &count));
        for (uint32_t i = 0; i < count; i++) {
            uint64_t bytes = keys[i].len + rows[i].len;
            meter->bytes =
                deletions ? meter->bytes - MIN(bytes, meter->bytes) : meter->bytes + bytes;
            if (!deletions)
                continue;
            memcpy(&meter->first, keys[i].ptr, MIN(keys[i].len, sizeof meter->first));
            TRY(writeset_delete(ctx, deletions, relation, keys[i], TIMESTAMP_MAX));
        }
    }
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

Status journal_trim(Ctx *ctx, Storage *storage, JournalMeter *meter, Timestamp floor_ts,
                    WriteSet *deletions)
{
    Status st = OK;
    Timestamp installed_ts = storage_installed_ts(storage);
    JournalKey low, high;
    KeyRange range = {journal_key(&low, meter->counted_ts + 1, 0),
                      journal_key(&high, installed_ts + 1, 0), true};

    TRY(walk(ctx, storage, meter, range, NULL));
    meter->counted_ts = installed_ts;
    low = meter->first;
    journal_key(&high, MIN(floor_ts, installed_ts) + 1, 0);
    if (meter->bytes && str_compare(range.low, range.high) < 0)
        TRY(walk(ctx, storage, meter, range, deletions));
done:
    return st;
}
