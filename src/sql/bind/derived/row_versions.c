// SPDX-License-Identifier: Apache-2.0
//
// OLD and NEW in RETURNING: the changed row before and after, as two more items that can only be
// named. They are added only if the list mentions them. See derived.h.
#include "sql/ast_walk.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/bind/view_target.h"

typedef struct Mention {
    Str name;
    bool is_found;
} Mention;

static bool find_mention(void *arg, AstNode **node)
{
    Mention *mention = arg;
    const AstColumnRef *ref = (const AstColumnRef *)*node;

    if (ref->node.kind == AST_COLUMN_REF && ref->path.count > 0)
        mention->is_found |= str_equal(ref->path.items[0], mention->name);
    return !mention->is_found;
}

static bool is_mentioned(const AstList *targets, Str name)
{
    Mention mention = {.name = name};

    for (uint32_t i = 0; i < targets->count; i++)
        ast_walk(&(AstNode *){targets->items[i]}, find_mention, &mention);
    return mention.is_found;
}

/* A routine's variable keeps its name, as in PostgreSQL 15: a trigger's NEW is the trigger's row.
 */
static bool is_variable(const Binder *b, Str name)
{
    return bind_has_variables(b) && b->env->variables->find(b->env->variables, &name, 1).used > 0;
}

static bool is_taken(const Level *level, Str name)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        if (level->items.data[i]->rel_visible && str_equal(level->items.data[i]->name, name))
            return true;
    }
    return false;
}

/* `given` is absent for the default name, which yields to any other use. */
static Status choose_name(Binder *b, const Level *level, const RowVersions *rows, Str given,
                          Str *name)
{
    Status st = OK;

    if (given.ptr &&
        (is_taken(level, given) ||
         (rows->names->after.ptr && str_equal(rows->names->before, rows->names->after))))
        FAIL(b->ctx, E_DUPLICATE_ALIAS, "table name \"%.*s\" specified more than once",
             STR_ARGS(given));
    if (given.ptr)
        *name = given;
    else if (is_taken(level, *name) || is_variable(b, *name) ||
             str_equal(rows->names->before, *name) || str_equal(rows->names->after, *name))
        *name = (Str){0};
    if (name->ptr && !is_mentioned(rows->targets, *name))
        *name = (Str){0};
done:
    return st;
}

Status bind_name_row_versions(Binder *b, const Level *level, RowVersions *rows)
{
    rows->before.name = STR("old");
    rows->after.name = STR("new");
    Status st = choose_name(b, level, rows, rows->names->before, &rows->before.name);

    return st == OK ? choose_name(b, level, rows, rows->names->after, &rows->after.name) : st;
}

static void make_optional(Binder *b, RangeColumn *column, const Expr *exists)
{
    Expr *value = column->expr;
    Expr *choice = expr_new(b->scope, EXPR_CASE, value->type, 3);

    choice->args[0] = expr_copy(b->scope, exists);
    choice->args[1] = value;
    choice->args[2] = expr_null(b->scope, value->type);
    choice->typmod_use = bind_reported_typmod(value) < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
    bind_mark_domain(choice, bind_domain_of(b, value));
    bind_mark_collation(b, choice, bind_collation_of(b, value));
    column->origin = value;
    column->expr = choice;
}

static Status add_version(Binder *b, Level *level, const RowVersions *rows, const RowVersion *row)
{
    Status st = OK;
    Level *own = scope_new(b->scope, Level);
    ColumnInfo *kept = scope_new_array(b->scope, ColumnInfo, rows->table->columns_count + 1);

    if (row->name.ptr == NULL)
        return OK;
    level_init(own, NULL);
    for (uint32_t i = 0; i < rows->table->columns_count; i++)
        kept[i] = *bind_column_info(b, row->ids[i]);
    RangeItem *base = bind_row_item(b, own, rows->table, row->name, row->ids);
    /* A partition can differ between the versions, and follows from their values. */
    if (rows->view && !catalog_partition_key(b->env->catalog, b->scope, rows->table->object.oid))
        base->tableoid = rows->tableoid;
    for (uint32_t i = 0; i < rows->table->columns_count; i++)
        bind_column_info(b, row->ids[i])->level = kept[i].level;
    if (rows->view)
        TRY(bind_view_rows(b, rows->view, own, &(AstTableRef){.node.location = -1}, NULL));
    RangeItem *item = array_last(&own->items);
    item->name = row->name;
    item->schema = (Str){0};
    item->cols_visible = false;
    item->exists = row->exists;
    if (item->table) /* without system columns */
        item->row_type = type_of_relation(item->table->object.oid);
    item->table = NULL;
    for (uint32_t i = 0; row->exists && i < item->columns_count; i++)
        make_optional(b, &item->columns[i], row->exists);
    array_push(b->scope, &level->items, item);
done:
    return st;
}

Status bind_row_versions(Binder *b, Level *level, const RowVersions *rows)
{
    Status st = add_version(b, level, rows, &rows->before);

    return st == OK ? add_version(b, level, rows, &rows->after) : st;
}
