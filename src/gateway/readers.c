// SPDX-License-Identifier: Apache-2.0
//
// Read scaling. Each second the scaler asks the servers of the branches with read-only clients for
// their load. It adds a reader while those that take these clients are busy, and stops sending
// clients to one when the others would do. Such a reader suspends by itself, so no client is cut
// off. See gateway_int.h.
#include "gateway/gateway_int.h"

#include "os/clock.h"
#include "os/host.h"
#include "os/socket.h"
#include "os/subprocess.h"

#include <stdio.h>

#define LOOK_NS          (1000 * MS_NS)
#define ANSWER_MS        2000
#define ANSWER_BYTES_MAX ((size_t)16 << 10)
#define BUSY_LOAD        0.8
#define BUSY_LOOKS       2u
#define CALM_LOAD        0.5

typedef struct Look {
    Gateway *gateway;
    Target *target;
    Scope *scope;
    Greeting greeting;
} Look;

/* --- clients -------------------------------------------------------------------------------- */

Reader *readers_choose_locked(Target *target)
{
    Readers *readers = &target->readers;
    Reader *chosen = NULL;
    uint32_t left = readers->wanted;

    for (Reader *reader = readers->all; left && reader < readers->all + GATEWAY_READERS_MAX;
         reader++) {
        left -= reader->is_ready;
        if (reader->is_ready && (!chosen || reader->clients_count < chosen->clients_count))
            chosen = reader;
    }
    return chosen;
}

static void stop_locked(Reader *reader)
{
    if (!reader->pid || reader->is_stopping)
        return;
    reader->is_stopping = true;
    reader->is_ready = false;
    subprocess_stop(reader->pid);
}

uint32_t readers_reap_locked(Gateway *gateway, Target *target, bool stops)
{
    uint32_t running_count = 0;
    bool has_failed;

    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++) {
        Reader *reader = &target->readers.all[slot];

        if (reader->pid && subprocess_has_ended(reader->pid, reader->is_stopping, &has_failed)) {
            reader->pid = 0;
            reader->is_ready = false;
            reader->has_ended = true;
            gateway->servers_count--;
            gateway_say(gateway,
                        has_failed ? "a reader of branch \"%s\" has failed"
                                   : "a reader of branch \"%s\" has stopped",
                        target->name);
        }
        if (stops)
            stop_locked(reader);
        running_count += reader->pid != 0;
    }
    return running_count;
}

/* --- measuring ------------------------------------------------------------------------------ */

/* Is entered and left with the mutex held. False: the server does not answer. */
static bool measure_locked(const Look *self, const char *address, Gauge *gauge, ServerLoad *out)
{
    address = scope_strdup(self->scope, address);
    mutex_unlock(&self->gateway->mutex);
    char *bytes = scope_alloc(self->scope, ANSWER_BYTES_MAX);
    int fd = targets_greet(&self->greeting, address);
    size_t length = 0;

    for (int64_t got = 1; fd >= 0 && got > 0 && length < ANSWER_BYTES_MAX;
         length += (size_t)MAX(got, 0))
        got = socket_receive(fd, bytes + length, ANSWER_BYTES_MAX - length, ANSWER_MS);
    dial_close(fd);
    bool has_answered = server_load_decode(self->scope, str_make(bytes, length), out);
    mutex_lock(&self->gateway->mutex);
    if (!has_answered) {
        *gauge = (Gauge){0};
        return false;
    }
    Gauge now = {clock_mono_ns(), out->running_ns, out->queued_ns, 0};
    if (gauge->at_ns) /* the waits of threads that have ended are gone from the sum */
        now.load = ((double)MAX(now.running_ns - gauge->running_ns, 0) +
                    (double)MAX(now.queued_ns - gauge->queued_ns, 0)) /
                   (double)(now.at_ns - gauge->at_ns + 1) / out->threads;
    *gauge = now;
    return true;
}

static Reader *find_reader(Readers *readers, const char *address)
{
    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++) {
        if (strcmp(readers->all[slot].address, address) == 0 &&
            (*address || !readers->all[slot].clients_count))
            return &readers->all[slot];
    }
    return NULL;
}

/* The branch's server knows those that a command has started, also for other gateways. True: one
   has gone. */
static bool look_at_readers_locked(const Look *self, const ServerLoad *server)
{
    Readers *readers = &self->target->readers;
    bool has_lost_one = false;
    ServerLoad load;
    Ctx ctx = {0};

    for (uint32_t i = 0; i < server->readers.count; i++) {
        Reader *reader =
            find_reader(readers, server->readers.data[i]) ? NULL : find_reader(readers, "");

        if (reader)
            snprintf(reader->address, sizeof reader->address, "%s", server->readers.data[i]);
    }
    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++) {
        Reader *reader = &readers->all[slot];
        bool is_ready = *reader->address && !reader->has_ended && !reader->is_stopping &&
                        measure_locked(self, reader->address, &reader->gauge, &load);

        reader->is_ready = is_ready && !reader->has_ended && !reader->is_stopping;
        if (reader->has_ended) {
            mutex_unlock(&self->gateway->mutex);
            if (launcher_remove_reader(&ctx, self->gateway, self->target, slot) != OK)
                error_clear(&ctx); /* the next one in that place does it */
            mutex_lock(&self->gateway->mutex);
        }
        if (is_ready || reader->pid || !*reader->address)
            continue;
        *reader = (Reader){.clients_count = reader->clients_count};
        has_lost_one = true;
    }
    return has_lost_one;
}

/* --- deciding ------------------------------------------------------------------------------- */

static uint32_t count_ready(const Readers *readers)
{
    uint32_t count = 0;

    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++)
        count += readers->all[slot].is_ready;
    return count;
}

/* Until a branch has a reader, its own server takes the read-only clients. */
static void choose_count_locked(const Look *self)
{
    const GatewayOptions *options = &self->gateway->options;
    Readers *readers = &self->target->readers;
    int64_t now_ns = clock_mono_ns(), quiet_ns = options->quiet_ms * MS_NS;
    double sum = 0;

    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++)
        sum += readers->all[slot].is_ready ? readers->all[slot].gauge.load : 0;
    if (readers->clients_count)
        readers->used_ns = now_ns;
    if (!readers->used_ns || now_ns - readers->used_ns > quiet_ns) {
        readers->wanted = readers->busy_looks = 0;
        return;
    }
    bool is_busy = readers->wanted ? count_ready(readers) >= readers->wanted &&
                                         sum > BUSY_LOAD * readers->wanted
                                   : readers->gauge.load > BUSY_LOAD;
    bool is_calm = readers->wanted > 1 ? sum < CALM_LOAD * (readers->wanted - 1)
                                       : sum + readers->gauge.load < CALM_LOAD;
    /* Otherwise the load is the writers', or comes from starting the last reader. */
    is_busy &= readers->clients_count > 0 || readers->has_new_client;
    /* A reader that has no client yet shows that the busy ones' clients do not reconnect. */
    const Reader *next = readers_choose_locked(self->target);
    is_busy &= !next || next->clients_count > 0 || next->gauge.load > CALM_LOAD;
    readers->busy_looks = is_busy ? readers->busy_looks + 1 : 0;
    if (!is_calm || !readers->calm_ns)
        readers->calm_ns = is_calm ? now_ns : 0;
    if (readers->busy_looks >= BUSY_LOOKS) {
        readers->wanted++;
        readers->busy_looks = 0;
    } else if (is_calm && readers->wanted > options->readers_min &&
               now_ns - readers->calm_ns > quiet_ns) {
        readers->wanted--;
        readers->calm_ns = 0;
    }
    if (readers->has_new_client)
        readers->wanted = (uint32_t)MAX(readers->wanted, options->readers_min);
    readers->has_new_client = false;
    readers->wanted = (uint32_t)MIN(readers->wanted, options->readers_max);
}

/* One at a time. */
static Status launch_locked(Ctx *ctx, const Look *self, const char *join)
{
    Gateway *gateway = self->gateway;
    Readers *readers = &self->target->readers;
    Reader *reader = find_reader(readers, "");
    uint32_t ready_count = count_ready(readers);
    int pid = 0;

    if (ready_count > readers->launched_beside ||
        clock_mono_ns() - readers->launched_ns > gateway->options.wake_timeout_ms * MS_NS)
        readers->launched_ns = 0;
    readers->launched_beside =
        readers->launched_ns ? MIN(readers->launched_beside, ready_count) : ready_count;
    if (readers->launched_ns || ready_count >= readers->wanted || !reader || !*join ||
        readers_reap_locked(gateway, self->target, false) >= gateway->options.readers_max)
        return OK;
    uint32_t slot = (uint32_t)(reader - readers->all);
    readers->launched_ns = clock_mono_ns();
    snprintf(readers->launched_join, sizeof readers->launched_join, "%s", join);
    mutex_unlock(&gateway->mutex);
    Status admitted = targets_admit_launch(ctx, gateway);
    Status st = admitted == OK ? launcher_start_reader(ctx, gateway, self->target, slot, join, &pid)
                               : admitted;
    mutex_lock(&gateway->mutex);
    gateway->servers_count -= admitted == OK && st != OK && gateway->options.dir;
    if (st == OK && pid) {
        reader->pid = pid;
        snprintf(reader->address, sizeof reader->address, "%s",
                 launcher_reader_address(self->scope, gateway, self->target, slot));
    }
    if (st == OK)
        gateway_say(gateway, "starting reader %u of branch \"%s\"", ready_count + 1,
                    self->target->name);
    return st;
}

/* A server that was started again may have another address, and a reader that was given the former
   one would wait for it. */
static void abandon_stale_launch_locked(Readers *readers, const char *join)
{
    if (!readers->launched_ns || !*join || strcmp(join, readers->launched_join) == 0)
        return;
    readers->launched_ns = 0;
    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++) {
        if (!readers->all[slot].is_ready)
            stop_locked(&readers->all[slot]);
    }
}

static bool has_readers(const Readers *readers)
{
    for (uint32_t slot = 0; slot < GATEWAY_READERS_MAX; slot++) {
        if (*readers->all[slot].address)
            return true;
    }
    return readers->wanted > 0;
}

static Status look_locked(Ctx *ctx, Look *self)
{
    Target *target = self->target;
    Readers *readers = &target->readers;
    int64_t quiet_ns = self->gateway->options.quiet_ms * MS_NS;
    ServerLoad server;

    if (!readers->clients_count && !has_readers(readers) &&
        (!readers->used_ns || clock_mono_ns() - readers->used_ns > quiet_ns))
        return OK;
    self->greeting.group = target->group;
    memcpy(self->greeting.secret, self->gateway->root.secret, sizeof self->greeting.secret);
    if (!measure_locked(self, target->address, &readers->gauge, &server))
        server = (ServerLoad){.cluster_address = ""};
    abandon_stale_launch_locked(readers, server.cluster_address);
    if (look_at_readers_locked(self, &server)) { /* only load or a new client replaces it */
        readers->wanted = MIN(readers->wanted, count_ready(readers));
        readers->launched_ns = 0;
    }
    choose_count_locked(self);
    return launch_locked(ctx, self, server.cluster_address);
}

/* A target stays in the list while it has a user. */
void readers_run(void *arg)
{
    Gateway *gateway = arg;
    Ctx ctx = {.cancel = gateway->options.stop};

    while (host_sleep_until(&ctx, clock_mono_ns() + LOOK_NS) == OK) {
        Look look = {.gateway = gateway, .scope = scope_open(NULL, "readers")};

        mutex_lock(&gateway->mutex);
        for (look.target = gateway->targets; look.target; look.target = look.target->next) {
            look.target->users++;
            if (look_locked(&ctx, &look) != OK && !*gateway->options.stop)
                gateway_say(gateway, "could not start a reader of branch \"%s\": %s",
                            look.target->name, ctx.error.message);
            error_clear(&ctx);
            look.target->users--;
            scope_reset(look.scope);
        }
        mutex_unlock(&gateway->mutex);
        scope_close(look.scope);
    }
    ctx_free(&ctx);
}
