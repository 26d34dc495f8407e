// SPDX-License-Identifier: Apache-2.0
//
// A typed table has its own copy of the columns. ALTER TYPE … CASCADE keeps it equal by running the
// same action as ALTER TABLE. See typed_table.h.
#include "commands/types/typed_table.h"

#include "catalog/lookup.h"
#include "catalog/partition/inheritance.h"
#include "catalog/partition/partition.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"

Status ddl_link_table_type(Ddl *d, const AstTypeName *name, Object *table, const UserType **out)
{
    Status st = OK;
    Oid oid;

    TRY(ddl_declared_type(d, name, &oid));
    const Object *type = type_is_composite(oid) ? catalog_by_oid(d->catalog, oid) : NULL;
    if (type == NULL || type->kind != OBJECT_TYPE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "type %s is not a composite type",
             ddl_written_name(d, &name->name));
    TRY(ddl_lock(d, oid, TABLE_ACCESS_SHARE));
    type = catalog_by_oid(d->catalog, oid);
    if (type == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "the type was concurrently dropped");
    TRY(ddl_check_privilege(d, type, ACL_USAGE));
    if (catalog_is_temp(d->catalog, type) && !catalog_is_temp(d->catalog, table))
        return ddl_unsupported(d, -1, "a permanent table of a temporary type is", NULL);
    typed_table_set(d->scope, table, oid);
    *out = (const UserType *)type;
done:
    return st;
}

static Status check_same_columns(Ddl *d, const Table *table, const UserType *type)
{
    Status st = OK;

    for (uint32_t i = 0; i < type->columns_count; i++) {
        const Column *wanted = &type->columns[i];
        if (i == table->columns_count)
            FAIL(d->ctx, E_DATATYPE_MISMATCH, "table is missing column \"%.*s\"",
                 STR_ARGS(wanted->name));
        const Column *own = &table->columns[i];
        if (!str_equal(own->name, wanted->name))
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "table has column \"%.*s\" where type requires \"%.*s\"", STR_ARGS(own->name),
                 STR_ARGS(wanted->name));
        if (!type_equal(own->type, wanted->type) || own->domain != wanted->domain ||
            own->collation != wanted->collation)
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "table \"%.*s\" has different type for column \"%.*s\"",
                 STR_ARGS(table->object.name), STR_ARGS(own->name));
    }
    if (table->columns_count > type->columns_count)
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "table has extra column \"%.*s\"",
             STR_ARGS(table->columns[type->columns_count].name));
done:
    return st;
}

Status ddl_set_table_type(Ddl *d, const Table *table, const AstTypeName *name)
{
    Status st = OK;
    Object head = table->object;
    const UserType *type = NULL;

    if (table->definition || (name == NULL && !typed_table_type(&head)))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a%s table", STR_ARGS(head.name),
             name ? "n ordinary" : " typed");
    typed_table_set(d->scope, &head, OID_INVALID);
    if (name) {
        TRY(ddl_link_table_type(d, name, &head, &type));
        if (inheritance_links(d->catalog, d->scope, head.oid).count ||
            catalog_partition(d->catalog, d->scope, head.oid))
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "typed tables cannot inherit");
        TRY(check_same_columns(d, table, type));
    }
    TRY(ddl_put_head(d, &table->object, &head));
done:
    return st;
}

static bool changes_type(const AstNode *statement)
{
    if (ast_is(statement, AST_RENAME))
        return ((const AstRename *)statement)->relation_type == AST_OBJ_TYPE;
    return ast_is(statement, AST_ALTER_TABLE) &&
           ((const AstAlterTable *)statement)->type == AST_OBJ_TYPE;
}

Status ddl_check_untyped(Ddl *d, const Object *relation, const char *action)
{
    if (!typed_table_type(relation) || d->cascading || changes_type(d->statement))
        return OK;
    return error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "cannot %s typed table", action);
}

typedef struct Search {
    Ddl *d;
    Oid type;
    ARRAY(const AstTableRef *) found;
} Search;

static bool add_table(void *arg, const Object *table)
{
    Search *search = arg;

    if (typed_table_type(table) == search->type)
        array_push(search->d->scope, &search->found,
                   (const AstTableRef *)ddl_ast_table(search->d, table));
    return true;
}

static Status find_tables(Search *search, const Object *type, bool cascade)
{
    Ddl *d = search->d;
    ObjectList users = catalog_possible_users(d->catalog, d->scope, type->oid);

    search->type = type->oid;
    catalog_pin(d->catalog, d->scope);
    object_list_each(&users, OBJECT_TABLE, add_table, search);
    if (cascade || search->found.count == 0)
        return OK;
    error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                "cannot alter type \"%.*s\" because it is the type of a typed table",
                STR_ARGS(type->name));
    error_hint(d->ctx, "Use ALTER ... CASCADE to alter the typed tables too.");
    return E_DEPENDENT_OBJECTS;
}

Status ddl_alter_typed_tables(Ddl *d, const Object *type, const AstAlterCommand *command)
{
    Search search = {.d = d};
    Status st = find_tables(&search, type, command->cascade);

    for (uint32_t i = 0; st == OK && i < search.found.count; i++) {
        AstAlterTable *alter = ast_new(d->scope, AST_ALTER_TABLE, AstAlterTable, -1);

        alter->type = AST_OBJ_TABLE;
        alter->table = ast_new(d->scope, AST_TABLE_REF, AstTableRef, -1);
        alter->table->name = search.found.data[i]->name;
        alter->commands = ast_list(d->scope, (AstNode *[]){(AstNode *)&command->node}, 1);
        st = ddl_alter_table(d, alter);
    }
    return st;
}

Status ddl_rename_in_typed_tables(Ddl *d, const Object *type, const AstRename *ast)
{
    Search search = {.d = d};
    Status st = find_tables(&search, type, ast->cascade);

    for (uint32_t i = 0; st == OK && i < search.found.count; i++) {
        AstObject column = *ast->object;
        AstRename rename = *ast;

        column.name = search.found.data[i]->name;
        column.only = false;
        rename.object = &column;
        rename.relation_type = AST_OBJ_TABLE;
        st = ddl_rename_with_bodies(d, &rename.node);
    }
    return st;
}
