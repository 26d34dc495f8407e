// SPDX-License-Identifier: Apache-2.0
//
// From the set with the greatest load to that with the least, the database that best halves the
// gap. See evenness.h.
#include "shard/balance/evenness.h"

#include <math.h>

/* Smaller totals count for less, so that an idle cluster does not follow noise. */
#define WORK_MIN        200.0
#define BYTES_MIN       1e9
#define PRESENCE_WEIGHT 0.1
/* Of the mean load: a smaller gap is not worth a move. */
#define GAP_MIN         0.25
/* Of the gap: a larger database would mostly turn it around. */
#define MOVED_MAX       0.75

typedef struct Totals {
    double work, bytes, count;
    bool counts_work;
} Totals;

static double load_of(const DatabaseLoad *one, const Totals *all)
{
    return (all->counts_work ? one->work / MAX(all->work, WORK_MIN) : 0) +
           one->bytes / MAX(all->bytes, BYTES_MIN) + PRESENCE_WEIGHT / all->count;
}

static const DatabaseLoad *choose(const DatabaseLoad *loads, uint32_t count,
                                  const bool are_open[SETS_MAX], bool counts_work, SetId *to)
{
    const DatabaseLoad *best = NULL, *end = loads + count;
    double by_set[SETS_MAX] = {0}, sum = 0, sets = 0;
    Totals all = {.counts_work = counts_work};
    SetId from = 0;

    for (const DatabaseLoad *one = loads; one < end; one++) {
        if (are_open[one->set])
            all =
                (Totals){all.work + one->work, all.bytes + one->bytes, all.count + 1, counts_work};
    }
    for (const DatabaseLoad *one = loads; one < end; one++)
        by_set[one->set] += are_open[one->set] ? load_of(one, &all) : 0;
    *to = 0;
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (!are_open[id])
            continue;
        from = !from || by_set[id] > by_set[from] ? id : from;
        *to = !*to || by_set[id] < by_set[*to] ? id : *to;
        sum += by_set[id];
        sets++;
    }
    double gap = by_set[from] - by_set[*to];
    for (const DatabaseLoad *one = loads; from && gap > GAP_MIN * sum / sets && one < end; one++) {
        if (one->set == from && load_of(one, &all) < MOVED_MAX * gap &&
            (!best || fabs(gap - 2 * load_of(one, &all)) < fabs(gap - 2 * load_of(best, &all))))
            best = one;
    }
    return best;
}

/* A node at its limit gets less work done than a faster one, and must not be given more for that.
   So a move that only the work calls for must also lead to a node that is less busy. */
const DatabaseLoad *evenness_choose(const DatabaseLoad *loads, uint32_t count, const EvenSets *sets,
                                    SetId *to)
{
    SetId idle_to;
    const DatabaseLoad *moved = choose(loads, count, sets->are_open, true, to);
    const DatabaseLoad *idle_moved = choose(loads, count, sets->are_open, false, &idle_to);

    if (!moved || (idle_moved && idle_moved->set == moved->set))
        return moved;
    return sets->busy[moved->set] > (1 + GAP_MIN) * sets->busy[*to] ? moved : NULL;
}
