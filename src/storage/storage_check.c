// SPDX-License-Identifier: Apache-2.0
//
// Checking what a database's files hold: every block of tier 3, every file of tier 5. The log and
// the manifest were checked when the storage was opened. What the rows mean is for others to check
// (node/check.c). One thread; others may go on reading.
#include "storage/ros/check.h"
#include "storage/storage_core.h"

/* Nothing is written to tiers 3 and 5 that is not durable in the log. */
static Status check_time(Ctx *ctx, const Storage *storage, RelationId relation, Timestamp ts)
{
    Status st = OK;
    Timestamp newest = storage_installed_ts(storage);

    if (ts > newest)
        FAIL(ctx, E_DATA_CORRUPTED,
             "the log has lost commits: it ends at time %llu, relation %u was written at %llu",
             (unsigned long long)newest, relation, (unsigned long long)ts);
done:
    return st;
}

static Status check_version(Ctx *ctx, void *arg, RelationId relation, Str key UNUSED, Timestamp ts,
                            Str row UNUSED, bool tombstone UNUSED)
{
    return check_time(ctx, arg, relation, ts);
}

static void check_table(Ctx *ctx, Storage *storage, const RosTable *table,
                        const StorageReport *report)
{
    for (uint32_t i = 0; i < table->segments_count; i++) {
        const Segment *segment = &table->segments[i];
        KeyRange range = {0};

        if (!segment->part) {
            range.low = segment->low;
            range.has_high = ros_table_high(table, i, &range.high);
        }
        if (check_time(ctx, storage, table->relation, segment->through) != OK)
            storage_report(report, ctx);
        if (segment->file)
            ros_file_check(segment->file, &range, report);
    }
}

void storage_check(Storage *storage, const StorageReport *report)
{
    Manifest *manifest = storage_manifest(storage);
    Ctx ctx;

    ctx_init(&ctx);
    if (storage->wos && wos_walk(&ctx, storage->wos, check_version, storage) != OK)
        storage_report(report, &ctx);
    for (uint32_t i = 0; i < manifest->tables_count; i++)
        check_table(&ctx, storage, manifest->tables[i], report);
    ctx_free(&ctx);
    manifest_unref(manifest);
}
