// SPDX-License-Identifier: Apache-2.0
//
// Paths for an OR. Each arm, together with the other conjuncts, gets bounds of its own. The binder
// writes row comparisons and lists of rows as ORs, so these become exact ranges of one key too.
#include "sql/optimise/paths/paths.h"

#define NESTING_MAX 8

typedef struct Split {
    AccessSearch search;
    uint32_t outer_count; /* an arm's conjuncts begin with the scan's own */
    uint32_t at;
    KeyInfo *key;
    AccessPath *path;
} Split;

static bool serves_arm(const Split *split, const AccessPath *path)
{
    for (uint32_t i = split->outer_count; i < split->search.conjuncts->count; i++) {
        if (path->served[i])
            return true;
    }
    return false;
}

static bool best_path(const Split *split, AccessPath *best)
{
    const AccessSearch *s = &split->search;
    bool found = false;
    AccessPath path;

    for (KeyInfo *key = s->keys; key < s->keys + s->keys_count; key++) {
        if ((split->key && key != split->key) || !key_is_usable(s, key) ||
            !access_by_bounds(s, key, &path) || !serves_arm(split, &path) ||
            (found && path.cost >= best->cost))
            continue;
        *best = path;
        found = true;
    }
    return found;
}

static bool add_branch(Split *split, const ExprList *conjuncts)
{
    AccessPath *all = split->path, path = {0};

    split->search.conjuncts = conjuncts;
    if (!best_path(split, &path))
        return false;
    for (uint32_t i = 0; i < conjuncts->count; i++) {
        uint32_t at = i < split->outer_count ? i : split->at;
        all->used[at] &= path.used[i] || expr_is_true(conjuncts->data[i]);
        all->served[at] |= path.served[i];
    }
    array_push(split->search.o->scope, &all->branches,
               (ScanBranch){.index = path.index, .bounds = path.bounds});
    all->rows += path.rows;
    all->cost += path.cost;
    return true;
}

static bool add_arms(Split *split, const ExprList *conjuncts, uint32_t at, uint32_t depth)
{
    Scope *scope = split->search.o->scope;
    const Expr *any = conjuncts->data[at];

    for (uint32_t i = 0; i < any->args_count; i++) {
        if (ctx_check_cancel(split->search.o->ctx) != OK)
            return false;
        if (split->search.is_hopeful && bounds_may_use(&split->search, any->args[i])) {
            array_push(scope, &split->path->branches, (ScanBranch){.matches_all = any->args[i]});
            continue;
        }
        ExprList *arm = scope_new(scope, ExprList); /* the search keeps it */
        list_append(scope, arm, conjuncts);
        arm->data[at] = expr_bool(scope, true);
        expr_conjuncts(scope, any->args[i], arm);
        bool is_nested = array_last(arm)->kind == EXPR_OR && depth < NESTING_MAX;
        if (!(is_nested ? add_arms(split, arm, arm->count - 1, depth + 1) : add_branch(split, arm)))
            return false;
    }
    return true;
}

bool branches_match(const AccessSearch *s, uint32_t at, KeyInfo *key, AccessPath *out)
{
    uint32_t count = s->conjuncts->count;
    Split split = {*s, count, at, key, out};

    if (s->conjuncts->data[at]->kind != EXPR_OR || s->o->env->planner.as_written)
        return false;
    split.search.is_optional = true;
    split.search.sure_count = key && !s->is_optional ? count : 0;
    *out = (AccessPath){.method = SCAN_FULL};
    out->used = scope_new_array(s->o->scope, bool, 2 * count);
    out->served = out->used + count;
    if (key) {
        out->method = key->index ? SCAN_INDEX : SCAN_KEY_RANGE;
        out->index = key->index;
        memset(out->used, true, count);
    }
    if (!add_arms(&split, s->conjuncts, at, 0))
        return false;
    if (key == NULL)
        out->cost = MAX(out->cost, out->rows * access_lookup_cost(s->o, s->scan));
    return out->served[at];
}
