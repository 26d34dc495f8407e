// SPDX-License-Identifier: Apache-2.0
//
// RENAME of everything, SET SCHEMA, OWNER TO of what is no relation. Texts in the catalog follow a
// column's new name; views do not care (ViewSource). One thread.
#include "catalog/partition/inheritance.h"
#include "catalog/password.h"
#include "catalog/routine/routine.h"
#include "commands/acl/privilege.h"
#include "commands/analyze/statistics_ddl.h"
#include "commands/class/class_ddl.h"
#include "commands/constraint/not_null_ddl.h"
#include "commands/external/foreign_table.h"
#include "commands/external/script.h"
#include "commands/partition/partition_ddl.h"
#include "commands/security/authentication.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/alter_int.h"
#include "commands/table/foreign_key.h"
#include "commands/type_ddl.h"
#include "commands/types/attribute_users.h"
#include "commands/types/composite.h"
#include "commands/types/typed_table.h"
#include "sql/parse/parse.h"
#include "sql/stored/capture.h"

/* A whole-row reference in a check or index is the table's name, which becomes `to`. */
static Status rename_whole_rows(Ddl *d, const Table *table, Str to, bool is_hidden)
{
    Status st = OK;

    for (uint32_t i = 0; i <= table->indexes_count; i++) {
        StoredExprs list =
            ddl_stored_exprs(d, d->scope, i ? &table->indexes[i - 1]->object : &table->object);
        bool is_edited = false;

        for (uint32_t k = 0; k < list.count; k++) {
            AstNode *expr;

            TRY(sql_parse_expr(d->ctx, d->scope, *list.data[k].sql, &expr));
            if (!capture_rename_whole_rows(d->scope, table, to, is_hidden, &expr))
                continue;
            *list.data[k].sql = stored_text(d->scope, expr);
            is_edited = true;
        }
        if (is_edited)
            TRY(catalog_put(d->ctx, d->catalog, list.copy));
    }
done:
    return st;
}

// --- columns ------------------------------------------------------------------------------------

static Status rename_in_indexes(Ddl *d, Oid table, Str from, Str to)
{
    Status st = OK;
    const Table *now = alter_table_now(d, table);

    for (uint32_t i = 0; i < now->indexes_count; i++) {
        Index index = *now->indexes[i];
        IndexColumn *columns = scope_new_array(d->scope, IndexColumn, index.columns_count);
        bool has_text = index.predicate_sql.len > 0;
        for (uint32_t k = 0; k < index.columns_count; k++) {
            columns[k] = index.columns[k];
            has_text = has_text || columns[k].expr_sql.len;
            TRY(ddl_rename_in_expr(d, columns[k].expr_sql, from, to, &columns[k].expr_sql));
        }
        TRY(ddl_rename_in_expr(d, index.predicate_sql, from, to, &index.predicate_sql));
        index.columns = columns;
        if (has_text)
            TRY(catalog_put(d->ctx, d->catalog, &index.object));
    }
done:
    return st;
}

static Status column_exists(Ddl *d, Str name, Str relation)
{
    return error_raise(d->ctx, E_DUPLICATE_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" already exists", STR_ARGS(name),
                       STR_ARGS(relation));
}

static Status no_column(Ddl *d, Str name)
{
    return error_raise(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist",
                       STR_ARGS(name));
}

static Status rename_field(Ddl *d, const Object *relation, uint32_t at, Str to)
{
    AttributeChange change = attribute_change(ATTRIBUTE_RENAME, relation, at);

    change.new_name = to;
    return attribute_update_users(d, &change);
}

static Status rename_table_column(Ddl *d, const Table *table, Str from, Str to)
{
    Status st = OK;
    TableDraft draft;
    uint32_t at = ddl_column_at(table->columns, table->columns_count, from);

    if (at == UINT32_MAX)
        return no_column(d, from);
    TRY(ddl_check_column_name(d, to, -1));
    if (ddl_column_at(table->columns, table->columns_count, to) != UINT32_MAX)
        return column_exists(d, to, table->object.name);
    TRY(rename_field(d, &table->object, at, to));
    if (str_equal(to, table->object.name))
        TRY(rename_whole_rows(d, alter_table_now(d, table->object.oid), to, true));
    ddl_draft_from(d, alter_table_now(d, table->object.oid), &draft);
    draft.columns.data[at].name = to;
    for (uint32_t i = 0; i < draft.checks.count; i++) {
        CheckConstraint *check = &draft.checks.data[i];
        TRY(ddl_rename_in_expr(d, check->expr_sql, from, to, &check->expr_sql));
    }
    for (uint32_t i = 0; i < draft.columns.count; i++) {
        Column *column = &draft.columns.data[i];
        if (column->generated == GENERATED_STORED)
            TRY(ddl_rename_in_expr(d, column->default_sql, from, to, &column->default_sql));
    }
    TRY(alter_put(d, &draft, false));
    TRY(rename_in_indexes(d, table->object.oid, from, to));
    TRY(ddl_rename_in_publications(d, table->object.oid, from, to));
    TRY(ddl_rename_in_statistics(d, table->object.oid, from, to));
done:
    return st;
}

static Status rename_view_column(Ddl *d, const View *view, Str from, Str to)
{
    View copy = *view;
    uint32_t at = ddl_column_at(view->columns, view->columns_count, from);
    Column *columns = scope_new_array(d->scope, Column, view->columns_count);

    if (at == UINT32_MAX)
        return no_column(d, from);
    if (ddl_column_at(view->columns, view->columns_count, to) != UINT32_MAX)
        return column_exists(d, to, view->object.name);
    Status st = rename_field(d, &view->object, at, to);

    memcpy(columns, view->columns, view->columns_count * sizeof *columns);
    columns[at].name = to;
    copy.columns = columns;
    if (st == OK)
        st = foreign_rename_in_checks(d, &copy.object, from, to);
    return st == OK ? catalog_put(d->ctx, d->catalog, &copy.object) : st;
}

static Status rename_column(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    OpenSpec spec = {.lock = TABLE_ACCESS_EXCLUSIVE, .missing_ok = ast->if_exists};
    const Object *object;

    if (ast->relation_type == AST_OBJ_TYPE)
        return ddl_rename_attribute(d, ast);
    if (ast->relation_type == AST_OBJ_VIEW)
        spec.kind = OBJECT_VIEW;
    TRY(ddl_open(d, &ast->object->name, spec, &object));
    if (object == NULL)
        return OK;
    TRY(ddl_check_untyped(d, object, "rename column of"));
    if (object->kind == OBJECT_TABLE)
        return rename_table_column(d, (const Table *)object, ast->object->member, ast->new_name);
    if (object->kind == OBJECT_VIEW)
        return rename_view_column(d, (const View *)object, ast->object->member, ast->new_name);
    FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot rename columns of relation \"%.*s\"",
         STR_ARGS(object->name));
done:
    return st;
}

// --- relations ----------------------------------------------------------------------------------

Status ddl_put_head(Ddl *d, const Object *object, const Object *head)
{
    union {
        Table table;
        View view;
        Sequence sequence;
        Index index;
        Role role;
        Database database;
        Schema schema;
        UserType type;
    } copy;

    if (object_class(object->kind)) {
        ClassObject *changed = class_copy(d->scope, object);
        changed->object = *head;
        return ddl_class_put(d, changed);
    }
    switch (object->kind) {
    case OBJECT_TABLE: copy.table = *(const Table *)object; break;
    case OBJECT_VIEW: copy.view = *(const View *)object; break;
    case OBJECT_SEQUENCE: copy.sequence = *(const Sequence *)object; break;
    case OBJECT_INDEX: copy.index = *(const Index *)object; break;
    case OBJECT_ROLE: copy.role = *(const Role *)object; break;
    case OBJECT_DATABASE: copy.database = *(const Database *)object; break;
    case OBJECT_TYPE: copy.type = *(const UserType *)object; break;
    default: break;
    }
    copy.schema.object = *head;
    return catalog_put(d->ctx, d->catalog, &copy.schema.object);
}

static Status put_name(Ddl *d, const Object *object, Str name)
{
    Object head = *object;

    head.name = name;
    return ddl_put_head(d, object, &head);
}

static Status rename_constraint(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    OpenSpec spec = {
        .kind = OBJECT_TABLE, .lock = TABLE_ACCESS_EXCLUSIVE, .missing_ok = ast->if_exists};
    Str from = ast->object->member;
    const Object *object;
    StrList taken = {0};
    TableDraft draft;

    TRY(ddl_open(d, &ast->object->name, spec, &object));
    if (object == NULL)
        return OK;
    const Table *table = (const Table *)object;
    ddl_constraint_names(d, table, &taken);
    for (uint32_t i = 0; i < taken.count; i++) {
        if (str_equal(taken.data[i], ast->new_name))
            FAIL(d->ctx, E_DUPLICATE_OBJECT,
                 "constraint \"%.*s\" for relation \"%.*s\" already exists",
                 STR_ARGS(ast->new_name), STR_ARGS(object->name));
    }
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->constraint && str_equal(table->indexes[i]->object.name, from))
            return put_name(d, &table->indexes[i]->object, ast->new_name);
    }
    const ForeignKey *key = ddl_find_foreign_key(table, from);
    if (key) {
        ForeignKey renamed = *key;
        renamed.name = ast->new_name;
        return ddl_put_foreign_key(d, object->oid, &renamed);
    }
    ddl_draft_from(d, table, &draft);
    for (uint32_t i = 0; i < draft.checks.count; i++) {
        if (!str_equal(draft.checks.data[i].name, from))
            continue;
        draft.checks.data[i].name = ast->new_name;
        return alter_put(d, &draft, false);
    }
    Column *column = ddl_draft_not_null(d, &draft, from);
    if (column) {
        column->not_null_name = ast->new_name;
        return alter_put(d, &draft, false);
    }
    FAIL(d->ctx, E_UNDEFINED_OBJECT, "constraint \"%.*s\" for table \"%.*s\" does not exist",
         STR_ARGS(from), STR_ARGS(object->name));
done:
    return st;
}

static ObjectKind relation_kind(AstObjectType type)
{
    switch (type) {
    case AST_OBJ_INDEX: return OBJECT_INDEX;
    case AST_OBJ_FOREIGN_TABLE:
    case AST_OBJ_VIEW: return OBJECT_VIEW;
    case AST_OBJ_SEQUENCE: return OBJECT_SEQUENCE;
    default: return 0; /* ALTER TABLE renames any relation */
    }
}

static Status rename_relation(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    /* As in PostgreSQL, ALTER INDEX renames any relation. */
    OpenSpec spec = {.kind = ast->type == AST_OBJ_INDEX ? 0 : relation_kind(ast->type),
                     .lock = TABLE_ACCESS_EXCLUSIVE,
                     .missing_ok = ast->if_exists};
    const Object *object;

    TRY(ddl_open(d, &ast->object->name, spec, &object));
    if (object == NULL)
        return OK;
    if (catalog_relation(d->catalog, object->schema, ast->new_name))
        FAIL(d->ctx, E_DUPLICATE_TABLE, "relation \"%.*s\" already exists",
             STR_ARGS(ast->new_name));
    TRY(ddl_check_privilege(d, catalog_by_oid(d->catalog, object->schema), ACL_CREATE));
    if (object->kind == OBJECT_TABLE)
        TRY(rename_whole_rows(d, (const Table *)object, ast->new_name,
                              table_column_named((const Table *)object, ast->new_name) != NULL));
    TRY(put_name(d, catalog_by_oid(d->catalog, object->oid), ast->new_name));
done:
    return st;
}

// --- schemas, databases, roles ------------------------------------------------------------------

Status ddl_check_schema_name(Ddl *d, Str name)
{
    if (name.len < 3 || memcmp(name.ptr, "pg_", 3) != 0)
        return OK;
    Status st =
        error_raise(d->ctx, E_RESERVED_NAME, "unacceptable schema name \"%.*s\"", STR_ARGS(name));
    error_detail(d->ctx, "The prefix \"pg_\" is reserved for system schemas.");
    return st;
}

static Status rename_schema(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    const Schema *schema;

    TRY(ddl_find_schema(d, ast->object->name.name, &schema));
    if (ddl_is_system_schema(schema->object.oid))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
             STR_ARGS(schema->object.name));
    TRY(ddl_check_owner(d, &schema->object));
    TRY(ddl_check_database(d, ACL_CREATE));
    TRY(ddl_lock(d, schema->object.oid, TABLE_ACCESS_EXCLUSIVE));
    if (catalog_schema(d->catalog, ast->new_name))
        FAIL(d->ctx, E_DUPLICATE_SCHEMA, "schema \"%.*s\" already exists", STR_ARGS(ast->new_name));
    TRY(ddl_check_schema_name(d, ast->new_name));
    TRY(put_name(d, &schema->object, ast->new_name));
done:
    return st;
}

static Status rename_database(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    Str name = ast->object->name.name;
    const Database *database = catalog_database(d->catalog, name);

    if (database == NULL)
        FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist", STR_ARGS(name));
    if (catalog_database(d->catalog, ast->new_name))
        FAIL(d->ctx, E_DUPLICATE_DATABASE, "database \"%.*s\" already exists",
             STR_ARGS(ast->new_name));
    TRY(ddl_check_owner(d, &database->object));
    if (!ddl_current_role(d)->superuser && !ddl_current_role(d)->create_db)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to rename database");
    if (database->object.oid == d->bind->database)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "current database cannot be renamed");
    TRY(d->env->hooks->vacate_database(d->bind->session->session, &database->object, false));
    TRY(put_name(d, &database->object, ast->new_name));
done:
    return st;
}

static Status rename_role(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    Str name = ast->object->name.name;
    const Role *role = catalog_role(d->catalog, name);

    if (role == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", STR_ARGS(name));
    if (role->object.oid == d->bind->role || str_equal(name, d->bind->session->session_user))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "session user cannot be renamed");
    TRY(ddl_check_role_admin(d, role, "rename"));
    if (ast->new_name.len >= 3 && memcmp(ast->new_name.ptr, "pg_", 3) == 0)
        FAIL(d->ctx, E_RESERVED_NAME, "role name \"%.*s\" is reserved", STR_ARGS(ast->new_name));
    if (catalog_role(d->catalog, ast->new_name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "role \"%.*s\" already exists", STR_ARGS(ast->new_name));
    if (!password_is_md5(role->password))
        return put_name(d, &role->object, ast->new_name);
    Role changed = *role;

    changed.object.name = ast->new_name;
    changed.password = (Str){0}; /* the old name is a part of its digest */
    TRY(ddl_keep_passwords_required(d, role, &changed));
    ddl_notice(d, "00000", "MD5 password cleared because of role rename");
    ddl_permit(d, role->object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &changed.object));
done:
    return st;
}

static Status rename_type(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    const UserType *type;

    TRY(ddl_find_type(d, &ast->object->name, false, &type));
    TRY(ddl_check_owner(d, &type->object));
    TRY(ddl_lock(d, type->object.oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_find_type(d, &ast->object->name, false, &type));
    if (catalog_type(d->catalog, type->object.schema, ast->new_name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "type \"%.*s\" already exists", STR_ARGS(ast->new_name));
    TRY(put_name(d, &type->object, ast->new_name));
done:
    return st;
}

/* The copies of a row trigger on its table's partitions take its new name. */
static Status rename_trigger_copies(Ddl *d, Oid trigger, Str name)
{
    Status st = OK;
    Oid table = ((const ClassObject *)catalog_by_oid(d->catalog, trigger))->parent;
    OidList partitions = {0};

    TRY(ddl_open_partitions(d, table, TABLE_ACCESS_EXCLUSIVE, &partitions));
    for (uint32_t i = 0; i < partitions.count; i++) {
        ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, partitions.data[i]);

        for (uint32_t k = 0; k < all.count; k++) {
            Oid copy = all.data[k]->object.oid;

            if (((const Trigger *)all.data[k])->inherited_from != trigger)
                continue;
            TRY(put_name(d, &all.data[k]->object, name));
            TRY(rename_trigger_copies(d, copy, name));
            break;
        }
    }
done:
    return st;
}

static Status check_not_copy(Ddl *d, const Trigger *trigger)
{
    const Table *parent = catalog_partition_parent(d->catalog, d->scope, trigger->head.parent);

    if (trigger->inherited_from == OID_INVALID || parent == NULL)
        return OK;
    error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot rename trigger \"%s\" on table \"%s\"",
                trigger->head.object.name.ptr,
                catalog_by_oid(d->catalog, trigger->head.parent)->name.ptr);
    error_hint(d->ctx, "Rename the trigger on the partitioned table \"%s\" instead.",
               parent->object.name.ptr);
    return E_FEATURE_NOT_SUPPORTED;
}

static Status rename_class_object(Ddl *d, const AstRename *ast)
{
    Status st = OK;
    const Object *object;

    TRY(ddl_class_open(d, ast->type, ast->object, &object));
    if (object_class(object->kind)->in_schema)
        TRY(ddl_check_privilege(d, catalog_by_oid(d->catalog, object->schema), ACL_CREATE));
    if (object->kind == OBJECT_TRIGGER) {
        TRY(check_not_copy(d, (const Trigger *)object));
        catalog_pin(d->catalog, d->scope);
        TRY(rename_trigger_copies(d, object->oid, ast->new_name));
    }
    TRY(put_name(d, object, ast->new_name));
done:
    return st;
}

Status ddl_rename(Ddl *d, const AstRename *ast)
{
    if (ddl_class_kind(ast->type))
        return rename_class_object(d, ast);
    switch (ast->type) {
    case AST_OBJ_TYPE:
    case AST_OBJ_DOMAIN:
        return ast->object->member.ptr ? ddl_edit_domain_check(d, ast->object, &ast->new_name, NULL)
                                       : rename_type(d, ast);
    case AST_OBJ_COLUMN: return ddl_rename_hierarchy(d, ast, rename_column);
    case AST_OBJ_TABLE_CONSTRAINT: return ddl_rename_hierarchy(d, ast, rename_constraint);
    case AST_OBJ_MATVIEW:
    case AST_OBJ_TABLE:
    case AST_OBJ_INDEX:
    case AST_OBJ_FOREIGN_TABLE:
    case AST_OBJ_VIEW:
    case AST_OBJ_SEQUENCE: return rename_relation(d, ast);
    case AST_OBJ_SCHEMA: return rename_schema(d, ast);
    case AST_OBJ_DATABASE: return rename_database(d, ast);
    case AST_OBJ_ROLE: return rename_role(d, ast);
    default:
        return ddl_unsupported(
            d, -1, scope_printf(d->scope, "ALTER %s ... RENAME is", ast_object_words(ast->type)),
            NULL);
    }
}

// --- SET SCHEMA, OWNER TO -----------------------------------------------------------------------

static Status move(Ddl *d, const Object *object, const Schema *schema)
{
    Status st = OK;
    Object head = *object;

    if (object->kind == OBJECT_TYPE && catalog_type(d->catalog, schema->object.oid, object->name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "type \"%.*s\" already exists in schema \"%.*s\"",
             STR_ARGS(object->name), STR_ARGS(schema->object.name));
    if (!object_class(object->kind) &&
        catalog_relation(d->catalog, schema->object.oid, object->name))
        FAIL(d->ctx, E_DUPLICATE_TABLE, "relation \"%.*s\" already exists in schema \"%.*s\"",
             STR_ARGS(object->name), STR_ARGS(schema->object.name));
    head.schema = schema->object.oid;
    TRY(ddl_put_head(d, object, &head));
done:
    return st;
}

/* A table takes its indexes and sequences along. */
static Status move_table_parts(Ddl *d, const Table *table, const Schema *schema)
{
    Status st = OK;
    OidList owned = {0};

    for (uint32_t i = 0; i < table->indexes_count; i++)
        TRY(move(d, &table->indexes[i]->object, schema));
    ddl_owned_sequences(d, table->object.oid, &owned);
    for (uint32_t i = 0; i < owned.count; i++)
        TRY(move(d, catalog_by_oid(d->catalog, owned.data[i]), schema));
done:
    return st;
}

static Status move_members(Ddl *d, const Object *extension, const Schema *schema)
{
    Status st = OK;
    OidList members = {0};

    TRY(member_list_movable(d, extension, schema->object.oid, &members));
    for (uint32_t i = 0; i < members.count; i++) {
        const Object *member = catalog_by_oid(d->catalog, members.data[i]);

        if (member->kind == OBJECT_SEQUENCE && ((const Sequence *)member)->owned_by_table)
            continue; /* it goes with its table */
        TRY(move(d, member, schema));
        if (member->kind == OBJECT_TABLE)
            TRY(move_table_parts(d, (const Table *)member, schema));
    }
done:
    return st;
}

static Status open_movable(Ddl *d, const AstSetSchema *ast, const Object **out)
{
    Status st = OK;
    OpenSpec spec = {.kind = relation_kind(ast->type),
                     .lock = TABLE_ACCESS_EXCLUSIVE,
                     .missing_ok = ast->if_exists};
    const UserType *type;

    if (ast->type == AST_OBJ_TABLE || ast->type == AST_OBJ_MATVIEW || spec.kind)
        return ddl_open(d, &ast->object->name, spec, out);
    if (ddl_class_kind(ast->type) && object_class(ddl_class_kind(ast->type))->in_schema)
        return ddl_class_open(d, ast->type, ast->object, out);
    if (ast->type != AST_OBJ_TYPE && ast->type != AST_OBJ_DOMAIN)
        return ddl_unsupported(
            d, -1,
            scope_printf(d->scope, "ALTER %s ... SET SCHEMA is", ast_object_words(ast->type)),
            NULL);
    TRY(ddl_find_type(d, &ast->object->name, false, &type));
    TRY(ddl_check_owner(d, &type->object));
    TRY(ddl_lock(d, type->object.oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_find_type(d, &ast->object->name, false, &type));
    *out = &type->object;
done:
    return st;
}

Status ddl_set_schema(Ddl *d, const AstSetSchema *ast)
{
    Status st = OK;
    const Schema *schema;
    const Object *object = NULL;

    TRY(open_movable(d, ast, &object));
    if (object == NULL)
        return OK;
    TRY(ddl_find_schema(d, ast->new_schema, &schema));
    if (ddl_is_system_schema(schema->object.oid))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
             STR_ARGS(schema->object.name));
    bool is_owned = object->kind == OBJECT_SEQUENCE && ((const Sequence *)object)->owned_by_table;

    if (object->schema == schema->object.oid && !is_owned)
        return OK;
    if (catalog_is_temp(d->catalog, object) ||
        schema->object.oid == catalog_temp_schema(d->catalog))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot move objects into or out of temporary schemas");
    if (is_owned) {
        st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                         "cannot move an owned sequence into another schema");
        error_detail(d->ctx, "Sequence \"%.*s\" is linked to a table.", STR_ARGS(object->name));
        goto done;
    }
    TRY(ddl_check_privilege(d, &schema->object, ACL_CREATE));
    TRY(ddl_lock(d, schema->object.oid, TABLE_ACCESS_SHARE));
    if (object->kind == OBJECT_EXTENSION)
        TRY(move_members(d, object, schema));
    TRY(move(d, object, schema));
    if (object->kind == OBJECT_TABLE)
        TRY(move_table_parts(d, (const Table *)object, schema));
done:
    return st;
}

Status ddl_set_owner(Ddl *d, const AstSetOwner *ast)
{
    Status st = OK;
    const Object *object = NULL;
    Str name = ast->object->name.name;
    const Role *role;

    TRY(ddl_find_role(d, ast->owner, &role));
    if (ddl_class_kind(ast->type)) {
        TRY(ddl_class_find(d, ast->type, ast->object, false, &object));
    } else if (ast->type == AST_OBJ_SCHEMA) {
        const Schema *schema;
        TRY(ddl_find_schema(d, name, &schema));
        object = &schema->object;
    } else if (ast->type == AST_OBJ_DATABASE) {
        const Database *database = catalog_database(d->catalog, name);
        if (database == NULL)
            FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
                 STR_ARGS(name));
        object = &database->object;
    } else if (ast->type == AST_OBJ_TYPE || ast->type == AST_OBJ_DOMAIN) {
        const UserType *type;
        TRY(ddl_find_type(d, &ast->object->name, false, &type));
        object = &type->object;
    } else {
        return ddl_unsupported(
            d, -1, scope_printf(d->scope, "ALTER %s ... OWNER TO is", ast_object_words(ast->type)),
            NULL);
    }
    if (object->owner == role->object.oid) /* as in PostgreSQL, anyone may change nothing */
        goto done;
    if (ddl_class_kind(ast->type))
        TRY(ddl_class_open(d, ast->type, ast->object, &object));
    TRY(ddl_check_new_owner(d, object, role));
    TRY(ddl_put_owner(d, object, role->object.oid));
done:
    return st;
}
