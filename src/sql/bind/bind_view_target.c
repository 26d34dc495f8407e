// SPDX-License-Identifier: Apache-2.0
//
// Changing rows through a view: a simple view stands for its table. The table is the target; the
// view's columns are expressions over it, seen under the view's name, and the view's WHERE holds
// for the rows that are found, and, WITH CHECK OPTION, for those that are written. One thread.
#include "sql/bind/partition/child_checks.h"
#include "sql/bind/view_target.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "sql/bind/access.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/stream/copied.h"
#include "sql/parse/parse.h"
#include "sql/plan/leakproof.h"

/* Why PostgreSQL does not change rows through a view; NULL: it does. */
static const char *why_not_updatable(const AstSelect *query)
{
    if (query->distinct)
        return "Views containing DISTINCT are not automatically updatable.";
    if (query->group.count)
        return "Views containing GROUP BY are not automatically updatable.";
    if (query->having)
        return "Views containing HAVING are not automatically updatable.";
    if (query->qualify)
        return "Views containing QUALIFY are not automatically updatable.";
    if (query->args.count)
        return "Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable.";
    if (query->with)
        return "Views containing WITH are not automatically updatable.";
    if (query->limit || query->offset)
        return "Views containing LIMIT or OFFSET are not automatically updatable.";
    if (query->from.count != 1 || !ast_is(query->from.items[0], AST_TABLE_REF))
        return "Views that do not select from a single table or view are not automatically "
               "updatable.";
    return NULL;
}

static Status refuse(Binder *b, const View *view, const char *verb, const char *why)
{
    bool insert = verb[0] == 'i', update = verb[0] == 'u';
    const char *doing = insert ? "inserting into" : update ? "updating" : "deleting from";
    const char *event = insert ? "INSERT" : update ? "UPDATE" : "DELETE";
    Status st = error_raise(b->ctx, E_NOT_IN_PREREQUISITE_STATE, "cannot %s view \"%.*s\"", verb,
                            STR_ARGS(view->object.name));

    error_detail(b->ctx, "%s", why);
    error_object(b->ctx, NULL, bind_c(b, view->object.name), NULL, NULL);
    error_hint(b->ctx,
               "To enable %s the view, provide an INSTEAD OF %s trigger or an unconditional ON %s "
               "DO INSTEAD rule.",
               doing, event, event);
    return st;
}

/* INSERT INTO v (column …): the columns must be the view's. */
static Status check_columns(Binder *b, const View *view, const AstList *columns)
{
    uint32_t at;

    for (uint32_t i = 0; columns && i < columns->count; i++) {
        const AstTarget *target = (const AstTarget *)columns->items[i];
        for (at = 0; at < view->columns_count; at++) {
            if (str_equal(view->columns[at].name, target->name))
                break;
        }
        if (at == view->columns_count)
            return bind_at(b, target->node.location,
                           error_raise(b->ctx, E_UNDEFINED_COLUMN,
                                       "column \"%.*s\" of relation \"%.*s\" does not exist",
                                       STR_ARGS(target->name), STR_ARGS(view->object.name)));
    }
    return OK;
}

// --- the view's columns ------------------------------------------------------------------------

/* What the view's FROM gives, under the names that its query uses. */
static Status bind_inner(Binder *b, const ViewTarget *t, Level *level, const RangeItem *base,
                         ViewConditions *where)
{
    Status st = OK;
    const AstTableRef *ref = t->from;
    RangeItem *item;

    if (t->inner) {
        TRY(bind_view_columns(b, t->inner, level, base, ref->name.name, where, &item));
    } else {
        item = bind_add_item(b, level, ref->name.name, t->table->columns_count);
        for (uint32_t i = 0; i < t->table->columns_count; i++)
            item->columns[i] =
                (RangeColumn){.name = t->table->columns[i].name, .expr = base->columns[i].expr};
        item->table = t->table;
        item->key = base->key;
        item->stamp = base->stamp;
        item->tableoid = base->tableoid;
        item->table_name = t->table->object.name;
    }
    bind_apply_source(b, &ref->name, t->inner ? t->inner->view->columns : t->table->columns, item);
    TRY(bind_apply_alias(b, item, ref->alias, -1));
done:
    return st;
}

Status bind_view_columns(Binder *b, const ViewTarget *t, Level *level, const RangeItem *base,
                         Str name, ViewConditions *where, RangeItem **out)
{
    Status st = OK;
    Level *own = scope_new(b->scope, Level);
    TargetList targets = {0};
    ViewPlace place;
    ViewCondition condition = {.view = t->view};

    level_init(own, NULL);
    bind_enter_view(b, t->view, &place);
    TRY(bind_inner(b, t, own, base, where));
    TRY(bind_targets(b, own, &t->query->targets, CLAUSE_TARGETS, &targets));
    if (t->query->where) {
        TRY(bind_condition(b, own, CLAUSE_WHERE, t->query->where, "WHERE", &condition.expr));
        if (where)
            array_push(b->scope, where, condition);
    }
    bind_leave_view(b, &place);
    if (own->aggs.count || own->window_calls.count || own->sets.count)
        return refuse(b, t->view, t->verb,
                      own->aggs.count ? "Views that return aggregate functions are not "
                                        "automatically updatable."
                      : own->window_calls.count
                          ? "Views that return window functions are not automatically updatable."
                          : "Views that return set-returning functions are not automatically "
                            "updatable.");
    RangeItem *item = bind_add_item(b, level, name, t->view->columns_count);
    for (uint32_t i = 0; i < t->view->columns_count; i++)
        item->columns[i] = (RangeColumn){.name = t->view->columns[i].name,
                                         .expr = targets.data[i].expr,
                                         .view = t->view->object.oid,
                                         .view_attnum = (int16_t)(t->view->columns[i].id + 1)};
    item->table_name = t->view->object.name;
    item->row_type = type_of_relation(t->view->object.oid);
    *out = item;
    return OK;
done:
    bind_leave_view(b, &place);
    return st;
}

// --- the target --------------------------------------------------------------------------------

typedef struct ReadColumns {
    ViewTarget *target;
    const ColumnId *ids; /* of the table's columns */
} ReadColumns;

static bool note_read(void *arg, Expr *expr)
{
    const ReadColumns *read = arg;

    for (uint32_t k = 0; k < read->target->table->columns_count; k++) {
        bool *is_read = &read->target->is_read[k];

        *is_read |= expr->kind == EXPR_COLUMN && expr->column.id == read->ids[k];
        for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
            *is_read |= expr->subquery.outer[i] == read->ids[k];
    }
    return true;
}

/* Which columns of the view are columns of the table, and which of those it reads. */
static Status find_positions(Binder *b, ViewTarget *t)
{
    Status st = OK;
    Level *level = scope_new(b->scope, Level);
    uint32_t count = t->table->columns_count;
    ColumnId *ids = scope_new_array(b->scope, ColumnId, count + 1);
    RangeItem *item;

    level_init(level, NULL);
    for (uint32_t i = 0; i < count; i++)
        ids[i] = bind_new_column(b, level);
    const RangeItem *base = bind_row_item(b, level, t->table, STR(""), ids);
    ViewConditions where = {0};
    ReadColumns read = {t, ids};

    TRY(bind_view_columns(b, t, level, base, t->view->object.name, &where, &item));
    t->is_read = scope_new_array(b->scope, bool, count + 1);
    for (uint32_t i = 0; i < where.count; i++)
        expr_walk(where.data[i].expr, note_read, &read);
    t->positions = scope_new_array(b->scope, uint32_t, t->view->columns_count + 1);
    for (uint32_t i = 0; i < t->view->columns_count; i++) {
        Expr *expr = item->columns[i].expr;
        expr_walk(expr, note_read, &read);
        t->positions[i] = UINT32_MAX;
        for (uint32_t k = 0; k < count && expr->kind == EXPR_COLUMN; k++) {
            if (ids[k] == expr->column.id)
                t->positions[i] = k;
        }
    }
done:
    return st;
}

static bool has_updatable_column(const ViewTarget *t)
{
    for (uint32_t i = 0; i < t->view->columns_count; i++) {
        if (t->positions[i] != UINT32_MAX)
            return true;
    }
    return false;
}

/* Such a column is refused by itself if the inner view computes it. */
static bool shows_inner_column(const ViewTarget *t)
{
    for (uint32_t i = 0; t->inner && i < t->query->targets.count; i++) {
        if (ast_is(((const AstTarget *)t->query->targets.items[i])->value, AST_COLUMN_REF))
            return true;
    }
    return false;
}

static uint32_t privilege_of(const char *verb)
{
    return verb[0] == 'i' ? ACL_INSERT : verb[0] == 'u' ? ACL_UPDATE : ACL_DELETE;
}

/* The table or view that the view's query reads, with its owner's privileges. */
static Status find_inner(Binder *b, ViewTarget *t, int32_t location)
{
    Status st = OK;
    const Object *object;
    const SystemView *system;

    TRY(bind_find_relation(b, &t->from->name, -1, &object, &system));
    if (system || (object->kind != OBJECT_TABLE && object->kind != OBJECT_VIEW) ||
        (object->kind == OBJECT_TABLE && ((const Table *)object)->definition)) {
        st = refuse(b, t->view, t->verb,
                    "Views that do not select from a single table or view are not automatically "
                    "updatable.");
        goto done;
    }
    t->relation = object;
    t->role = b->role;
    t->table = bind_instead_table(b, object, t->verb);
    if (t->table) {
        bind_use_table(b, object->oid, TABLE_ROW_EXCLUSIVE);
        return OK;
    }
    if (object->kind == OBJECT_VIEW) {
        TRY(bind_view_target(b, (const View *)object, t->verb, NULL, location, &t->inner));
        t->table = t->inner->table;
        return OK;
    }
    t->table = (const Table *)object;
    bind_use_table(b, object->oid, TABLE_ROW_EXCLUSIVE);
done:
    return st;
}

/* Fills in the query and its only FROM item. */
static Status read_simple_query(Binder *b, ViewTarget *t)
{
    Status st = OK;
    AstList statements;

    if (is_foreign_table(&t->view->object))
        FAIL(b->ctx, E_FEATURE_NOT_SUPPORTED, "foreign table \"%.*s\" is read-only",
             STR_ARGS(t->view->object.name));
    TRY(sql_parse(b->ctx, b->scope, t->view->query_sql, &statements));
    t->query = (const AstSelect *)((const AstStatement *)statements.items[0])->body;
    const char *why = why_not_updatable(t->query);
    if (why)
        return refuse(b, t->view, t->verb, why);
    t->from = (const AstTableRef *)t->query->from.items[0];
done:
    return st;
}

Status bind_view_target(Binder *b, const View *view, const char *verb, const AstList *columns,
                        int32_t location, ViewTarget **out)
{
    Status st = OK;
    ViewTarget *t = scope_new(b->scope, ViewTarget);
    ViewPlace place;

    *t = (ViewTarget){.view = view, .verb = verb};
    TRY(check_columns(b, view, columns));
    TRY(read_simple_query(b, t));
    bind_use_table(b, view->object.oid, TABLE_ROW_EXCLUSIVE);
    bind_enter_view(b, view, &place);
    st = find_inner(b, t, location);
    bind_leave_view(b, &place);
    TRY(st);
    TRY(find_positions(b, t));
    if (privilege_of(verb) != ACL_DELETE && !has_updatable_column(t) && !shows_inner_column(t))
        return refuse(b, view, verb,
                      "Views that have no updatable columns are not automatically updatable.");
    *out = t;
done:
    return st;
}

/* The default of a column's domain counts as the view's own, so it precedes those below the view.
 */
static Str view_column_default(const Binder *b, const ViewTarget *t, uint32_t index)
{
    if (t->positions[index] == UINT32_MAX)
        return STR("");
    Column column = t->table->columns[t->positions[index]];

    column.default_sql = t->view->columns[index].default_sql;
    return catalog_column_default(b->env->catalog, &column);
}

Status bind_target_default(Binder *b, const Table *table, const ViewTarget *t, uint32_t at,
                           Expr **out)
{
    Column column = table->columns[at];

    for (; t; t = t->inner) {
        for (uint32_t i = 0; i < t->view->columns_count; i++) {
            Str sql = view_column_default(b, t, i);

            if (t->positions[i] != at || sql.len == 0)
                continue;
            if (column.generated == GENERATED_STORED ||
                column.generated == GENERATED_ALWAYS_IDENTITY)
                return bind_generated_always(b, &column);
            column.default_sql = sql;
            return bind_default(b, &column, out);
        }
    }
    bool keeps_calls = b->keeps_calls;
    b->keeps_calls |= copied_needs_confining(b->env, table);
    Status st = bind_default(b, &column, out);
    b->keeps_calls = keeps_calls;
    return st == OK ? copied_confine(b->ctx, b->env, table, *out) : st;
}

Status bind_view_column(Binder *b, const ViewTarget *t, Str name, int32_t location, uint32_t *out)
{
    uint32_t at = 0;

    while (at < t->view->columns_count && !str_equal(t->view->columns[at].name, name))
        at++;
    if (at == t->view->columns_count)
        return bind_at(b, location,
                       error_raise(b->ctx, E_UNDEFINED_COLUMN,
                                   "column \"%.*s\" of relation \"%.*s\" does not exist",
                                   STR_ARGS(name), STR_ARGS(t->view->object.name)));
    *out = t->positions[at];
    if (*out != UINT32_MAX)
        return OK;
    Status st =
        error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED, "cannot %s column \"%.*s\" of view \"%.*s\"",
                    t->verb, STR_ARGS(name), STR_ARGS(t->view->object.name));
    error_detail(b->ctx, "View columns that are not columns of their base relation are not "
                         "updatable.");
    return st;
}

// --- which changes a view accepts --------------------------------------------------------------

enum { ALL_CHANGES = TRIGGER_INSERT | TRIGGER_UPDATE | TRIGGER_DELETE };

static uint32_t changes_of_triggers(Binder *b, const View *view)
{
    ClassObjects all = catalog_parts(b->env->catalog, b->scope, OBJECT_TRIGGER, view->object.oid);
    uint32_t changes = 0;

    for (uint32_t i = 0; i < all.count; i++) {
        uint32_t type = ((const Trigger *)all.data[i])->type;

        changes |= type & TRIGGER_INSTEAD ? type & ALL_CHANGES : 0;
    }
    return changes;
}

/* Maps the view's columns to those of the table or view that it reads, and goes no deeper. */
static bool map_one_level(Binder *b, ViewTarget *t)
{
    const SystemView *system;
    ViewPlace place;

    if (read_simple_query(b, t) != OK)
        return false;
    bind_enter_view(b, t->view, &place);
    Status st = bind_find_relation(b, &t->from->name, -1, &t->relation, &system);

    bind_leave_view(b, &place);
    if (st != OK || system)
        return false;
    if (t->relation->kind == OBJECT_VIEW) {
        const View *inner = (const View *)t->relation;
        Table *shape = scope_new(b->scope, Table);

        *shape = (Table){.object = inner->object,
                         .columns = inner->columns,
                         .columns_count = inner->columns_count};
        t->table = shape;
    } else if (t->relation->kind == OBJECT_TABLE && !((const Table *)t->relation)->definition) {
        t->table = (const Table *)t->relation;
    }
    return t->table && find_positions(b, t) == OK;
}

uint32_t bind_view_changes(Binder *b, const View *view, const bool *columns, bool with_triggers)
{
    ViewTarget t = {.view = view, .verb = "update"};
    uint32_t of_triggers = with_triggers ? changes_of_triggers(b, view) : 0;
    uint32_t automatic = TRIGGER_DELETE;

    if (foreign_table_is_writable(b->env->catalog, &view->object))
        return ALL_CHANGES;
    if (!map_one_level(b, &t))
        return of_triggers;
    bool *below = scope_new_array(b->scope, bool, t.table->columns_count + 1);

    for (uint32_t i = 0; i < view->columns_count; i++) {
        if (t.positions[i] != UINT32_MAX && (columns == NULL || columns[i])) {
            below[t.positions[i]] = true;
            automatic = ALL_CHANGES;
        }
    }
    if (t.relation->kind == OBJECT_VIEW)
        automatic &= bind_view_changes(b, (const View *)t.relation, below, with_triggers);
    return of_triggers | automatic;
}

// --- privileges --------------------------------------------------------------------------------

static bool needs_select(const Binder *b, Oid relation)
{
    for (uint32_t i = 0; i < b->accesses.count; i++) {
        if (b->accesses.data[i].relation == relation && b->accesses.data[i].privileges & ACL_SELECT)
            return true;
    }
    return false;
}

/* Reading the view takes the columns that its query uses, and all that a view below it computes. */
static void need_source_columns(Binder *b, const ViewTarget *t)
{
    const Column *columns = t->inner ? t->inner->view->columns : t->table->columns;
    uint32_t count = t->inner ? t->inner->view->columns_count : t->table->columns_count;

    bind_need_any_column(b, t->relation->oid, ACL_SELECT);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = t->inner ? t->inner->positions[i] : i;

        if (at == UINT32_MAX || t->is_read[at])
            array_push(b->scope, &b->accesses,
                       (Access){t->relation->oid, b->role, ACL_SELECT, (int)columns[i].id + 1});
    }
}

static bool is_listed(const AstList *columns, Str name)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        if (ast_is(columns->items[i], AST_TARGET) &&
            str_equal(((const AstTarget *)columns->items[i])->name, name))
            return true;
    }
    return false;
}

/* The view's listed columns under their names in the relation that it reads. */
static AstList inner_columns(Binder *b, const ViewTarget *t, const AstList *columns)
{
    AstList inner = {scope_new_array(b->scope, AstNode *, t->view->columns_count), 0};

    for (uint32_t i = 0; i < t->view->columns_count; i++) {
        uint32_t at = 0;

        if (t->positions[i] == UINT32_MAX || !is_listed(columns, t->view->columns[i].name))
            continue;
        while (t->inner && t->inner->positions[at] != t->positions[i])
            at++;
        AstTarget *target = ast_new(b->scope, AST_TARGET, AstTarget, -1);

        target->name =
            t->inner ? t->inner->view->columns[at].name : t->table->columns[t->positions[i]].name;
        inner.items[inner.count++] = &target->node;
    }
    return inner;
}

void bind_view_privileges(Binder *b, const ViewTarget *t, const AstList *columns)
{
    Oid role = b->role;
    AstList written = columns ? *columns : (AstList){0};

    for (; t; t = t->inner) {
        b->role = t->role;
        if (needs_select(b, t->view->object.oid))
            need_source_columns(b, t);
        written = inner_columns(b, t, &written);
        bind_need_targets(b, t->relation, &written, privilege_of(t->verb));
    }
    b->role = role;
}

// --- conditions --------------------------------------------------------------------------------

/* Innermost views first. CASCADED holds for all views below. */
static bool is_checked(const ViewTarget *t, const View *view)
{
    bool cascaded = false;

    for (; t; t = t->inner) {
        cascaded |= t->view->check_option == VIEW_CHECK_CASCADED;
        if (t->view == view)
            return cascaded || view->check_option == VIEW_CHECK_LOCAL;
    }
    return false;
}

static Status add_view_checks(Binder *b, const ViewTarget *t, Oid child, ModifyPlan *modify)
{
    Status st = OK;
    Level *level = scope_new(b->scope, Level);
    ViewConditions where = {0};
    CheckList checks = {0};
    RangeItem *item;

    level_init(level, NULL);
    RangeItem *base = bind_row_item(b, level, t->table, STR(""), modify->new_columns);

    base->tableoid = bind_child_tableoid(b, child);
    TRY(bind_view_columns(b, t, level, base, t->view->object.name, &where, &item));
    for (uint32_t i = 0; i < modify->checks_count; i++)
        array_push(b->scope, &checks, modify->checks[i]);
    for (uint32_t i = 0; i < where.count; i++) {
        CheckExpr check = {.name = bind_c(b, where.data[i].view->object.name),
                           .of_view = true,
                           .only_table = child,
                           .expr = where.data[i].expr};
        if (is_checked(t, where.data[i].view))
            array_push(b->scope, &checks, check);
        if (modify->conflict == NULL || !modify->conflict->do_update)
            continue;
        /* An upsert must not reach the rows that the view hides. */
        check.policy = POLICY_OLD_ROW;
        check.expr = expr_copy(b->scope, check.expr);
        array_push(b->scope, &checks, check);
        modify->has_policies = true;
    }
    modify->checks = checks.data;
    modify->checks_count = checks.count;
done:
    return st;
}

Status bind_view_checks(Binder *b, const ViewTarget *t, ModifyPlan *modify)
{
    Status st = OK;
    bool reads_tableoid = false;

    for (const ViewTarget *at = t; at; at = at->inner)
        reads_tableoid |= sql_names_tableoid(at->view->query_sql);
    CheckedChildren children = bind_checked_children(b, modify, reads_tableoid);

    for (uint32_t i = 0; i < children.count; i++)
        TRY(add_view_checks(b, t, children.data[i], modify));
done:
    return st;
}

Status bind_view_rows(Binder *b, const ViewTarget *t, Level *level, const AstTableRef *ref,
                      Plan **plan)
{
    Status st = OK;
    ViewConditions where = {0};
    RangeItem *base = level->items.data[0];
    RangeItem *item;

    base->rel_visible = base->cols_visible = false;
    TRY(bind_view_columns(b, t, level, base, t->view->object.name, &where, &item));
    item->schema = catalog_by_oid(b->env->catalog, t->view->object.schema)->name;
    TRY(bind_apply_alias(b, item, ref->alias, ref->node.location));
    bool has_barrier = false;
    for (const ViewTarget *at = t; at; at = at->inner)
        has_barrier |= property_is_true(&at->view->object, PROPERTY_OPTION "security_barrier");
    for (uint32_t i = 0; plan && i < where.count; i++) {
        *plan = bind_filter(b, *plan, where.data[i].expr);
        if (has_barrier)
            *plan = plan_barrier(b->scope, *plan);
    }
done:
    return st;
}
