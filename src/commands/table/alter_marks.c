// SPDX-License-Identifier: Apache-2.0
//
// Steps of ALTER TABLE that change only the catalog: a column's generation and tuning, a foreign
// key's timing, CLUSTER ON and REPLICA IDENTITY.
#include "catalog/property/property.h"
#include "commands/options.h"
#include "commands/table/alter_int.h"
#include "commands/table/column_tuning.h"
#include "commands/table/foreign_key.h"

#include <ctype.h>
#include <stdlib.h>

#define STATISTICS_MAX 10000

Status alter_drop_expression(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, alter_table_now(d, table), command->name, &at));
    ddl_draft_from(d, alter_table_now(d, table), &draft);
    Column *column = &draft.columns.data[at];
    if (column->generated != GENERATED_STORED) {
        const char *message = scope_printf(
            d->scope, "column \"%.*s\" of relation \"%.*s\" is not a stored generated column",
            STR_ARGS(column->name), STR_ARGS(draft.table.object.name));
        if (!command->if_exists)
            FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "%s", message);
        ddl_notice(d, "00000", "%s, skipping", message);
        return OK;
    }
    column->generated = GENERATED_NONE;
    column->is_virtual = false;
    column->default_sql = (Str){0};
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

Status alter_constraint_timing(Ddl *d, Oid table, const AstConstraint *ast)
{
    const Table *now = alter_table_now(d, table);
    const ForeignKey *found = ddl_find_foreign_key(now, ast->name);
    bool exists = false;

    if (found) {
        ForeignKey key = *found;
        if (ast->alters_timing) {
            key.deferrable = ast->deferrable;
            key.initially_deferred = ast->initially_deferred;
        }
        if (ast->alters_enforcement && key.not_enforced != ast->not_enforced) {
            Status st = ddl_lock(d, key.references, TABLE_SHARE_ROW_EXCLUSIVE);
            if (st != OK)
                return st;
            key.not_enforced = key.not_valid = ast->not_enforced;
        }
        return ddl_put_foreign_key(d, table, &key);
    }
    for (uint32_t i = 0; i < now->checks_count; i++)
        exists |= str_equal(now->checks[i].name, ast->name);
    for (uint32_t i = 0; i < now->indexes_count; i++)
        exists |= now->indexes[i]->constraint && str_equal(now->indexes[i]->object.name, ast->name);
    return error_raise(d->ctx, exists ? E_WRONG_OBJECT_TYPE : E_UNDEFINED_OBJECT,
                       "constraint \"%.*s\" of relation \"%.*s\" %s", STR_ARGS(ast->name),
                       STR_ARGS(now->object.name),
                       exists ? "is not a foreign key constraint" : "does not exist");
}

static Status put_property(Ddl *d, Oid oid, Property property)
{
    const Object *object = catalog_by_oid(d->catalog, oid);
    Object head = *object;

    property_set(d->scope, &head, "", property);
    return str_equal(head.properties, object->properties) ? OK : ddl_put_head(d, object, &head);
}

Status column_tuning_set(Ddl *d, const Column *column, const AstAlterCommand *command,
                         Object *relation)
{
    Status st = OK;
    Property property;

    if (command->kind == AST_ALTER_SET_STATISTICS) {
        if (command->number < -1)
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "statistics target %d is too low",
                 command->number);
        property = (Property){"attstattarget",
                              scope_printf(d->scope, "%d", MIN(command->number, STATISTICS_MAX))};
    } else {
        bool is_storage = command->kind == AST_ALTER_SET_STORAGE;
        TRY((is_storage ? options_check_storage : options_check_compression)(d->ctx,
                                                                             command->value));
        int letter = str_equal_nocase(command->value, STR("extended"))
                         ? 'x'
                         : tolower((unsigned char)command->value.ptr[0]);
        bool is_default = letter == 'd' || type_info(column->type.oid)->length > 0;
        property = (Property){is_storage ? "attstorage" : "attcompression",
                              is_default ? NULL : scope_printf(d->scope, "%c", letter)};
    }
    property.name = scope_printf(d->scope, PROPERTY_COLUMN, column->id, property.name);
    property_set(d->scope, relation, "", property);
done:
    return st;
}

void column_note_dimensions(Ddl *d, uint32_t column_id, const AstTypeName *type, Object *relation)
{
    const char *name = scope_printf(d->scope, PROPERTY_COLUMN, column_id, "attndims");

    if (type->bounds.count > 1)
        property_set(d->scope, relation, "",
                     (Property){name, scope_printf(d->scope, "%u", type->bounds.count)});
    else if (property_get(relation, name))
        property_set(d->scope, relation, "", (Property){name, NULL});
}

/* An index's column is named by its number, and must be an expression. */
static Status find_index_column(Ddl *d, const Index *index, const AstAlterCommand *command,
                                Column *out)
{
    const char *name = index->object.name.ptr;

    if (command->name.ptr)
        return ddl_unsupported(d, -1, "naming the column of an index is", "Give its number.");
    out->id = (uint32_t)strtoul(command->value.ptr, NULL, 10) - 1;
    if (out->id >= index->columns_count + index->included_count)
        return error_raise(d->ctx, E_UNDEFINED_COLUMN,
                           "column number %u of relation \"%s\" does not exist", out->id + 1, name);
    if (out->id >= index->columns_count || index->columns[out->id].column != UINT32_MAX)
        return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cannot alter statistics on a non-expression column of index \"%s\"",
                           name);
    return OK;
}

Status alter_column_tuning(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Object *object = catalog_by_oid(d->catalog, table);
    Object head = *object;
    Column column = {0};
    uint32_t at;

    if (object->kind == OBJECT_INDEX) {
        TRY(find_index_column(d, (const Index *)object, command, &column));
    } else {
        TRY(ddl_table_column(d, (const Table *)object, command->name, &at));
        column = ((const Table *)object)->columns[at];
    }
    TRY(column_tuning_set(d, &column, command, &head));
    if (!str_equal(head.properties, object->properties))
        TRY(ddl_put_head(d, object, &head));
done:
    return st;
}

static Status check_marked_index(Ddl *d, const Table *table, const AstAlterCommand *command)
{
    Status st = OK;
    const Object *object = catalog_relation(d->catalog, table->object.schema, command->name);
    const Index *index = (const Index *)object;

    if (object && (object->kind != OBJECT_INDEX || index->table != table->object.oid))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is not an index for table \"%s\"",
             object->name.ptr, table->object.name.ptr);
    if (object == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "index \"%.*s\" for table \"%.*s\" does not exist",
             STR_ARGS(command->name), STR_ARGS(table->object.name));
    if (index->predicate_sql.len)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot use partial index \"%.*s\"",
             STR_ARGS(command->name));
    for (uint32_t i = 0; command->kind == AST_ALTER_REPLICA_IDENTITY && i < index->columns_count;
         i++) {
        bool not_null = false;
        for (uint32_t c = 0; c < table->columns_count; c++)
            not_null |=
                table->columns[c].id == index->columns[i].column && table->columns[c].not_null;
        if (index->deferrable || (index->unique && index->columns[i].column == UINT32_MAX))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "cannot use %s index \"%.*s\" as replica identity",
                 index->deferrable ? "non-immediate" : "expression", STR_ARGS(command->name));
        if (!(index->unique || (index->is_temporal && !index->deferrable)) || !not_null)
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
                 "a replica identity needs a unique index on NOT NULL columns, unlike \"%.*s\"",
                 STR_ARGS(command->name));
    }
done:
    return st;
}

Status alter_mark_index(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *before = alter_table_now(d, table);
    bool is_identity = command->kind == AST_ALTER_REPLICA_IDENTITY;
    const char *mark = is_identity ? PROPERTY_REPLICA_IDENTITY : PROPERTY_CLUSTER_ON;

    if (command->name.ptr)
        TRY(check_marked_index(d, before, command));
    for (uint32_t i = 0; i < before->indexes_count; i++) {
        const Object *index = &before->indexes[i]->object;
        TRY(put_property(d, index->oid,
                         (Property){mark, str_equal(index->name, command->name) ? "true" : NULL}));
    }
    if (is_identity)
        TRY(put_property(d, table,
                         (Property){mark, scope_printf(d->scope, "%c", command->number)}));
done:
    return st;
}
