// SPDX-License-Identifier: Apache-2.0
//
// GRANT and REVOKE on tables, views, sequences, types, schemas and databases: edits an object's
// list of privileges as PostgreSQL 15 does. An entry belongs to a grantor; what he can no longer
// give on is revoked from those he gave it to, with CASCADE, or refused. One thread.
#include "catalog/acl/column_acl.h"
#include "catalog/routine/language.h"
#include "catalog/routine/shape.h"
#include "catalog/system_views.h"
#include "catalog/types/row_type.h"
#include "catalog/types/system_column.h"
#include "commands/acl/built_in.h"
#include "commands/acl/owned.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/type_ddl.h"

typedef ARRAY(AclItem) AclList;

/* One object's list under work. */
typedef struct Edit {
    Ddl *d;
    const AstGrant *ast;
    const Object *object;
    Oid grantor;
    AclList items;
} Edit;

// --- lists --------------------------------------------------------------------------------------

static AclItem *find_item(AclList *items, Oid grantee, Oid grantor)
{
    for (uint32_t i = 0; i < items->count; i++) {
        if (items->data[i].grantee == grantee && items->data[i].grantor == grantor)
            return &items->data[i];
    }
    return NULL;
}

static void give(Edit *edit, Oid grantee, uint32_t privileges)
{
    AclItem *item = find_item(&edit->items, grantee, edit->grantor);

    if (grantee == edit->object->owner)
        privileges &= ~ACL_MAINTAIN;
    if (item == NULL) {
        array_push(edit->d->scope, &edit->items, ((AclItem){grantee, edit->grantor, 0, 0}));
        item = &array_last(&edit->items);
    }
    item->privileges |= privileges;
    if (edit->ast->grant_option)
        item->grantable |= privileges;
}

/* What the role may give on by its own entries in a list. */
static uint32_t own_options(const AclList *items, Oid role)
{
    uint32_t grantable = 0;

    for (uint32_t i = 0; i < items->count; i++) {
        if (items->data[i].grantee == role)
            grantable |= items->data[i].grantable;
    }
    return grantable;
}

/* The same with the entries of its groups. The owner may give on everything. */
static uint32_t held_options(const Edit *edit, Oid role)
{
    const Catalog *catalog = edit->d->catalog;
    uint32_t grantable = acl_has_role(catalog, role, edit->object->owner) ? UINT32_MAX : 0;

    for (uint32_t i = 0; i < edit->items.count; i++) {
        const AclItem *item = &edit->items.data[i];
        if (item->grantable && acl_has_role(catalog, role, item->grantee))
            grantable |= item->grantable;
    }
    return grantable;
}

/* Takes privileges out of an entry, then those that rested on its grant options. Chains end,
   because each step removes at least one bit. */
static Status take_from(Edit *edit, AclItem *item, uint32_t privileges, bool option_only)
{
    Status st = OK;
    uint32_t lost = item->grantable & privileges;

    item->grantable &= ~privileges;
    if (!option_only)
        item->privileges &= ~privileges;
    if (lost)
        lost &= ~held_options(edit, item->grantee);
    for (uint32_t i = 0; lost && i < edit->items.count; i++) {
        AclItem *other = &edit->items.data[i];
        if (other->grantor != item->grantee || !(other->privileges & lost))
            continue;
        if (!edit->ast->cascade) {
            st = error_raise(edit->d->ctx, E_DEPENDENT_OBJECTS, "dependent privileges exist");
            error_hint(edit->d->ctx, "Use CASCADE to revoke them too.");
            goto done;
        }
        TRY(take_from(edit, other, lost, false));
    }
done:
    return st;
}

static Status take(Edit *edit, Oid grantee, uint32_t privileges, bool option_only)
{
    AclItem *item = find_item(&edit->items, grantee, edit->grantor);

    return item ? take_from(edit, item, privileges, option_only) : OK;
}

/* Grant options in a circle would support each other after their source is revoked. */
static Status check_no_circle(const Edit *edit, Oid grantee, uint32_t privileges)
{
    Status st = OK;
    Edit trial = {.d = edit->d, .ast = &(AstGrant){.cascade = true}, .object = edit->object};
    uint32_t needed = privileges & held_options(edit, edit->grantor);

    for (uint32_t i = 0; i < edit->items.count; i++)
        array_push(edit->d->scope, &trial.items, edit->items.data[i]);
    for (uint32_t i = 0; i < trial.items.count; i++) {
        if (trial.items.data[i].grantee == grantee)
            TRY(take_from(&trial, &trial.items.data[i], UINT32_MAX, true));
    }
    if (needed & ~held_options(&trial, edit->grantor))
        FAIL(edit->d->ctx, E_INVALID_GRANT_OPERATION,
             "grant options cannot be granted back to your own grantor");
done:
    return st;
}

static Status put_list(Edit *edit)
{
    Object head = *edit->object;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < edit->items.count; i++) {
        if (edit->items.data[i].privileges)
            edit->items.data[kept++] = edit->items.data[i];
    }
    if (kept == 0 && head.kind == OBJECT_COLUMN_ACL)
        return catalog_remove(edit->d->ctx, edit->d->catalog, head.oid);
    head.acl_count = kept;
    /* An empty list grants nothing, whereas none at all stands for the defaults. */
    head.acl = edit->items.data ? edit->items.data : scope_new(edit->d->scope, AclItem);
    return ddl_put_head(edit->d, edit->object, &head);
}

// --- privileges of a statement ------------------------------------------------------------------

Status ddl_revoke_role(Ddl *d, const Object *object, Oid role)
{
    Status st = OK;
    Edit edit = {.d = d, .ast = &(AstGrant){.cascade = true}, .object = object};

    for (uint32_t i = 0; i < object->acl_count; i++)
        array_push(d->scope, &edit.items, object->acl[i]);
    for (uint32_t i = 0; i < object->acl_count; i++) {
        edit.grantor = object->acl[i].grantor;
        TRY(take(&edit, role, UINT32_MAX, false));
    }
    ddl_permit(d, object->oid);
    TRY(put_list(&edit));
done:
    return st;
}

static const char *kind_name(AstObjectType type)
{
    switch (type) {
    case AST_OBJ_SEQUENCE: return "sequence";
    case AST_OBJ_SCHEMA: return "schema";
    case AST_OBJ_DATABASE: return "database";
    case AST_OBJ_TYPE: return "type";
    case AST_OBJ_DOMAIN: return "domain";
    case AST_OBJ_LANGUAGE: return "language";
    default: return ddl_class_kind(type) ? ddl_kind_words(ddl_class_kind(type)) : "relation";
    }
}

ObjectKind ddl_grant_kind(AstObjectType type)
{
    if (ddl_class_kind(type))
        return ddl_class_kind(type);
    if (type == AST_OBJ_LANGUAGE)
        return OBJECT_LANGUAGE;
    if (type == AST_OBJ_TYPE || type == AST_OBJ_DOMAIN)
        return OBJECT_TYPE;
    return type == AST_OBJ_SEQUENCE   ? OBJECT_SEQUENCE
           : type == AST_OBJ_SCHEMA   ? OBJECT_SCHEMA
           : type == AST_OBJ_DATABASE ? OBJECT_DATABASE
                                      : OBJECT_TABLE;
}

/* GRANT ALL gives no more than it did in the version that the session has chosen. */
static uint32_t all_privileges(Ddl *d, const AstGrant *ast, ObjectKind kind)
{
    return ast->grant && !catalog_is_postgres_18(d->catalog) ? acl_all(kind) : acl_valid(kind);
}

/* Those named in the statement without columns; 0 for ALL. */
static Status read_privileges(Ddl *d, const AstGrant *ast, uint32_t *out)
{
    Status st = OK;
    uint32_t all = acl_valid(ddl_grant_kind(ast->type));

    if (ast->type == AST_OBJ_TABLE)
        all |= acl_all(OBJECT_SEQUENCE); /* GRANT ON TABLE takes sequences too */
    *out = 0;
    for (uint32_t i = 0; i < ast->privileges.count; i++) {
        const AstPrivilege *privilege = (const AstPrivilege *)ast->privileges.items[i];
        if (privilege->columns.count &&
            (ast->type != AST_OBJ_TABLE || ast->all_in_schema || ast->objects.count == 0))
            FAIL(d->ctx, E_INVALID_GRANT_OPERATION,
                 "column privileges are only valid for relations");
        if (privilege->name.ptr == NULL) /* ALL (columns) */
            continue;
        uint32_t bit = acl_by_name(privilege->name);
        if (bit == 0)
            FAIL(d->ctx, E_SYNTAX, "unrecognized privilege type \"%.*s\"",
                 STR_ARGS(privilege->name));
        if (!(bit & all))
            FAIL(d->ctx, E_INVALID_GRANT_OPERATION, "invalid privilege type %s for %s",
                 acl_name(bit), kind_name(ast->type));
        *out |= privilege->columns.count ? 0 : bit;
    }
done:
    return st;
}

/* The table or view, if the object is the list of one of its columns; else NULL. */
static const Object *table_of_list(const Edit *edit)
{
    return edit->object->kind == OBJECT_COLUMN_ACL
               ? catalog_by_oid(edit->d->catalog, ((const ClassObject *)edit->object)->parent)
               : NULL;
}

/* The entries that a grant can rest on: for a column also those of its table. */
static AclList sources_of_grant(const Edit *edit)
{
    const Object *table = table_of_list(edit);
    AclList all = {0};

    for (uint32_t i = 0; table && i < table->acl_count; i++)
        array_push(edit->d->scope, &all, table->acl[i]);
    for (uint32_t i = 0; i < edit->items.count; i++)
        array_push(edit->d->scope, &all, edit->items.data[i]);
    return all;
}

/* A role without any privilege on the object may not even try to grant one. */
static Status check_has_any(const Edit *edit)
{
    Ddl *d = edit->d;
    const Object *object = edit->object, *table = table_of_list(edit);

    if (acl_privileges(d->catalog, d->bind->role, object) ||
        (table && (acl_privileges(d->catalog, d->bind->role, table) & acl_valid(object->kind))))
        return OK;
    if (table)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "permission denied for column %s of relation \"%s\"", object->name.ptr,
                           table->name.ptr);
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s",
                       ddl_kind_words(object->kind), STR_ARGS(object->name));
}

/* Members of the owner act for him; others with what they were given to give on. */
static Status choose_grantor(Edit *edit, uint32_t *privileges)
{
    Ddl *d = edit->d;
    Oid role = d->bind->role;
    uint32_t wanted = *privileges;

    edit->grantor = edit->object->owner;
    if (acl_has_role(d->catalog, role, edit->object->owner) ||
        (edit->object->kind == OBJECT_DEFAULT_ACL &&
         acl_is_member(d->catalog, role, edit->object->owner)))
        return OK;
    edit->grantor = role;
    AclList sources = sources_of_grant(edit);
    *privileges &= own_options(&sources, role);
    for (uint32_t i = 0; i < sources.count; i++) { /* a group may hold more grant options */
        Oid group = sources.data[i].grantee;
        uint32_t held = wanted & own_options(&sources, group);
        if (__builtin_popcount(held) > __builtin_popcount(*privileges) &&
            acl_has_role(d->catalog, role, group)) {
            edit->grantor = group;
            *privileges = held;
        }
    }
    if (*privileges == 0 && check_has_any(edit) != OK)
        return E_INSUFFICIENT_PRIVILEGE;
    if (*privileges != wanted && (*privileges == 0 || edit->ast->privileges.count))
        ddl_notice(d, edit->ast->grant ? "01007" : "01006",
                   edit->ast->grant ? "%s privileges were granted for \"%.*s\""
                                    : "%s privileges could be revoked for \"%.*s\"",
                   *privileges ? "not all" : "no", STR_ARGS(edit->object->name));
    return OK;
}

static Status edit_object(Ddl *d, const AstGrant *ast, const Object *object, uint32_t privileges)
{
    Status st = OK;
    Edit edit = {.d = d, .ast = ast, .object = object};
    AclItem defaults[ACL_DEFAULTS_MAX];
    uint32_t count;
    const AclItem *items = acl_items(object, defaults, &count);
    const Role *role;

    uint32_t invalid = privileges & ~acl_valid(object->kind);

    if (invalid)
        FAIL(d->ctx, E_INVALID_GRANT_OPERATION, "invalid privilege type %s for %s",
             acl_name(invalid & -invalid), ddl_kind_words(object->kind));
    if (privileges == 0)
        privileges = all_privileges(d, ast, object->kind);
    for (uint32_t i = 0; i < count; i++)
        array_push(d->scope, &edit.items, items[i]);
    TRY(choose_grantor(&edit, &privileges));
    ddl_permit(d, object->oid);
    for (uint32_t i = 0; i < ast->grantees.count; i++) {
        const AstRole *grantee = (const AstRole *)ast->grantees.items[i];
        Oid oid = 0;
        if (grantee->kind != AST_ROLE_PUBLIC) {
            TRY(ddl_find_role(d, grantee, &role));
            oid = role->object.oid;
        } else if (ast->grant && ast->grant_option) {
            FAIL(d->ctx, E_INVALID_GRANT_OPERATION, "grant options can only be granted to roles");
        }
        if (privileges == 0)
            continue;
        if (ast->grant && ast->grant_option)
            TRY(check_no_circle(&edit, oid, privileges));
        if (ast->grant)
            give(&edit, oid, privileges);
        else
            TRY(take(&edit, oid, privileges, ast->grant_option));
    }
    /* PostgreSQL spells out the default even if nothing is granted. A database may be a tenant's,
       whose catalog rows no outsider may write. */
    if (privileges || (object->acl == NULL && object->kind != OBJECT_DATABASE))
        TRY(put_list(&edit));
done:
    return st;
}

Status ddl_grant_on(Ddl *d, const AstGrant *ast, const Object *object)
{
    Status st = OK;
    ObjectKind kind = ddl_grant_kind(ast->type);
    uint32_t privileges;

    TRY(read_privileges(d, ast, &privileges));
    if (privileges & ~acl_valid(kind))
        FAIL(d->ctx, E_INVALID_GRANT_OPERATION, "invalid privilege type USAGE for relation");
    TRY(edit_object(d, ast, object, privileges ? privileges : all_privileges(d, ast, kind)));
done:
    return st;
}

// --- columns ------------------------------------------------------------------------------------

static const char *describe_column(Ddl *d, const Object *list)
{
    return scope_printf(
        d->scope, "column %s of %s", list->name.ptr,
        ddl_describe(d, catalog_by_oid(d->catalog, ((const ClassObject *)list)->parent)));
}

const ClassCommands column_acl_commands = {.describe = describe_column};

/* As check_has_any, also for a column without a list. */
static Status check_may_revoke(Ddl *d, const Object *table, int attnum, Str name)
{
    Oid role = d->bind->role;

    if (acl_has_role(d->catalog, role, table->owner) ||
        (acl_privileges(d->catalog, role, table) & acl_valid(OBJECT_COLUMN_ACL)) ||
        column_acl_held(d->catalog, role, table->oid, attnum, false))
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "permission denied for column \"%.*s\" of relation \"%s\"", STR_ARGS(name),
                       table->name.ptr);
}

static Status check_may_revoke_all_columns(Ddl *d, const Object *table)
{
    Status st = OK;

    if (table->kind != OBJECT_VIEW)
        TRY(check_may_revoke(d, table, TABLEOID_ATTNUM, STR("tableoid")));
    if (table->kind == OBJECT_SEQUENCE)
        return OK;
    RowShape shape = row_shape_of_relation(table);

    for (uint32_t i = 0; i < shape.count; i++)
        TRY(check_may_revoke(d, table, (int)shape.columns[i].id + 1, shape.columns[i].name));
done:
    return st;
}

static Status edit_column(Ddl *d, const AstGrant *ast, const Object *table, Str name,
                          uint32_t privileges)
{
    static const AclItem none[1];
    RowShape shape = row_shape_of_relation(table);
    uint32_t at = row_shape_find(&shape, name);
    bool is_tableoid = table->kind == OBJECT_TABLE && str_is(name, "tableoid");

    if (at == shape.count && !is_tableoid)
        return error_raise(d->ctx, E_UNDEFINED_COLUMN,
                           "column \"%.*s\" of relation \"%s\" does not exist", STR_ARGS(name),
                           table->name.ptr);
    uint32_t attnum = is_tableoid ? (uint32_t)TABLEOID_ATTNUM : shape.columns[at].id + 1;
    const Object *list = column_acl_find(d->catalog, d->scope, table->oid, (int)attnum);
    if (list)
        return edit_object(d, ast, list, privileges);
    if (!ast->grant)
        return check_may_revoke(d, table, (int)attnum, name);
    ClassObject part = ddl_class_new_part(d, OBJECT_COLUMN_ACL, table,
                                          str_from(scope_printf(d->scope, "%u", attnum)));
    part.object.owner = table->owner;
    part.object.acl = none;
    class_depend(d->scope, &part, (Dependency){table->oid, attnum, true});
    return edit_object(d, ast, &part.object, privileges);
}

/* What is revoked on a table is also revoked on its columns. */
static Status edit_with_columns(Ddl *d, const AstGrant *ast, const Object *object,
                                uint32_t privileges)
{
    Status st = OK;
    uint32_t whole = ast->privileges.count ? privileges : all_privileges(d, ast, object->kind);
    ClassObjects lists = catalog_parts(d->catalog, d->scope, OBJECT_COLUMN_ACL, object->oid);

    if (object->kind == OBJECT_SEQUENCE && (whole & ~acl_valid(OBJECT_SEQUENCE))) {
        ddl_notice(d, "01000",
                   "sequence \"%.*s\" only supports USAGE, SELECT, and UPDATE privileges",
                   STR_ARGS(object->name));
        whole &= acl_valid(OBJECT_SEQUENCE);
    }
    if (whole)
        TRY(edit_object(d, ast, object, whole));
    if (!ast->grant && (whole & acl_valid(OBJECT_COLUMN_ACL)))
        TRY(check_may_revoke_all_columns(d, object));
    for (uint32_t i = 0; i < lists.count && !ast->grant; i++) {
        const Object *list = &lists.data[i]->object;
        uint32_t revoked = whole & acl_valid(list->kind) &
                           (acl_grantable(d->catalog, d->bind->role, list) |
                            acl_grantable(d->catalog, d->bind->role, object));
        if (revoked)
            TRY(edit_object(d, ast, list, revoked));
    }
    for (uint32_t i = 0; i < ast->privileges.count; i++) {
        const AstPrivilege *privilege = (const AstPrivilege *)ast->privileges.items[i];
        if (privilege->columns.count && object->kind != OBJECT_TABLE && object->kind != OBJECT_VIEW)
            return ddl_wrong_kind(d, object, OBJECT_TABLE);
        for (uint32_t k = 0; k < privilege->columns.count; k++)
            TRY(edit_column(d, ast, object, privilege->columns.items[k],
                            privilege->name.ptr ? acl_by_name(privilege->name) : 0));
    }
done:
    return st;
}

// --- objects ------------------------------------------------------------------------------------

static Status edit_relation(Ddl *d, const AstGrant *ast, const AstName *name, uint32_t privileges)
{
    Status st = OK;
    const Object *object;
    OpenSpec spec = {.lock = TABLE_SHARE_UPDATE_EXCLUSIVE, .anybody = true};

    if (ddl_is_system_view(d, name)) {
        const SystemView *view = system_view_find(STR("pg_catalog"), name->name);
        const SystemView *other =
            !view && name->schema.ptr ? system_view_find(name->schema, name->name) : NULL;
        if (!ast->grant || privileges != ACL_SELECT ||
            (view && view->privilege != FOR_PUBLIC && !view->is_empty_if_denied))
            return ddl_unsupported(d, -1, "changing the privileges of system catalogs is", NULL);
        /* Releases have accepted this, so it cannot become an error. */
        if (other && other->privilege != FOR_PUBLIC)
            ddl_notice(d, "01007", "no privileges were granted for \"%.*s\"", STR_ARGS(name->name));
        return OK;
    }
    TRY(ddl_open(d, name, spec, &object));
    if (object->kind == OBJECT_INDEX)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is an index", STR_ARGS(object->name));
    if (ast->type == AST_OBJ_SEQUENCE && object->kind != OBJECT_SEQUENCE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a sequence", STR_ARGS(object->name));
    TRY(edit_with_columns(d, ast, object, privileges));
done:
    return st;
}

typedef struct SchemaWalk {
    Ddl *d;
    Oid schema;
    OidList oids;
} SchemaWalk;

static bool note_relation(void *arg, const Object *object)
{
    SchemaWalk *walk = arg;

    if (object->schema == walk->schema)
        array_push(walk->d->scope, &walk->oids, object->oid);
    return true;
}

static Status edit_all_in_schema(Ddl *d, const AstGrant *ast, Str name, uint32_t privileges)
{
    Status st = OK;
    SchemaWalk walk = {.d = d};
    const Schema *schema;

    TRY(ddl_find_schema(d, name, &schema));
    TRY(ddl_check_privilege(d, &schema->object, ACL_USAGE));
    walk.schema = schema->object.oid;
    TRY(ddl_grant_on_built_ins_in(d, ast, walk.schema, privileges));
    catalog_each(d->catalog, ddl_grant_kind(ast->type), note_relation, &walk);
    if (ast->type == AST_OBJ_TABLE)
        catalog_each(d->catalog, OBJECT_VIEW, note_relation, &walk);
    for (uint32_t i = 0; i < walk.oids.count; i++) {
        TRY(ddl_lock(d, walk.oids.data[i], TABLE_SHARE_UPDATE_EXCLUSIVE));
        const Object *object = catalog_by_oid(d->catalog, walk.oids.data[i]);
        const ClassCommands *commands = ddl_class_commands(ddl_grant_kind(ast->type));
        if (object && (!commands || !commands->is_type || commands->is_type(object, ast->type)))
            TRY(edit_with_columns(d, ast, object, privileges));
    }
done:
    return st;
}

static Status edit_type(Ddl *d, const AstGrant *ast, const AstName *name, uint32_t privileges)
{
    Status st = OK;
    const UserType *type;
    const Object *relation = NULL;

    TRY(ddl_find_type(d, name, true, &type));
    if (type == NULL)
        TRY(ddl_open(d, name,
                     (OpenSpec){.lock = TABLE_ACCESS_SHARE, .anybody = true, .missing_ok = true},
                     &relation));
    if (type == NULL && (catalog_object_type(relation) || type_by_name(name->name)))
        return ddl_unsupported(
            d, -1, "privileges on built-in types and the row types of tables are", NULL);
    if (type)
        TRY(ddl_lock(d, type->object.oid, TABLE_SHARE_UPDATE_EXCLUSIVE));
    TRY(ddl_find_type(d, name, false, &type));
    if (ast->type == AST_OBJ_DOMAIN && !type->is_domain)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a domain", STR_ARGS(name->name));
    TRY(edit_object(d, ast, &type->object, privileges));
done:
    return st;
}

/* Only GRANT and REVOKE name languages. */
const ClassCommands language_commands = {0};

static Status edit_language(Ddl *d, const AstGrant *ast, Str name, uint32_t privileges)
{
    Status st = OK;
    const LanguageInfo *info = language_by_name(name);

    if (info == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "language \"%.*s\" does not exist", STR_ARGS(name));
    if (!info->is_trusted)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "language \"%s\" is not trusted", info->name);
    TRY(ddl_lock(d, info->oid, TABLE_SHARE_UPDATE_EXCLUSIVE));
    ClassObject language = language_privileges(d->catalog, info);
    if (language.object.oid == OID_INVALID)
        language.object.oid = ddl_new_object(d, OBJECT_LANGUAGE, 0, name).oid;
    TRY(edit_object(d, ast, &language.object, privileges));
done:
    return st;
}

static Status edit_named(Ddl *d, const AstGrant *ast, const AstName *name, uint32_t privileges)
{
    Status st = OK;
    const Schema *schema;
    const Database *database;

    if (ast->all_in_schema)
        return edit_all_in_schema(d, ast, name->name, privileges);
    switch (ast->type) {
    case AST_OBJ_TABLE:
    case AST_OBJ_SEQUENCE: return edit_relation(d, ast, name, privileges);
    case AST_OBJ_TYPE:
    case AST_OBJ_DOMAIN: return edit_type(d, ast, name, privileges);
    case AST_OBJ_LANGUAGE: return edit_language(d, ast, name->name, privileges);
    case AST_OBJ_SCHEMA:
        TRY(ddl_find_schema(d, name->name, &schema));
        return edit_object(d, ast, &schema->object, privileges);
    default:
        database = catalog_database(d->catalog, name->name);
        if (database == NULL)
            FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
                 STR_ARGS(name->name));
        return edit_object(d, ast, &database->object, privileges);
    }
done:
    return st;
}

static Status edit_class_object(Ddl *d, const AstGrant *ast, const AstObject *name,
                                uint32_t privileges)
{
    const Object *object;
    bool is_built_in = false;
    Status st = ddl_class_find(d, ast->type, name, false, &object);

    if (st == E_UNDEFINED_FUNCTION) {
        error_clear(d->ctx);
        TRY(ddl_grant_on_built_in(d, ast, name, &is_built_in));
        return is_built_in ? OK : ddl_class_find(d, ast->type, name, false, &object);
    }
    if (st == OK)
        st = edit_object(d, ast, object, privileges);
done:
    return st;
}

Status ddl_grant(Ddl *d, const AstGrant *ast)
{
    Status st = OK;
    uint32_t privileges;

    if (ast->type != AST_OBJ_TABLE && ast->type != AST_OBJ_SEQUENCE &&
        ast->type != AST_OBJ_SCHEMA && ast->type != AST_OBJ_DATABASE &&
        ddl_grant_kind(ast->type) != OBJECT_TYPE && ast->type != AST_OBJ_LANGUAGE &&
        !acl_all(ddl_class_kind(ast->type)))
        return ddl_unsupported(d, -1,
                               scope_printf(d->scope, "%s ON %s is",
                                            ast->grant ? "GRANT" : "REVOKE",
                                            ast_object_words(ast->type)),
                               NULL);
    const Role *grantor = NULL;
    if (ast->grantor)
        TRY(ddl_find_role(d, ast->grantor, &grantor));
    if (grantor && grantor->object.oid != d->bind->role)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "grantor must be current user");
    for (uint32_t i = 0; i < ast->grantees.count; i++) { /* also if no object is found */
        const AstRole *grantee = (const AstRole *)ast->grantees.items[i];

        if (grantee->kind != AST_ROLE_PUBLIC)
            TRY(ddl_find_role(d, grantee, &(const Role *){NULL}));
    }
    TRY(read_privileges(d, ast, &privileges));
    for (uint32_t i = 0; i < ast->objects.count; i++) {
        const AstObject *name = (const AstObject *)ast->objects.items[i];

        if (ddl_class_kind(ast->type) && !ast->all_in_schema)
            TRY(edit_class_object(d, ast, name, privileges));
        else
            TRY(edit_named(d, ast, &name->name, privileges));
    }
done:
    return st;
}
