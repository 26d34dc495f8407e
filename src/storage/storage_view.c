// SPDX-License-Identifier: Apache-2.0
//
// The view: pinned by one atomic addition, swapped at each structural change. The current view's
// slot and the number of pins it was given share a word; when it is swapped, the pins of the old
// one are settled against its unpins, and who brings the difference to nothing frees it. Pins and
// unpins come from any thread, swaps from whoever holds structure_mutex.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "storage/table/dead_runs.h"

#define VIEW_CURRENT   ((int64_t)1 << 62)
/* Kept for those who must make one. */
#define SPARE_VIEWS    64u
#define VIEW_PINS_MASK (((uint64_t)1 << VIEW_PINS_BITS) - 1)
static_assert(VIEWS_MAX <= 1u << (64 - VIEW_PINS_BITS), "a slot fits above the pins");

void storage_views_init(Storage *storage)
{
    mutex_init(&storage->slots_mutex);
    for (uint32_t i = 0; i < VIEWS_MAX; i++)
        storage->slots_free[i] = VIEWS_MAX - 1 - i;
    storage->slots_free_count = VIEWS_MAX;
}

StorageView *storage_view_pin(Storage *storage)
{
    uint64_t word = atomic_fetch_add_explicit(&storage->current_view, 1, memory_order_acq_rel);

    ASSERT_SLOW((word & VIEW_PINS_MASK) < VIEW_PINS_MASK);
    return &storage->views[word >> VIEW_PINS_BITS]->view;
}

/* Adds to the count; true if nobody can reach the view any longer. */
static bool settle(ViewState *state, int64_t change)
{
    int64_t before = atomic_fetch_add_explicit(&state->references, change, memory_order_acq_rel);

    ASSERT(before + change >= 0); /* STORAGE-1 */
    return before + change == 0;
}

StorageView *storage_view_pin_again(StorageView *view)
{
    settle(view->state, 1);
    return view;
}

void storage_view_unpin(StorageView *view)
{
    if (settle(view->state, -1))
        storage_view_free(view->state);
}

void storage_view_free(ViewState *state)
{
    if (!state)
        return;
    Storage *storage = state->view.storage;

    for (uint32_t i = 0; i < state->view.generations_count; i++)
        generation_unref(state->generations[i]);
    mutex_lock(&storage->slots_mutex);
    storage->views[state->slot] = NULL;
    storage->slots_free[storage->slots_free_count++] = state->slot;
    mutex_unlock(&storage->slots_mutex);
    manifest_unref(state->view.manifest); /* now that storage_oldest_manifest cannot meet it */
    dead_runs_free(state->view.dead_runs);
    mem_free(state);
}

Manifest *storage_oldest_manifest(Storage *storage)
{
    Manifest *oldest = NULL;

    mutex_lock(&storage->structure_mutex);
    mutex_lock(&storage->slots_mutex);
    for (uint32_t i = 0; i < VIEWS_MAX; i++) {
        const ViewState *state = storage->views[i];

        if (state && (!oldest || state->view.manifest->number < oldest->number))
            oldest = state->view.manifest;
    }
    oldest = oldest ? manifest_ref(oldest) : manifest_new();
    mutex_unlock(&storage->slots_mutex);
    mutex_unlock(&storage->structure_mutex);
    return oldest;
}

/* False if no more than `spare` are free. */
static bool take_slot(Storage *storage, uint32_t spare, uint32_t *slot)
{
    mutex_lock(&storage->slots_mutex);
    bool taken = storage->slots_free_count > spare;
    if (taken)
        *slot = storage->slots_free[--storage->slots_free_count];
    mutex_unlock(&storage->slots_mutex);
    return taken;
}

/* The view that `word` names is current no longer. */
static ViewState *retire(Storage *storage, uint64_t word)
{
    ViewState *old = storage->views[word >> VIEW_PINS_BITS];

    return settle(old, (int64_t)(word & VIEW_PINS_MASK) - VIEW_CURRENT) ? old : NULL;
}

/* The layers and the manifest in the slot are the current view. */
static void publish(Storage *storage, uint32_t slot, ViewState **dead)
{
    ViewState *state = mem_alloc(sizeof *state);
    state->view = (StorageView){
        .generations = state->generations,
        .generations_count = storage->layers_count,
        .complete = storage->complete,
        .stored_ts = storage->stored_ts,
        .manifest = manifest_ref(storage->manifest),
        .wos = storage->wos,
        .storage = storage,
        .dead_runs = dead_runs_new(),
        .state = state,
    };
    state->slot = slot;
    atomic_init(&state->references, VIEW_CURRENT);
    for (uint32_t i = 0; i < storage->layers_count; i++)
        state->generations[i] = generation_ref(storage->layers[i].generation);
    storage->views[slot] = state;
    uint64_t word = atomic_exchange_explicit(
        &storage->current_view, (uint64_t)slot << VIEW_PINS_BITS, memory_order_acq_rel);
    if (storage->published)
        *dead = retire(storage, word);
    storage->published = true;
}

bool storage_publish_locked(Storage *storage, ViewState **dead)
{
    uint32_t slot;

    *dead = NULL;
    if (!take_slot(storage, SPARE_VIEWS, &slot))
        return false;
    publish(storage, slot, dead);
    return true;
}

bool storage_has_spare_view(Storage *storage)
{
    mutex_lock(&storage->slots_mutex);
    bool has = storage->slots_free_count > 0;
    mutex_unlock(&storage->slots_mutex);
    return has;
}

void storage_publish_surely_locked(Storage *storage, ViewState **dead)
{
    uint32_t slot;

    *dead = NULL;
    bool taken = take_slot(storage, 0, &slot);
    ASSERT(taken);
    publish(storage, slot, dead);
}

void storage_views_close(Storage *storage)
{
    uint64_t word = atomic_load(&storage->current_view);

    if (storage->published)
        storage_view_free(retire(storage, word));
    ASSERT(storage->slots_free_count == VIEWS_MAX); /* STORAGE-2: no pin outlives the storage */
    mutex_free(&storage->slots_mutex);
}
