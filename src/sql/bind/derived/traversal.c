// SPDX-License-Identifier: Apache-2.0
//
// SEARCH and CYCLE, as the columns and conditions that PostgreSQL's manual expands them to; see
// derived.h.
#include "sql/bind/derived/derived.h"
#include "sql/stored/stored.h"

static uint32_t position(const TargetList *columns, Str name)
{
    uint32_t at = 0;

    while (at < columns->count && !str_equal(columns->data[at].name, name))
        at++;
    return at;
}

static Status list_fields(Binder *b, const TargetList *columns, const AstNames *names,
                          const char *clause, const char **out)
{
    Status st = OK;
    bool *seen = scope_new_array(b->scope, bool, columns->count + 1);

    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = position(columns, names->items[i]);
        if (at == columns->count)
            FAIL(b->ctx, E_SYNTAX, "%s column \"%.*s\" not in WITH query column list", clause,
                 STR_ARGS(names->items[i]));
        if (seen[at])
            FAIL(b->ctx, E_DUPLICATE_COLUMN, "%s column \"%.*s\" specified more than once", clause,
                 STR_ARGS(names->items[i]));
        seen[at] = true;
        *out = scope_printf(b->scope, "%s%sc%u", i ? *out : "", i ? ", " : "", at);
    }
done:
    return st;
}

static Status add_column(Binder *b, TargetList *columns, Str name, const char *sql)
{
    Status st = OK;
    Target target = {.name = name};

    if (position(columns, name) < columns->count)
        FAIL(b->ctx, E_SYNTAX, "column name \"%.*s\" already used in WITH query column list",
             STR_ARGS(name));
    TRY(bind_over_values(b, sql, columns, &target.expr));
    array_push(b->scope, columns, target);
done:
    return st;
}

static const char *mark(Binder *b, const Traversal *t, const char *condition)
{
    return scope_printf(b->scope, "CASE WHEN %s THEN %s ELSE %s END", condition, t->mark_value,
                        t->mark_default);
}

Status bind_traversal_base(Binder *b, Traversal *t, BoundQuery *base)
{
    Status st = OK;
    const AstCte *ast = t->ast;
    TargetList columns = {0};

    t->written_count = base->columns_count;
    bind_query_values(b, base, &columns);
    for (uint32_t i = 0; i < ast->columns.count; i++)
        columns.data[i].name = ast->columns.items[i];
    TRY(list_fields(b, &columns, &ast->search.columns, "search", &t->search_row));
    TRY(list_fields(b, &columns, &ast->cycle.columns, "cycle", &t->cycle_row));
    if (t->search_row)
        TRY(add_column(
            b, &columns, ast->search.order,
            scope_printf(b->scope,
                         ast->search.breadth_first ? "ROW(0::bigint, %s)" : "ARRAY[ROW(%s)]",
                         t->search_row)));
    if (t->cycle_row) {
        t->mark_value = bind_c(b, stored_text(b->scope, ast->cycle.value));
        t->mark_default = bind_c(b, stored_text(b->scope, ast->cycle.otherwise));
        TRY(add_column(b, &columns, ast->cycle.mark, mark(b, t, "false")));
        TRY(add_column(b, &columns, ast->cycle.path,
                       scope_printf(b->scope, "ARRAY[ROW(%s)]", t->cycle_row)));
    }
    if (ast->search.breadth_first)
        TRY(add_column(b, &columns, STR("*DEPTH*"), "0::bigint"));
    bind_reproject(b, t->level, &columns, base);
done:
    return st;
}

static const AstTableRef *find_reference(const AstNode *item, Str name)
{
    const AstTableRef *ref = (const AstTableRef *)item;

    if (item->kind == AST_JOIN) {
        ref = find_reference(((const AstJoin *)item)->left, name);
        return ref ? ref : find_reference(((const AstJoin *)item)->right, name);
    }
    return item->kind == AST_TABLE_REF && !ref->name.schema.ptr && str_equal(ref->name.name, name)
               ? ref
               : NULL;
}

Status bind_traversal_term(Binder *b, const Traversal *t, const BoundQuery *base,
                           const AstNode **term)
{
    AstSelect *select = scope_new(b->scope, AstSelect);
    const AstTableRef *self = NULL;
    ARRAY(AstNode *) targets = {0};

    *select = *(const AstSelect *)*term;
    if (select->setop != AST_SETOP_NONE)
        return error_raise(b->ctx, E_SYNTAX,
                           "with a SEARCH or CYCLE clause, the right side of the UNION must be a "
                           "SELECT");
    for (uint32_t i = 0; i < select->from.count && self == NULL; i++)
        self = find_reference(select->from.items[i], t->ast->name);
    if (self == NULL)
        return error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                           "with a SEARCH or CYCLE clause, the recursive reference to WITH query "
                           "\"%.*s\" must be at the top level of its right-hand SELECT",
                           STR_ARGS(t->ast->name));
    for (uint32_t i = 0; i < select->targets.count; i++)
        array_push(b->scope, &targets, select->targets.items[i]);
    for (uint32_t i = t->written_count; i < base->columns_count; i++) {
        AstTarget *target = ast_new(b->scope, AST_TARGET, AstTarget, -1);
        AstColumnRef *ref = ast_new(b->scope, AST_COLUMN_REF, AstColumnRef, -1);
        ref->path = (AstNames){scope_new_array(b->scope, Str, 2), 2};
        ref->path.items[0] = self->alias ? self->alias->name : self->name.name;
        ref->path.items[1] = base->columns[i].name;
        target->value = &ref->node;
        array_push(b->scope, &targets, &target->node);
    }
    select->targets = (AstList){targets.data, targets.count};
    *term = &select->node;
    return OK;
}

static const char *extended_path(Binder *b, uint32_t path, const char *row)
{
    return scope_printf(b->scope, "pg_catalog.array_cat(c%u, ARRAY[ROW(%s)])", path, row);
}

Status bind_traversal_step(Binder *b, const Traversal *t, BoundQuery *step)
{
    Status st = OK;
    TargetList old = {0}, next = {0};
    uint32_t at = t->written_count, last = step->columns_count - 1;
    const char **sql = scope_new_array(b->scope, const char *, step->columns_count);

    bind_query_values(b, step, &old);
    bind_query_values(b, step, &next);
    if (t->ast->search.breadth_first) {
        sql[last] = scope_printf(b->scope, "c%u + 1", last);
        sql[at] = scope_printf(b->scope, "ROW(%s, %s)", sql[last], t->search_row);
    } else if (t->search_row) {
        sql[at] = extended_path(b, at, t->search_row);
    }
    at += t->search_row != NULL;
    if (t->cycle_row) {
        Expr *open;
        sql[at] = mark(b, t, scope_printf(b->scope, "ROW(%s) = ANY (c%u)", t->cycle_row, at + 1));
        sql[at + 1] = extended_path(b, at + 1, t->cycle_row);
        TRY(bind_over_values(b, scope_printf(b->scope, "c%u <> %s", at, t->mark_value), &old,
                             &open));
        step->plan = bind_filter(b, step->plan, open);
    }
    for (uint32_t i = t->written_count; i <= last; i++)
        TRY(bind_over_values(b, sql[i], &old, &next.data[i].expr));
    bind_reproject(b, t->level, &next, step);
done:
    return st;
}

void bind_traversal_finish(Binder *b, const Traversal *t, BoundQuery *query)
{
    TargetList columns = {0};

    bind_query_values(b, query, &columns);
    columns.count -= t->ast->search.breadth_first;
    bind_reproject(b, t->level, &columns, query);
}
