// SPDX-License-Identifier: Apache-2.0
//
// Gives a table in a subquery an alias such as t_1 if an enclosing query uses its name, as
// pg_get_viewdef does. A reference that is renamed wrongly no longer binds, which the caller
// checks.
#include "sql/ast_walk.h"
#include "sql/stored/show.h"

typedef struct Alias {
    Str written, shown;
} Alias;

typedef struct Aliases {
    Scope *scope;
    ARRAY(Alias) visible; /* innermost last */
    AstNode *select;
    Str name;
    bool is_pinned; /* `name` is used in a way that is not renamed */
} Aliases;

static bool is_taken(const Aliases *a, Str name)
{
    for (uint32_t i = 0; i < a->visible.count; i++) {
        if (str_equal(a->visible.data[i].shown, name))
            return true;
    }
    return false;
}

static bool find_other_use(void *arg, AstNode **node)
{
    Aliases *a = arg;
    const AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF) ? (AstColumnRef *)*node : NULL;

    for (uint32_t i = 0; ref && ref->path.count + ref->star != 2 && i < ref->path.count; i++)
        a->is_pinned |= str_equal(ref->path.items[i], a->name);
    return true;
}

static void add_name(Aliases *a, AstAlias **alias, Str own)
{
    Str written = *alias ? (*alias)->name : own, shown = written;

    a->name = written;
    a->is_pinned = written.len == 0;
    if (is_taken(a, written))
        ast_walk(&a->select, find_other_use, a);
    for (uint32_t n = 1; !a->is_pinned && is_taken(a, shown); n++)
        shown = str_from(scope_printf(a->scope, "%.*s_%u", written.len < 50 ? (int)written.len : 0,
                                      written.ptr, n));
    if (*alias == NULL && shown.ptr != written.ptr)
        *alias = ast_new(a->scope, AST_ALIAS, AstAlias, -1);
    if (*alias)
        (*alias)->name = shown;
    array_push(a->scope, &a->visible, (Alias){written, shown});
}

/* Other items keep their names, since a function's alias may also name its column. */
static void keep_name(Aliases *a, const AstAlias *alias)
{
    if (alias)
        array_push(a->scope, &a->visible, (Alias){alias->name, alias->name});
}

static void add_item(Aliases *a, AstNode *item)
{
    if (item->kind == AST_TABLE_REF) {
        add_name(a, &((AstTableRef *)item)->alias, ((AstTableRef *)item)->name.name);
    } else if (item->kind == AST_SUBSELECT) {
        add_name(a, &((AstSubselect *)item)->alias, STR(""));
    } else if (item->kind == AST_RANGE_FUNCTION) {
        keep_name(a, ((AstRangeFunction *)item)->alias);
    } else if (item->kind == AST_TABLE_SAMPLE) {
        add_item(a, ((AstTableSample *)item)->relation);
    } else if (item->kind == AST_JOIN) {
        add_item(a, ((AstJoin *)item)->left);
        add_item(a, ((AstJoin *)item)->right);
        keep_name(a, ((AstJoin *)item)->alias);
        keep_name(a, ((AstJoin *)item)->using_alias);
    }
}

static bool visit(void *arg, AstNode **node)
{
    Aliases *a = arg;
    AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF) ? (AstColumnRef *)*node : NULL;
    uint32_t outer = a->visible.count;

    for (uint32_t i = outer; ref && ref->path.count + ref->star == 2 && i-- > 0;) {
        if (str_equal(a->visible.data[i].written, ref->path.items[0])) {
            ref->path.items[0] = a->visible.data[i].shown;
            break;
        }
    }
    if (!ast_is(*node, AST_SELECT) || *node == a->select)
        return true;
    a->select = *node;
    for (uint32_t i = 0; i < ((AstSelect *)*node)->from.count; i++)
        add_item(a, ((AstSelect *)*node)->from.items[i]);
    ast_walk(node, visit, a);
    a->visible.count = outer;
    return false;
}

void show_unique_aliases(Scope *scope, AstNode **query)
{
    Aliases a = {.scope = scope};
    AstTableRef *target = ast_is(*query, AST_INSERT)   ? ((AstInsert *)*query)->table
                          : ast_is(*query, AST_UPDATE) ? ((AstUpdate *)*query)->table
                          : ast_is(*query, AST_DELETE) ? ((AstDelete *)*query)->table
                                                       : NULL;

    if (target)
        add_item(&a, &target->node);
    ast_walk(query, visit, &a);
}
