// SPDX-License-Identifier: Apache-2.0
//
// * EXCLUDE: which columns a star leaves out. They are never referred to, so they need no privilege
// and a view does not depend on them. One thread.
#include "sql/bind/analytic/analytic.h"

/* A join's item repeats the columns of its sides, with the same expressions. */
static bool item_has(const RangeItem *item, const RangeColumn *column)
{
    for (uint32_t i = 0; i < item->columns_count; i++) {
        if (str_equal(item->columns[i].name, column->name) &&
            expr_equal(item->columns[i].expr, column->expr))
            return true;
    }
    return false;
}

/* An unqualified name means every column that has it. */
static bool names(const Level *level, const AstNode *name, const RangeColumn *column)
{
    const AstNames *path = &((const AstColumnRef *)name)->path;

    if (column->skips_star || !str_equal(path->items[path->count - 1], column->name))
        return false;
    for (uint32_t i = 0; path->count > 1 && level && i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];

        if (item->rel_visible && str_equal(item->name, path->items[0]) && item_has(item, column))
            return true;
    }
    return path->count == 1;
}

bool bind_star_includes(const Level *level, const AstColumnRef *star, const RangeColumn *column)
{
    for (uint32_t i = 0; i < star->excluded.count; i++) {
        if (names(level, star->excluded.items[i], column))
            return false;
    }
    return !column->skips_star;
}

static bool is_in_star(const Level *level, const RangeItem *only, const AstNode *name)
{
    for (uint32_t i = only ? 0 : level->visible_from; i < (only ? 1 : level->items.count); i++) {
        const RangeItem *item = only ? only : level->items.data[i];

        for (uint32_t k = 0; (only || item->cols_visible) && k < item->columns_count; k++) {
            if (names(level, name, &item->columns[k]))
                return true;
        }
    }
    return false;
}

Status bind_check_excluded(Binder *b, const Level *level, const RangeItem *only,
                           const AstColumnRef *star)
{
    Status st = OK;

    for (uint32_t i = 0; i < star->excluded.count; i++) {
        const AstColumnRef *ref = (const AstColumnRef *)star->excluded.items[i];
        Str table = ref->path.count > 1 ? ref->path.items[0] : (Str){0};

        TRY(ctx_check_cancel(b->ctx));
        if (!is_in_star(level, only, &ref->node))
            BIND_FAIL(b, ref->node.location, E_UNDEFINED_COLUMN,
                      "column %s in EXCLUDE is not among the columns of the star",
                      bind_qualified_name(b, table, ref->path.items[ref->path.count - 1]));
    }
done:
    return st;
}
