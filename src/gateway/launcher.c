// SPDX-License-Identifier: Apache-2.0
//
// Starts servers: as processes of this program, each with a directory below DIR/branches and a Unix
// socket below DIR/sockets, or by an operator's command. See gateway_int.h.
#include "gateway/gateway_int.h"

#include "bucket/local_state.h"
#include "os/file.h"
#include "os/subprocess.h"

#define BRANCHES_DIR "%s/branches"
#define SOCKETS_DIR  "%s/sockets"
/* A branch's name could make the socket's path too long. */
#define SOCKET_DIR   SOCKETS_DIR "/%u"

const char *launcher_address(Scope *scope, const Gateway *self, const Target *target)
{
    return scope_printf(scope, SOCKET_DIR "/.s.PGSQL.5432", self->options.dir, target->group);
}

static Status start_process(Ctx *ctx, Scope *scope, Gateway *self, Target *target)
{
    Status st = OK;
    const GatewayOptions *options = &self->options;
    const char *socket_dir = scope_printf(scope, SOCKET_DIR, options->dir, target->group);
    const char *const own[] = {"--data",
                               scope_printf(scope, BRANCHES_DIR "/%s", options->dir, target->name),
                               "--object-store",
                               stores_url(self->stores),
                               "--branch",
                               target->name,
                               "--listen=",
                               "--socket",
                               socket_dir,
                               "--advertise=",
                               "--behind-gateway",
                               "--suspend-after",
                               options->suspend_after,
                               NULL};
    ARRAY(const char *) arguments = {0};

    array_push(scope, &arguments, "dbaspot");
    array_push(scope, &arguments, "server");
    for (const char *const *given = options->server_arguments; *given; given++)
        array_push(scope, &arguments, *given);
    if (options->audit_dir) {
        TRY(files_make_dir(ctx, files_os(), options->audit_dir));
        array_push(scope, &arguments,
                   scope_printf(scope, "--audit-dir=%s/%s.%u", options->audit_dir, target->name,
                                target->group));
    }
    if (options->archive)
        array_push(scope, &arguments,
                   scope_printf(scope, "--archive=%s/%s", options->archive, target->name));
    for (size_t i = 0; i < ARRAY_COUNT(own); i++)
        array_push(scope, &arguments, own[i]);
    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, BRANCHES_DIR, options->dir)));
    TRY(files_make_dir(ctx, files_os(), scope_printf(scope, SOCKETS_DIR, options->dir)));
    TRY(files_make_dir(ctx, files_os(), socket_dir));
    TRY(subprocess_start_self(ctx, arguments.data, &target->pid));
done:
    if (st != OK) {
        mutex_lock(&self->mutex);
        target->pid = 0;
        self->servers_count--;
        mutex_unlock(&self->mutex);
    }
    return st;
}

Status launcher_start(Ctx *ctx, Gateway *self, Target *target)
{
    Scope *scope = scope_open(NULL, "launch");
    Str output;
    /* A valid name needs no quoting. */
    Status st =
        self->options.dir
            ? start_process(ctx, scope, self, target)
            : subprocess_run(ctx, scope, "the launcher",
                             scope_printf(scope, "%s %s", self->options.launcher, target->name),
                             (int)(self->options.wake_timeout_ms / 1000 + 1), &output);

    scope_close(scope);
    return st;
}

bool launcher_is_running_locked(Gateway *self, Target *target, bool *has_failed)
{
    *has_failed = false;
    if (target->pid == 0 || !subprocess_has_ended(target->pid, has_failed))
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

/* A directory of another store is not this gateway's to remove. */
static Status prune_if_dropped(Ctx *ctx, Scope *scope, Gateway *self, const char *name)
{
    Status st = OK;
    const char *dir = scope_printf(scope, BRANCHES_DIR "/%s", self->options.dir, name);
    const char *doomed = scope_printf(scope, "%s/dropped", self->options.dir);
    LocalState state;

    TRY(files_remove_tree(ctx, files_os(), doomed));
    TRY(local_state_read(ctx, scope, dir, &state));
    mutex_lock(&self->mutex);
    bool is_dropped = local_state_is_attached(&state) && state.root_id == self->root.id &&
                      state.group < self->root.next_group &&
                      !root_find_group(&self->root, state.group);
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
