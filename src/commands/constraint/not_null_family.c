// SPDX-License-Identifier: Apache-2.0
//
// Which NOT NULL constraints of a child or partition are its own. One that no parent has is, and
// needs no mark; it gets one before a parent can gain the same. See not_null_family.h.
#include "commands/constraint/not_null_family.h"

#include "base/map.h"
#include "catalog/constraint/not_null.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/table/alter_int.h"
#include "commands/table/sharding.h"

static bool has_not_null(const Table *table, const Column *column)
{
    return column && (column->not_null || not_null_pending(table, column));
}

bool ddl_inherits_not_null(Ddl *d, Oid table, Str column)
{
    Tables parents = inheritance_parents(d->catalog, d->scope, table);
    const Table *whole = catalog_partition_parent(d->catalog, d->scope, table);

    if (whole)
        array_push(d->scope, &parents, whole);
    for (uint32_t i = 0; i < parents.count; i++) {
        if (has_not_null(parents.data[i], table_column_named(parents.data[i], column)))
            return true;
    }
    return false;
}

static Status mark_own(Ddl *d, Oid oid, Str name)
{
    const Table *table = alter_table_now(d, oid);
    const Column *column = table_column_named(table, name);
    TableDraft draft;

    if (!has_not_null(table, column) || not_null_is_marked_own(d->scope, table, column))
        return OK;
    ddl_draft_from(d, table, &draft);
    not_null_mark_own(d->scope, &draft.table.object, column, true);
    return alter_put(d, &draft, false);
}

Status ddl_note_own_not_nulls(Ddl *d, Oid table)
{
    Status st = OK;
    const Table *now = alter_table_now(d, table);

    for (uint32_t i = 0; i < now->columns_count; i++) {
        const Column *column = &now->columns[i];

        if (has_not_null(now, column) && !ddl_inherits_not_null(d, table, column->name))
            TRY(mark_own(d, table, column->name));
    }
done:
    return st;
}

/* The columns that the command makes NOT NULL. */
static AstNames declared_columns(const AstAlterCommand *command)
{
    if (command->kind == AST_ALTER_SET_NOT_NULL)
        return (AstNames){(Str *)&command->name, 1};
    if (command->kind == AST_ALTER_ADD_CONSTRAINT &&
        (command->constraint->kind == AST_CONSTR_NOT_NULL ||
         command->constraint->kind == AST_CONSTR_PRIMARY_KEY))
        return command->constraint->columns;
    return (AstNames){0};
}

/* The table's children or partitions. */
static Status open_heirs(Ddl *d, Oid table, OidList *out)
{
    return catalog_partition_key(d->catalog, d->scope, table)
               ? ddl_open_partitions(d, table, TABLE_ACCESS_EXCLUSIVE, out)
               : ddl_open_children(d, table, TABLE_ACCESS_EXCLUSIVE, out);
}

/* Version 18 takes a parent's NOT NULL for its children's too, so its dump would refuse their rows.
 */
static Status check_children_have(Ddl *d, Oid table, Str name)
{
    const Table *parent = alter_table_now(d, table);
    const Column *column = table_column_named(parent, name);
    Tables children = inheritance_children(d->catalog, d->scope, table);

    for (uint32_t i = 0; column && !has_not_null(parent, column) && i < children.count; i++) {
        if (!has_not_null(children.data[i], table_column_named(children.data[i], name)))
            return error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                               "constraint must be added to child tables too");
    }
    return OK;
}

Status ddl_prepare_not_null(Ddl *d, Oid table, const AstAlterCommand *command, bool only)
{
    Status st = OK;
    AstNames columns = declared_columns(command);
    bool is_key = command->kind == AST_ALTER_ADD_CONSTRAINT &&
                  command->constraint->kind == AST_CONSTR_PRIMARY_KEY;
    OidList below = {0};
    bool follows_18 = catalog_is_postgres_18(d->catalog) ||
                      (command->kind == AST_ALTER_ADD_CONSTRAINT && !is_key);

    for (uint32_t i = 0; i < columns.count; i++) {
        if (only && follows_18)
            TRY(check_children_have(d, table, columns.items[i]));
        if (!is_key && ddl_inherits_not_null(d, table, columns.items[i]))
            TRY(mark_own(d, table, columns.items[i]));
    }
    if (columns.count == 0 || only)
        return OK;
    U64Map *seen = u64map_new(d->scope);
    TRY(open_heirs(d, table, &below));
    for (uint32_t i = 0; i < below.count; i++) {
        OidList next = {0};

        TRY(ctx_check_cancel(d->ctx));
        TRY(ddl_note_own_not_nulls(d, below.data[i]));
        TRY(open_heirs(d, below.data[i], &next));
        for (uint32_t k = 0; k < next.count; k++) {
            if (u64map_get(seen, next.data[k]))
                continue;
            u64map_put(seen, next.data[k], seen);
            array_push(d->scope, &below, next.data[k]);
        }
    }
done:
    return st;
}

bool ddl_drop_spares_heirs(Ddl *d, Oid table, const AstAlterCommand *command)
{
    if (command->kind != AST_ALTER_DROP_NOT_NULL)
        return false;
    const Table *now = alter_table_now(d, table);
    const Column *column = table_column_named(now, command->name);

    return column && (catalog_is_postgres_18(d->catalog) || column->not_null_name.len ||
                      not_null_pending(now, column));
}

static bool keeps_not_null(Ddl *d, const Table *table, const Column *column)
{
    const Index *key = table_primary_key(table);

    for (uint32_t i = 0; key && i < key->columns_count; i++) {
        if (key->columns[i].column == column->id)
            return true;
    }
    return column_is_identity(column) || not_null_is_marked_own(d->scope, table, column) ||
           ddl_inherits_not_null(d, table->object.oid, column->name);
}

Status ddl_drop_not_null_below(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                               AlterAction action)
{
    Status st = OK;
    const Table *before = alter_table_now(d, table);
    OidList dropped = {0};

    TRY(action(d, table, command));
    if (only || !has_not_null(before, table_column_named(before, command->name)))
        return OK;
    array_push(d->scope, &dropped, table);
    for (uint32_t i = 0; i < dropped.count; i++) {
        OidList heirs = {0};

        TRY(ctx_check_cancel(d->ctx));
        TRY(open_heirs(d, dropped.data[i], &heirs));
        for (uint32_t k = 0; k < heirs.count; k++) {
            const Table *heir = alter_table_now(d, heirs.data[k]);
            const Column *column = table_column_named(heir, command->name);

            if (!has_not_null(heir, column) || keeps_not_null(d, heir, column))
                continue;
            TRY(action(d, heirs.data[k], command));
            array_push(d->scope, &dropped, heirs.data[k]);
        }
    }
done:
    return st;
}
