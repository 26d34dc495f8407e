// SPDX-License-Identifier: Apache-2.0
//
// Each answer is a list of records, so the answers of all followers can be read as one.
// See cluster_figures.h.
#include "monitor/cluster_figures.h"

#include "monitor/statement_merge.h"
#include "txn/remote_monitor.h"

/* Of one follower's statements, beyond which their texts are cut short. */
#define STATEMENTS_BYTES_MAX ((size_t)4 << 20)

/* The numbers are part of the peer protocol. */
typedef enum Question {
    ASK_LOCKS = 1,
    ASK_STATEMENTS = 2,
    ASK_RESET_STATEMENTS = 3,
    ASK_USAGE = 4,
    ASK_RESET_USAGE = 5,
} Question;

/* The others are about the node itself, or only the leader counts them. */
static const UsageCounter summed_counters[] = {
    USAGE_CALLS,       USAGE_CALL_NS,    USAGE_CALL_SELF_NS, USAGE_SEQ_SCANS,  USAGE_SEQ_ROWS,
    USAGE_INDEX_SCANS, USAGE_INDEX_ROWS, USAGE_INSERTED,     USAGE_UPDATED,    USAGE_DELETED,
    USAGE_COMMITS,     USAGE_ROLLBACKS,  USAGE_DEADLOCKS,    USAGE_TEMP_FILES, USAGE_TEMP_BYTES};

static Status ask(Ctx *ctx, Scope *scope, FigureSources node, Question question, Str rest,
                  ByteReader *answers)
{
    StrBuf request = {0};

    *answers = (ByteReader){0};
    if (node.is_alone)
        return OK;
    bytes_put_u8(&request, (uint8_t)question);
    strbuf_append_str(&request, rest);
    Status st =
        txn_manager_ask_coordinators(ctx, node.txns, scope, strbuf_str(&request), &answers->rest);
    strbuf_free(&request);
    return st;
}

static Status check_answers(Ctx *ctx, const ByteReader *answers)
{
    return answers->bad
               ? error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed statistics of another node")
               : OK;
}

// --- locks --------------------------------------------------------------------------------------

/* A follower's waits are in the leader's lock table. */
static void put_locks(Scope *scope, FigureSources node, StrBuf *answer)
{
    LockRow *locks;
    uint32_t count;

    lock_list(txn_manager_locks(node.txns), scope, &locks, &count);
    for (const LockRow *lock = locks; lock < locks + count; lock++) {
        if (lock->tag.kind != LOCK_TABLE || !lock->granted || !lock->pid)
            continue;
        bytes_put_u32(answer, (uint32_t)lock->pid);
        bytes_put_u64(answer, lock->owner);
        bytes_put_u32(answer, lock->tag.object);
        bytes_put_u8(answer, lock->mode);
    }
}

static LockRow take_lock(ByteReader *answers)
{
    LockRow lock = {.tag.kind = LOCK_TABLE, .granted = true};

    lock.pid = (int32_t)bytes_take_u32(answers);
    lock.owner = bytes_take_u64(answers);
    lock.tag.object = bytes_take_u32(answers);
    lock.mode = bytes_take_u8(answers);
    answers->bad |= lock.mode > TABLE_ACCESS_EXCLUSIVE - TABLE_ACCESS_SHARE;
    return lock;
}

static Str lock_identity(Scope *scope, const LockRow *lock)
{
    return str_from(scope_printf(scope, "%d %u %u", lock->pid, lock->tag.object, lock->mode));
}

/* After a conflict, the leader has a proxy with some or all locks of a follower's transaction. */
Status cluster_figures_list_locks(Ctx *ctx, Scope *scope, FigureSources node, LockRow **out,
                                  uint32_t *count)
{
    Status st = OK;
    StrMap *listed = strmap_new(scope);
    U64Map *by_pid = u64map_new(scope);
    ARRAY(LockRow) all = {0};
    ByteReader answers;

    TRY(ask(ctx, scope, node, ASK_LOCKS, STR(""), &answers));
    lock_list(txn_manager_locks(node.txns), scope, out, count);
    if (answers.rest.len == 0)
        goto done;
    for (LockRow *lock = *out; lock < *out + *count; lock++) {
        array_push(scope, &all, *lock);
        if (lock->tag.kind == LOCK_TABLE) {
            strmap_put(listed, lock_identity(scope, lock), lock);
            u64map_put(by_pid, (uint32_t)lock->pid, lock);
        }
    }
    while (answers.rest.len) {
        LockRow lock = take_lock(&answers);
        const LockRow *known = u64map_get(by_pid, (uint32_t)lock.pid);

        TRY(check_answers(ctx, &answers));
        if (known)
            lock.owner = known->owner;
        if (!strmap_get(listed, lock_identity(scope, &lock)))
            array_push(scope, &all, lock);
    }
    *out = all.data;
    *count = all.count;
done:
    return st;
}

// --- statements ---------------------------------------------------------------------------------

static void free_statements(void *stats)
{
    statement_stats_free(stats);
}

Status cluster_figures_statements(Ctx *ctx, Scope *scope, FigureSources node, StatementStats **out)
{
    Status st = OK;
    StrBuf own = {0};
    ByteReader answers;

    *out = node.statements;
    TRY(ask(ctx, scope, node, ASK_STATEMENTS, STR(""), &answers));
    if (answers.rest.len == 0)
        goto done;
    statement_stats_encode(node.statements, SIZE_MAX, &own);
    TRY(scope_charge(ctx, scope, own.len + answers.rest.len));
    *out = statement_stats_new(UINT32_MAX);
    scope_defer(scope, free_statements, *out);
    statement_stats_merge(*out, &(ByteReader){.rest = strbuf_str(&own)});
    statement_stats_merge(*out, &answers);
    TRY(check_answers(ctx, &answers));
done:
    strbuf_free(&own);
    return st;
}

Status cluster_figures_reset_statements(Ctx *ctx, Scope *scope, FigureSources node,
                                        StatementFilter filter)
{
    StrBuf rest = {0};

    statement_stats_reset(node.statements, filter);
    if (filter.role || filter.database || filter.hash) {
        bytes_put_u32(&rest, filter.role);
        bytes_put_u32(&rest, filter.database);
        bytes_put_u64(&rest, filter.hash);
    }
    Status st = ask(ctx, scope, node, ASK_RESET_STATEMENTS, strbuf_str(&rest), &(ByteReader){0});
    strbuf_free(&rest);
    return st;
}

static void reset_statements(FigureSources node, ByteReader *request)
{
    StatementFilter filter = {0};

    if (request->rest.len) {
        filter.role = bytes_take_u32(request);
        filter.database = bytes_take_u32(request);
        filter.hash = bytes_take_u64(request);
    }
    if (!request->bad)
        statement_stats_reset(node.statements, filter);
}

// --- usage counters -----------------------------------------------------------------------------

static void put_usage(FigureSources node, ByteReader *request, StrBuf *answer)
{
    static const uint64_t unused[USAGE_COUNTERS];
    uint64_t counters[USAGE_COUNTERS];

    while (request->rest.len >= sizeof(Oid)) {
        Oid object = bytes_take_u32(request);

        usage_read(node.usage, object, counters);
        if (memcmp(counters, unused, sizeof counters) == 0)
            continue;
        bytes_put_u32(answer, object);
        for (size_t i = 0; i < ARRAY_COUNT(summed_counters); i++)
            bytes_put_u64(answer, counters[summed_counters[i]]);
    }
}

Status cluster_figures_ask_usage(Ctx *ctx, Scope *scope, FigureSources node, Str objects,
                                 U64Map **out)
{
    Status st = OK;
    ByteReader answers;

    *out = u64map_new(scope);
    TRY(ask(ctx, scope, node, ASK_USAGE, objects, &answers));
    while (answers.rest.len && !answers.bad) {
        Oid object = bytes_take_u32(&answers);

        if (!u64map_get(*out, object))
            u64map_put(*out, object, scope_new_array(scope, uint64_t, USAGE_COUNTERS));
        uint64_t *counters = u64map_get(*out, object);
        for (size_t i = 0; i < ARRAY_COUNT(summed_counters); i++)
            counters[summed_counters[i]] += bytes_take_u64(&answers);
    }
    TRY(check_answers(ctx, &answers));
done:
    return st;
}

void cluster_figures_read_usage(FigureSources node, const U64Map *asked, Oid object,
                                uint64_t out[USAGE_COUNTERS])
{
    const uint64_t *others = u64map_get(asked, object);

    usage_read(node.usage, object, out);
    for (uint32_t i = 0; others && i < USAGE_COUNTERS; i++)
        out[i] += others[i];
}

Status cluster_figures_reset_usage(Ctx *ctx, Scope *scope, FigureSources node, Oid database,
                                   Oid object)
{
    StrBuf rest = {0};

    usage_reset(node.usage, database, object);
    bytes_put_u32(&rest, database);
    bytes_put_u32(&rest, object);
    Status st = ask(ctx, scope, node, ASK_RESET_USAGE, strbuf_str(&rest), &(ByteReader){0});
    strbuf_free(&rest);
    return st;
}

static void reset_usage(FigureSources node, ByteReader *request)
{
    Oid database = bytes_take_u32(request), object = bytes_take_u32(request);

    if (!request->bad)
        usage_reset(node.usage, database, object);
}

void cluster_figures_serve(Scope *scope, FigureSources node, ByteReader *request, StrBuf *answer)
{
    switch ((Question)bytes_take_u8(request)) {
    case ASK_LOCKS: put_locks(scope, node, answer); break;
    case ASK_STATEMENTS:
        statement_stats_encode(node.statements, STATEMENTS_BYTES_MAX, answer);
        break;
    case ASK_RESET_STATEMENTS: reset_statements(node, request); break;
    case ASK_USAGE: put_usage(node, request, answer); break;
    case ASK_RESET_USAGE: reset_usage(node, request); break;
    default: request->bad = true;
    }
}
