// SPDX-License-Identifier: Apache-2.0
//
// The job that cleans the pending deletions of inverted indexes (exec/index/pending.h). It looks
// only into the indexes that were written since it last found none. Each round gives each table a
// short VACUUM, so that a large backlog starves no other table and holds up no DDL.
#include "node/node_int.h"

#include "catalog/fill_time.h"
#include "commands/table/clean_indexes.h"
#include "exec/index/pending.h"
#include "session/own_session.h"

#define COMMAND         "VACUUM (ONLY_INDEXES, SKIP_LOCKED)"
#define LOCK_TIMEOUT    "100ms"
#define BACKLOG_REST_NS INT64_C(1000000)

typedef struct Round {
    Job *job;
    Timestamp clean_ts; /* no index had a record then */
    const Catalog *catalog;
    ARRAY(const Table *) written;
    bool has_records, has_backlog;
} Round;

/* A sharded index has only the records that it was converted with. */
static Timestamp last_write_ts(const Round *round, const Table *table, const Index *index)
{
    if (relation_is_sharded(index->relation_id))
        return object_changed_at(&table->object);
    return storage_relation_changed(round->job->node->storage, index->relation_id);
}

static bool add_if_written(void *arg, const Object *object)
{
    Round *round = arg;
    const Table *table = (const Table *)object;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (index_may_defer(index) && last_write_ts(round, table, index) > round->clean_ts) {
            array_push(round->job->scope, &round->written, table);
            break;
        }
    }
    return true;
}

static Status has_records(Ctx *ctx, Node *node, const Table *table, bool *out)
{
    Status st = OK;
    const Snapshot *snapshot;
    Txn *txn = NULL;

    *out = false;
    TRY(txn_begin(ctx, node->txns, &(TxnOptions){.read_only = true}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    for (uint32_t i = 0; i < table->indexes_count && !*out; i++)
        TRY(pending_exists(ctx, snapshot, table->indexes[i], out));
done:
    if (txn)
        txn_abort(txn);
    return st;
}

static void clean_table(Round *round, const Table *table, OwnSession *own)
{
    Job *job = round->job;
    const Object *schema = catalog_by_oid(round->catalog, table->object.schema);
    bool is_due;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = job->ctx->cancel;
    /* A table that cannot be read or entered now comes in the next round. */
    Status st = has_records(&ctx, job->node, table, &is_due);
    round->has_records |= st != OK || is_due;
    if (is_due && schema &&
        own_session_open_for(&ctx, job->node, round->catalog, &table->object, STR("autovacuum"),
                             own) == OK &&
        session_parameter(&ctx, own->session, STR("lock_timeout"), STR(LOCK_TIMEOUT)) == OK) {
        if (own_session_run(own, COMMAND, schema, &table->object) != OK)
            own_session_report(own, job->ctx);
        else
            round->has_backlog |= session_rows_affected(own->session) >= CLEAN_SOME_ROWS;
    }
    error_clear(&ctx);
    ctx_free(&ctx);
}

static bool clean_database(void *arg, const Object *database)
{
    Round *round = arg;
    Job *job = round->job;
    OwnSession own = {.caller_cancel = job->ctx->cancel};

    round->catalog = catalog_open(job->node->catalogs, job->scope, database->oid, NULL);
    round->written.count = 0;
    catalog_each(round->catalog, OBJECT_TABLE, add_if_written, round);
    for (uint32_t i = 0; i < round->written.count && !*job->ctx->cancel; i++)
        clean_table(round, round->written.data[i], &own);
    session_close(own.session);
    return true;
}

Status auto_clean_step(Job *job)
{
    Timestamp *clean_ts = job->state, now = storage_installed_ts(job->node->storage);
    Round round = {.job = job, .clean_ts = *clean_ts};

    if (!node_setting(job->node, SETTING_AUTOVACUUM) || now == *clean_ts)
        return OK;
    catalog_each(catalog_open(job->node->catalogs, job->scope, 0, NULL), OBJECT_DATABASE,
                 clean_database, &round);
    if (!round.has_records)
        *clean_ts = now;
    if (round.has_backlog)
        job->rest_ns = BACKLOG_REST_NS;
    return job->ctx->error.status;
}

Status auto_clean_start(Job *job)
{
    job->state = scope_new(job->lifetime, Timestamp);
    return OK;
}
