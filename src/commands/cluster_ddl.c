// SPDX-License-Identifier: Apache-2.0
//
// Schemas and databases: what CREATE, ALTER and DROP of them do. A database is a name that objects
// carry; dropping one drops its objects. One thread.
#include "base/settings.h"
#include "catalog/property/property.h"
#include "commands/acl/privilege.h"
#include "commands/external/script.h"
#include "commands/large/large_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "commands/template/template.h"
#include "commands/types/database_locale.h"
#include "func/extension/extension.h"
#include "sql/ast_routine.h"
#include "types/encoding.h"

// --- schemas ------------------------------------------------------------------------------------

/* The relation that an element of CREATE SCHEMA creates or extends; NULL for GRANT. */
static const AstTableRef *element_relation(const AstNode *element)
{
    switch (element->kind) {
    case AST_CREATE_SEQUENCE: return ((const AstCreateSequence *)element)->sequence;
    case AST_CREATE_TABLE: return ((const AstCreateTable *)element)->table;
    case AST_CREATE_VIEW: return ((const AstCreateView *)element)->view;
    case AST_CREATE_INDEX: return ((const AstCreateIndex *)element)->table;
    case AST_CREATE_TRIGGER: return ((const AstCreateTrigger *)element)->table;
    default: return NULL;
    }
}

/* They run as the schema's owner, with the schema first in the search path. */
static Status create_elements(Ddl *d, const AstList *elements, const Object *schema)
{
    static const AstKind order[] = {AST_UNSUPPORTED, AST_CREATE_SEQUENCE, AST_CREATE_TABLE,
                                    AST_CREATE_VIEW, AST_CREATE_INDEX,    AST_CREATE_TRIGGER,
                                    AST_GRANT};
    Status st = OK;
    BindEnv bind = *d->bind;
    DdlEnv env = *d->env;
    SessionInfo session = *bind.session;
    Oid *path = scope_new_array(d->scope, Oid, ++bind.search_path_count);

    for (uint32_t i = 0; i < bind.search_path_count; i++)
        path[i] = i ? bind.search_path[i - 1] : schema->oid;
    bind.search_path = path;
    bind.role = schema->owner;
    session.schema = schema->name;
    bind.session = &session;
    env.bind = &bind;
    for (size_t k = 0; k < ARRAY_COUNT(order); k++) {
        for (uint32_t i = 0; i < elements->count; i++) {
            const AstTableRef *ref = element_relation(elements->items[i]);
            if (ref && ref->name.schema.ptr && !str_equal(ref->name.schema, schema->name))
                FAIL(d->ctx, E_INVALID_SCHEMA_DEFINITION,
                     "CREATE specifies a schema (%.*s) different from the one being created (%.*s)",
                     STR_ARGS(ref->name.schema), STR_ARGS(schema->name));
            if (elements->items[i]->kind == order[k])
                TRY(k ? ddl_execute(d->ctx, d->scope, &env, elements->items[i])
                      : ddl_unsupported(d, -1, "this schema element is", NULL));
        }
    }
done:
    return st;
}

/* The script of the built-in extension NAME may create the schema pg_NAME. Schema tools skip
   schemas with this prefix, so they do not take the tables in it for the application's. */
static bool is_private_schema_of_extension(Ddl *d, Str name)
{
    const Object *extension = d->script ? catalog_by_oid(d->catalog, d->script->extension) : NULL;

    return extension && extension_find(extension->name) &&
           str_is(name, scope_printf(d->scope, "pg_%.*s", STR_ARGS(extension->name)));
}

Status ddl_create_schema(Ddl *d, const AstCreateSchema *ast)
{
    Status st = OK;
    const Role *owner = NULL;
    Str name = ast->name;

    if (ast->owner)
        TRY(ddl_find_role(d, ast->owner, &owner));
    if (name.ptr == NULL)
        name = owner->object.name;
    if (!is_private_schema_of_extension(d, name))
        TRY(ddl_check_schema_name(d, name));
    TRY(ddl_check_database(d, ACL_CREATE));
    if (owner)
        TRY(ddl_check_member(d, owner));
    if (catalog_schema(d->catalog, name)) {
        if (!ast->if_not_exists)
            FAIL(d->ctx, E_DUPLICATE_SCHEMA, "schema \"%.*s\" already exists", STR_ARGS(name));
        ddl_notice(d, "42P06", "schema \"%.*s\" already exists, skipping", STR_ARGS(name));
        return OK;
    }
    Schema schema = {.object = ddl_new_object(d, OBJECT_SCHEMA, 0, name)};
    if (owner)
        schema.object.owner = owner->object.oid;
    ddl_apply_default_acl(d, &schema.object);
    TRY(catalog_put(d->ctx, d->catalog, &schema.object));
    TRY(create_elements(d, &ast->elements, &schema.object));
done:
    return st;
}

// --- databases ----------------------------------------------------------------------------------

static bool is_utf8(Str name)
{
    return encoding_find(name) == encoding_find(STR("UTF8")) || str_is(name, "6");
}

static bool is_flag_option(Str name)
{
    return str_is(name, "is_template") || str_is(name, "allow_connections");
}

static Status set_flag(Ddl *d, const AstOption *option, Object *database)
{
    Status st = OK;
    bool of_template = str_is(option->name, "is_template"), value;

    TRY(ast_option_bool(d->ctx, option, &value));
    if (!of_template && !value && database->oid == d->bind->database)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "cannot disallow connections for current database");
    property_set(d->scope, database, "",
                 (Property){of_template ? PROPERTY_TEMPLATE : PROPERTY_NO_CONNECTIONS,
                            value == of_template ? "true" : NULL});
    if (value != (of_template ? database_is_template : database_allows_connections)(database))
        TRY(ddl_unsupported(d, option->node.location, "changing this for a built-in template is",
                            NULL));
done:
    return st;
}

/* Every database is UTF-8: options that ask for this are fine. */
static Status database_option(Ddl *d, const AstOption *option, Database *database, Str *template)
{
    Status st = OK;
    int64_t limit;
    Str name = option->name;
    Str value = {0};

    if (option->value == NULL || ddl_is_locale_option(name)) /* DEFAULT, or applied later */
        return OK;
    if (is_flag_option(name))
        return set_flag(d, option, &database->object);
    TRY(ast_option_string(d->ctx, d->scope, option, &value));
    if (str_is(name, "owner")) {
        const Role *role = catalog_role(d->catalog, value);
        if (role == NULL)
            FAIL(d->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", STR_ARGS(value));
        TRY(ddl_check_member(d, role));
        database->object.owner = role->object.oid;
    } else if (str_is(name, "template")) {
        if (catalog_database(d->catalog, value) == NULL)
            FAIL(d->ctx, E_INVALID_CATALOG_NAME, "template database \"%.*s\" does not exist",
                 STR_ARGS(value));
        *template = value;
    } else if (str_is(name, "encoding")) {
        if (!is_utf8(value))
            TRY(ddl_unsupported(d, option->node.location, "an encoding other than UTF8 is", NULL));
    } else if (str_is(name, "tablespace")) {
        if (!str_is(value, "pg_default"))
            FAIL(d->ctx, E_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist", STR_ARGS(value));
    } else if (str_is(name, "connection_limit")) {
        TRY(ast_option_int64(d->ctx, option, &limit));
        if (limit < -1 || limit > INT32_MAX)
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid connection limit: %lld",
                 (long long)limit);
        database->connection_limit = (int32_t)limit;
    } else if (str_is(name, "strategy")) { /* there is nothing to copy either way */
        if (!str_equal_nocase(value, STR("wal_log")) && !str_equal_nocase(value, STR("file_copy")))
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid create database strategy \"%.*s\"",
                 STR_ARGS(value));
    } else if (str_is(name, "oid")) {
        TRY(ddl_unsupported(d, option->node.location, "choosing the OID of a database is", NULL));
    } else {
        st = error_raise(d->ctx, E_SYNTAX, "option \"%.*s\" not recognized", STR_ARGS(name));
        return ddl_at(d, option->node.location, st);
    }
done:
    return st;
}

Status ddl_create_database(Ddl *d, const AstCreateDatabase *ast)
{
    Status st = OK;
    const Role *self = ddl_current_role(d);
    Database database = {.object = ddl_new_object(d, OBJECT_DATABASE, 0, ast->name),
                         .connection_limit = -1};
    Str template = STR("template1");
    bool copied = false;

    if (!self->superuser && !self->create_db)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to create database");
    for (uint32_t i = 0; i < ast->options.count; i++)
        TRY(database_option(d, (const AstOption *)ast->options.items[i], &database, &template));
    if (catalog_database(d->catalog, ast->name))
        FAIL(d->ctx, E_DUPLICATE_DATABASE, "database \"%.*s\" already exists", STR_ARGS(ast->name));
    TRY(ddl_set_database_locale(d, &ast->options, catalog_database(d->catalog, template),
                                &database));
    database.object.database = 0;
    if (d->env->placement)
        property_set(d->scope, &database.object, PROPERTY_OWN_SETTING,
                     (Property){setting_info(SETTING_PLACEMENT)->name, d->env->placement});
    ddl_permit(d, database.object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &database.object));
    const Database *source = catalog_database(d->catalog, template);
    if (source && source->object.oid != database.object.oid)
        TRY(ddl_copy_database(d, &source->object, &database.object, &copied));
    if (copied)
        return ddl_copy_large_objects(d, source->object.oid, database.object.oid);
    Schema schema = acl_public_schema(database.object.oid);
    schema.object.oid = catalog_new_oid(d->catalog);
    ddl_permit(d, schema.object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &schema.object));
done:
    return st;
}

Status ddl_alter_database(Ddl *d, const AstAlterDatabase *ast)
{
    Status st = OK;
    const Database *found = catalog_database(d->catalog, ast->name);

    if (found == NULL)
        FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
             STR_ARGS(ast->name));
    TRY(ddl_check_owner(d, &found->object));
    Database database = *found;
    for (uint32_t i = 0; i < ast->options.count; i++) {
        const AstOption *option = (const AstOption *)ast->options.items[i];
        if (!is_flag_option(option->name) && !str_is(option->name, "connection_limit") &&
            !str_is(option->name, "tablespace"))
            FAIL(d->ctx, E_SYNTAX, "option \"%.*s\" not recognized", STR_ARGS(option->name));
        TRY(database_option(d, option, &database, &(Str){0}));
    }
    TRY(catalog_put(d->ctx, d->catalog, &database.object));
done:
    return st;
}

typedef struct ObjectList {
    Ddl *d;
    Oid database;
    ARRAY(const Object *) objects;
} ObjectList;

static bool collect(void *arg, const Object *object)
{
    ObjectList *list = arg;

    if (object->database == list->database)
        array_push(list->d->scope, &list->objects, object);
    return true;
}

static Status remove_content(Ddl *d, Oid database)
{
    static const ObjectKind kinds[] = {OBJECT_ANY_CLASS, OBJECT_VIEW, OBJECT_TABLE,
                                       OBJECT_SEQUENCE,  OBJECT_TYPE, OBJECT_SCHEMA};
    Status st = OK;
    ObjectList list = {.d = d, .database = database};

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(d->catalog, kinds[i], collect, &list);
    for (uint32_t i = 0; i < list.objects.count; i++)
        TRY(ddl_remove(d, list.objects.data[i]));
done:
    return st;
}

Status ddl_drop_database(Ddl *d, const AstDropDatabase *ast)
{
    Status st = OK;
    const Database *database = catalog_database(d->catalog, ast->name);

    if (database == NULL) {
        if (!ast->if_exists)
            FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
                 STR_ARGS(ast->name));
        ddl_notice(d, "00000", "database \"%.*s\" does not exist, skipping", STR_ARGS(ast->name));
        return OK;
    }
    Oid oid = database->object.oid;
    TRY(ddl_check_owner(d, &database->object));
    if (database_is_template(&database->object))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot drop a template database");
    if (oid == d->bind->database)
        FAIL(d->ctx, E_OBJECT_IN_USE, "cannot drop the currently open database");
    TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_check_unsubscribed(d, &database->object));
    TRY(d->env->hooks->vacate_database(d->bind->session->session, &database->object,
                                       ast_option_find(&ast->options, "force") != NULL));
    TRY(ddl_drop_large_objects(d, oid));
    d->cascading = true;
    Oid own = catalog_look_at(d->catalog, 0);
    st = remove_content(d, oid);
    if (st == OK)
        st = catalog_remove(d->ctx, d->catalog, oid);
    catalog_look_at(d->catalog, own);
done:
    return st;
}
