// SPDX-License-Identifier: Apache-2.0
//
// The writer takes all pending records as one block. After a failure it keeps that block and tries
// again, so nothing that was accepted is lost while the process lives. See log.h.
#include "audit/log_int.h"

#include "base/memory.h"
#include "os/clock.h"

#include <stdio.h>

#define SEGMENT_BYTES     ((uint64_t)16 << 20)
#define URGENT_BYTES      ((size_t)1 << 20)
#define PENDING_BYTES_MAX ((size_t)16 << 20)
#define GATHER_NS         INT64_C(50000000)
#define ROUND_NS          INT64_C(500000000)
#define HUNG_NS           INT64_C(30000000000)

static Status refuse(Ctx *ctx)
{
    error_raise(ctx, E_IO, "the audit log cannot be written");
    error_hint(ctx, "The server's log has the cause. Work resumes when it is removed.");
    return E_IO;
}

Status audit_log_check(Ctx *ctx, AuditLog *log, int64_t now_ns)
{
    int64_t since_ns = atomic_load_explicit(&log->writing_since_ns, memory_order_relaxed);

    return log->has_failed || (since_ns && now_ns - since_ns > HUNG_NS) ? refuse(ctx) : OK;
}

/* False: there is no room, and none to wait for. */
static bool await_room_locked(AuditLog *log)
{
    if (LIKELY(log->pending.payload.len < PENDING_BYTES_MAX))
        return true;
    while (log->pending.payload.len >= PENDING_BYTES_MAX && !log->has_failed &&
           !thread_is_self(&log->writer))
        condition_wait(&log->progress, &log->mutex);
    return log->pending.payload.len < PENDING_BYTES_MAX;
}

static void count_record_locked(AuditLog *log)
{
    bool is_urgent = !log->is_urgent && log->pending.payload.len >= URGENT_BYTES;

    log->added_count++;
    log->is_urgent |= is_urgent;
    if (++log->pending.count == 1 || is_urgent)
        condition_signal(&log->work);
}

uint64_t audit_log_add(AuditLog *log, const AuditEntry *entry)
{
    StrBuf *payload = &log->pending.payload;
    uint64_t ticket = 0;

    mutex_lock(&log->mutex);
    if (await_room_locked(log)) {
        audit_record_encode(payload, &(AuditRecord){0});
        size_t start = payload->len;
        audit_entry_encode(payload, entry);
        uint32_t length = (uint32_t)(payload->len - start);
        memcpy(payload->ptr + start - sizeof length, &length, sizeof length);
        count_record_locked(log);
        ticket = log->added_count;
    } else {
        log->dropped_count++;
    }
    mutex_unlock(&log->mutex);
    return ticket;
}

Status audit_log_add_commit(Ctx *ctx, AuditLog *log, AuditCommit commit, Str entry)
{
    Status st = OK;

    mutex_lock(&log->mutex);
    if (!audit_commit_is_after(commit, log->pending.last_commit)) /* AUDIT-1 */
        goto done;
    if (!await_room_locked(log))
        TRY(refuse(ctx));
    audit_record_encode(&log->pending.payload, &(AuditRecord){.commit = commit, .entry = entry});
    log->pending.last_commit = commit;
    count_record_locked(log);
done:
    mutex_unlock(&log->mutex);
    return st;
}

Status audit_log_await(Ctx *ctx, AuditLog *log, uint64_t ticket)
{
    Status st = OK;

    mutex_lock(&log->mutex);
    ticket = MIN(ticket, log->added_count);
    while (st == OK && log->last.last_entry < ticket) {
        log->is_urgent = true;
        condition_signal(&log->work);
        condition_wait_until(&log->progress, &log->mutex, clock_mono_ns() + GATHER_NS);
        st = audit_log_check(ctx, log, clock_mono_ns());
        st = st == OK ? ctx_check_cancel(ctx) : st;
    }
    mutex_unlock(&log->mutex);
    return st;
}

void audit_log_status(AuditLog *log, Scope *scope, AuditStatus *out)
{
    mutex_lock(&log->mutex);
    *out = (AuditStatus){.dir = log->chain->dir.path,
                         .is_master_local = log->chain->keys->is_master_local,
                         .keeps_literals = log->options.keeps_literals,
                         .last = log->last,
                         .last_commit = log->pending.last_commit,
                         .pending_count = log->added_count - log->last.last_entry,
                         .failures_count = log->failures_count,
                         .error = log->error ? scope_strdup(scope, log->error) : NULL};
    mutex_unlock(&log->mutex);
}

// --- the writer ---------------------------------------------------------------------------------

/* An entry of the log itself, with a note unless `number` is 0. */
static void add_event(AuditLog *log, AuditEvent event, const char *name, uint64_t number)
{
    StrBuf items = {0};
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    if (number)
        audit_item_encode(&items, &(AuditItem){AUDIT_NOTE, 0, str_from(name), str_from(text)});
    audit_log_add(log, &(AuditEntry){.event = event,
                                     .outcome = AUDIT_SUCCEEDED,
                                     .time_us = clock_wall_us(),
                                     .items = strbuf_str(&items)});
    strbuf_free(&items);
}

static void warn(const AuditLog *log, const char *error)
{
    char *message = error ? mem_printf("the audit log cannot be written, so work stops: %s", error)
                          : mem_strdup("the audit log can be written again");

    if (log->options.warn)
        log->options.warn(log->options.warn_arg, message);
    mem_free(message);
}

static void write_batch(AuditLog *log, AuditBatch *batch)
{
    Ctx ctx;

    ctx_init(&ctx);
    log->writing_since_ns = clock_mono_ns();
    bool fails = audit_chain_append(&ctx, log->chain, batch) != OK;
    log->writing_since_ns = 0;
    mutex_lock(&log->mutex);
    bool has_changed = atomic_exchange(&log->has_failed, fails) != fails;
    log->last = log->chain->last;
    log->failures_count += fails && has_changed;
    mem_free(log->error);
    log->error = fails ? mem_strdup(ctx.error.message) : NULL;
    condition_broadcast(&log->progress);
    mutex_unlock(&log->mutex);
    if (has_changed)
        warn(log, ctx.error.message);
    batch->count = fails ? batch->count : 0;
    ctx_free(&ctx);
}

/* Waits until a block is due, and takes the pending records unless the last block has failed. */
static void take_batch_locked(AuditLog *log, AuditBatch *batch)
{
    int64_t deadline_ns = clock_mono_ns() + ROUND_NS;

    while (!log->is_stopping && (batch->count || log->pending.count == 0) &&
           condition_wait_until(&log->work, &log->mutex, deadline_ns)) {
    }
    if (batch->count || log->pending.count == 0)
        return;
    deadline_ns = clock_mono_ns() + GATHER_NS;
    while (!log->is_stopping && !log->is_urgent &&
           condition_wait_until(&log->work, &log->mutex, deadline_ns)) {
    }
    StrBuf spare = {batch->payload.ptr, 0, batch->payload.cap};
    *batch = log->pending;
    log->pending = (AuditBatch){.payload = spare, .last_commit = batch->last_commit};
    log->is_urgent = false;
    condition_broadcast(&log->progress);
}

static void run_writer(void *arg)
{
    AuditLog *log = arg;
    AuditBatch batch = {0};
    int64_t report_ns = 0;
    uint64_t failures_count = 0;

    for (bool is_done = false; !is_done;) {
        mutex_lock(&log->mutex);
        take_batch_locked(log, &batch);
        bool is_stopping = log->is_stopping;
        bool resumes = !log->has_failed && failures_count < log->failures_count;
        uint64_t dropped_count = resumes ? log->dropped_count : 0;
        log->dropped_count -= dropped_count;
        failures_count += resumes;
        mutex_unlock(&log->mutex);
        if (resumes)
            add_event(log, AUDIT_RESUME, "dropped_entries", dropped_count);
        is_done = is_stopping && batch.count == 0 && !resumes;
        if (batch.count)
            write_batch(log, &batch);
        is_done |= is_stopping && log->has_failed;
        if (clock_mono_ns() >= report_ns && !log->has_failed) {
            audit_trails_report(log, clock_wall_us());
            report_ns = clock_mono_ns() + ROUND_NS;
        }
    }
    strbuf_free(&batch.payload);
}

Status audit_log_open(Ctx *ctx, const AuditLogOptions *options, AuditLog **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "audit log");
    AuditLog *log = scope_new(scope, AuditLog);

    log->scope = scope;
    log->options = *options;
    mutex_init(&log->mutex);
    mutex_init(&log->trails_mutex);
    condition_init(&log->work);
    condition_init(&log->progress);
    TRY(audit_chain_open(ctx, scope, &options->dir,
                         options->segment_bytes ? options->segment_bytes : SEGMENT_BYTES,
                         &log->chain));
    log->added_count = log->chain->last.last_entry;
    log->pending.last_commit = log->chain->found_commit;
    add_event(log, AUDIT_START, "torn_bytes", log->chain->torn_bytes);
    TRY(audit_chain_append(ctx, log->chain, &log->pending));
    log->last = log->chain->last;
    log->pending.count = log->pending.payload.len = 0;
    TRY(thread_start(ctx, &log->writer, "audit writer", run_writer, log));
    *out = log;
done:
    if (st != OK)
        audit_log_close(log);
    return st;
}

void audit_log_close(AuditLog *log)
{
    if (!log)
        return;
    ASSERT(!log->trails);
    add_event(log, AUDIT_STOP, "", 0);
    mutex_lock(&log->mutex);
    log->is_stopping = true;
    condition_signal(&log->work);
    mutex_unlock(&log->mutex);
    thread_join(&log->writer);
    strbuf_free(&log->pending.payload);
    mem_free(log->error);
    condition_free(&log->progress);
    condition_free(&log->work);
    mutex_free(&log->trails_mutex);
    mutex_free(&log->mutex);
    scope_close(log->scope);
}
