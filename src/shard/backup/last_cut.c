// SPDX-License-Identifier: Apache-2.0
//
// Directives tell how far each group's log reaches. The newest of those timestamps becomes the cut,
// and the wait ends when the oldest has passed it. set/replicas.c calls it, under its mutex.
// See last_cut.h.
#include "shard/backup/last_cut.h"

#include "os/clock.h"

/* A directive carries the answers to the one before it. Other nodes may have answered the first one
   before this node was told to stop, so the third is the first that is sure to know all commits. */
#define DIRECTIVES_MIN 3u
/* An idle leader sends two directives a second. */
#define SILENCE_NS     (2000 * SHARD_MS_NS)

static bool is_directed(const LastCut *self)
{
    return self->directed_ns && clock_mono_ns() - self->directed_ns < SILENCE_NS;
}

bool last_cut_begin(LastCut *self, const ShardService *service)
{
    if (self->begun_ns || !is_directed(self) ||
        settings_string(service->settings, SETTING_ARCHIVE).len == 0)
        return false;
    self->begun_ns = clock_mono_ns();
    return true;
}

void last_cut_note(LastCut *self, const ShardService *service, const Directive *directive,
                   const SetTable *table)
{
    Timestamp oldest_ts = directive->tick_ts, newest_ts = directive->tick_ts;

    self->directed_ns = clock_mono_ns();
    if (!self->begun_ns || ++self->directives_count < DIRECTIVES_MIN)
        return;
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];

        if (!set_may_have_rows(set) || set->policy.is_log || service->is_down[id])
            continue;
        oldest_ts = MIN(oldest_ts, directive->durable_ts[id]);
        newest_ts = MAX(newest_ts, directive->durable_ts[id]);
    }
    if (!self->ts)
        self->ts = newest_ts;
    self->is_reached |= oldest_ts >= self->ts;
}

bool last_cut_is_over(const LastCut *self, const ShardService *service)
{
    return self->begun_ns && (self->is_reached || !is_directed(self) ||
                              clock_mono_ns() - self->begun_ns > service->timeout_ns);
}
