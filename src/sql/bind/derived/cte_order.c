// SPDX-License-Identifier: Apache-2.0
//
// The items of WITH RECURSIVE may refer to later ones. This sorts them so that each follows those
// that it names. See derived.h.
#include "sql/ast_walk.h"
#include "sql/bind/derived/derived.h"

typedef enum Visit { UNVISITED, VISITING, VISITED } Visit;

typedef struct Sorting {
    Binder *b;
    const AstList *ctes;
    Visit *visits;
    uint32_t *hidden; /* by item: the inner WITH clauses in sight that define the same name */
    AstList sorted;
} Sorting;

typedef struct References {
    Sorting *sorting;
    ARRAY(uint32_t) items;
} References;

static uint32_t find_item(const Sorting *s, Str name)
{
    uint32_t at = 0;

    while (at < s->ctes->count && !str_equal(((const AstCte *)s->ctes->items[at])->name, name))
        at++;
    return at;
}

static void hide(Sorting *s, const AstWith *with, uint32_t from, uint32_t to, int change)
{
    for (uint32_t i = from; i < to; i++)
        s->hidden[find_item(s, ((const AstCte *)with->ctes.items[i])->name)] += (uint32_t)change;
}

static bool collect(void *arg, AstNode **node)
{
    References *found = arg;
    Sorting *s = found->sorting;

    if (ast_is(*node, AST_TABLE_REF) && !((const AstTableRef *)*node)->name.schema.ptr) {
        uint32_t at = find_item(s, ((const AstTableRef *)*node)->name.name);
        if (at < s->ctes->count && s->hidden[at] == 0)
            array_push(s->b->scope, &found->items, at);
    }
    if (!ast_is(*node, AST_SELECT) || ((const AstSelect *)*node)->with == NULL)
        return true;
    AstSelect rest = *(const AstSelect *)*node;
    const AstWith *with = rest.with;
    uint32_t count = with->ctes.count;
    hide(s, with, 0, with->recursive ? count : 0, 1);
    for (uint32_t i = 0; i < count; i++) {
        ast_walk(&with->ctes.items[i], collect, found);
        hide(s, with, i, with->recursive ? i : i + 1, 1);
    }
    rest.with = NULL;
    ast_walk(&(AstNode *){&rest.node}, collect, found);
    hide(s, with, 0, count, -1);
    return false;
}

static Status visit(Sorting *s, uint32_t at)
{
    AstNode *cte = s->ctes->items[at];
    References found = {.sorting = s};

    if (s->visits[at] == VISITED)
        return OK;
    if (s->visits[at] == VISITING)
        return bind_at(s->b, cte->location,
                       error_raise(s->b->ctx, E_FEATURE_NOT_SUPPORTED,
                                   "mutual recursion between WITH items is not implemented"));
    Status st = bind_enter(s->b, cte->location);
    if (st != OK)
        return st;
    s->visits[at] = VISITING;
    ast_walk(&cte, collect, &found);
    for (uint32_t i = 0; st == OK && i < found.items.count; i++)
        st = found.items.data[i] == at ? OK : visit(s, found.items.data[i]);
    s->visits[at] = VISITED;
    s->sorted.items[s->sorted.count++] = cte;
    bind_leave(s->b);
    return st;
}

Status bind_sort_ctes(Binder *b, const AstWith *with, AstList *out)
{
    Status st = OK;
    uint32_t count = with->ctes.count;

    *out = with->ctes;
    if (!with->recursive || count < 2)
        return OK;
    Sorting s = {.b = b,
                 .ctes = &with->ctes,
                 .visits = scope_new_array(b->scope, Visit, count),
                 .hidden = scope_new_array(b->scope, uint32_t, count + 1),
                 .sorted.items = scope_new_array(b->scope, AstNode *, count)};
    for (uint32_t i = 0; i < count; i++)
        TRY(visit(&s, i));
    *out = s.sorted;
done:
    return st;
}
