// SPDX-License-Identifier: Apache-2.0
//
// The scrub: a job that reads all local table files and then compares the indexes with their
// tables, once every scrub_interval. What it finds becomes an incident. All scrubs of a process, of
// the home group and of the sets, share scrub_rate and the figures of dbaspot.scrub.
#include "node/node_int.h"

#include "node/index_check.h"
#include "node/set_path.h"
#include "os/clock.h"
#include "os/host.h"
#include "storage/replica/replica.h"
#include "storage/verify.h"

#define MS_NS        INT64_C(1000000)
/* After opening. A server that restarts every day is scrubbed too. */
#define FIRST_NS_MAX (600000 * MS_NS)
#define LOOK_NS      (1000 * MS_NS)

typedef struct ScrubStatus {
    const char *state;
    uint64_t passes, bytes_done, bytes_total, problems;
    int64_t started_us, finished_us; /* since 2000; 0: never */
} ScrubStatus;

typedef struct Scrub {
    struct Scrub *next;
    Node *node;
    int64_t began_ns;   /* of the last pass, or of the job */
    ScrubStatus status; /* REQUIRES(mutex) */
} Scrub;

static Mutex mutex = MUTEX_INIT;
static Scrub *scrubs;
static int64_t paid_until_ns; /* when all that has been read is within the rate */

static void set_state(Scrub *self, const char *state)
{
    mutex_lock(&mutex);
    self->status.state = state;
    mutex_unlock(&mutex);
}

/* It waits for a second's worth at a time, so that the scrubs take turns and a new rate counts. */
static Status keep_pace(Ctx *ctx, void *arg, uint64_t bytes)
{
    Status st = OK;
    Scrub *self = arg;

    while (bytes) {
        uint64_t rate = (uint64_t)node_setting(self->node, SETTING_SCRUB_RATE);
        uint64_t piece = MIN(bytes, rate);

        if (rate == 0)
            FAIL(ctx, E_QUERY_CANCELED, "the scrub has been turned off");
        mutex_lock(&mutex);
        int64_t due_ns = paid_until_ns =
            MAX(paid_until_ns, clock_mono_ns()) + (int64_t)((double)piece * 1e9 / (double)rate);
        self->status.bytes_done = MIN(self->status.bytes_done + piece, self->status.bytes_total);
        mutex_unlock(&mutex);
        TRY(host_sleep_until(ctx, due_ns));
        bytes -= piece;
    }
done:
    return st;
}

/* Damage has been noted as an incident, and a busy table has its turn in the next pass. The job
   reports the first other failure. */
static Status go_on(Job *job, Ctx *ctx)
{
    Scrub *self = job->state;
    Status st = ctx->error.status;
    bool is_damage = verify_is_damage(&ctx->error) || st == E_INDEX_CORRUPTED;

    mutex_lock(&mutex);
    self->status.problems += is_damage;
    mutex_unlock(&mutex);
    if (!is_damage && st != E_LOCK_NOT_AVAILABLE && st != E_QUERY_CANCELED)
        error_adopt(job->ctx, ctx);
    error_clear(ctx);
    return st == E_QUERY_CANCELED ? st : OK;
}

/* Followers get their indexes from the leader. Reading those of an object store would download the
   whole database. */
static bool checks_indexes(const Node *node)
{
    return !node->bucket && !storage_is_replica(node->storage);
}

static void begin_pass(Scrub *self, uint64_t bytes)
{
    self->began_ns = clock_mono_ns();
    mutex_lock(&mutex);
    self->status.state = "files";
    self->status.bytes_total = bytes;
    self->status.bytes_done = self->status.problems = 0;
    self->status.started_us = clock_wall_us() - EPOCH_2000_US;
    mutex_unlock(&mutex);
}

static void end_pass(Scrub *self)
{
    mutex_lock(&mutex);
    self->status.passes++;
    self->status.bytes_done = self->status.bytes_total;
    self->status.finished_us = clock_wall_us() - EPOCH_2000_US;
    mutex_unlock(&mutex);
}

static Status run_pass(Job *job, Ctx *ctx)
{
    Status st = OK;
    Scrub *self = job->state;
    Node *node = job->node;
    ListedIndexes indexes = {0};
    TableFileNames files;
    uint64_t bytes;

    TRY(storage_list_table_files(ctx, job->scope, node->storage, &files, &bytes));
    if (checks_indexes(node))
        indexes = index_check_list(job->scope, node);
    for (uint32_t i = 0; i < indexes.count; i++)
        bytes += indexes.data[i].bytes;
    begin_pass(self, bytes);
    for (uint32_t i = 0; i < files.count; i++) {
        if (storage_keeps_file_locally(node->storage, files.data[i]) &&
            storage_check_file(ctx, node->storage, files.data[i], false,
                               (VerifyPace){keep_pace, self}) != OK)
            TRY(go_on(job, ctx));
    }
    set_state(self, "indexes");
    for (uint32_t i = 0; i < indexes.count; i++) {
        if (keep_pace(ctx, self, indexes.data[i].bytes) != OK ||
            index_check_run(ctx, node, &indexes.data[i], true) != OK)
            TRY(go_on(job, ctx));
    }
    end_pass(self);
done:
    return st;
}

Status scrub_step(Job *job)
{
    Scrub *self = job->state;
    int64_t rest_ns = node_setting(job->node, SETTING_SCRUB_INTERVAL) * MS_NS;
    Ctx ctx = {.cancel = job->ctx->cancel};

    job->rest_ns = MIN(rest_ns, LOOK_NS);
    if (!self->status.started_us)
        rest_ns = MIN(rest_ns, FIRST_NS_MAX);
    if (node_setting(job->node, SETTING_SCRUB_RATE) == 0 ||
        clock_mono_ns() - self->began_ns < rest_ns)
        return OK;
    if (run_pass(job, &ctx) != OK && ctx.error.status != E_QUERY_CANCELED)
        error_adopt(job->ctx, &ctx);
    ctx_free(&ctx);
    set_state(self, "idle");
    return job->ctx->error.status;
}

static void unlist(void *arg)
{
    Scrub **at = &scrubs;

    mutex_lock(&mutex);
    while (*at != arg)
        at = &(*at)->next;
    *at = (*at)->next;
    mutex_unlock(&mutex);
}

Status scrub_start(Job *job)
{
    Scrub *self = job->state = scope_new(job->lifetime, Scrub);

    *self = (Scrub){.node = job->node, .began_ns = clock_mono_ns(), .status.state = "idle"};
    mutex_lock(&mutex);
    self->next = scrubs;
    scrubs = self;
    mutex_unlock(&mutex);
    scope_defer(job->lifetime, unlist, self);
    return OK;
}

/* False if it is another database's. *set is 0 for the node itself. */
static bool is_of_node(const Scrub *scrub, const Node *node, uint32_t *set)
{
    *set = node_set_of_path(node->dir, scrub->node->dir);
    return *set != 0 || scrub->node == node;
}

Status scrub_write_view(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Node *node = session_node(session);
    bool is_off = node_setting(node, SETTING_SCRUB_RATE) == 0;
    uint32_t set;

    mutex_lock(&mutex);
    for (const Scrub *scrub = node->dir ? scrubs : NULL; scrub; scrub = scrub->next) {
        const ScrubStatus *status = &scrub->status;

        if (!is_of_node(scrub, node, &set))
            continue;
        writer_nonzero(writer, set);
        writer_c(writer, is_off ? "off" : status->state);
        writer_int(writer, (int64_t)status->passes);
        writer_int(writer, (int64_t)status->bytes_done);
        writer_int(writer, (int64_t)status->bytes_total);
        writer_int(writer, (int64_t)status->problems);
        writer_nonzero(writer, status->started_us);
        writer_nonzero(writer, status->finished_us);
        writer_end(writer);
    }
    mutex_unlock(&mutex);
    return OK;
}
