// SPDX-License-Identifier: Apache-2.0
//
// ON CONFLICT: the unique index that the clause means (by its columns, expressions and predicate,
// or by its constraint's name), and DO UPDATE over the existing and the excluded row.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"
#include "catalog/types/index_method.h"
#include "sql/bind/access.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/view_target.h"
#include "sql/optimise/implication.h"

#define BOOLEQ_FUNC_OID 60

/* The inference clause: what the index must have, in any order. */
typedef struct Inference {
    Level *level; /* the table's columns */
    const Table *table;
    const Table *root; /* the partitioned table, if its columns are in another order; else NULL */
    uint32_t columns_count;
    uint32_t *columns; /* column ids of the table */
    ExprList exprs;
    Expr *predicate;
    const ViewTarget *view; /* NULL: the statement names the table */
    Level *named;           /* the columns as the statement names them */
} Inference;

static Status infer_column(Binder *b, const Table *table, Str name, int32_t location, uint32_t *out)
{
    for (*out = 0; *out < table->columns_count; ++*out) {
        if (str_equal(table->columns[*out].name, name))
            return OK;
    }
    return bind_at(
        b, location,
        error_raise(b->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist", STR_ARGS(name)));
}

static bool names_expr(const Inference *in, const Expr *expr)
{
    for (uint32_t i = 0; i < in->exprs.count; i++) {
        if (expr_equal(in->exprs.data[i], expr))
            return true;
    }
    return false;
}

/* The id of the column that the expression is; UINT32_MAX if it is more than that. */
static uint32_t column_of(const Inference *in, const Expr *expr)
{
    const RangeItem *row = in->level->items.data[0];

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < in->table->columns_count; i++) {
        if (expr_equal(row->columns[i].expr, expr))
            return in->table->columns[i].id;
    }
    return UINT32_MAX;
}

static Status read_inference(Binder *b, const AstOnConflict *ast, Inference *in)
{
    Status st = OK;

    in->columns = scope_new_array(b->scope, uint32_t, ast->infer.count + 1);
    for (uint32_t i = 0; i < ast->infer.count; i++) {
        const AstIndexKey *key = (const AstIndexKey *)ast->infer.items[i];
        uint32_t at;
        Expr *expr;
        if (key->column.ptr) {
            TRY(in->view ? bind_view_column(b, in->view, key->column, ast->infer_location, &at)
                         : infer_column(b, in->table, key->column, ast->infer_location, &at));
            in->columns[in->columns_count++] = in->table->columns[at].id;
            continue;
        }
        TRY(bind_expr_in(b, in->named, CLAUSE_INDEX, key->expr, &expr));
        if (column_of(in, expr) != UINT32_MAX)
            in->columns[in->columns_count++] = column_of(in, expr);
        else if (!names_expr(in, expr))
            array_push(b->scope, &in->exprs, expr);
    }
    if (ast->infer_where)
        TRY(bind_condition(b, in->named, CLAUSE_INDEX_PREDICATE, ast->infer_where, "WHERE",
                           &in->predicate));
done:
    return st;
}

static bool names_column(const Inference *in, uint32_t column)
{
    for (uint32_t i = 0; i < in->columns_count; i++) {
        if (in->columns[i] == column)
            return true;
    }
    return false;
}

/* Both name the same columns and as many expressions, each found in the other. */
static Status keys_match(Binder *b, const Inference *in, const Index *index, bool *out)
{
    Status st = OK;
    uint32_t exprs = 0;
    bool *is_indexed = scope_new_array(b->scope, bool, in->columns_count + 1);

    *out = true;
    for (uint32_t i = 0; i < index->columns_count && *out; i++) {
        uint32_t column = index->columns[i].column;
        Expr *expr = NULL;
        if (column == UINT32_MAX) {
            TRY(bind_stored_expr(b, in->level, CLAUSE_INDEX, index->columns[i].expr_sql, &expr));
            column = column_of(in, expr); /* earlier releases stored (column) as an expression */
        }
        exprs += column == UINT32_MAX;
        *out = column == UINT32_MAX ? names_expr(in, expr) : names_column(in, column);
        for (uint32_t k = 0; k < in->columns_count; k++)
            is_indexed[k] |= in->columns[k] == column;
    }
    for (uint32_t k = 0; k < in->columns_count; k++)
        *out &= is_indexed[k];
    *out = *out && exprs == in->exprs.count;
done:
    return st;
}

/* `x = true` becomes `x`, and `x = false` becomes `NOT x`. */
static ExprList plain_conjuncts(Binder *b, Expr *condition)
{
    ExprList all = {0};

    expr_conjuncts(b->scope, condition, &all);
    for (uint32_t i = 0; i < all.count; i++) {
        const Expr *test = all.data[i];

        if (test->kind != EXPR_FUNC || test->func.info->oid != BOOLEQ_FUNC_OID ||
            test->args[1]->kind != EXPR_CONST || test->args[1]->constant.is_null)
            continue;
        all.data[i] =
            test->args[1]->constant.boolean ? test->args[0] : bind_not(b, test->args[0], -1);
    }
    return all;
}

/* A partial index serves if the clause's condition implies its predicate. */
static Status predicate_matches(Binder *b, const Inference *in, const Index *index, bool *out)
{
    Status st = OK;
    Expr *predicate;

    *out = index->predicate_sql.len == 0;
    if (*out || in->predicate == NULL)
        goto done;
    TRY(bind_stored_expr(b, in->level, CLAUSE_INDEX_PREDICATE, index->predicate_sql, &predicate));
    ExprList given = plain_conjuncts(b, in->predicate), wanted = plain_conjuncts(b, predicate);

    *out = conjuncts_imply(&given, &wanted);
done:
    return st;
}

static Status infer_index(Binder *b, const AstOnConflict *ast, Inference *in, Arbiters *out)
{
    Status st = OK;
    const Table *table = in->table;

    TRY(read_inference(b, ast, in));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        bool keys, predicate;
        if (!index_is_unique(index) || (index->deferrable && out->count && !bind_is_strict(b)))
            continue;
        TRY(keys_match(b, in, index, &keys));
        TRY(predicate_matches(b, in, index, &predicate));
        if (keys && predicate)
            array_push(b->scope, out, index);
    }
    /* A dump creates routines before the keys that their bodies need. */
    if (out->count == 0 && !(b->env->defines && b->env->variables))
        BIND_FAIL(b, -1, E_INVALID_COLUMN_REFERENCE,
                  "there is no unique or exclusion constraint matching the ON CONFLICT "
                  "specification");
done:
    return st;
}

static Status named_index(Binder *b, const Table *table, Str name, const Index **out)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->constraint && str_equal(table->indexes[i]->object.name, name)) {
            *out = table->indexes[i];
            return OK;
        }
    }
    return error_raise(b->ctx, E_UNDEFINED_OBJECT,
                       "constraint \"%.*s\" for table \"%.*s\" does not exist", STR_ARGS(name),
                       STR_ARGS(table->object.name));
}

static Status find_arbiters(Binder *b, const AstOnConflict *ast, Inference *in, Arbiters *out)
{
    Status st = OK;
    const Index *named = NULL;

    if (ast->constraint.ptr) {
        TRY(named_index(b, in->table, ast->constraint, &named));
        array_push(b->scope, out, named);
        if (named->exclusion && ast->update)
            FAIL(b->ctx, E_WRONG_OBJECT_TYPE,
                 "ON CONFLICT DO UPDATE not supported with exclusion constraints");
        return OK;
    }
    if (ast->infer.count > 0)
        return infer_index(b, ast, in, out);
    if (!ast->update)
        goto done;
    st = error_raise(b->ctx, E_SYNTAX,
                     "ON CONFLICT DO UPDATE requires inference specification or constraint name");
    error_hint(b->ctx, "For example, ON CONFLICT (column_name).");
    TRY(bind_at(b, ast->node.location, st));
done:
    return st;
}

/* All have the same keys. One without a predicate asks for no privilege on other columns. */
static const Index *plainest(const Arbiters *arbiters)
{
    uint32_t at = 0;

    while (at + 1 < arbiters->count && arbiters->data[at]->predicate_sql.len)
        at++;
    return arbiters->data[at];
}

static ColumnId *new_ids(Binder *b, Level *level, uint32_t count)
{
    ColumnId *ids = scope_new_array(b->scope, ColumnId, count + 1);

    for (uint32_t i = 0; i < count; i++)
        ids[i] = bind_new_column(b, level);
    return ids;
}

static bool has_same_order(const Table *a, const Table *b)
{
    for (uint32_t i = 0; i < a->columns_count; i++) {
        if (!str_equal(a->columns[i].name, b->columns[i].name))
            return false;
    }
    return true;
}

/* A row of the table. A star expands to the columns of the table that the statement names. */
static RangeItem *add_row(Binder *b, const Inference *in, Str name, const ColumnId *ids)
{
    if (in->root == NULL)
        return bind_row_item(b, in->named, in->table, name, ids);
    RowShape shape = row_shape_of_relation(&in->table->object);
    ColumnId *ordered = scope_new_array(b->scope, ColumnId, shape.count);

    for (uint32_t i = 0; i < shape.count; i++)
        ordered[i] = ids[row_shape_find(&shape, in->root->columns[i].name)];
    return bind_row_item(b, in->named, in->root, name, ordered);
}

static Status bind_do_update(Binder *b, const AstOnConflict *ast, const Inference *in,
                             ConflictPlan *plan)
{
    Status st = OK;
    const Table *table = in->table;
    Level *level = in->named;
    uint32_t count = table->columns_count;
    const RangeItem *existing = (in->root ? in->level : level)->items.data[0];
    SetList set = {.level = level, .table = table, .view = in->view};
    RangeItem *excluded = add_row(b, in, STR("excluded"), plan->excluded);
    ViewTarget *updated = NULL;

    for (uint32_t i = 0; level->items.data[i] != excluded; i++)
        TRY(bind_update_identity(b, level->items.data[i], level->items.data[i]));
    if (in->view) {
        excluded->rel_visible = excluded->cols_visible = false;
        TRY(bind_view_columns(b, in->view, level, excluded, STR("excluded"), NULL, &excluded));
        TRY(bind_target_table(b, plan->statement->table, "update", &ast->set, &(const Table *){0},
                              &updated));
        if (updated == NULL || updated->table != table)
            return bind_unsupported(b, ast->node.location,
                                    "ON CONFLICT for a view with triggers is");
    }
    set.new_row = scope_new_array(b->scope, Expr *, count + 1);
    plan->updated = set.updated = scope_new_array(b->scope, bool, count + 1);
    for (uint32_t i = 0; i < count; i++)
        set.new_row[i] = bind_range_ref(b, &existing->columns[i], -1);
    /* Generated columns are computed afterwards, when the new row has replaced the existing one. */
    Expr **stored = memcpy(scope_new_array(b->scope, Expr *, count + 1), set.new_row,
                           count * sizeof *set.new_row);
    TRY(bind_set_list(b, &set, &ast->set));
    for (uint32_t i = 0; i < count; i++) {
        if (table->columns[i].generated == GENERATED_STORED)
            TRY(bind_generated_value(b, table, i, stored, &set.new_row[i]));
    }
    for (uint32_t i = 0; i < count; i++)
        array_push(b->scope, &plan->new_row, set.new_row[i]);
    if (ast->where)
        TRY(bind_condition(b, level, CLAUSE_WHERE, ast->where, "WHERE", &plan->where));
    bind_view_privileges(b, updated, &ast->set);
done:
    return st;
}

/* The view's columns that the clause names. Without plain columns, it takes the whole view. */
static void need_arbiter_columns(Binder *b, const ViewTarget *view, const AstOnConflict *clause)
{
    AstList names = {scope_new_array(b->scope, AstNode *, clause->infer.count + 1), 0};

    for (uint32_t i = 0; !clause->infer_where && i < clause->infer.count; i++) {
        AstTarget *target = ast_new(b->scope, AST_TARGET, AstTarget, -1);

        target->name = ((const AstIndexKey *)clause->infer.items[i])->column;
        names.items[names.count++] = &target->node;
    }
    bind_need_targets(b, &view->view->object, names.count ? &names : NULL, ACL_SELECT);
}

Status bind_conflict(Binder *b, const AstInsert *ast, const Table *table, const Table *root,
                     const ViewTarget *view, ConflictPlan **out)
{
    Status st = OK;
    const AstOnConflict *clause = ast->on_conflict;
    Level *level = scope_new(b->scope, Level);
    ConflictPlan *plan = scope_new(b->scope, ConflictPlan);
    Inference in = {.level = level, .table = table, .view = view, .named = level};
    Str name = ast->table->alias ? ast->table->alias->name : table->object.name;

    level_init(level, NULL);
    level->ctes = b->ctes_around;
    plan->statement = ast;
    plan->do_update = clause->update;
    plan->existing = new_ids(b, level, table->columns_count);
    plan->excluded = new_ids(b, level, table->columns_count);
    plan->stamp = bind_new_column(b, level);
    bind_row_item(b, level, table, name, plan->existing)->stamp = plan->stamp;
    in.root = root && !has_same_order(root, table) ? root : NULL;
    if (view || in.root) {
        in.named = scope_new(b->scope, Level);
        level_init(in.named, NULL);
        in.named->ctes = level->ctes;
        add_row(b, &in, name, plan->existing)->stamp = plan->stamp;
    }
    if (view)
        TRY(bind_view_rows(b, view, in.named, ast->table, NULL));
    TRY(find_arbiters(b, clause, &in, &plan->arbiters));
    if (plan->arbiters.count && view) /* its columns are compared with those that are there */
        need_arbiter_columns(b, view, clause);
    else if (plan->arbiters.count)
        bind_need_index(b, plainest(&plan->arbiters));
    if (clause->update && view == NULL)
        bind_need_targets(b, &table->object, &clause->set, ACL_UPDATE);
    if (clause->update)
        TRY(bind_do_update(b, clause, &in, plan));
    *out = plan;
done:
    return st;
}
