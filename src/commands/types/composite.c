// SPDX-License-Identifier: Apache-2.0
//
// Creates and alters composite types; see composite.h. Dropping, renaming and ownership are those
// of every UserType.
#include "commands/types/composite.h"

#include "commands/acl/privilege.h"
#include "commands/type_ddl.h"
#include "commands/types/attribute_users.h"
#include "commands/types/typed_table.h"

/* Gives the type its own columns, with room for one more. */
static Column *edit_columns(Ddl *d, UserType *type)
{
    Column *columns = scope_new_array(d->scope, Column, type->columns_count + 1);

    if (type->columns_count)
        memcpy(columns, type->columns, type->columns_count * sizeof *columns);
    type->columns = columns;
    return columns;
}

static Status check_unused_name(Ddl *d, const UserType *type, Str name)
{
    if (ddl_column_at(type->columns, type->columns_count, name) == UINT32_MAX)
        return OK;
    return error_raise(d->ctx, E_DUPLICATE_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" already exists", STR_ARGS(name),
                       STR_ARGS(type->object.name));
}

static Status find_attribute(Ddl *d, const UserType *type, Str name, uint32_t *out)
{
    *out = ddl_column_at(type->columns, type->columns_count, name);
    if (*out != UINT32_MAX)
        return OK;
    return error_raise(d->ctx, E_UNDEFINED_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" does not exist", STR_ARGS(name),
                       STR_ARGS(type->object.name));
}

static Status set_type(Ddl *d, const AstColumnDef *ast, Column *column)
{
    Status st = OK;
    char serial;

    TRY(ddl_column_type(d, ast, column, &serial));
    if (serial)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "type \"%.*s\" does not exist",
             STR_ARGS(ast->type->name.name));
    column->missing = datum_null(column->type);
done:
    return st;
}

/* REQUIRES: `columns` is the type's, and has room. */
static Status add_attribute(Ddl *d, const AstColumnDef *ast, UserType *type, Column *columns)
{
    Status st = OK;
    uint32_t at = type->columns_count;

    if (at == COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "tables can have at most %d columns", COLUMNS_MAX);
    TRY(check_unused_name(d, type, ast->name));
    columns[at] = (Column){.id = at ? columns[at - 1].id + 1 : 0, .name = ast->name};
    TRY(set_type(d, ast, &columns[at]));
    type->columns_count++;
done:
    return st;
}

Status ddl_create_composite(Ddl *d, const AstCreateComposite *ast)
{
    Status st = OK;
    Column *columns = scope_new_array(d->scope, Column, ast->columns.count + 1);
    UserType type = {.columns = columns};
    Oid schema;

    TRY(ddl_creation_schema(d, &ast->name, AST_PERMANENT, &schema));
    if (catalog_find_type(d->catalog, schema, ast->name.name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "type \"%.*s\" already exists", STR_ARGS(ast->name.name));
    type.object = ddl_new_object(d, OBJECT_TYPE, schema, ast->name.name);
    type.object.oid = type_of_relation(type.object.oid);
    for (uint32_t i = 0; i < ast->columns.count; i++)
        TRY(add_attribute(d, (const AstColumnDef *)ast->columns.items[i], &type, columns));
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}

static Status open_composite(Ddl *d, const AstName *name, UserType *out)
{
    Status st = OK;
    const UserType *type;

    TRY(ddl_find_type(d, name, false, &type));
    TRY(ddl_check_owner(d, &type->object));
    TRY(ddl_lock(d, type->object.oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_find_type(d, name, false, &type));
    *out = *type;
    if (!type_is_composite(type->object.oid))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "%s is not a composite type", ddl_written_name(d, name));
done:
    return st;
}

Status ddl_drop_attribute(Ddl *d, Oid oid, uint32_t id, bool cascade)
{
    Status st = OK;
    const Object *object = catalog_by_oid(d->catalog, oid);
    UserType type = *(const UserType *)object;
    uint32_t at = 0;

    while (at < type.columns_count && type.columns[at].id != id)
        at++;
    if (at == type.columns_count)
        return OK;
    AttributeChange change = attribute_change(ATTRIBUTE_DROP, object, at);

    TRY(ddl_drop_attribute_users(d, object, at, cascade));
    TRY(attribute_update_users(d, &change));
    Column *columns = edit_columns(d, &type);

    memmove(columns + at, columns + at + 1, (--type.columns_count - at) * sizeof *columns);
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}

static Status alter_attribute(Ddl *d, const AstAlterCommand *command, UserType *type)
{
    Status st = OK;
    Column *columns = edit_columns(d, type);
    RetypedChecks checks = {0};
    uint32_t at;

    if (command->kind == AST_ALTER_ADD_COLUMN) {
        AttributeChange change =
            attribute_change(ATTRIBUTE_ADD, &type->object, type->columns_count);

        TRY(add_attribute(d, command->column, type, columns));
        change.added = columns[change.at].type.oid;
        TRY(attribute_update_users(d, &change));
    } else if (command->if_exists &&
               ddl_column_at(columns, type->columns_count, command->name) == UINT32_MAX) {
        ddl_notice(d, "00000", "column \"%.*s\" of relation \"%.*s\" does not exist, skipping",
                   STR_ARGS(command->name), STR_ARGS(type->object.name));
    } else {
        TRY(find_attribute(d, type, command->name, &at));
        if (command->kind == AST_ALTER_DROP_COLUMN)
            return ddl_drop_attribute(d, type->object.oid, columns[at].id, command->cascade);
        TRY(attribute_check_retype(d, &type->object, at, &checks));
        TRY(set_type(d, command->column, &columns[at]));
    }
    TRY(catalog_put(d->ctx, d->catalog, &type->object));
    TRY(attribute_rebind_checks(d, &checks));
done:
    return st;
}

Status ddl_alter_composite(Ddl *d, const AstAlterTable *ast)
{
    Status st = OK;
    UserType type;

    for (uint32_t i = 0; i < ast->commands.count; i++) {
        TRY(open_composite(d, &ast->table->name, &type));
        const AstAlterCommand *command = (const AstAlterCommand *)ast->commands.items[i];
        RowChange change = ddl_row_change_begin(d, type.object.oid);
        TRY(alter_attribute(d, command, &type));
        TRY(ddl_row_change_end(d, &change));
        TRY(ddl_alter_typed_tables(d, &type.object, command));
    }
done:
    return st;
}

Status ddl_rename_attribute(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    UserType type;
    uint32_t at;

    TRY(open_composite(d, &ast->object->name, &type));
    TRY(find_attribute(d, &type, ast->object->member, &at));
    TRY(check_unused_name(d, &type, ast->new_name));
    RowChange change = ddl_row_change_begin(d, type.object.oid);
    AttributeChange renaming = attribute_change(ATTRIBUTE_RENAME, &type.object, at);

    renaming.new_name = ast->new_name;
    TRY(attribute_update_users(d, &renaming));
    edit_columns(d, &type)[at].name = ast->new_name;
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
    TRY(ddl_row_change_end(d, &change));
    TRY(ddl_rename_in_typed_tables(d, &type.object, ast));
done:
    return st;
}

Status ddl_comment_attribute(Ddl *d, const AstComment *ast)
{
    Status st = OK;
    UserType type;
    uint32_t at;

    TRY(open_composite(d, &ast->object->name, &type));
    TRY(find_attribute(d, &type, ast->object->member, &at));
    edit_columns(d, &type)[at].comment = ast->text;
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}
