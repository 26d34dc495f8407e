// SPDX-License-Identifier: Apache-2.0
//
// Values are computed outside the lock, so two threads may compute the same one. The later one
// replaces the earlier, which lives on while its users hold it. See summary_int.h.
#include "catalog/summary_int.h"

#include <stdatomic.h>

/* Bounds the work of a DDL commit. The values left behind are computed again when needed. */
#define INHERITED_MAX 256

typedef struct Summary {
    _Atomic uint32_t refs;
    SummaryValue kept;
} Summary;

static Summary *summary_ref(Summary *summary)
{
    atomic_fetch_add_explicit(&summary->refs, 1, memory_order_relaxed);
    return summary;
}

/* `arg` may be NULL. */
static void summary_unref(void *arg)
{
    Summary *summary = arg;

    if (summary && atomic_fetch_sub_explicit(&summary->refs, 1, memory_order_acq_rel) == 1)
        scope_close(summary->kept.scope);
}

/* Takes over the reference, and returns that of the summary which it replaces, or NULL. */
static Summary *replace(Summaries *summaries, Oid parent, Summary *summary)
{
    if (summaries->scope == NULL) {
        summaries->scope = scope_open(NULL, "catalog summaries");
        summaries->by_parent = u64map_new(summaries->scope);
    }
    Summary *old = u64map_get(summaries->by_parent, parent);

    u64map_put(summaries->by_parent, parent, summary);
    return old;
}

void summaries_init(Summaries *summaries)
{
    *summaries = (Summaries){0};
    mutex_init(&summaries->mutex);
}

void summaries_free(Summaries *summaries)
{
    uint32_t at = 0;
    uint64_t parent;
    void *summary;

    while (summaries->scope && u64map_next(summaries->by_parent, &at, &parent, &summary))
        summary_unref(summary);
    scope_close(summaries->scope);
    mutex_free(&summaries->mutex);
}

const void *summaries_find(Summaries *summaries, Scope *user, Oid parent, uint64_t stamp)
{
    mutex_lock(&summaries->mutex);
    Summary *summary = summaries->scope ? u64map_get(summaries->by_parent, parent) : NULL;

    summary = summary && summary->kept.stamp == stamp ? summary_ref(summary) : NULL;
    mutex_unlock(&summaries->mutex);
    if (summary == NULL)
        return NULL;
    scope_defer(user, summary_unref, summary);
    return summary->kept.value;
}

void summaries_put(Summaries *summaries, Scope *user, Oid parent, SummaryValue value)
{
    Summary *summary = scope_new(value.scope, Summary);

    atomic_init(&summary->refs, 2);
    summary->kept = value;
    scope_defer(user, summary_unref, summary);
    mutex_lock(&summaries->mutex);
    Summary *old = replace(summaries, parent, summary);

    mutex_unlock(&summaries->mutex);
    summary_unref(old);
}

void summaries_forget(Summaries *summaries, Oid parent)
{
    if (parent == OID_INVALID)
        return;
    mutex_lock(&summaries->mutex);
    Summary *old = summaries->scope ? u64map_remove(summaries->by_parent, parent) : NULL;

    mutex_unlock(&summaries->mutex);
    summary_unref(old);
}

void summaries_inherit(Summaries *summaries, Summaries *from)
{
    uint32_t at = 0;
    uint64_t parent;
    void *summary;

    mutex_lock(&from->mutex);
    for (uint32_t left = from->scope ? INHERITED_MAX : 0;
         left > 0 && u64map_next(from->by_parent, &at, &parent, &summary); left--)
        summary_unref(replace(summaries, (Oid)parent, summary_ref(summary)));
    mutex_unlock(&from->mutex);
}
