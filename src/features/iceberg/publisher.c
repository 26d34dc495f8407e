// SPDX-License-Identifier: Apache-2.0
//
// A round compares the catalog with the publications at one snapshot of the database. It drops
// those that are no longer wanted, and advances those whose rows, definition or files have changed.
// A table that fails does not hold up the others. See iceberg_int.h.
#include "features/iceberg/iceberg_int.h"

#include "base/hash.h"
#include "bucket/bucket.h"
#include "features/iceberg/history.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdio.h>

/* The job lets so much time pass between two snapshots of a table, and after a failure. */
#define SPACING_NS   INT64_C(4000000000)
#define SECOND_US    INT64_C(1000000)
/* Without a new snapshot, expiry waits for this share of the retention, to do more at once. */
#define EXPIRY_SHARE 10

typedef struct Round {
    Turn turn;
    Node *node;
    bool is_urgent;     /* it does not wait for SPACING_NS */
    Timestamp erase_ts; /* not 0: no snapshot from before this round may stay */
    int64_t started_us;
    Catalog *catalog;
    uint32_t group;
    Txn *txn;
    const Snapshot *snapshot;
} Round;

// --- one table ----------------------------------------------------------------------------------

static void note_progress(Round *round, Publication *publication, Progress progress)
{
    mutex_lock(&round->turn.all->mutex);
    publication->progress = progress;
    mutex_unlock(&round->turn.all->mutex);
}

static void note_failure(Round *round, Publication *publication)
{
    const char *message = round->turn.ctx->error.message;
    Progress progress = publication->progress;
    size_t length;

    snprintf(progress.error, sizeof progress.error, "%s", message ? message : "unknown error");
    if (!str_utf8_valid(str_from(progress.error), &length))
        progress.error[length] = '\0';
    note_progress(round, publication, progress);
    publication->due_ns = clock_mono_ns() + SPACING_NS;
}

static Status add_snapshot(Round *round, Scope *scope, const Source *source, PublishedState *state,
                           bool *is_added)
{
    Status st = OK;
    Ctx *ctx = round->turn.ctx;
    Node *node = round->node;
    TablePlace place = publications_place(round->turn.all, source->table->object.oid);
    DraftTarget target = {.scope = scope,
                          .pool = storage_pool(node->storage),
                          .temp_dir = node->temp_dir,
                          .store = round->turn.store,
                          .place = &place,
                          .source = source};
    PublishedFiles known = state->files;
    uint64_t random;

    /* Readers must get no commit that the loss of the disk, or of the branch, would undo. */
    TRY(storage_wait_durable(ctx, node->storage, round->snapshot->read_ts));
    TRY(bucket_ship(ctx, node->bucket));
    TRY(random_entropy(ctx, &random, sizeof random));
    if (state->snapshots.count == 0) {
        TRY(random_entropy(ctx, state->uuid, sizeof state->uuid));
        state->uuid[6] = (state->uuid[6] & 0x0f) | 0x40; /* version 4 */
        state->uuid[8] = (state->uuid[8] & 0x3f) | 0x80;
    }
    CollectSpec spec = {.bucket = node->bucket,
                        .target = &target,
                        .snapshot = round->snapshot,
                        .known = &known,
                        .version = state->version,
                        .snapshot_id = (int64_t)(random >> 1 | 1)};
    TRY(history_add_snapshot(ctx, &spec, state, is_added));
done:
    return st;
}

static Status advance(Round *round, Scope *scope, const Source *source, Publication *publication,
                      bool is_stale)
{
    Status st = OK;
    int64_t retention_us = iceberg_retention_seconds(source->table) * SECOND_US;
    bool has_changed = false;

    TRY(publication_prepare(&round->turn, publication));
    PublishedState state = publication->shown->state;
    state.version++;
    state.updated_us = MAX(clock_wall_us(), state.updated_us + 1000);
    if (is_stale)
        TRY(add_snapshot(round, scope, source, &state, &has_changed));
    int64_t expired_us = state.updated_us - retention_us;
    if (round->erase_ts > state.erased_ts) { /* ICEBERG-4 */
        state.erased_ts = round->erase_ts;
        expired_us = INT64_MAX;
        has_changed = true;
    }
    if (has_changed || history_replaced_us(&state) <= expired_us - retention_us / EXPIRY_SHARE)
        has_changed |= history_expire(scope, &state, expired_us);
    if (has_changed)
        TRY(publication_commit(&round->turn, publication, &state));
done:
    return st;
}

static Status refresh(Round *round, Scope *scope, const Table *table, Publication *publication)
{
    Status st = OK;
    Source source = source_describe(round->catalog, scope, table);
    Timestamp changed_ts;
    Progress progress = {.stamp = source_stamp(&source, round->node->storage, &changed_ts),
                         .current_us = round->started_us};
    uint64_t files_stamp = 0;

    if (source.refusal) {
        TRY(publication_withdraw(&round->turn, publication));
        FAIL(round->turn.ctx, E_NOT_IN_PREREQUISITE_STATE, "cannot publish table \"%s\": %s",
             table->object.name.ptr, source.refusal);
    }
    for (uint32_t i = 0; i < source.leaves.count; i++)
        files_stamp =
            hash_combine(files_stamp, table_files_stamp(round->snapshot,
                                                        source.leaves.data[i].table->relation_id));
    bool is_stale = progress.stamp != publication->progress.stamp ||
                    files_stamp != publication->files_stamp || *publication->progress.error ||
                    publication->shown->state.snapshots.count == 0;
    TRY(advance(round, scope, &source, publication, is_stale));
    if (is_stale)
        publication->due_ns = clock_mono_ns() + SPACING_NS;
    if (changed_ts > round->snapshot->read_ts) /* the stamp covers a commit that was not seen */
        progress.stamp = 0;
    publication->files_stamp = files_stamp;
    note_progress(round, publication, progress);
done:
    return st;
}

static Status visit_table(Round *round, Oid oid)
{
    Ctx *ctx = round->turn.ctx;
    Publication *publication = publication_get(&round->turn, oid);
    const Table *table = (const Table *)catalog_by_oid(round->catalog, oid);

    if (!round->is_urgent && clock_mono_ns() < publication->due_ns)
        return OK;
    Scope *scope = scope_open(NULL, "Iceberg table");
    Oid before = catalog_look_at(round->catalog, table->object.database);
    Status st = refresh(round, scope, table, publication);
    catalog_look_at(round->catalog, before);
    scope_close(scope);
    if (st != OK && st != E_QUERY_CANCELED)
        note_failure(round, publication);
    if (st != OK && st != E_QUERY_CANCELED && round->erase_ts) {
        error_clear(ctx);
        st = publication_withdraw(&round->turn, publication);
    }
    return st;
}

// --- rounds -------------------------------------------------------------------------------------

static bool is_wanted(const Round *round, Oid oid)
{
    const Object *object = catalog_by_oid(round->catalog, oid);

    return object && object->kind == OBJECT_TABLE &&
           iceberg_is_published((const Table *)object, round->group);
}

static bool add_wanted(void *arg, const Object *table)
{
    Round *round = arg;

    if (iceberg_is_published((const Table *)table, round->group))
        bytes_put_u32(&round->turn.all->wanted, table->oid);
    return true;
}

/* A snapshot sees every catalog version that was opened before it. So the two belong together if
   no further version has appeared since. */
static Status take_snapshot(Round *round)
{
    Status st = OK;
    Ctx *ctx = round->turn.ctx;
    uint64_t version;

    TRY(txn_begin(ctx, round->node->txns, &(TxnOptions){.read_only = true}, &round->txn));
    round->catalog = catalog_open(round->node->catalogs, round->turn.scope, 0, NULL);
    do {
        TRY(ctx_check_cancel(ctx));
        if (round->snapshot)
            txn_statement_end(round->txn);
        version = catalog_version(round->catalog);
        round->started_us = clock_wall_us();
        TRY(txn_statement_begin(ctx, round->txn, false, &round->snapshot));
        catalog_refresh(round->catalog);
    } while (version != catalog_version(round->catalog));
done:
    return st;
}

/* End it after an error too. */
static Status begin_round(Ctx *ctx, Node *node, Round *round)
{
    Status st = OK;
    Publications *all = node_publications(node);

    round->node = node;
    round->group = iceberg_node_target(node).group;
    TRY(turn_begin(ctx, all, &round->turn));
    TRY(bucket_check_lost(ctx, node->bucket));
    TRY(bucket_check_ownership(ctx, node->bucket)); /* a server that was paused cannot know yet */
    TRY(take_snapshot(round));
    if (all->catalog_version != catalog_version(round->catalog)) {
        all->catalog_version = catalog_version(round->catalog);
        strbuf_clear(&all->wanted);
        catalog_each(round->catalog, OBJECT_TABLE, add_wanted, round);
    }
done:
    return st;
}

static void end_round(Round *round)
{
    if (round->txn)
        txn_abort(round->txn);
    turn_end(&round->turn);
}

/* Moves the first error of a round into `first`. Only a cancellation ends the round. */
static Status defer_error(Ctx *ctx, Ctx *first, Status status)
{
    if (status != OK)
        error_adopt(first, ctx);
    error_clear(ctx);
    return ctx_check_cancel(ctx);
}

static Status run_round(Ctx *ctx, Node *node, Round round)
{
    Status st = OK;
    Publications *all = node_publications(node);
    ARRAY(Publication *) unwanted = {0};
    uint64_t table;
    void *each;
    Ctx first;

    ctx_init(&first);
    TRY(begin_round(ctx, node, &round));
    for (uint32_t at = 0; u64map_next(all->by_table, &at, &table, &each);) {
        if (!is_wanted(&round, (Oid)table))
            array_push(round.turn.scope, &unwanted, each);
    }
    for (uint32_t i = 0; i < unwanted.count; i++)
        TRY(defer_error(ctx, &first, publication_drop(&round.turn, unwanted.data[i])));
    for (ByteReader wanted = {.rest = strbuf_str(&all->wanted)}; wanted.rest.len;)
        TRY(defer_error(ctx, &first, visit_table(&round, bytes_take_u32(&wanted))));
    st = first.error.status;
    if (st != OK)
        error_adopt(ctx, &first);
done:
    end_round(&round);
    ctx_free(&first);
    return st;
}

Status publisher_step(Job *job)
{
    return publications_are_writable(job->node) ? run_round(job->ctx, job->node, (Round){0}) : OK;
}

Status publisher_finish(Job *job, bool saves)
{
    return saves && !job->node->is_clustered
               ? run_round(job->ctx, job->node, (Round){.is_urgent = true})
               : OK;
}

Status iceberg_erase(Ctx *ctx, Node *node, Timestamp ts)
{
    return publications_are_writable(node)
               ? run_round(ctx, node, (Round){.is_urgent = true, .erase_ts = ts})
               : OK;
}

Status publisher_publish(Ctx *ctx, Node *node, Oid table, int64_t *snapshot_id)
{
    Status st = OK;
    Round round = {.is_urgent = true};

    if (!publications_are_writable(node))
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "only the server that writes a database publishes it");
    TRY(begin_round(ctx, node, &round));
    if (!is_wanted(&round, table))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the table's option \"" ICEBERG_OPTION "\" has not been committed");
    TRY(visit_table(&round, table));
    *snapshot_id = array_last(&publication_get(&round.turn, table)->shown->state.snapshots).id;
done:
    end_round(&round);
    return st;
}

Status publisher_load(Ctx *ctx, Node *node)
{
    Publications *all = node_publications(node);
    Turn turn;

    if (all->is_loaded)
        return OK;
    Status st = turn_begin(ctx, all, &turn);
    turn_end(&turn);
    return st;
}
