// SPDX-License-Identifier: Apache-2.0
//
// Each call lists all waits of the node, with the blockers of those that have been posted since the
// last call. So the next call repairs a lost one. coord/node_waits.c is the leader's side.
// See wait_reports.h.
#include "shard/delegate/wait_reports.h"

/* Between the starts of two calls. */
#define INTERVAL_NS (10 * SHARD_MS_NS)
#define ANSWER_NS   (1000 * SHARD_MS_NS)

struct WaitReports {
    Coordinator *coordinator;
    Thread thread;
    /* The thread's. That node's monotonic clock is at least this far ahead of ours. */
    NodeId clock_node;
    int64_t clock_offset_ns;

    Mutex mutex; /* guards the rest, and the reports */
    Condition changed;
    bool is_running, has_news;
    uint64_t numbers_count;
    WaitReport *reports;
};

static void encode_locked(WaitReports *self, ClusterView view, StrBuf *out)
{
    bool knows_clock = self->clock_node == view.leader;

    bytes_put_u32(out, view.self);
    for (WaitReport *report = self->reports; report; report = report->next) {
        const RemoteWait *wait = &report->wait;

        if (report->is_victim)
            continue;
        bytes_put_u64(out, report->number);
        bytes_put_u8(out, report->is_unsent);
        if (!report->is_unsent)
            continue;
        report->is_unsent = false;
        bytes_put_u32(out, (uint32_t)wait->pid);
        bytes_put_u32(out, wait->set);
        bytes_put_u64(out, knows_clock ? (uint64_t)(wait->asked_ns + self->clock_offset_ns) : 0);
        bytes_put_u32(out, wait->blockers.blockers_count);
        for (uint32_t i = 0; i < wait->blockers.blockers_count; i++)
            bytes_put_u32(out, (uint32_t)wait->blockers.blockers[i]);
    }
}

static void mark_victims_locked(WaitReports *self, ByteReader *reply)
{
    while (reply->rest.len && !reply->bad) {
        uint64_t number = bytes_take_u64(reply);
        Str cycle = bytes_take_str(reply);
        WaitReport *report = self->reports;

        while (report && report->number != number)
            report = report->next;
        if (report && !reply->bad) {
            strbuf_append_str(&report->cycle, cycle);
            report->is_victim = true;
        }
    }
}

static void send_locked(WaitReports *self, Call *call)
{
    ClusterView view = shard_home_view(self->coordinator->service);
    Ctx ctx = {0};

    encode_locked(self, view, call_begin(call, CALL_WAITS));
    self->has_news = false;
    mutex_unlock(&self->mutex);
    call->deadline_ns = clock_mono_ns() + ANSWER_NS;
    call_send(call, view.leader);
    bool is_answered = call_receive(&ctx, call) == CALL_OK;
    self->clock_node = is_answered ? view.leader : 0;
    self->clock_offset_ns = (int64_t)(bytes_take_u64(&call->reply) - (uint64_t)clock_mono_ns());
    ctx_free(&ctx);
    mutex_lock(&self->mutex);
    if (is_answered)
        mark_victims_locked(self, &call->reply);
}

static void reporter_main(void *arg)
{
    WaitReports *self = arg;
    Call call = coordinator_call(self->coordinator, ANSWER_NS);

    mutex_lock(&self->mutex);
    while (self->is_running) {
        if (!self->has_news) {
            condition_wait(&self->changed, &self->mutex);
            continue;
        }
        int64_t next_ns = clock_mono_ns() + INTERVAL_NS;
        send_locked(self, &call);
        while (self->is_running && condition_wait_until(&self->changed, &self->mutex, next_ns)) {
        }
    }
    mutex_unlock(&self->mutex);
    call_close(&call);
}

static void note_news_locked(WaitReports *self)
{
    if (!self->has_news)
        condition_signal(&self->changed);
    self->has_news = true;
}

Status wait_reports_post(Ctx *ctx, WaitReports *self, WaitReport *report, const RemoteWait *wait)
{
    Status st = OK;

    mutex_lock(&self->mutex);
    if (report->is_victim)
        TRY(deadlock_raise(ctx, strbuf_c(&report->cycle)));
    if (!self->is_running && self->coordinator->is_active) {
        TRY(thread_start(ctx, &self->thread, "shard-waits", reporter_main, self));
        self->is_running = true;
    }
    if (!report->number) {
        report->number = ++self->numbers_count;
        report->next = self->reports;
        self->reports = report;
    }
    report->wait = *wait;
    report->is_unsent = true;
    note_news_locked(self);
done:
    mutex_unlock(&self->mutex);
    return st;
}

void wait_reports_withdraw(WaitReports *self, WaitReport *report)
{
    WaitReport **link = &self->reports;

    if (!report->number)
        return;
    mutex_lock(&self->mutex);
    while (*link != report)
        link = &(*link)->next;
    *link = report->next;
    note_news_locked(self);
    mutex_unlock(&self->mutex);
    strbuf_free(&report->cycle);
    *report = (WaitReport){0};
}

// --- life cycle ---------------------------------------------------------------------------------

static void reports_free(void *arg)
{
    WaitReports *self = arg;

    ASSERT(!self->reports);
    condition_free(&self->changed);
    mutex_free(&self->mutex);
}

WaitReports *wait_reports_new(Coordinator *coordinator)
{
    WaitReports *self = scope_new(coordinator->node->scope, WaitReports);

    self->coordinator = coordinator;
    self->numbers_count = shard_wall_ts(); /* above those of earlier runs */
    mutex_init(&self->mutex);
    condition_init(&self->changed);
    scope_defer(coordinator->node->scope, reports_free, self);
    return self;
}

void wait_reports_stop(WaitReports *self)
{
    mutex_lock(&self->mutex);
    self->is_running = false;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    thread_join(&self->thread);
}
