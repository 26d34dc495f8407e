// SPDX-License-Identifier: Apache-2.0
//
// What INSERT, UPDATE and DELETE have in common: their target, assignment casts, defaults, CHECKs,
// index expressions, RETURNING.
#include "sql/bind/view_target.h"

#include "catalog/acl.h"
#include "catalog/sync/versions.h"
#include "func/quote.h"
#include "sql/bind/access.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/stream/copied.h"
#include "sql/bind/stream/published.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/parse/parse.h"

// --- target ------------------------------------------------------------------------------------

Status bind_system_condition(Binder *b, const AstTableRef *ast, AstNode *where)
{
    Status st = OK;
    const Object *object;
    const SystemView *system;
    Level *level = scope_new(b->scope, Level);
    Plan *scan;
    Expr *condition;

    TRY(bind_find_relation(b, &ast->name, ast->node.location, &object, &system));
    if (system == NULL || where == NULL)
        goto done;
    level_init(level, NULL);
    TRY(bind_table_ref(b, level, ast, &scan));
    TRY(bind_condition(b, level, CLAUSE_WHERE, where, "WHERE", &condition));
done:
    return st;
}

Status bind_target_table(Binder *b, const AstTableRef *ast, const char *verb,
                         const AstList *columns, const Table **out, ViewTarget **view)
{
    Status st = OK;
    const Object *object;
    const SystemView *system;
    int32_t location = ast->node.location;

    *view = NULL;
    TRY(bind_find_relation(b, &ast->name, location, &object, &system));
    if (system)
        BIND_FAIL(b, location, E_INSUFFICIENT_PRIVILEGE,
                  "permission denied: \"%.*s\" is a system catalog", STR_ARGS(ast->name.name));
    switch (object->kind) {
    case OBJECT_TABLE:
        if (((const Table *)object)->definition == NULL)
            break;
        BIND_FAIL(b, -1, E_WRONG_OBJECT_TYPE, "cannot change materialized view \"%.*s\"",
                  STR_ARGS(object->name));
    case OBJECT_VIEW:
        if (bind_instead_table(b, object, verb))
            object = &bind_instead_table(b, object, verb)->object;
        else
            TRY(bind_view_target(b, (const View *)object, verb, columns, location, view));
        break;
    case OBJECT_SEQUENCE:
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE, "cannot change sequence \"%.*s\"",
                  STR_ARGS(object->name));
    default:
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE, "\"%.*s\" is an index", STR_ARGS(object->name));
    }
    *out = *view ? (*view)->table : (const Table *)object;
    b->writes = true;
    if (*view == NULL)
        bind_use_table(b, object->oid, TABLE_ROW_EXCLUSIVE);
    bind_need_targets(b, object, columns,
                      verb[0] == 'i'   ? ACL_INSERT
                      : verb[0] == 'u' ? ACL_UPDATE
                                       : ACL_DELETE);
done:
    return st;
}

Status bind_table_column(Binder *b, const Table *table, Str name, int32_t location, uint32_t *out)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (str_equal(table->columns[i].name, name)) {
            *out = i;
            bind_note_dependency(b, table->object.oid, table->columns[i].id);
            return OK;
        }
    }
    return bind_at(b, location,
                   error_raise(b->ctx, E_UNDEFINED_COLUMN,
                               "column \"%.*s\" of relation \"%.*s\" does not exist",
                               STR_ARGS(name), STR_ARGS(table->object.name)));
}

RangeItem *bind_row_item(Binder *b, Level *level, const Table *table, Str name, const ColumnId *ids)
{
    RangeItem *item = bind_add_item(b, level, name, table->columns_count);
    StrBuf label = {0};

    /* As bind_qualified_name, which would look the table's name up among the keywords each time. */
    if (name.len) {
        sql_quote_identifier(&label, name);
        strbuf_append_char(&label, '.');
    }
    size_t prefix_bytes = label.len;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        ColumnInfo *info = bind_column_info(b, ids[i]);
        info->level = level;
        info->table = table->object.oid;
        info->attnum = (int16_t)(column->id + 1);
        info->domain = column->domain;
        bind_set_collation(b, ids[i], column->collation);
        item->columns[i].name = column->name;
        label.len = prefix_bytes;
        sql_quote_identifier(&label, column->name);
        item->columns[i].expr = expr_column(b->scope, ids[i], column->type,
                                            scope_strndup(b->scope, label.ptr, label.len));
        item->columns[i].expr->column.declared = true;
    }
    strbuf_free(&label);
    const Object *schema = table->object.schema && str_equal(name, table->object.name)
                               ? catalog_by_oid(b->env->catalog, table->object.schema)
                               : NULL;

    item->schema = schema ? schema->name : (Str){0};
    item->table_name = table->object.name;
    item->table = table;
    return item;
}

// --- values ------------------------------------------------------------------------------------

Status bind_assign(Binder *b, const Column *column, Expr *expr, Expr **out)
{
    Status st = OK;
    Oid from = expr->type.oid;

    if (!bind_has_cast(b, from, column->type.oid, CAST_ASSIGNMENT)) {
        st = error_raise(b->ctx, E_DATATYPE_MISMATCH,
                         "column \"%.*s\" is of type %s but expression is of type %s",
                         STR_ARGS(column->name), bind_type_name(b, column->type.oid),
                         bind_type_name(b, from));
        error_hint(b->ctx, "You will need to rewrite or cast the expression.");
        TRY(bind_at(b, bind_start(expr), st));
    }
    TRY(bind_coerce(b, expr, column->type, CAST_ASSIGNMENT, expr->location, out));
    if (column->type.oid == OID_NUMERIC && column->type.typmod < 0)
        TRY(bind_plain_numeric(b, out));
done:
    return st;
}

Status bind_stored_expr(Binder *b, Level *level, Clause clause, Str sql, Expr **out)
{
    Status st = OK;
    bool stored = b->stored;
    AstNode *ast;

    b->stored = true;
    b->stored_depth++;
    TRY(sql_parse_expr(b->ctx, b->scope, sql, &ast));
    TRY(bind_expr_in(b, level, clause, ast, out));
done:
    b->stored_depth--;
    b->stored = stored;
    return st;
}

Status bind_default(Binder *b, const Column *column, Expr **out)
{
    Status st = OK;
    Level level;

    level_init(&level, NULL);
    if (column->generated == GENERATED_STORED) { /* computed later: bind_generated_plan */
        *out = expr_null(b->scope, column->type);
        goto done;
    }
    Str sql = catalog_column_default(b->env->catalog, column);
    if (sql.len > 0) {
        TRY(bind_stored_expr(b, &level, CLAUSE_DEFAULT, sql, out));
    } else if (column->generated != GENERATED_NONE && column->sequence != 0) {
        Datum sequence = {.type = sql_type(OID_REGCLASS), .int64 = column->sequence};
        Expr *arg = expr_const(b->scope, &sequence);
        TRY(bind_call(b, STR("dbaspot_next_identity"), &arg, 1, -1, out));
    } else {
        *out = expr_null(b->scope, column->type);
        goto done;
    }
    TRY(bind_assign_stored(b, column, out));
done:
    return st;
}

// --- constraints -------------------------------------------------------------------------------

static Status bind_index_exprs(Binder *b, Level *level, ModifyPlan *modify, uint32_t at)
{
    Status st = OK;
    const Index *index = modify->table->indexes[at];
    uint32_t tables = modify->table->indexes_count;

    for (uint32_t i = 0; i < index->columns_count; i++) {
        Expr *expr;
        if (index->columns[i].column != UINT32_MAX)
            continue;
        if (modify->index_exprs == NULL)
            modify->index_exprs = scope_new_array(b->scope, Expr **, tables);
        if (modify->index_exprs[at] == NULL)
            modify->index_exprs[at] = scope_new_array(b->scope, Expr *, index->columns_count);
        TRY(bind_stored_expr(b, level, CLAUSE_INDEX, index->columns[i].expr_sql, &expr));
        TRY(bind_coerce(b, expr, index->columns[i].key.type, CAST_ASSIGNMENT, -1, &expr));
        if (index->columns[i].key.type.typmod < 0)
            TRY(bind_plain_numeric(b, &expr));
        modify->index_exprs[at][i] = expr;
    }
    if (index->predicate_sql.len > 0) {
        Expr *predicate;
        if (modify->index_predicates == NULL)
            modify->index_predicates = scope_new_array(b->scope, Expr *, tables);
        TRY(bind_stored_expr(b, level, CLAUSE_INDEX_PREDICATE, index->predicate_sql, &predicate));
        TRY(bind_coerce_bool(b, predicate, "index predicates", &modify->index_predicates[at]));
    }
done:
    return st;
}

/* A value that the statement leaves as it is need not pass a NOT VALID check. */
static Status add_domain_checks(Binder *b, const ModifyPlan *modify, uint32_t at, const Expr *value,
                                CheckList *checks)
{
    Status st = OK;
    const Column *column = &modify->table->columns[at];
    const bool *assigned = modify->conflict ? modify->conflict->updated : modify->assigned;
    bool is_unassigned = assigned && !assigned[at] && column->generated != GENERATED_STORED;
    uint32_t first = checks->count;

    if (is_unassigned && modify->kind == MODIFY_UPDATE &&
        !(modify->triggers && modify->triggers->before_row))
        return OK;
    TRY(bind_domain_checks(b, column->domain, value, checks));
    for (uint32_t i = first; is_unassigned && i < checks->count; i++)
        checks->data[i].unassigned = at + 1;
done:
    return st;
}

/* Generated columns come last, since they are computed from the others. */
static Status add_row_domain_checks(Binder *b, const ModifyPlan *modify, const RangeItem *row,
                                    CheckList *checks)
{
    Status st = OK;

    for (int generated = 0; generated <= 1; generated++) {
        for (uint32_t i = 0; i < modify->table->columns_count; i++) {
            if ((modify->table->columns[i].generated == GENERATED_STORED) != generated)
                continue;
            /* Partitions check their generated columns, which may not be computed before routing.
             */
            if (!generated ||
                !catalog_partition_key(b->env->catalog, b->scope, modify->table->object.oid))
                TRY(add_domain_checks(b, modify, i, row->columns[i].expr, checks));
        }
    }
done:
    return st;
}

static Status bind_check(Binder *b, Level *level, const Table *table, Str sql, Expr **out)
{
    bool keeps_calls = b->keeps_calls;

    b->keeps_calls |= copied_needs_confining(b->env, table);
    Status st = bind_stored_expr(b, level, CLAUSE_CHECK, sql, out);
    b->keeps_calls = keeps_calls;
    return st == OK ? copied_confine(b->ctx, b->env, table, *out) : st;
}

Status bind_row_checks(Binder *b, ModifyPlan *modify)
{
    Status st = OK;
    const Table *table = modify->table;
    bool checked = modify->kind != MODIFY_DELETE;
    Level *level = scope_new(b->scope, Level);

    modify->in_with = b->in_with;
    level_init(level, NULL);
    bind_row_item(b, level, table, table->object.name, modify->new_columns);
    for (uint32_t i = 0; i < table->indexes_count; i++)
        TRY(bind_index_exprs(b, level, modify, i));
    TRY(bind_published(b, level, modify));
    TRY(bind_triggers(b, modify));
    CheckList checks = {0};
    /* An outer join can put NULL into a materialized view's column of a NOT NULL domain. */
    if (checked && !table->definition)
        TRY(add_row_domain_checks(b, modify, level->items.data[0], &checks));
    for (uint32_t i = 0; checked && i < table->checks_count; i++) {
        CheckExpr check = {.name = bind_c(b, table->checks[i].name)};
        if (table->checks[i].not_enforced ||
            (table->object.oid == b->env->edge_table && check_is_centres(&table->checks[i])))
            continue;
        for (uint32_t k = 0; table->checks[i].not_null_attnum && k < table->columns_count; k++) {
            if (table->columns[k].id + 1 == table->checks[i].not_null_attnum)
                check.not_null = bind_c(b, table->columns[k].name);
        }
        TRY(bind_check(b, level, table, table->checks[i].expr_sql, &check.expr));
        TRY(bind_coerce_bool(b, check.expr, "CHECK", &check.expr));
        array_push(b->scope, &checks, check);
    }
    /* Routing has checked the bound, unless the row can change afterwards. */
    if (checked && (!modify->is_leaf || modify->triggers || modify->conflict))
        TRY(bind_partition_check(b, level, table, &checks));
    modify->checks_count = checks.count;
    modify->checks = checks.data;
    TRY(bind_routing(b, modify, NULL));
done:
    return st;
}

Status bind_generated_always(Binder *b, const Column *column)
{
    Status st = error_raise(b->ctx, E_GENERATED_ALWAYS,
                            "cannot insert a non-DEFAULT value into column \"%.*s\"",
                            STR_ARGS(column->name));

    if (column->generated == GENERATED_STORED) {
        error_detail(b->ctx, "Column \"%.*s\" is a generated column.", STR_ARGS(column->name));
        return st;
    }
    error_detail(b->ctx, "Column \"%.*s\" is an identity column defined as GENERATED ALWAYS.",
                 STR_ARGS(column->name));
    error_hint(b->ctx, "Use OVERRIDING SYSTEM VALUE to override.");
    return st;
}

// --- RETURNING ---------------------------------------------------------------------------------

static bool is_read(const Binder *b, const RangeColumn *column)
{
    for (uint32_t i = 0; i < b->accesses.count; i++) {
        const Access *access = &b->accesses.data[i];
        if (access->relation == column->view && access->attnum == column->view_attnum &&
            (access->privileges & ACL_SELECT))
            return true;
    }
    return false;
}

/* A column that is returned through a view has its origin there. A query that reads it from WITH
   needs privileges on that origin, so it must not be the table. */
static void set_view_origin(Binder *b, const Level *level, const Expr *expr, ColumnId id)
{
    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];

        for (uint32_t k = 0; k < item->columns_count; k++) {
            const RangeColumn *column = &item->columns[k];
            if (column->view && column->expr->kind == EXPR_COLUMN &&
                column->expr->column.id == expr->column.id && is_read(b, column)) {
                bind_column_info(b, id)->table = column->view;
                bind_column_info(b, id)->attnum = column->view_attnum;
                return;
            }
        }
    }
}

Status bind_returning(Binder *b, Level *level, const AstList *ast, Plan *modify, BoundQuery *out)
{
    Status st = OK;
    TargetList targets = {0};

    *out = (BoundQuery){.plan = modify};
    if (ast->count == 0)
        goto done;
    TRY(bind_targets(b, level, ast, CLAUSE_RETURNING, &targets));
    modify->modify.has_returning = true;
    modify->columns_count = targets.count;
    modify->columns = scope_new_array(b->scope, PlanColumn, targets.count + 1);
    out->columns_count = targets.count;
    out->columns = scope_new_array(b->scope, BoundColumn, targets.count + 1);
    for (uint32_t i = 0; i < targets.count; i++) {
        Expr *expr = targets.data[i].expr;
        TRY(bind_resolve_unknown(b, &expr));
        ColumnId id = bind_column_for(b, level, expr);
        set_view_origin(b, level, expr, id);
        array_push(b->scope, &modify->modify.returning, expr);
        modify->columns[i] = (PlanColumn){id, expr->type, bind_c(b, targets.data[i].name)};
        out->columns[i] =
            (BoundColumn){.name = targets.data[i].name,
                          .id = id,
                          .type = expr->type,
                          .declared = bind_reported_typmod(expr) == expr->type.typmod};
    }
done:
    return st;
}
