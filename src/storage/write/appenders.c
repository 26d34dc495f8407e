// SPDX-License-Identifier: Apache-2.0
//
// A ring of links. A stamp is read under the mutex, so adding at the end keeps the ring sorted.
// See appenders.h.
#include "storage/write/appenders.h"

#include "base/memory.h"
#include "storage/storage_core.h"
#include "storage/write/writeset_int.h"

typedef struct AppendLink {
    Appenders *list;
    struct AppendLink *previous, *next;
    Timestamp stamp;
} AppendLink;

struct Appenders {
    Mutex mutex;
    AppendLink ring; /* its `next` has the lowest stamp */
    _Atomic uint64_t ended_count;
    /* Prepared transactions are freed after their storage, so each link holds a reference too. */
    _Atomic uint64_t references;
};

Appenders *appenders_new(void)
{
    Appenders *list = mem_alloc_zero(sizeof *list);

    mutex_init(&list->mutex);
    list->ring.next = list->ring.previous = &list->ring;
    list->references = 1;
    return list;
}

void appenders_free(Appenders *list)
{
    if (atomic_fetch_sub(&list->references, 1) > 1)
        return;
    mutex_free(&list->mutex);
    mem_free(list);
}

Timestamp appenders_join(Storage *storage, WriteSet *set, bool is_restored)
{
    Appenders *list = storage->appenders;

    if (set->append)
        return set->append->stamp;
    AppendLink *link = set->append = mem_alloc(sizeof *link);
    link->list = list;
    list->references++;
    mutex_lock(&list->mutex);
    link->stamp = is_restored ? 0 : storage_installed_ts(storage);
    link->previous = is_restored ? &list->ring : list->ring.previous;
    link->next = link->previous->next;
    link->previous->next = link->next->previous = link;
    mutex_unlock(&list->mutex);
    return link->stamp;
}

void appenders_leave(WriteSet *set)
{
    AppendLink *link = set->append;

    if (link == NULL)
        return;
    mutex_lock(&link->list->mutex);
    link->previous->next = link->next;
    link->next->previous = link->previous;
    mutex_unlock(&link->list->mutex);
    link->list->ended_count++;
    appenders_free(link->list);
    mem_free(link);
}

Timestamp appenders_floor(Storage *storage)
{
    Appenders *list = storage->appenders;

    mutex_lock(&list->mutex);
    Timestamp floor =
        list->ring.next == &list->ring ? storage_installed_ts(storage) : list->ring.next->stamp;
    mutex_unlock(&list->mutex);
    return floor;
}

uint64_t appenders_ended(Storage *storage)
{
    return storage->appenders->ended_count;
}
