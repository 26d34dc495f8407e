// SPDX-License-Identifier: Apache-2.0
//
// Starts servers: as processes of this program, each with a directory below DIR/branches and a Unix
// socket below DIR/sockets, or by an operator's command. With readers, a branch's server is the
// only voter of a cluster on loopback, and each reader begins with an empty directory below
// DIR/readers. See gateway_int.h.
#include "gateway/gateway_int.h"

#include "base/memory.h"
#include "bucket/local_state.h"
#include "os/clock.h"
#include "os/durable_dir.h"
#include "os/file.h"
#include "os/random.h"
#include "os/subprocess.h"

#define BRANCHES_DIR "%s/branches"
#define SOCKETS_DIR  "%s/sockets"
/* A branch's name could make the socket's path too long. */
#define SOCKET_DIR   SOCKETS_DIR "/%u"
#define READERS_DIR  "%s/readers"
#define SECRET_PATH  "%s/cluster-secret"

typedef ARRAY(const char *) Arguments;

const char *launcher_address(Scope *scope, const Gateway *self, const Target *target)
{
    return scope_printf(scope, SOCKET_DIR "/.s.PGSQL.5432", self->options.dir, target->group);
}

const char *launcher_reader_address(Scope *scope, const Gateway *self, const Target *target,
                                    uint32_t slot)
{
    return scope_printf(scope, SOCKET_DIR "/%u/.s.PGSQL.5432", self->options.dir, target->group,
                        slot);
}

Status launcher_prepare(Ctx *ctx, Gateway *self)
{
    Status st = OK;
    const char *path = scope_printf(self->scope, SECRET_PATH, self->options.dir);
    unsigned long long numbers[3];
    bool exists;

    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists || !self->options.readers_max)
        return OK;
    TRY(random_entropy(ctx, numbers, sizeof numbers));
    TRY(files_replace(ctx, files_os(), path,
                      str_from(scope_printf(self->scope, "%016llx%016llx%016llx\n", numbers[0],
                                            numbers[1], numbers[2]))));
done:
    return st;
}

/* A directory of another store is not this gateway's to remove. */
static bool is_dropped_locked(const Gateway *self, const LocalState *state)
{
    const Branch *branch = root_find_group(&self->root, state->group);

    return local_state_is_attached(state) && state->root_id == self->root.id &&
           state->group < self->root.next_group && (!branch || branch_is_replaced(branch));
}

typedef struct Launch {
    const char *dir, *socket_dir;
    const char *audit_name;
    const char *join; /* NULL unless it is a reader */
} Launch;

static void add_arguments(Scope *scope, Arguments *out, const char *const *given)
{
    for (; *given; given++)
        array_push(scope, out, *given);
}

static Status start_process(Ctx *ctx, Scope *scope, const Gateway *self, const Target *target,
                            const Launch *launch, int *pid)
{
    Status st = OK;
    const GatewayOptions *options = &self->options;
    Arguments arguments = {0};

    add_arguments(scope, &arguments, (const char *[]){"dbaspot", "server", NULL});
    if (options->readers_max)
        add_arguments(scope, &arguments,
                      (const char *[]){"--cluster-listen", "127.0.0.1:0", "--cluster-secret-file",
                                       scope_printf(scope, SECRET_PATH, options->dir),
                                       "--cluster-replace-after", "5s", NULL});
    add_arguments(scope, &arguments, options->server_arguments);
    if (options->audit_dir) {
        TRY(durable_dir_make(ctx, options->audit_dir));
        array_push(
            scope, &arguments,
            scope_printf(scope, "--audit-dir=%s/%s", options->audit_dir, launch->audit_name));
    }
    if (options->archive)
        array_push(scope, &arguments,
                   scope_printf(scope, "--archive=%s/%s", options->archive, target->name));
    add_arguments(scope, &arguments,
                  (const char *[]){"--data", launch->dir, "--object-store",
                                   stores_url(self->stores), "--branch", target->name,
                                   "--listen=", "--socket", launch->socket_dir,
                                   "--advertise=", "--behind-gateway", "--suspend-after",
                                   options->suspend_after, NULL});
    if (launch->join)
        add_arguments(scope, &arguments,
                      (const char *[]){"--replica", "read-only", "--join", launch->join, NULL});
    array_push(scope, &arguments, NULL);
    TRY(files_make_dir(ctx, files_os(), launch->socket_dir));
    TRY(subprocess_start_self(ctx, arguments.data, pid));
done:
    return st;
}

static Status start_server(Ctx *ctx, Scope *scope, Gateway *self, Target *target)
{
    Status st = OK;
    const char *dir = self->options.dir;
    Launch launch = {scope_printf(scope, BRANCHES_DIR "/%s", dir, target->name),
                     scope_printf(scope, SOCKET_DIR, dir, target->group),
                     scope_printf(scope, "%s.%u", target->name, target->group), NULL};
    LocalState state;

    TRY(durable_dir_make(ctx, scope_printf(scope, BRANCHES_DIR, dir)));
    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, SOCKETS_DIR, dir)));
    TRY(local_state_read(ctx, scope, launch.dir, &state));
    mutex_lock(&self->mutex);
    bool is_reset = state.cluster_id && is_dropped_locked(self, &state);
    mutex_unlock(&self->mutex);
    if (is_reset) /* a cluster's node does not start again by itself, as a single server does */
        TRY(files_remove_tree(ctx, files_os(), launch.dir));
    TRY(start_process(ctx, scope, self, target, &launch, &target->pid));
done:
    if (st != OK) {
        mutex_lock(&self->mutex);
        target->pid = 0;
        self->servers_count--;
        mutex_unlock(&self->mutex);
    }
    return st;
}

/* Each reader has an audit log of its own, which outlives it. */
static Status start_reader(Ctx *ctx, Scope *scope, const Gateway *self, const Target *target,
                           uint32_t slot, const char *join, int *pid)
{
    Status st = OK;
    const char *dir = self->options.dir;
    Launch launch = {scope_printf(scope, READERS_DIR "/%s.%u", dir, target->name, slot),
                     scope_printf(scope, SOCKET_DIR "/%u", dir, target->group, slot),
                     scope_printf(scope, "%s.%u.reader-%lld", target->name, target->group,
                                  (long long)clock_wall_us()),
                     join};

    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, READERS_DIR, dir)));
    TRY(files_remove_tree(ctx, files_os(), launch.dir));
    TRY(start_process(ctx, scope, self, target, &launch, pid));
done:
    return st;
}

/* A valid name and a decoded address have no quote in them. A launcher can tell by the variables
   that it has been asked for this server before, and whether that was too long ago. */
static Status run_command(Ctx *ctx, Scope *scope, const Gateway *self, const Target *target,
                          const char *launch_id, const char *join)
{
    int seconds = (int)(self->options.wake_timeout_ms / 1000 + 1);
    Str output;

    return subprocess_run(ctx, scope, "the launcher",
                          scope_printf(scope, "export LAUNCH_ID=%s LAUNCH_SECONDS=%d; %s %s%s",
                                       launch_id, seconds, self->options.launcher, target->name,
                                       join ? scope_printf(scope, " '%s'", join) : ""),
                          seconds, &output);
}

Status launcher_start_reader(Ctx *ctx, Gateway *self, const Target *target, uint32_t slot,
                             const char *join, int *pid)
{
    Scope *scope = scope_open(NULL, "launch");
    Status st = self->options.dir ? start_reader(ctx, scope, self, target, slot, join, pid)
                                  : run_command(ctx, scope, self, target,
                                                scope_printf(scope, "%u", target->group), join);

    scope_close(scope);
    return st;
}

Status launcher_remove_reader(Ctx *ctx, const Gateway *self, const Target *target, uint32_t slot)
{
    char *dir = mem_printf(READERS_DIR "/%s.%u", self->options.dir, target->name, slot);
    Status st = files_remove_tree(ctx, files_os(), dir);

    mem_free(dir);
    return st;
}

void launcher_clean_up(const Gateway *self)
{
    Ctx ctx = {0};

    if (self->options.dir && self->options.readers_max &&
        files_remove_tree(&ctx, files_os(),
                          scope_printf(self->scope, READERS_DIR, self->options.dir)) != OK)
        error_clear(&ctx); /* each reader empties its own before it starts */
}

Status launcher_start(Ctx *ctx, Gateway *self, Target *target, const Head *head)
{
    Scope *scope = scope_open(NULL, "launch");
    const char *launch_id = scope_printf(scope, "%u-%u", head->group, head->epoch);
    Status st = self->options.dir ? start_server(ctx, scope, self, target)
                                  : run_command(ctx, scope, self, target, launch_id, NULL);

    scope_close(scope);
    return st;
}

bool launcher_is_running_locked(Gateway *self, Target *target, bool *has_failed)
{
    *has_failed = false;
    if (target->pid == 0 || !subprocess_has_ended(target->pid, target->is_stopping, has_failed))
        return target->pid != 0;
    target->pid = 0;
    target->is_stopping = false;
    target->address[0] = '\0';
    self->servers_count--;
    gateway_say(self,
                *has_failed ? "the server of branch \"%s\" has failed" : "branch \"%s\" is asleep",
                target->name);
    return false;
}

static Status prune_if_dropped(Ctx *ctx, Scope *scope, Gateway *self, const char *name)
{
    Status st = OK;
    const char *dir = scope_printf(scope, BRANCHES_DIR "/%s", self->options.dir, name);
    const char *doomed = scope_printf(scope, "%s/dropped", self->options.dir);
    LocalState state;

    TRY(files_remove_tree(ctx, files_os(), doomed));
    TRY(local_state_read(ctx, scope, dir, &state));
    mutex_lock(&self->mutex);
    bool is_dropped = is_dropped_locked(self, &state);
    for (const Target *target = self->targets; target; target = target->next)
        is_dropped &= strcmp(target->name, name) != 0 || (!target->users && !target->pid);
    st = is_dropped ? files_rename(ctx, files_os(), dir, doomed) : OK;
    mutex_unlock(&self->mutex);
    if (st != OK || !is_dropped)
        return st;
    TRY(files_remove_tree(ctx, files_os(), doomed));
    TRY(files_remove_tree(ctx, files_os(),
                          scope_printf(scope, SOCKET_DIR, self->options.dir, state.group)));
done:
    return st;
}

Status launcher_prune(Ctx *ctx, Gateway *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prune");
    const char *dir = scope_printf(scope, BRANCHES_DIR, self->options.dir ? self->options.dir : "");
    bool exists = false;
    char **names = NULL;
    uint32_t count = 0;

    if (self->options.dir)
        TRY(files_exists(ctx, files_os(), dir, &exists));
    if (exists)
        TRY(files_list(ctx, scope, files_os(), dir, &names, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(prune_if_dropped(ctx, scope, self, names[i]));
done:
    scope_close(scope);
    return st;
}
