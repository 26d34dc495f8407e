// SPDX-License-Identifier: Apache-2.0
//
// A reservation is an empty object named restores/TIMELINE. It is written under the store's shared
// lock, and looked for under the exclusive one. See reservation.h.
#include "backup/reservation.h"

#include "os/clock.h"
#include "os/host.h"

#include <inttypes.h>
#include <stdlib.h>

#define RESTORES_FOLDER "restores"
#define ID_DIGITS       16u
#define LOCK_RETRY_NS   INT64_C(500000000)

typedef ARRAY(uint64_t) TimelineIds;

static const char *name_of(Scope *scope, uint64_t timeline)
{
    return scope_printf(scope, RESTORES_FOLDER "/%016" PRIx64, timeline);
}

static Status list_reservations(Ctx *ctx, Scope *scope, Store *store, TimelineIds *out)
{
    StoreNames names = {0};
    Status st = store->ops->list(ctx, scope, store, RESTORES_FOLDER, &names);

    *out = (TimelineIds){0};
    for (uint32_t i = 0; i < names.count; i++) {
        if (strlen(names.data[i]) == ID_DIGITS)
            array_push(scope, out, strtoull(names.data[i], NULL, 16));
    }
    return st;
}

Status reservation_add(Ctx *ctx, const char *location, uint64_t timeline)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "reservation");
    Repository *repository;

    TRY(repository_open(ctx, scope, location, &repository));
    Store *store = repository->store;
    while ((st = store->ops->lock(ctx, store, false)) == E_OBJECT_IN_USE) {
        error_clear(ctx);
        TRY(host_sleep_until(ctx, clock_mono_ns() + LOCK_RETRY_NS));
    }
    TRY(st);
    frames_begin(repository->objects, "%s", name_of(scope, timeline));
    TRY(frames_write(ctx, repository->objects, STR(""), FRAME_LAST));
done:
    scope_close(scope);
    return st;
}

Status reservation_remove(Ctx *ctx, const char *location, const TimelineHistory *history)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "reservation");
    TimelineIds reserved;
    Store *store;

    TRY(store_open(ctx, scope, location, &store));
    TRY(list_reservations(ctx, scope, store, &reserved));
    for (uint32_t i = 0; i < reserved.count; i++) {
        for (uint32_t k = 0; k < history->count; k++) {
            if (history->timelines[k].id == reserved.data[i])
                TRY(store->ops->erase(ctx, store, name_of(scope, reserved.data[i])));
        }
    }
done:
    scope_close(scope);
    return st;
}

/* BACKUP-10 */
Status reservation_check(Ctx *ctx, Repository *repository)
{
    Status st = OK;
    Store *store = repository->store;
    TimelineIds reserved;

    TRY(store->ops->lock(ctx, store, true));
    TRY(list_reservations(ctx, repository->scope, store, &reserved));
    if (reserved.count == 0)
        return OK;
    st = error_raise(ctx, E_OBJECT_IN_USE,
                     "nothing was pruned: a restore with --keep-shards still needs \"%s\"",
                     store->location);
    error_hint(ctx, "Wait until its cluster has restored all sets. If that restore was abandoned, "
                    "use --force.");
done:
    return st;
}

Status reservation_remove_all(Ctx *ctx, Repository *repository)
{
    Status st = OK;
    Store *store = repository->store;
    TimelineIds reserved;

    TRY(store->ops->lock(ctx, store, true));
    TRY(list_reservations(ctx, repository->scope, store, &reserved));
    for (uint32_t i = 0; i < reserved.count; i++)
        TRY(store->ops->erase(ctx, store, name_of(repository->scope, reserved.data[i])));
done:
    return st;
}
