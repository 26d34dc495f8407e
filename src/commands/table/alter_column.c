// SPDX-License-Identifier: Apache-2.0
//
// ALTER TABLE: columns come and go, their defaults, NOT NULL, identity. A new column's default is
// worked out once and stands in the schema for the rows that are there; only a volatile one (serial
// too) or a generation expression has the table rewritten. One thread.
#include "commands/table/alter_int.h"
#include "commands/table/column_tuning.h"
#include "commands/table/foreign_key.h"
#include "commands/table/sharding.h"

#include "catalog/statistics.h"
#include "catalog/types/system_column.h"
#include "commands/constraint/not_null_ddl.h"
#include "commands/table/sharding.h"
#include "commands/types/attribute_users.h"
#include "types/cast.h"

// --- what reads a column ------------------------------------------------------------------------

Status alter_expr_reads(Ddl *d, const Table *table, Str sql, SqlType type, uint32_t column_id,
                        bool *out)
{
    Status st = OK;
    PositionList columns = {0};
    Expr *bound;

    *out = false;
    if (sql.len == 0)
        return OK;
    TRY(ddl_bind_stored(d, table, sql, type, &bound));
    ddl_expr_named_columns(d, bound, &columns);
    for (uint32_t i = 0; i < columns.count; i++)
        *out = *out || table->columns[columns.data[i]].id == column_id;
done:
    return st;
}

Status alter_index_reads(Ddl *d, const Table *table, const Index *index, uint32_t column_id,
                         bool *out)
{
    Status st = OK;

    *out = false;
    for (uint32_t i = 0; i < index->included_count; i++)
        *out |= index->included[i] == column_id;
    for (uint32_t i = 0; i < index->columns_count && !*out; i++) {
        const IndexColumn *column = &index->columns[i];
        if (column->column != UINT32_MAX)
            *out = column->column == column_id;
        else
            TRY(alter_expr_reads(d, table, column->expr_sql, sql_type(OID_INVALID), column_id,
                                 out));
    }
    if (!*out)
        TRY(alter_expr_reads(d, table, index->predicate_sql, sql_type(OID_BOOL), column_id, out));
done:
    return st;
}

void alter_forget_statistics(Ddl *d, TableDraft *draft, uint32_t column_id)
{
    const TableStatistics *old = draft->table.statistics;

    if (old == NULL)
        return;
    TableStatistics *copy = scope_new(d->scope, TableStatistics);
    copy->rows = old->rows;
    copy->columns = scope_new_array(d->scope, ColumnStatistics, old->columns_count + 1);
    for (uint32_t i = 0; i < old->columns_count; i++) {
        if (old->columns[i].column_id != column_id)
            copy->columns[copy->columns_count++] = old->columns[i];
    }
    draft->table.statistics = copy;
}

// --- ADD COLUMN ---------------------------------------------------------------------------------

/* The default's text; an identity column's is its sequence. */
static Str value_sql(Ddl *d, const Column *column)
{
    if (column_is_identity(column))
        return ddl_nextval_sql(d, column->sequence);
    return catalog_column_default(d->catalog, column);
}

/* One value for all rows that are there, unless each needs its own. */
static Status existing_value(Ddl *d, TableChange *change, Column *column)
{
    Status st = OK;
    Str sql = value_sql(d, column);
    Vector v;
    Expr *bound;

    change->rewrites |= column->generated == GENERATED_STORED;
    if (sql.len == 0 || column->generated == GENERATED_STORED)
        return OK;
    TRY(ddl_bind_stored(d, NULL, sql, column->type, &bound));
    /* A stable function could read a table that awaits its rewrite. */
    if (expr_is_volatile(bound) || (!expr_is_immutable(bound) && alter_any_rewrite(d))) {
        array_push(d->scope, &change->conversions,
                   (Conversion){.column_id = column->id, .value = bound});
        change->rewrites = true;
        return OK;
    }
    TRY(exec_eval(d->ctx, d->scope, bound, &d->env->exec, NULL, &v));
    Datum value = datum_from_vector(&v, 0);
    if (value.is_null) {
        column->missing = datum_null(column->type);
        return OK;
    }
    if (!type_equal(v.type, column->type))
        TRY(cast_datum(d->ctx, d->scope, &value, column->type, false, d->env->exec.io, &value));
    column->missing = datum_copy(d->scope, &value);
    column->missing.type = column->type;
done:
    return st;
}

Status alter_add_column(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const AstColumnDef *ast = command->column;
    const Table *from = alter_table_now(d, table);
    Column column = {.name = ast->name};
    ColumnParts parts = {0};
    TableDraft draft;

    if (ddl_column_at(from->columns, from->columns_count, ast->name) != UINT32_MAX) {
        const char *text =
            scope_printf(d->scope, "column \"%.*s\" of relation \"%.*s\" already exists",
                         STR_ARGS(ast->name), STR_ARGS(from->object.name));
        if (!command->if_exists)
            FAIL(d->ctx, E_DUPLICATE_COLUMN, "%s", text);
        ddl_notice(d, "42701", "%s, skipping", text);
        return OK;
    }
    TRY(ddl_column_type(d, ast, &column, &parts.serial));
    TRY(ddl_column_parts(d, from->object.name, ast, &parts));
    AttributeChange change = attribute_change(ATTRIBUTE_ADD, &from->object, from->columns_count);

    change.added = column.type.oid;
    TRY(attribute_update_users(d, &change));
    ddl_draft_from(d, alter_table_now(d, table), &draft);
    TRY(ddl_draft_add_column(d, &draft, &column, -1));
    column_note_dimensions(d, array_last(&draft.columns).id, ast->type, &draft.table.object);
    TRY(ddl_column_finish(d, &from->object, &parts, &array_last(&draft.columns)));
    if (parts.named_not_null)
        TRY(ddl_add_not_null(d, &draft, draft.columns.count - 1, parts.named_not_null));
    if (parts.computed)
        TRY(ddl_store_generated(d, &draft, draft.columns.count - 1, parts.computed));
    TRY(existing_value(d, alter_change(d, table), &array_last(&draft.columns)));
    TRY(alter_put(d, &draft, true));
done:
    return st;
}

// --- DROP COLUMN --------------------------------------------------------------------------------

/* The table's foreign keys over the column go with it. */
static Status drop_foreign_keys(Ddl *d, Oid table, uint32_t column_id)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);

    for (uint32_t i = 0; i < from->foreign_keys_count; i++) {
        const ForeignKey *key = &from->foreign_keys[i];
        bool uses = false;
        for (uint32_t k = 0; k < key->columns_count; k++)
            uses = uses || key->columns[k] == column_id;
        if (uses)
            TRY(ddl_drop_foreign_key(d, table, key->oid));
    }
done:
    return st;
}

/* Fails without CASCADE. `dependent` describes something of the table that goes with the column. */
static Status cascade_to(Ddl *d, const Table *table, const AstAlterCommand *command,
                         const char *dependent)
{
    if (command->cascade) {
        ddl_notice(d, "00000", "drop cascades to %s", dependent);
        return OK;
    }
    error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                "cannot drop column %.*s of table %.*s because other objects depend on it",
                STR_ARGS(command->name), STR_ARGS(table->object.name));
    error_detail(d->ctx, "%s depends on column %.*s of table %.*s", dependent,
                 STR_ARGS(command->name), STR_ARGS(table->object.name));
    error_hint(d->ctx, "Use DROP ... CASCADE to drop the dependent objects too.");
    return E_DEPENDENT_OBJECTS;
}

/* Whether it is a key or an included column, and not only a part of an expression. */
static bool index_has_column(const Index *index, uint32_t column_id)
{
    bool found = false;

    for (uint32_t i = 0; i < index->columns_count; i++)
        found |= index->columns[i].column == column_id;
    for (uint32_t i = 0; i < index->included_count; i++)
        found |= index->included[i] == column_id;
    return found;
}

/* Indexes and CHECKs that read the column go with it. A constraint that has the column only in an
   expression or in its predicate needs CASCADE. */
static Status drop_readers(Ddl *d, Oid table, uint32_t column_id, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    bool reads;

    for (uint32_t i = 0; i < from->indexes_count; i++) {
        TRY(alter_index_reads(d, from, from->indexes[i], column_id, &reads));
        if (reads && from->indexes[i]->constraint && !index_has_column(from->indexes[i], column_id))
            TRY(cascade_to(d, from, command,
                           scope_printf(d->scope, "constraint %s on table %s",
                                        from->indexes[i]->object.name.ptr, from->object.name.ptr)));
        if (reads &&
            (from->indexes[i]->clustered || (from->indexes[i]->primary && from->key_columns_count)))
            TRY(alter_drop_clustering(d, table, from->indexes[i]));
        else if (reads)
            TRY(ddl_remove(d, catalog_by_oid(d->catalog, from->indexes[i]->object.oid)));
    }
    from = alter_table_now(d, table);
    ddl_draft_from(d, from, &draft);
    draft.checks.count = 0;
    for (uint32_t i = 0; i < from->checks_count; i++) {
        TRY(alter_expr_reads(d, from, from->checks[i].expr_sql, sql_type(OID_BOOL), column_id,
                             &reads));
        if (!reads)
            draft.checks.data[draft.checks.count++] = from->checks[i];
    }
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

/* Generated columns that are computed from the column go with it, if CASCADE is said. */
static Status drop_computed(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    Str name = command->name;
    uint32_t at = ddl_column_at(from->columns, from->columns_count, name);
    AstAlterCommand also = *command;
    uint32_t user;

    TRY(ddl_generated_from(d, from, at, &user));
    while (user != UINT32_MAX) {
        also.name = from->columns[user].name;
        TRY(cascade_to(d, from, command,
                       scope_printf(d->scope, "column %.*s of table %.*s", STR_ARGS(also.name),
                                    STR_ARGS(from->object.name))));
        TRY(alter_drop_column(d, table, &also));
        from = alter_table_now(d, table);
        at = ddl_column_at(from->columns, from->columns_count, name);
        TRY(ddl_generated_from(d, from, at, &user));
    }
done:
    return st;
}

Status alter_drop_column(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    uint32_t at = ddl_column_at(from->columns, from->columns_count, command->name);
    TableDraft draft;

    if (at == UINT32_MAX && command->if_exists) {
        ddl_notice(d, "00000", "column \"%.*s\" of relation \"%.*s\" does not exist, skipping",
                   STR_ARGS(command->name), STR_ARGS(from->object.name));
        return OK;
    }
    if (is_system_column(command->name))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot drop system column \"%.*s\"",
             STR_ARGS(command->name));
    TRY(ddl_table_column(d, from, command->name, &at));
    uint32_t column_id = from->columns[at].id;
    TRY(drop_computed(d, table, command));
    from = alter_table_now(d, table);
    at = ddl_column_by_id(from, column_id);
    TRY(ddl_drop_column_users(d, from, column_id, command->cascade));
    TRY(drop_foreign_keys(d, table, column_id));
    TRY(drop_readers(d, table, column_id, command));
    at = ddl_column_by_id(alter_table_now(d, table), column_id);
    AttributeChange change = attribute_change(ATTRIBUTE_DROP, &from->object, at);

    TRY(attribute_update_users(d, &change));
    ddl_draft_from(d, alter_table_now(d, table), &draft);
    memmove(&draft.columns.data[at], &draft.columns.data[at + 1],
            (draft.columns.count - at - 1) * sizeof *draft.columns.data);
    draft.columns.count--;
    alter_forget_statistics(d, &draft, column_id);
    if (sharding_drop_column(d, &draft, column_id))
        alter_change(d, table)->rewrites = true;
    TRY(alter_put(d, &draft, true));
done:
    return st;
}

// --- DEFAULT, NOT NULL --------------------------------------------------------------------------

static Status is_identity(Ddl *d, const Table *table, const Column *column)
{
    return error_raise(d->ctx, E_SYNTAX,
                       "column \"%.*s\" of relation \"%.*s\" is an identity column",
                       STR_ARGS(column->name), STR_ARGS(table->object.name));
}

static Status is_generated(Ddl *d, const Table *table, const Column *column)
{
    return error_raise(d->ctx, E_SYNTAX,
                       "column \"%.*s\" of relation \"%.*s\" is a generated column",
                       STR_ARGS(column->name), STR_ARGS(table->object.name));
}

Status alter_put_view_default(Ddl *d, Oid oid, uint32_t column_id, Str sql)
{
    View view = *(const View *)catalog_by_oid(d->catalog, oid);
    Column *columns = scope_new_array(d->scope, Column, view.columns_count + 1);

    for (uint32_t i = 0; i < view.columns_count; i++) {
        columns[i] = view.columns[i];
        if (columns[i].id == column_id)
            columns[i].default_sql = sql;
    }
    view.columns = columns;
    return catalog_put(d->ctx, d->catalog, &view.object);
}

static Status set_view_default(Ddl *d, const View *view, const AstAlterCommand *command)
{
    Status st = OK;
    uint32_t at = ddl_column_at(view->columns, view->columns_count, command->name);
    Str sql = {0};

    if (at == UINT32_MAX)
        FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%.*s\" does not exist",
             STR_ARGS(command->name), STR_ARGS(view->object.name));
    if (command->expr)
        TRY(ddl_store_default(d, &view->columns[at], command->expr, &sql));
    TRY(alter_put_view_default(d, view->object.oid, view->columns[at].id, sql));
done:
    return st;
}

Status alter_set_default(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Object *object = catalog_by_oid(d->catalog, table);

    if (object->kind == OBJECT_VIEW)
        return set_view_default(d, (const View *)object, command);
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, from, command->name, &at));
    if (from->columns[at].generated == GENERATED_STORED)
        return is_generated(d, from, &from->columns[at]);
    if (column_is_identity(&from->columns[at])) {
        st = is_identity(d, from, &from->columns[at]);
        if (command->expr == NULL)
            error_hint(d->ctx, "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.");
        return st;
    }
    ddl_draft_from(d, from, &draft);
    Column *column = &draft.columns.data[at];
    column->default_sql = (Str){0};
    if (command->expr)
        TRY(ddl_store_default(d, column, command->expr, &column->default_sql));
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

Status alter_set_not_null(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, from, command->name, &at));
    /* A partition keeps the constraint that it has, under any name. */
    if (from->columns[at].not_null && (command->constraint == NULL || command->if_exists))
        return OK;
    ddl_draft_from(d, from, &draft);
    TRY(ddl_add_not_null(d, &draft, at, command->constraint));
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

Status alter_drop_not_null(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, from, command->name, &at));
    if (column_is_identity(&from->columns[at]))
        return is_identity(d, from, &from->columns[at]);
    ddl_draft_from(d, from, &draft);
    const Index *primary = table_primary_key(from);
    for (uint32_t i = 0; primary && i < primary->columns_count; i++) {
        if (primary->columns[i].column == from->columns[at].id)
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" is in a primary key",
                 STR_ARGS(command->name));
    }
    ddl_remove_not_null(&draft, at);
    not_null_mark_own(d->scope, &draft.table.object, &from->columns[at], false);
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

// --- identity -----------------------------------------------------------------------------------

static Status add_identity(Ddl *d, const Table *table, Column *column,
                           const AstConstraint *constraint)
{
    Status st = OK;
    const char *problem = !column->not_null ? "must be declared NOT NULL before identity can be "
                                              "added"
                          : column_is_identity(column) ? "is already an identity column"
                          : column->default_sql.len    ? "already has a default value"
                                                       : NULL;
    ColumnParts parts = {.identity = constraint, .not_null = true};
    Datum missing = column->missing;

    if (column->type.oid != OID_INT2 && column->type.oid != OID_INT4 &&
        column->type.oid != OID_INT8)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE,
             "identity column type must be smallint, integer, or bigint");
    if (problem)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "column \"%.*s\" of relation \"%.*s\" %s",
             STR_ARGS(column->name), STR_ARGS(table->object.name), problem);
    TRY(ddl_column_finish(d, &table->object, &parts, column));
    column->missing = missing;
done:
    return st;
}

/* SET GENERATED, and options of the sequence (written SET START 5 …). */
static Status set_identity(Ddl *d, Column *column, const AstList *options)
{
    Status st = OK;
    const AstOption *generated = ast_option_find(options, "generated");
    AstList rest = {scope_new_array(d->scope, AstNode *, options->count + 1), 0};
    int64_t word;

    for (uint32_t i = 0; i < options->count; i++) {
        if (generated == NULL || options->items[i] != &generated->node)
            rest.items[rest.count++] = options->items[i];
    }
    if (generated) {
        TRY(ast_option_int64(d->ctx, generated, &word));
        column->generated = word == 'a' ? GENERATED_ALWAYS_IDENTITY : GENERATED_BY_DEFAULT_IDENTITY;
    }
    if (rest.count) {
        TRY(ddl_lock_sequence(d, column->sequence));
        Sequence sequence = *(const Sequence *)catalog_by_oid(d->catalog, column->sequence);
        TRY(ddl_sequence_options(d, &sequence, &rest, false));
        TRY(catalog_put(d->ctx, d->catalog, &sequence.object));
    }
done:
    return st;
}

static Status drop_identity(Ddl *d, Column *column)
{
    Status st = OK;

    TRY(ddl_remove(d, catalog_by_oid(d->catalog, column->sequence)));
    column->generated = GENERATED_NONE;
    column->sequence = 0;
done:
    return st;
}

Status alter_identity(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, from, command->name, &at));
    ddl_draft_from(d, from, &draft);
    Column *column = &draft.columns.data[at];
    if (command->kind == AST_ALTER_ADD_IDENTITY) {
        TRY(add_identity(d, from, column, command->constraint));
    } else if (!column_is_identity(column)) {
        const char *text =
            scope_printf(d->scope, "column \"%.*s\" of relation \"%.*s\" is not an identity column",
                         STR_ARGS(command->name), STR_ARGS(from->object.name));
        if (!command->if_exists)
            FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "%s", text);
        ddl_notice(d, "00000", "%s, skipping", text);
        return OK;
    } else if (command->kind == AST_ALTER_SET_IDENTITY) {
        TRY(set_identity(d, column, &command->options));
    } else {
        TRY(drop_identity(d, column));
    }
    TRY(alter_put(d, &draft, false));
done:
    return st;
}
