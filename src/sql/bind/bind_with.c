// SPDX-License-Identifier: Apache-2.0
//
// WITH: common table expressions. Each is bound once; a reference is a PLAN_CTE_REF. When the query
// is bound and one was referenced once only, its plan moves to the place of the reference; else
// PLAN_CTE keeps its rows for all of them. WITH RECURSIVE makes a PLAN_RECURSIVE of it.
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/types/bind_collation.h"
#include "types/blanks.h"

Cte *bind_find_cte(Level *level, Str name)
{
    for (Level *l = level; l; l = l->up) {
        for (Cte *cte = l->ctes; cte; cte = cte->next) {
            if (str_equal(cte->name, name))
                return cte;
        }
    }
    return NULL;
}

static Status check_reference(Binder *b, const Cte *cte, int32_t location)
{
    Status st = OK;

    if (cte->forbidden)
        BIND_FAIL(b, cte->location >= 0 ? cte->location : location, E_INVALID_RECURSION,
                  cte->forbidden, STR_ARGS(cte->name));
    if (cte->working && b->sublinks > cte->sublinks)
        BIND_FAIL(b, location, E_INVALID_RECURSION,
                  "recursive reference to query \"%.*s\" must not appear within a subquery",
                  STR_ARGS(cte->name));
    if (cte->working && cte->refs.count > 0)
        BIND_FAIL(b, location, E_INVALID_RECURSION,
                  "recursive reference to query \"%.*s\" must not appear more than once",
                  STR_ARGS(cte->name));
done:
    return st;
}

Status bind_cte_ref(Binder *b, Level *level, Cte *cte, const AstTableRef *ast, Plan **out)
{
    Status st = OK;
    Str name = ast->alias ? ast->alias->name : cte->name;
    Plan *plan = plan_new(b->scope, PLAN_CTE_REF, cte->columns_count);
    RangeItem *item;

    TRY(check_reference(b, cte, ast->node.location));
    if (cte->modifies && cte->columns_count == 0)
        BIND_FAIL(b, ast->node.location, E_FEATURE_NOT_SUPPORTED,
                  "WITH query \"%.*s\" does not have a RETURNING clause", STR_ARGS(cte->name));
    item = bind_add_item(b, level, name, cte->columns_count);
    item->working = cte->working;
    item->table_name = cte->name;
    item->location = ast->node.location;
    for (uint32_t i = 0; i < cte->columns_count; i++) {
        const PlanColumn *column = &cte->columns[i];
        ColumnId id =
            bind_column_for(b, level, expr_column(b->scope, column->id, column->type, NULL));
        plan->columns[i] = (PlanColumn){id, column->type, bind_c(b, cte->names[i])};
        item->columns[i].name = cte->names[i];
        item->columns[i].skips_star = i >= cte->columns_count - cte->added_count;
        item->columns[i].expr =
            expr_column(b->scope, id, column->type, bind_qualified_name(b, name, cte->names[i]));
        item->columns[i].expr->column.declared = cte->declared[i];
    }
    plan->cte.id = cte->id;
    plan->cte.name = bind_c(b, cte->name);
    array_push(b->scope, &cte->refs, plan);
    cte->in_sublink |= b->sublinks > cte->sublinks;
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
    *out = plan;
done:
    return st;
}

// --- definitions -------------------------------------------------------------------------------

static void set_columns(Binder *b, Cte *cte, const BoundQuery *query)
{
    uint32_t count = query->columns_count;

    cte->columns_count = count;
    cte->columns = scope_new_array(b->scope, PlanColumn, count + 1);
    cte->names = scope_new_array(b->scope, Str, count + 1);
    cte->declared = scope_new_array(b->scope, bool, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const BoundColumn *column = &query->columns[i];
        cte->names[i] = i < cte->ast->columns.count ? cte->ast->columns.items[i] : column->name;
        cte->columns[i] = (PlanColumn){column->id, column->type, bind_c(b, cte->names[i])};
        cte->declared[i] = column->declared;
    }
}

static Status check_column_list(Binder *b, const AstCte *ast, const BoundQuery *query)
{
    if (ast->columns.count <= query->columns_count)
        return OK;
    return bind_at(b, ast->node.location,
                   error_raise(b->ctx, E_INVALID_COLUMN_REFERENCE,
                               "WITH query \"%.*s\" has %u columns available but %u columns "
                               "specified",
                               STR_ARGS(ast->name), query->columns_count, ast->columns.count));
}

static Cte *new_cte(Binder *b, const AstCte *ast)
{
    Cte *cte = scope_new(b->scope, Cte);

    cte->name = ast->name;
    cte->ast = ast;
    cte->id = b->ctes_next++;
    cte->sublinks = b->sublinks;
    cte->location = -1;
    return cte;
}

// --- recursion ---------------------------------------------------------------------------------

typedef struct Recursion {
    const AstCte *ast;
    const AstSelect *query; /* base UNION [ALL] step */
    Level *level;           /* around both terms */
    Cte *self;              /* what the name means inside */
    BoundQuery base, step;
    Traversal traversal;
} Recursion;

/* All terms but the last, which alone may refer to the whole. */
static const AstNode *base_query(Binder *b, const AstSelect *query)
{
    if (query->args.count == 2)
        return query->args.items[0];
    AstSelect *base = scope_new(b->scope, AstSelect);
    *base = *query;
    base->with = NULL;
    base->args.count--;
    base->order.count = base->locking.count = 0;
    base->limit = base->offset = NULL;
    return &base->node;
}

/* Types of the base as the rows of the recursion have them: numerics of any scale, and no length or
   precision that is only derived from the base's values. */
static Status settle_base(Binder *b, Recursion *r)
{
    SqlType *types = scope_new_array(b->scope, SqlType, r->base.columns_count + 1);

    for (uint32_t i = 0; i < r->base.columns_count; i++) {
        BoundColumn *column = &r->base.columns[i];
        if (column->type.oid == OID_NUMERIC_ARRAY)
            column->declared = false;
        /* These types hold a value in the same way with any modifier. */
        if (!column->declared && column->type.oid != OID_NUMERIC &&
            !type_is_char_or_its_array(column->type.oid))
            column->type.typmod = -1;
        types[i] = column->declared ? column->type : sql_type(column->type.oid);
        if (column->type.oid == OID_NUMERIC) {
            types[i].typmod = -1;
            column->declared = false;
        }
    }
    return bind_retype_query(b, r->level, &r->base, types, CAST_IMPLICIT);
}

static Status check_step_types(Binder *b, Recursion *r)
{
    Status st = OK;

    if (r->base.columns_count != r->step.columns_count)
        BIND_FAIL(b, r->ast->node.location, E_SYNTAX,
                  "each UNION query must have the same number of columns");
    for (uint32_t i = 0; i < r->base.columns_count; i++) {
        Expr base = {.kind = EXPR_COLUMN, .type = r->base.columns[i].type, .location = -1};
        Expr step = {.kind = EXPR_COLUMN, .type = r->step.columns[i].type, .location = -1};
        Expr *both[2] = {&base, &step};
        Oid common;
        TRY(bind_common_type(b, both, 2, "UNION", &common));
        if (common == base.type.oid)
            continue;
        st = error_raise(b->ctx, E_DATATYPE_MISMATCH,
                         "recursive query \"%.*s\" column %u has type %s in non-recursive term "
                         "but type %s overall",
                         STR_ARGS(r->ast->name), i + 1, bind_type_name(b, base.type.oid),
                         bind_type_name(b, common));
        error_hint(b->ctx, "Cast the output of the non-recursive term to the correct type.");
        TRY(bind_at(b, r->base.columns[i].location, st));
    }
done:
    return st;
}

static Status check_recursive_form(Binder *b, const Recursion *r)
{
    Status st = OK;
    const AstSelect *query = r->query;
    int32_t location = r->ast->node.location;

    if (query->setop != AST_SETOP_UNION)
        BIND_FAIL(b, location, E_INVALID_RECURSION,
                  "recursive query \"%.*s\" does not have the form non-recursive-term UNION [ALL] "
                  "recursive-term",
                  STR_ARGS(r->ast->name));
    if (query->order.count > 0)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "ORDER BY in a recursive query is not implemented");
    if (query->offset)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "OFFSET in a recursive query is not implemented");
    if (query->limit)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "LIMIT in a recursive query is not implemented");
    if (query->locking.count > 0)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "FOR UPDATE/SHARE in a recursive query is not implemented");
done:
    return st;
}

static Status recursive_plan(Binder *b, Recursion *r, BoundQuery *out)
{
    Status st = OK;
    uint32_t count = r->base.columns_count;
    SqlType *types = scope_new_array(b->scope, SqlType, count + 1);

    TRY(check_recursive_form(b, r));
    TRY(check_step_types(b, r));
    for (uint32_t i = 0; i < count; i++)
        types[i] = r->base.columns[i].type;
    TRY(bind_retype_query(b, r->level, &r->step, types, CAST_IMPLICIT));
    if (cte_has_traversal(r->ast)) {
        TRY(bind_traversal_step(b, &r->traversal, &r->step));
        TRY(bind_retype_query(b, r->level, &r->step, types, CAST_IMPLICIT));
    }
    for (uint32_t i = 0; i < count && !r->query->setop_all; i++)
        TRY(bind_check_equality(b, types[i].oid, r->base.columns[i].location));
    if (!r->query->setop_all && bind_has_equality_keys(b, r->base.plan))
        return bind_unsupported(b, -1, "a recursive UNION under a nondeterministic collation is");
    Plan *plan = plan_new(b->scope, PLAN_RECURSIVE, count);
    plan->children[0] = r->base.plan;
    plan->children[1] = r->step.plan;
    plan->cte.id = r->self->id;
    plan->cte.name = bind_c(b, r->ast->name);
    plan->cte.distinct = !r->query->setop_all;
    *out = r->base;
    out->columns = scope_new_array(b->scope, BoundColumn, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        out->columns[i] = r->base.columns[i];
        const Expr *first = expr_column(b->scope, out->columns[i].id, types[i], NULL);
        out->columns[i].id = bind_column_for(b, r->level, first);
        ColumnInfo *info = bind_column_info(b, out->columns[i].id);
        info->table = OID_INVALID;
        info->attnum = 0;
        plan->columns[i] =
            (PlanColumn){out->columns[i].id, types[i], bind_c(b, out->columns[i].name)};
    }
    out->plan = plan;
    if (cte_has_traversal(r->ast))
        bind_traversal_finish(b, &r->traversal, out);
done:
    return st;
}

/* The base is bound with the name forbidden, the step with the name as the working table. */
static Status bind_terms(Binder *b, Recursion *r)
{
    Status st = OK;
    const AstSelect *query = r->query;

    r->self->forbidden = "recursive reference to query \"%.*s\" must not appear within its "
                         "non-recursive term";
    if (query->with)
        TRY(bind_with(b, r->level, query->with));
    TRY(bind_query(b, r->level, base_query(b, query), false, &r->base));
    TRY(check_column_list(b, r->ast, &r->base));
    TRY(settle_base(b, r));
    const AstNode *term = query->args.items[query->args.count - 1];
    if (cte_has_traversal(r->ast)) {
        r->traversal = (Traversal){.ast = r->ast, .level = r->level};
        TRY(bind_traversal_base(b, &r->traversal, &r->base));
        TRY(bind_traversal_term(b, &r->traversal, &r->base, &term));
        r->self->added_count = r->base.columns_count - r->traversal.written_count;
    }
    set_columns(b, r->self, &r->base);
    r->self->forbidden = NULL;
    r->self->working = true;
    TRY(bind_query(b, r->level, term, true, &r->step));
done:
    return st;
}

/* A query that may refer to itself; *found: it does, and *out is the recursion. */
static Status bind_recursive(Binder *b, Level *level, const AstCte *ast, BoundQuery *out)
{
    Status st = OK;
    Recursion r = {.ast = ast, .query = (const AstSelect *)ast->query};

    r.level = scope_new(b->scope, Level);
    level_init(r.level, level);
    r.self = new_cte(b, ast);
    r.level->ctes = r.self;
    if (r.query->setop == AST_SETOP_NONE) {
        r.self->location = ast->node.location;
        r.self->forbidden = "recursive query \"%.*s\" does not have the form non-recursive-term "
                            "UNION [ALL] recursive-term";
        TRY(bind_query(b, r.level, ast->query, false, out));
        goto done;
    }
    TRY(bind_terms(b, &r));
    if (r.self->refs.count == 0) {
        r.level->ctes = NULL;
        TRY(bind_query(b, level, ast->query, false, out));
        goto done;
    }
    TRY(recursive_plan(b, &r, out));
    if (r.query->with)
        out->plan = bind_with_wrap(b, r.level, r.query->with, out->plan);
done:
    return st;
}

// --- the clause --------------------------------------------------------------------------------

static Status check_ctes(Binder *b, const Level *level, const AstWith *with)
{
    Status st = OK;

    for (uint32_t i = 0; i < with->ctes.count; i++) {
        const AstCte *ast = (const AstCte *)with->ctes.items[i];
        TRY(ctx_check_cancel(b->ctx));
        for (uint32_t j = 0; j < i; j++) {
            if (str_equal(((const AstCte *)with->ctes.items[j])->name, ast->name))
                BIND_FAIL(b, ast->node.location, E_DUPLICATE_ALIAS,
                          "WITH query name \"%.*s\" specified more than once", STR_ARGS(ast->name));
        }
        if (cte_has_traversal(ast) && (!with->recursive || !ast_is(ast->query, AST_SELECT) ||
                                       ((const AstSelect *)ast->query)->setop == AST_SETOP_NONE))
            BIND_FAIL(b, ast->node.location, E_SYNTAX, "WITH query is not recursive");
        bool nested = level->up || b->in_with || b->sublinks > 0 || b->views_depth > 0;
        if (nested && !ast_is(ast->query, AST_SELECT))
            BIND_FAIL(b, ast->node.location, E_FEATURE_NOT_SUPPORTED,
                      "WITH clause containing a data-modifying statement must be at the top level");
    }
done:
    return st;
}

static Status bind_modifying(Binder *b, const AstNode *query, BoundQuery *out)
{
    switch (query->kind) {
    case AST_INSERT: return bind_insert(b, (const AstInsert *)query, out);
    case AST_UPDATE: return bind_update(b, (const AstUpdate *)query, out);
    case AST_DELETE: return bind_delete(b, (const AstDelete *)query, out);
    case AST_MERGE: return bind_merge(b, (const AstMerge *)query, out);
    default: return bind_unsupported(b, query->location, "this statement in WITH is");
    }
}

static Status bind_definition(Binder *b, Level *level, const AstWith *with, const AstCte *ast,
                              BoundQuery *out)
{
    bool nested = b->in_with;
    Cte *around = b->ctes_around;
    Status st;

    b->in_with = true;
    b->ctes_around = level->ctes;
    if (!ast_is(ast->query, AST_SELECT))
        st = bind_modifying(b, ast->query, out);
    else if (with->recursive)
        st = bind_recursive(b, level, ast, out);
    else
        st = bind_query(b, level, ast->query, false, out);
    b->in_with = nested;
    b->ctes_around = around;
    return st;
}

Status bind_with(Binder *b, Level *level, const AstWith *with)
{
    Status st = OK;
    AstList ctes;

    TRY(check_ctes(b, level, with));
    TRY(bind_sort_ctes(b, with, &ctes));
    for (uint32_t i = 0; i < ctes.count; i++) {
        const AstCte *ast = (const AstCte *)ctes.items[i];
        BoundQuery query;
        TRY(bind_definition(b, level, with, ast, &query));
        TRY(check_column_list(b, ast, &query));
        Cte *cte = new_cte(b, ast);
        cte->modifies = !ast_is(ast->query, AST_SELECT);
        set_columns(b, cte, &query);
        cte->plan = query.plan;
        cte->next = level->ctes;
        level->ctes = cte;
    }
done:
    return st;
}

static bool has_recursion(const Plan *plan)
{
    bool found = plan->kind == PLAN_RECURSIVE;

    for (int i = 0; i < 2 && !found; i++)
        found = plan->children[i] && has_recursion(plan->children[i]);
    return found;
}

/* A plan that takes columns from outside stays where they were noted; a recursion should not run
   for each row of a subquery. */
static bool must_stay(Binder *b, const Cte *cte)
{
    ColumnList outer = {0};

    if (cte->modifies || cte->ast->materialize == AST_MATERIALIZE_YES ||
        plan_is_volatile(cte->plan) || (cte->in_sublink && has_recursion(cte->plan)))
        return true;
    plan_outer_columns(b->scope, cte->plan, &outer);
    return outer.count > 0;
}

/* The reference becomes a projection of the common plan. */
static void inline_cte(Binder *b, const Cte *cte)
{
    Plan *ref = cte->refs.data[0];

    ref->kind = PLAN_PROJECT;
    ref->children[0] = cte->plan;
    memset(&ref->project, 0, sizeof ref->project);
    for (uint32_t i = 0; i < ref->columns_count; i++) {
        Expr *expr =
            expr_column(b->scope, cte->columns[i].id, cte->columns[i].type, cte->columns[i].name);
        array_push(b->scope, &ref->project.exprs, expr);
    }
}

Plan *bind_with_wrap(Binder *b, Level *level, const AstWith *with, Plan *plan)
{
    Cte *cte = level->ctes;

    for (uint32_t i = 0; i < with->ctes.count; i++, cte = cte->next) {
        if (cte->refs.count == 0 && !cte->modifies)
            continue;
        if (cte->refs.count == 1 && !must_stay(b, cte)) {
            inline_cte(b, cte);
            continue;
        }
        Plan *wrap = plan_new(b->scope, PLAN_CTE, plan->columns_count);
        if (plan->columns_count > 0)
            memcpy(wrap->columns, plan->columns, plan->columns_count * sizeof *wrap->columns);
        wrap->children[0] = cte->plan;
        wrap->children[1] = plan;
        wrap->cte.id = cte->id;
        wrap->cte.name = bind_c(b, cte->name);
        wrap->cte.may_inline = cte->refs.count > 1 && !must_stay(b, cte);
        wrap->cte.unread = cte->refs.count == 0;
        plan = wrap;
    }
    return plan;
}
