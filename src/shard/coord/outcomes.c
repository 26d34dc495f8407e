// SPDX-License-Identifier: Apache-2.0
//
// Commit records. A distributed transaction has committed if and only if its record is durable in
// the home group or its anchor, and the record's timestamp is its commit timestamp (SHARD-6). One
// that is neither open, held nor recorded is presumed aborted.
#include "shard/coord/commit_record.h"
#include "shard/coord/coordinator.h"
#include "shard/delegate/delegate.h"

#define NEWS_MAX 64u

void outcomes_open(Coordinator *self, OpenCommit *commit)
{
    mutex_lock(&self->mutex);
    *commit =
        (OpenCommit){.next = self->commits, .name = txn_name(self->term, ++self->commits_count)};
    self->commits = commit;
    mutex_unlock(&self->mutex);
}

void outcomes_open_held(Coordinator *self, OpenCommit *commit, TxnName name)
{
    mutex_lock(&self->mutex);
    *commit = (OpenCommit){.next = self->commits, .name = name};
    self->commits = commit;
    self->has_opened_held = true;
    mutex_unlock(&self->mutex);
}

Str outcomes_held_key(HeldKey *key, TxnName name)
{
    *key = (HeldKey){"held", name};
    return str_make((const char *)key, sizeof *key);
}

void outcomes_close(Coordinator *self, const OpenCommit *commit)
{
    OpenCommit **at = &self->commits;

    mutex_lock(&self->mutex);
    while (*at && *at != commit)
        at = &(*at)->next;
    if (*at)
        *at = commit->next;
    mutex_unlock(&self->mutex);
}

static void note_timestamp(void *commit, Timestamp ts)
{
    ((OpenCommit *)commit)->ts = ts;
}

Status outcomes_record(Ctx *ctx, Coordinator *self, Txn *txn, OpenCommit *commit,
                       Timestamp bound_ts, Str participants)
{
    StrBuf row = {0};

    commit_record_encode(&row, participants, STR(""));
    storage_raise_clock(self->node->storage, delegation_clock(self, bound_ts));
    txn_on_end(txn, note_timestamp, commit);
    txn_take_mark(txn);
    /* Past the READ ONLY check: a transaction may turn read-only after it has written. */
    Status st = writeset_put(ctx, (WriteSet *)txn_profile(txn).writes, RELATION_SHARD_OUTCOMES,
                             txn_name_key(&commit->name), strbuf_str(&row), TIMESTAMP_MAX);
    strbuf_free(&row);
    return st;
}

/* Later commits are at or above the result, and earlier ones installed. */
static Timestamp raise_bound(Coordinator *self, Timestamp ts)
{
    Timestamp installed_ts = storage_installed_ts(self->node->storage);
    Timestamp bound_ts = delegation_clock(self, MAX(ts, installed_ts)) + ORDER_ROOM;

    storage_raise_clock(self->node->storage, bound_ts);
    return bound_ts;
}

void outcomes_put_news(Coordinator *self, StrBuf *out)
{
    Timestamp durable_ts = storage_durable_ts(self->node->storage), bound_ts = raise_bound(self, 0);
    uint32_t count = 0;

    bytes_put_u64(out, TIMESTAMP_MAX); /* it says nothing about the others */
    mutex_lock(&self->mutex);
    for (const OpenCommit *commit = self->commits; commit && count++ < NEWS_MAX;
         commit = commit->next) {
        Timestamp ts = commit->ts;
        if (txn_name_is_held(
                commit->name)) /* a later leader may commit it below this one's bound */
            continue;
        strbuf_append_str(out, txn_name_key(&commit->name));
        bytes_put_u8(out, ts && ts <= durable_ts ? OUTCOME_COMMITTED : OUTCOME_OPEN);
        bytes_put_u64(out, ts ? ts : bound_ts);
    }
    mutex_unlock(&self->mutex);
}

// --- answering the sets -------------------------------------------------------------------------

Status outcomes_answer(Ctx *ctx, Storage *storage, Str name, PushAnswer unrecorded,
                       Timestamp wanted_ts, StrBuf *out)
{
    Status st = OK;
    PushAnswer answer = unrecorded;
    Timestamp commit_ts;
    bool is_recorded;

    TRY(storage_newest(ctx, storage, RELATION_SHARD_OUTCOMES, name, &commit_ts, &is_recorded));
    if (is_recorded && commit_ts <= wanted_ts)
        TRY(storage_wait_durable(ctx, storage, commit_ts));
    if (is_recorded)
        answer = (PushAnswer){
            commit_ts <= storage_durable_ts(storage) ? OUTCOME_COMMITTED : OUTCOME_OPEN, commit_ts};
    bytes_put_u8(out, (uint8_t)answer.outcome);
    bytes_put_u64(out, answer.ts);
done:
    return st;
}

static bool is_open(Coordinator *self, TxnName name)
{
    mutex_lock(&self->mutex);
    const OpenCommit *commit = self->commits;
    while (commit && memcmp(&commit->name, &name, sizeof name) != 0)
        commit = commit->next;
    mutex_unlock(&self->mutex);
    return commit != NULL;
}

/* Until its rollback is durable. */
static Status look_for_hold(Ctx *ctx, Storage *storage, TxnName name, Outcome *outcome)
{
    Timestamp ts = 0;
    bool is_live = false;
    HeldKey key;
    Status st = storage_newest(ctx, storage, RELATION_SHARD_STATE, outcomes_held_key(&key, name),
                               &ts, &is_live);

    *outcome = is_live || ts > storage_durable_ts(storage) ? OUTCOME_HELD : OUTCOME_ABORTED;
    return st;
}

/* REQUIRES: later commits are at or above `bound_ts`, and earlier ones installed. */
static Status answer(Ctx *ctx, Coordinator *self, TxnName name, Timestamp wanted_ts,
                     Timestamp bound_ts, StrBuf *out)
{
    Status st = OK;
    /* Looked at before the rows, which are installed before the commit is closed. */
    Outcome outcome = is_open(self, name) ? OUTCOME_OPEN : OUTCOME_ABORTED;

    if (!txn_name_is_before(name, txn_name(self->term + 1, 0)))
        return storage_leader_changed(ctx);
    if (outcome == OUTCOME_ABORTED && txn_name_is_held(name))
        TRY(look_for_hold(ctx, self->node->storage, name, &outcome));
    TRY(outcomes_answer(ctx, self->node->storage, txn_name_key(&name),
                        (PushAnswer){outcome, bound_ts}, wanted_ts, out));
done:
    return st;
}

Status outcomes_serve_push(Ctx *ctx, Served *call)
{
    Status st = OK;
    Coordinator *self = call->coordinator;
    Timestamp wanted_ts = bytes_take_u64(&call->body), seen_ts = bytes_take_u64(&call->body);
    Timestamp bound_ts = raise_bound(self, MAX(wanted_ts, seen_ts));
    bool has_held = false;

    bytes_put_u64(call->reply, self->term);
    bytes_put_u64(call->reply, bound_ts - ORDER_ROOM);
    while (st == OK && call->body.rest.len >= sizeof(TxnName)) {
        TxnName name = txn_name_decode(&call->body);

        has_held |= txn_name_is_held(name);
        st = answer(ctx, self, name, wanted_ts, bound_ts, call->reply);
    }
    /* Such a name does not show whether a later leader has dealt with it (SHARD-15). */
    return st == OK && has_held && !coordinator_confirm(self) ? storage_leader_changed(ctx) : st;
}

// --- collecting ---------------------------------------------------------------------------------

typedef struct Collection {
    Storage *storage;
    WriteSet *deletions;
    TxnName kept; /* the least name that may still have a record */
    const ShardService *service;
} Collection;

/* A set logs in timestamp order, so one that is durable past the commit has installed it
   (SHARD-28). */
static Status collect_record(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Collection *collection = arg;
    TxnName name = txn_name_decode(&(ByteReader){.rest = key});
    Str sets = commit_record_parse(row).participants;
    Timestamp commit_ts;
    bool is_done;

    TRY(storage_newest(ctx, collection->storage, RELATION_SHARD_OUTCOMES, key, &commit_ts,
                       &is_done));
    for (size_t i = 0; i < sets.len; i++)
        is_done = is_done &&
                  collection->service->set_durable_ts[(uint8_t)sets.ptr[i] % SETS_MAX] >= commit_ts;
    if (is_done)
        TRY(writeset_delete(ctx, collection->deletions, RELATION_SHARD_OUTCOMES, key,
                            TIMESTAMP_MAX));
    else if (txn_name_is_before(name, collection->kept))
        collection->kept = name;
done:
    return st;
}

Status outcomes_find_obsolete(Ctx *ctx, const ShardService *service, Storage *storage,
                              const TxnName *from, TxnName *kept, WriteSet *deletions)
{
    Collection collection = {storage, deletions, *kept, service};
    Status st = rows_each(ctx, storage, &(KeyPlace){RELATION_SHARD_OUTCOMES, txn_name_key(from)},
                          collect_record, &collection);

    *kept = collection.kept;
    return st;
}

Status outcomes_collect(Ctx *ctx, Coordinator *self, TxnName *from)
{
    WriteSet *deletions = writeset_new();

    mutex_lock(&self->mutex);
    TxnName kept = txn_name(self->term, self->commits_count + 1);
    for (const OpenCommit *commit = self->commits; commit; commit = commit->next)
        kept = txn_name_is_before(commit->name, kept) ? commit->name : kept;
    if (self->has_opened_held) /* those names come first */
        *from = (TxnName){0};
    self->has_opened_held = false;
    mutex_unlock(&self->mutex);
    Status st =
        outcomes_find_obsolete(ctx, self->service, self->node->storage, from, &kept, deletions);
    if (st == OK && !writeset_is_empty(deletions))
        st = rows_commit(ctx, self->node->storage, deletions);
    else
        writeset_free(deletions);
    if (st == OK)
        *from = kept;
    return st;
}
