// SPDX-License-Identifier: Apache-2.0
//
// Index expressions are evaluated for keys that have rows again, so cleaning runs as a build does:
// as the table's owner. See clean_indexes.h.
#include "commands/table/clean_indexes.h"

#include "commands/table/online.h"
#include "exec/index/pending.h"
#include "os/clock.h"
#include "os/host.h"

#define PATIENCE_NS INT64_C(1000000000)
#define POLL_NS     INT64_C(20000000)

static Status clean_index(Ddl *d, const Table *table, const Index *index, PendingCleaning *cleaning)
{
    Status st = OK;
    Ddl own = *d;
    bool has_records;

    own.scope = scope_open(d->scope, "cleaning");
    Snapshot snapshot = *ddl_fresh_snapshot(&own);
    snapshot.observer = NULL; /* SERIALIZABLE must not validate these reads */
    TRY(pending_exists(d->ctx, &snapshot, index, &has_records));
    if (!has_records)
        goto done;
    if (relation_is_sharded(table->relation_id)) /* from before the table was sharded */
        TRY(ddl_lock(&own, table->object.oid, TABLE_SHARE));
    TRY(ddl_run_index_build(
        &own, &(IndexBuild){.table = table, .index = index, .cleaning = cleaning}, &snapshot));
done:
    scope_close(own.scope);
    return st;
}

Status ddl_clean_indexes(Ctx *ctx, Scope *scope, DdlEnv *env, IndexCleaning *request)
{
    Status st = OK;
    uint64_t most = request->effort == CLEAN_SOME ? CLEAN_SOME_ROWS : UINT64_MAX;
    int64_t deadline_ns = 0;
    Ddl d;

    ddl_init(&d, ctx, scope, env);
    catalog_pin(d.catalog, scope);
    const Table *table = (const Table *)catalog_by_oid(d.catalog, request->table);
    while (table) {
        uint64_t skipped_count = 0;

        for (uint32_t i = 0; i < table->indexes_count; i++) {
            PendingCleaning cleaning = {.txns = env->txns, .rows_max = most};

            TRY(clean_index(&d, table, table->indexes[i], &cleaning));
            request->cleaned_count += cleaning.cleaned_count;
            skipped_count += cleaning.skipped_count;
        }
        if (request->effort != CLEAN_ALL || skipped_count == 0)
            break;
        deadline_ns = deadline_ns ? deadline_ns : clock_mono_ns() + PATIENCE_NS;
        if (clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_LOCK_NOT_AVAILABLE,
                 "could not clean the indexes of \"%.*s\": keys of deleted rows are being written",
                 STR_ARGS(table->object.name));
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
done:
    return st;
}
