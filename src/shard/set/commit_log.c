// SPDX-License-Identifier: Apache-2.0
//
// What a commit log does beyond any anchor: it hands the promises in its records to a set's new
// leader, and from then on refuses those of the set's earlier leaders (SHARD-27). A fence's row is
// the new leader's term. See promises.h.
#include "shard/set/promises.h"

#include "storage/replica/replica.h"

#define POLL_NS (20 * SHARD_MS_NS)

static const KeyPlace all_records = {.relation = RELATION_SHARD_OUTCOMES};

// --- fences -------------------------------------------------------------------------------------

static Status load_fence(Ctx *ctx, void *arg, Str key, Str row)
{
    Participant *self = arg;
    ByteReader reader = {.rest = row};

    if (key.ptr[0] != STATE_FENCE)
        return STATUS_ENOUGH;
    uint64_t term = bytes_take_u64(&reader);
    if (reader.bad || key.len != 2 || !set_id_is_valid((uint8_t)key.ptr[1]))
        return error_raise(ctx, E_DATA_CORRUPTED, "a commit log has a malformed fence");
    self->fences[(uint8_t)key.ptr[1]] = term;
    return OK;
}

Status commit_log_load(Ctx *ctx, Participant *self)
{
    static const char first[] = {STATE_FENCE};

    memset(self->fences, 0, sizeof self->fences);
    return rows_each(ctx, self->node->storage,
                     &(KeyPlace){RELATION_SHARD_STATE, str_make(first, sizeof first)}, load_fence,
                     self);
}

bool commit_log_admits_locked(const Participant *self, const WriteSet *writes)
{
    if (!writeset_has_relation(writes, RELATION_SHARD_OUTCOMES))
        return true;
    Scope *scope = scope_open(NULL, "record");
    WriteIter *iter = writeset_iter_new(scope, writes);
    bool admits = true;

    for (WriteItem item; writeset_iter_next(iter, &item);) {
        if (item.relation != RELATION_SHARD_OUTCOMES)
            continue;
        CommitRecord record = commit_record_parse(item.row);

        for (Promise promise; commit_record_next_promise(&record, &promise);)
            admits &= promise.term >= self->fences[promise.set];
        admits &= !record.promises.bad;
    }
    scope_close(scope);
    return admits;
}

/* Rows are written one at a time, so the last one has the highest term. */
static Status raise_fence(Ctx *ctx, Participant *self, SetId set, uint64_t term)
{
    const char key[] = {STATE_FENCE, (char)set};
    WriteSet *writes = writeset_new();

    mutex_lock(&self->listing_mutex);
    mutex_lock(&self->mutex);
    term = self->fences[set] = MAX(self->fences[set], term);
    mutex_unlock(&self->mutex);
    Status st = writeset_put(ctx, writes, RELATION_SHARD_STATE, str_make(key, sizeof key),
                             str_make((const char *)&term, sizeof term), TIMESTAMP_MAX);
    if (st == OK)
        st = participant_write_durably(ctx, self, writes);
    mutex_unlock(&self->listing_mutex);
    writeset_free(writes);
    return st;
}

// --- calls --------------------------------------------------------------------------------------

/* Until the condition ends, the leader changes or cluster_timeout has passed. */
static Status poll_while(Ctx *ctx, Served *call, Timestamp ts,
                         Status (*holds)(Ctx *ctx, Participant *self, Timestamp ts, bool *out))
{
    Status st = OK;
    Participant *self = call->participant;
    int64_t deadline_ns = clock_mono_ns() + self->service->timeout_ns;

    for (bool waits;; shard_sleep(POLL_NS)) {
        TRY(holds(ctx, self, ts, &waits));
        if (!waits)
            break;
        if (!self->is_serving)
            return storage_leader_changed(ctx);
        if (clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_CANNOT_CONNECT_NOW, "the commit log in set %u waits for another set",
                 self->set);
    }
done:
    return st;
}

/* A record whose window has passed is prepared, and the home group decides it. */
static Status has_prepared_record(Ctx *ctx UNUSED, Participant *self, Timestamp ts, bool *out)
{
    mutex_lock(&self->mutex);
    *out = participant_is_pending_locked(self, ts, &all_records, 1);
    mutex_unlock(&self->mutex);
    return OK;
}

typedef struct Search {
    Storage *storage;
    SetId set;
    uint32_t incarnation;
    Timestamp ts;
    StrBuf *reply;
    bool is_found;
} Search;

static Status put_promise(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Search *search = arg;
    CommitRecord record = commit_record_parse(row);
    Timestamp ts;
    bool is_live;

    TRY(storage_newest(ctx, search->storage, RELATION_SHARD_OUTCOMES, key, &ts, &is_live));
    for (Promise promise;
         is_live && ts > search->ts && commit_record_next_promise(&record, &promise);) {
        if (promise.set != search->set || cluster_incarnation(promise.term) != search->incarnation)
            continue;
        bytes_put_u64(search->reply, ts);
        bytes_put_str(search->reply, promise.image);
    }
    if (record.promises.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "a commit log has a malformed record");
done:
    return st;
}

Status commit_log_serve_recover(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    Search search = {.storage = self->node->storage, .reply = call->reply};

    search.set = bytes_take_u32(&call->body);
    uint64_t term = bytes_take_u64(&call->body);
    search.incarnation = bytes_take_u32(&call->body);
    search.ts = bytes_take_u64(&call->body);
    call->body.bad |= !set_id_is_valid(search.set);
    TRY(call_check(ctx, &call->body));
    TRY(raise_fence(ctx, self, search.set, term));
    shard_failpoint(self->service, "fence-logged", &self->is_serving);
    TRY(poll_while(ctx, call, TIMESTAMP_MAX, has_prepared_record));
    TRY(rows_each(ctx, search.storage, &all_records, put_promise, &search));
    /* A later leader of the log may have decided and collected what this one does not show. */
    if (!shard_confirm_leadership(self->service, self->group))
        st = storage_leader_changed(ctx);
done:
    return st;
}

static Status note_old_record(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Search *search = arg;
    Timestamp ts;
    bool is_live;
    Status st = storage_newest(ctx, search->storage, RELATION_SHARD_OUTCOMES, key, &ts, &is_live);

    search->is_found = st == OK && is_live && ts <= search->ts;
    return search->is_found ? STATUS_ENOUGH : st;
}

static Status has_old_record(Ctx *ctx, Participant *self, Timestamp ts, bool *out)
{
    Search search = {.storage = self->node->storage, .ts = ts};
    Status st = has_prepared_record(ctx, self, ts, out);

    if (st == OK && !*out)
        st = rows_each(ctx, search.storage, &all_records, note_old_record, &search);
    *out |= search.is_found;
    return st;
}

Status commit_log_serve_drain(Ctx *ctx, Served *call)
{
    Status st = OK;
    Timestamp ts = bytes_take_u64(&call->body);
    WriteSet *nothing = writeset_new();

    TRY(call_check(ctx, &call->body));
    TRY(poll_while(ctx, call, ts, has_old_record));
    TRY(participant_write_durably(ctx, call->participant, nothing));
    bytes_put_u64(call->reply, storage_installed_ts(call->participant->node->storage));
done:
    writeset_free(nothing);
    return st;
}
