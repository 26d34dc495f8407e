// SPDX-License-Identifier: Apache-2.0
//
// The gateway's life: it accepts clients, keeps the root fresh for them, and looks after sleeping
// branches, which have no server to collect their garbage or to notice that work is due.
// See gateway.h.
#include "gateway/gateway_int.h"

#include "base/memory.h"
#include "bucket/branch.h"
#include "bucket/collect.h"
#include "os/clock.h"
#include "os/durable_dir.h"
#include "os/file.h"
#include "os/host.h"
#include "os/notify.h"
#include "os/sysinfo.h"

#define ACCEPT_MS      100
/* A client waits no longer for a fresh root, so that a slow store does not cut off awake servers.
 */
#define ROOT_WAIT_NS   (1000 * MS_NS)
#define FILES_RESERVED 256

typedef struct Visit {
    Gateway *gateway;
    int fd;
    DialPeer peer;
} Visit;

void gateway_say(const Gateway *self, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    self->options.log(message);
    mem_free(message);
}

/* --- the root ------------------------------------------------------------------------------- */

static void refresh_root(Gateway *self)
{
    int64_t deadline_ns = clock_mono_ns() + ROOT_WAIT_NS;

    mutex_lock(&self->mutex);
    uint64_t wanted = self->reads_wanted = self->reads_begun + 1;
    condition_broadcast(&self->changed);
    while (self->reads_ended < wanted &&
           condition_wait_until(&self->changed, &self->mutex, deadline_ns)) {
    }
    mutex_unlock(&self->mutex);
}

Status gateway_find_branch(Ctx *ctx, Scope *scope, Gateway *self, const char *name,
                           Greeting *greeting, Branch *out)
{
    Status st = OK;
    Branch *branch;

    if (!branch_name_is_valid(str_from(name)))
        return error_raise(ctx, E_UNDEFINED_OBJECT, "invalid branch name");
    refresh_root(self);
    mutex_lock(&self->mutex);
    TRY(root_require(ctx, &self->root, name, &branch));
    *out =
        (Branch){.name = name, .group = branch->group, .origin = str_copy(scope, branch->origin)};
    greeting->group = branch->group;
    memcpy(greeting->secret, self->root.secret, sizeof greeting->secret);
done:
    mutex_unlock(&self->mutex);
    return st;
}

Status gateway_find_only_branch(Ctx *ctx, Scope *scope, Gateway *self, const char **out)
{
    refresh_root(self);
    mutex_lock(&self->mutex);
    const Branch *only = root_only_branch(&self->root);
    *out = only ? scope_strdup(scope, only->name) : NULL;
    mutex_unlock(&self->mutex);
    if (*out)
        return OK;
    error_raise(ctx, E_INVALID_AUTHORIZATION, "the connection must name one of the branches");
    error_hint(ctx,
               "Use the option \"-c branch=NAME\", or under TLS the host name NAME.%s. The "
               "gateway's --branch gives such clients a default.",
               self->options.domain);
    return E_INVALID_AUTHORIZATION;
}

/* One read serves all clients that came before it began. */
static void run_root_reader(void *arg)
{
    Gateway *self = arg;
    Ctx ctx = {.cancel = self->options.stop};
    Root root;

    mutex_lock(&self->mutex);
    while (!*self->options.stop) {
        if (self->reads_begun >= self->reads_wanted) {
            condition_wait_until(&self->changed, &self->mutex, clock_mono_ns() + ACCEPT_MS * MS_NS);
            continue;
        }
        self->reads_begun++;
        mutex_unlock(&self->mutex);
        Scope *scope = scope_open(NULL, "root"), *unused = scope;
        Status st = root_read(&ctx, scope, self->stores, &root, NULL);
        if (st != OK && st != E_QUERY_CANCELED)
            gateway_say(self, "could not read the list of branches: %s", ctx.error.message);
        error_clear(&ctx);
        mutex_lock(&self->mutex);
        if (st == OK) {
            unused = self->root_scope;
            self->root_scope = scope;
            self->root = root;
        }
        scope_close(unused);
        self->reads_ended++;
        condition_broadcast(&self->changed);
    }
    mutex_unlock(&self->mutex);
}

/* --- upkeep --------------------------------------------------------------------------------- */

/* A server that has crashed may have work, and commits that the store lacks. The greeting names no
   client, so it keeps no server awake. */
static Status wake_due_branches(Ctx *ctx, Scope *scope, Gateway *self)
{
    Status st = OK;
    BranchList branches;

    TRY(branch_list(ctx, scope, self->stores, &branches));
    for (uint32_t i = 0; i < branches.count; i++) {
        const BranchInfo *info = &branches.data[i];
        bool is_due =
            info->state == HEAD_RELEASED && info->wake_us && info->wake_us <= clock_wall_us();
        HelloWishes wishes = {.branch = info->branch.name,
                              .revives = info->state == HEAD_OWNED && *info->address};
        Route route = {.fd = -1};

        if ((is_due || wishes.revives) &&
            targets_connect(ctx, self, &wishes, &(DialPeer){0}, &route) != OK)
            error_clear(ctx); /* it is logged, and tried again */
        targets_disconnect(self, &route);
    }
done:
    return st;
}

static void run_upkeep(void *arg)
{
    Gateway *self = arg;
    const GatewayOptions *options = &self->options;
    Ctx ctx = {.cancel = options->stop};
    int64_t collected_ns = clock_mono_ns();

    while (host_sleep_until(&ctx, clock_mono_ns() + options->look_ms * MS_NS) == OK) {
        Scope *scope = scope_open(NULL, "upkeep");
        Status st = wake_due_branches(&ctx, scope, self);

        refresh_root(self);
        if (st == OK)
            st = launcher_prune(&ctx, self);
        if (st == OK && options->collect_ms &&
            (clock_mono_ns() - collected_ns) / MS_NS >= options->collect_ms) {
            collected_ns = clock_mono_ns();
            st = collect(&ctx, scope, self->stores, (CollectOptions){.deletes = true},
                         &(Collection){0});
        }
        if (st != OK && st != E_QUERY_CANCELED)
            gateway_say(self, "could not look after the sleeping branches: %s", ctx.error.message);
        error_clear(&ctx);
        scope_close(scope);
    }
    ctx_free(&ctx);
}

/* --- clients -------------------------------------------------------------------------------- */

static void end_visit(Visit *visit)
{
    Gateway *self = visit->gateway;

    dial_close(visit->fd);
    mem_free(visit);
    mutex_lock(&self->mutex);
    self->clients_count--;
    mutex_unlock(&self->mutex);
}

static void run_visit(void *arg)
{
    Visit *visit = arg;

    client_serve(visit->gateway, visit->fd, &visit->peer);
    end_visit(visit);
}

static uint32_t count_clients(Gateway *self, uint32_t added)
{
    mutex_lock(&self->mutex);
    uint32_t count = self->clients_count += added;
    mutex_unlock(&self->mutex);
    return count;
}

static void admit(Gateway *self, int fd, const DialPeer *peer)
{
    Visit *visit = mem_alloc(sizeof *visit);
    Thread thread = {0};
    Ctx ctx = {0};

    *visit = (Visit){self, fd, *peer};
    if (count_clients(self, 1) <= self->options.connections_max &&
        thread_start(&ctx, &thread, "client", run_visit, visit) == OK) {
        thread_detach(&thread);
        return;
    }
    client_refuse_crowded(fd);
    end_visit(visit);
    ctx_free(&ctx);
}

static void serve(Gateway *self, int listener)
{
    DialPeer peer;

    notify_service_manager("READY=1");
    while (!*self->options.stop) {
        int fd = dial_accept(listener, ACCEPT_MS, &peer);

        if (fd >= 0)
            admit(self, fd, &peer);
        (void)targets_reap(self, false);
    }
    notify_service_manager("STOPPING=1");
    gateway_say(self, "stopping");
}

/* Servers go first, so that they can tell their clients why. */
static void drain(Gateway *self)
{
    Ctx ctx = {0};

    while (targets_reap(self, true) > 0)
        (void)host_sleep_until(&ctx, clock_mono_ns() + 20 * MS_NS);
    self->cuts_clients = true;
    while (count_clients(self, 0) > 0 || targets_reap(self, true) > 0)
        (void)host_sleep_until(&ctx, clock_mono_ns() + 20 * MS_NS);
}

Status gateway_run(Ctx *ctx, const GatewayOptions *options)
{
    Status st = OK;
    Gateway self = {.options = *options,
                    .scope = scope_open(NULL, "gateway"),
                    .root_scope = scope_open(NULL, "root")};
    Thread root_reader = {0}, upkeep = {0}, scaler = {0};
    int listener = -1;
    DialPeer bound;

    mutex_init(&self.mutex);
    condition_init(&self.changed);
    (void)sysinfo_raise_files_limit(FILES_RESERVED + 2 * (uint64_t)options->connections_max);
    TRY(stores_open(ctx, self.scope, options->object_store, &self.stores));
    TRY(root_read_or_create(ctx, self.root_scope, self.stores, &self.root));
    if (options->dir) {
        self.options.dir = files_absolute(self.scope, options->dir);
        TRY(durable_dir_make(ctx, self.options.dir));
        TRY(launcher_prepare(ctx, &self));
    }
    TRY(dial_listen(ctx, options->listen, &listener, &bound));
    TRY(thread_start(ctx, &root_reader, "root", run_root_reader, &self));
    TRY(thread_start(ctx, &upkeep, "upkeep", run_upkeep, &self));
    if (options->readers_max)
        TRY(thread_start(ctx, &scaler, "scaler", readers_run, &self));
    gateway_say(&self,
                strchr(bound.host, ':') ? "gateway listening on [%s]:%u"
                                        : "gateway listening on %s:%u",
                bound.host, bound.port);
    serve(&self, listener);
done:
    *options->stop = true;
    dial_close(listener);
    thread_join(&upkeep);
    thread_join(&scaler);
    thread_join(&root_reader);
    drain(&self);
    launcher_clean_up(&self);
    condition_free(&self.changed);
    mutex_free(&self.mutex);
    scope_close(self.root_scope);
    scope_close(self.scope);
    return st;
}
