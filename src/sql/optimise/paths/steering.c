// SPDX-License-Identifier: Apache-2.0
//
// Matches hints with scans by their aliases. Of several hints for the same tables the last counts,
// and it overrides the settings. See steering.h.
#include "sql/optimise/paths/steering.h"

#include "sql/hint/hints.h"

static bool is_named(const Plan *plan, Str name)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    if (plan->kind != PLAN_SCAN)
        return false;
    return plan->scan.alias ? str_is(name, plan->scan.alias)
                            : str_equal(name, plan->scan.table->object.name);
}

static const Hint *hint_of_scan(const Optimiser *o, const Plan *scan)
{
    const Hints *hints = o->env->planner.hints;

    for (uint32_t i = hints ? hints->list.count : 0; i-- > 0;) {
        const Hint *hint = &hints->list.data[i];

        if (hint->kind == HINT_SCAN && is_named(scan, hint->names[0]))
            return hint;
    }
    return NULL;
}

bool steering_avoids_full_scan(const Optimiser *o, const Plan *scan)
{
    const Hint *hint = hint_of_scan(o, scan);

    return (hint ? hint->disabled : o->env->planner.disabled) & PLANNER_SEQ_SCAN;
}

static bool lists_index(const Hint *hint, const Index *index)
{
    for (uint32_t i = 1; i < hint->names_count; i++) {
        if (str_equal(hint->names[i], index->object.name))
            return true;
    }
    return false;
}

bool steering_allows_key(const Optimiser *o, const Plan *scan, const Index *index)
{
    const Hint *hint = hint_of_scan(o, scan);
    const Table *table = scan->scan.table;

    if (hint == NULL)
        return !index || index->clustered || !(o->env->planner.disabled & PLANNER_INDEX_SCAN);
    if (hint->disabled & PLANNER_INDEX_SCAN)
        return false;
    for (uint32_t i = 0; index == NULL && i < table->indexes_count; i++)
        index = table->indexes[i]->clustered ? table->indexes[i] : NULL;
    return hint->names_count == 1 || (index && lists_index(hint, index));
}

/* 0 unless the block has all of the hint's tables. */
static RelMask relations_of(const Block *b, const Hint *hint)
{
    RelMask set = 0;

    for (uint32_t i = 0; i < hint->names_count; i++) {
        uint32_t rel = 0;

        while (rel < b->rels_count && !is_named(b->rels[rel].plan, hint->names[i]))
            rel++;
        if (rel == b->rels_count)
            return 0;
        set |= rel_bit(rel);
    }
    return set;
}

uint32_t steering_disabled_joins(const Block *b, RelMask set)
{
    const Hints *hints = b->o->env->planner.hints;

    for (uint32_t i = hints ? hints->list.count : 0; i-- > 0;) {
        const Hint *hint = &hints->list.data[i];

        if (hint->kind == HINT_JOIN && relations_of(b, hint) == set)
            return hint->disabled;
    }
    return b->o->env->planner.disabled;
}

bool steering_breaks_order(const Block *b, RelMask set)
{
    const Hints *hints = b->o->env->planner.hints;

    for (uint32_t i = 0; hints && i < hints->list.count; i++) {
        const Hint *hint = &hints->list.data[i];
        RelMask first = hint->kind == HINT_FIRST ? relations_of(b, hint) : 0;

        if ((set & first) && (set & ~first) && (first & ~set))
            return true;
    }
    return false;
}
