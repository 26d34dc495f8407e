// SPDX-License-Identifier: Apache-2.0
//
// A step ends at a commit of the home group. Each set's leader vouches, as for a read, that it has
// logged everything up to that timestamp (SHARD-1, SHARD-2). See follow.h.
#include "shard/coord/coordinator.h"
#include "shard/follow/follow.h"
#include "storage/export/cursor.h"
#include "storage/replica/replica.h"

/* So that a standby that is far behind reports its progress. */
#define STEP_NS (250 * SHARD_MS_NS)

static_assert(SETS_MAX <= FEED_SETS, "a record's part is a set's id or a FeedPart");

typedef struct SetLog {
    SetCall *call; /* NULL: not asked yet */
    uint32_t incarnation;
    NodeId replica;     /* 0: the leader is asked */
    ByteReader commits; /* the rest of the last reply */
    bool has_more;
    Timestamp through_ts; /* of that reply */
} SetLog;

struct Feed {
    Scope *scope, *scratch;
    ShardService *service;
    Storage *home;
    LogCursor *cursor;
    Timestamp ts, newest_ts;
    SetLog sets[SETS_MAX];
    /* Of the step. */
    Coordinator *coordinator;
    Timestamp through_ts;
    int64_t deadline_ns; /* 0: nothing is emitted yet */
    FeedEmit emit;
    void *arg;
};

Status feed_is_needed(Ctx *ctx, Storage *home, bool *out)
{
    Scope *scope = scope_open(NULL, "set table");
    Str row;
    Status st = rows_get(ctx, scope, home, &rows_sets_place, &row, out);

    scope_close(scope);
    return st;
}

static void free_cursor(void *cursor)
{
    log_cursor_free(cursor);
}

Feed *feed_new(Scope *scope, ShardService *service, Storage *home, Timestamp after_ts)
{
    Feed *self = scope_new(scope, Feed);

    self->scope = scope;
    self->scratch = scope_open(scope, "step");
    self->service = service;
    self->home = home;
    self->ts = after_ts;
    self->cursor = log_cursor_new(home, after_ts);
    scope_defer(scope, free_cursor, self->cursor);
    return self;
}

// --- one set ------------------------------------------------------------------------------------

static Status ask(Ctx *ctx, Feed *self, SetLog *log)
{
    Timestamp founded_ts = self->coordinator->founded_ts[log->call->set];
    SetHeader header = {.read_ts = self->through_ts, .home_term = UINT64_MAX};

    if (log->replica) {
        header.flags = HEADER_ANY_REPLICA;
        header.synced_ts = self->through_ts;
    }
    log->call->replica = log->replica;
    bytes_put_u64(set_call_begin(log->call, CALL_LOG, header), MAX(self->ts, founded_ts));
    return set_call_run(ctx, log->call);
}

/* A leader that joined the set from a snapshot lacks the older log, but another replica may not. */
static Status refill(Ctx *ctx, Feed *self, SetLog *log)
{
    bool is_first = !log->call->call.is_open;
    Status st = ask(ctx, self, log);
    NodeList members =
        is_first && st == E_SNAPSHOT_TOO_OLD
            ? coordinator_table(self->coordinator, self->scratch)->sets[log->call->set].members
            : (NodeList){0};

    for (uint32_t i = 0; st == E_SNAPSHOT_TOO_OLD && i < members.count; i++) {
        error_clear(ctx);
        log->replica = members.ids[i];
        st = ask(ctx, self, log);
    }
    if (st != OK)
        return st;
    log->commits = log->call->call.reply;
    Timestamp newest_ts = bytes_take_u64(&log->commits);
    self->newest_ts = MAX(self->newest_ts, newest_ts);
    log->has_more = bytes_take_u8(&log->commits);
    log->through_ts = self->through_ts;
    return call_check(ctx, &log->commits);
}

/* The timestamp of its next commit, or TIMESTAMP_MAX if the step has no more of it. */
static Status peek(Ctx *ctx, Feed *self, SetLog *log, Timestamp *out)
{
    Status st = OK;

    while (log->commits.rest.len == 0 && (log->has_more || log->through_ts < self->through_ts))
        TRY(refill(ctx, self, log));
    *out = log->commits.rest.len ? bytes_take_u64(&(ByteReader){.rest = log->commits.rest})
                                 : TIMESTAMP_MAX;
done:
    return st;
}

static Status emit_from_set(Ctx *ctx, Feed *self, SetLog *log, Timestamp ts)
{
    Status st = OK;
    StreamRecord record;

    for (Timestamp next_ts;;) {
        TRY(peek(ctx, self, log, &next_ts));
        if (next_ts != ts)
            break;
        bytes_take_u64(&log->commits);
        Str records = bytes_take_str(&log->commits);
        TRY(call_check(ctx, &log->commits));
        while (records.len) {
            TRY(stream_record_decode(ctx, &records, &record));
            TRY(self->emit(ctx, self->arg, (uint8_t)log->call->set, &record));
        }
    }
done:
    return st;
}

// --- all groups ---------------------------------------------------------------------------------

static Status emit_from_home(Ctx *ctx, void *arg, const StreamRecord *record)
{
    const Feed *self = arg;

    return self->emit(ctx, self->arg, 0, record);
}

/* A set that is down and has no shards is left out; the standby says if it misses one. */
static Status list_sets(Ctx *ctx, Feed *self, StrBuf *ids)
{
    Status st = OK;
    SetTable *table = scope_new(self->scratch, SetTable);
    bool is_used[SETS_MAX] = {0}, knows_use = false;

    TRY(rows_read_sets(ctx, self->home, table));
    for (SetId id = 1; id <= table->last; id++) {
        SetLog *log = &self->sets[id];

        if (self->service->is_down[id] && !knows_use)
            TRY(rows_find_used_sets(ctx, self->home, NULL, is_used, NULL));
        knows_use |= self->service->is_down[id];
        bool is_read =
            set_may_have_rows(&table->sets[id]) && (!self->service->is_down[id] || is_used[id]);
        if (log->call && (!is_read || log->incarnation != table->sets[id].incarnation)) {
            call_close(&log->call->call);
            *log = (SetLog){.call = log->call};
        }
        if (!is_read)
            continue;
        log->call = log->call ? log->call : set_call_new(self->scope, self->coordinator, id);
        log->incarnation = table->sets[id].incarnation;
        bytes_put_u8(ids, (uint8_t)id);
    }
done:
    return st;
}

/* Emits the oldest commit that is left. The step ends if there is none, or at a commit of the home
   group after its deadline: a standby discards what a move copies, and would ask for it again. */
static Status emit_next(Ctx *ctx, Feed *self, Str ids, bool *has_ended)
{
    Status st = OK;
    Timestamp home_ts, ts;
    bool found;

    TRY(log_cursor_peek(ctx, self->cursor, &home_ts));
    ts = home_ts ? home_ts : TIMESTAMP_MAX;
    for (size_t i = 0; i < ids.len; i++) {
        Timestamp set_ts;

        TRY(peek(ctx, self, &self->sets[(uint8_t)ids.ptr[i]], &set_ts));
        ts = MIN(ts, set_ts);
    }
    *has_ended = ts > self->through_ts;
    if (*has_ended)
        goto done;
    if (!self->deadline_ns) /* asking distant sets can take a whole step's time */
        self->deadline_ns = clock_mono_ns() + STEP_NS;
    if (ts == home_ts) /* first, since it may bring the maps of the others' pieces */
        TRY(log_cursor_next(ctx, self->cursor, emit_from_home, self, &found));
    for (size_t i = 0; i < ids.len; i++)
        TRY(emit_from_set(ctx, self, &self->sets[(uint8_t)ids.ptr[i]], ts));
    TRY(self->emit(ctx, self->arg, FEED_COMMIT, &(StreamRecord){STREAM_COMMIT, ts, STR("")}));
    self->ts = ts;
    *has_ended = ts == home_ts && clock_mono_ns() > self->deadline_ns;
done:
    return st;
}

static Status step(Ctx *ctx, Feed *self)
{
    Status st = OK;
    StrBuf ids = {0};

    self->deadline_ns = 0;
    self->newest_ts = storage_durable_ts(self->home);
    self->through_ts = MAX(storage_synced_ts(self->home), self->ts);
    TRY(list_sets(ctx, self, &ids));
    for (size_t i = 0; i < ids.len; i++) /* each is asked at least once, for `newest_ts` */
        self->sets[(uint8_t)ids.ptr[i]].through_ts = 0;
    TRY(self->emit(ctx, self->arg, FEED_SETS,
                   &(StreamRecord){STREAM_COMMIT, self->through_ts, strbuf_str(&ids)}));
    for (bool has_ended = false; !has_ended;) {
        TRY(ctx_check_cancel(ctx));
        TRY(emit_next(ctx, self, strbuf_str(&ids), &has_ended));
    }
done:
    strbuf_free(&ids);
    return st;
}

Status feed_step(Ctx *ctx, Feed *self, FeedEmit emit, void *arg, FeedProgress *out)
{
    self->coordinator = shard_borrow_node(self->service);
    if (!self->coordinator)
        return storage_leader_changed(ctx);
    self->emit = emit;
    self->arg = arg;
    Status st = step(ctx, self);
    *out = (FeedProgress){self->ts, self->newest_ts};
    scope_reset(self->scratch);
    shard_return_coordinator(self->service);
    return st;
}
