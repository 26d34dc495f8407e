// SPDX-License-Identifier: Apache-2.0
//
// Roles: CREATE, ALTER and DROP of them, their passwords and memberships. A member's object lists
// the roles it belongs to. Who may do this follows PostgreSQL 15: superusers everything, CREATEROLE
// all that concerns no superuser, anybody his own password. One thread.
#include "catalog/lookup.h"
#include "catalog/password.h"
#include "catalog/security/policy.h"
#include "catalog/security/tenant.h"
#include "catalog/temporary.h"
#include "commands/acl/privilege.h"
#include "commands/large/large_ddl.h"
#include "commands/security/authentication.h"
#include "commands/security/security_ddl.h"
#include "commands/stored/used.h"

// --- memberships --------------------------------------------------------------------------------

typedef ARRAY(Membership) MembershipList;

static const AstGrantRole no_options, with_admin = {.admin = AST_ON};

static Status put_memberships(Ddl *d, const Role *member, MembershipList *list)
{
    Role role = *member;

    role.memberships = list->data;
    role.memberships_count = list->count;
    return catalog_put(d->ctx, d->catalog, &role.object);
}

static Status check_may_grant(Ddl *d, const Role *of)
{
    const Role *self = ddl_current_role(d);

    if (of->superuser && !self->superuser)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "must be superuser to alter superusers");
    if (!self->create_role && !acl_is_admin(d->catalog, d->bind->role, of->object.oid))
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "must have admin option on role \"%.*s\"", STR_ARGS(of->object.name));
    return OK;
}

/* Returns whether that changed anything. */
static bool apply_options(Membership *membership, const AstGrantRole *options)
{
    Membership before = *membership;

    if (options->admin)
        membership->admin = options->admin == AST_ON;
    if (options->set)
        membership->cannot_set = options->set == AST_OFF;
    if (options->inherit)
        membership->inherit = options->inherit == AST_ON ? INHERIT_ALWAYS : INHERIT_NEVER;
    return before.admin != membership->admin || before.cannot_set != membership->cannot_set ||
           before.inherit != membership->inherit;
}

static Status add_member(Ddl *d, const Role *of, Oid member_oid, const AstGrantRole *options)
{
    Status st = OK;
    const Role *member = (const Role *)catalog_by_oid(d->catalog, member_oid);
    MembershipList list = {0};
    Membership *known = NULL;

    TRY(check_may_grant(d, of));
    if (of->object.oid == ROLE_DATABASE_OWNER)
        FAIL(d->ctx, E_INVALID_GRANT_OPERATION,
             "role \"pg_database_owner\" cannot have explicit members");
    ddl_permit(d, member_oid);
    if (acl_belongs_to(d->catalog, of->object.oid, member_oid))
        FAIL(d->ctx, E_INVALID_GRANT_OPERATION, "role \"%.*s\" is a member of role \"%.*s\"",
             STR_ARGS(of->object.name), STR_ARGS(member->object.name));
    for (uint32_t i = 0; i < member->memberships_count; i++) {
        array_push(d->scope, &list, member->memberships[i]);
        if (member->memberships[i].role == of->object.oid)
            known = &array_last(&list);
    }
    Membership added = {.role = of->object.oid, .grantor = d->bind->role};

    if (!apply_options(known ? known : &added, options) && known) {
        ddl_notice(d, "00000", "role \"%.*s\" is already a member of role \"%.*s\"",
                   STR_ARGS(member->object.name), STR_ARGS(of->object.name));
        return OK;
    }
    if (known == NULL)
        array_push(d->scope, &list, added);
    TRY(put_memberships(d, member, &list));
done:
    return st;
}

/* With an option, the member stays one and loses only that. */
static Status remove_member(Ddl *d, const Role *of, Oid member_oid, const AstGrantRole *options)
{
    Status st = OK;
    bool option_only = options->admin || options->inherit || options->set;
    const Role *member = (const Role *)catalog_by_oid(d->catalog, member_oid);
    MembershipList list = {0};
    bool found = false;

    TRY(check_may_grant(d, of));
    ddl_permit(d, member_oid);
    for (uint32_t i = 0; i < member->memberships_count; i++) {
        Membership membership = member->memberships[i];
        bool is_it = membership.role == of->object.oid;
        found = found || is_it;
        if (is_it && option_only)
            apply_options(&membership, options);
        if (!is_it || option_only)
            array_push(d->scope, &list, membership);
    }
    if (!found) {
        ddl_notice(d, "01000", "role \"%.*s\" is not a member of role \"%.*s\"",
                   STR_ARGS(member->object.name), STR_ARGS(of->object.name));
        return OK;
    }
    TRY(put_memberships(d, member, &list));
done:
    return st;
}

static Status find_role(Ddl *d, Str name, const Role **out)
{
    *out = catalog_role(d->catalog, name);
    if (*out)
        return OK;
    return error_raise(d->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", STR_ARGS(name));
}

Status ddl_grant_role(Ddl *d, const AstGrantRole *ast)
{
    Status st = OK;
    const Role *of;
    const Role *member;

    for (uint32_t i = 0; i < ast->roles.count; i++) {
        for (uint32_t k = 0; k < ast->grantees.count; k++) {
            TRY(find_role(d, ast->roles.items[i], &of));
            TRY(ddl_find_role(d, (const AstRole *)ast->grantees.items[k], &member));
            TRY(ast->grant ? add_member(d, of, member->object.oid, ast)
                           : remove_member(d, of, member->object.oid, ast));
        }
    }
done:
    return st;
}

// --- options ------------------------------------------------------------------------------------

static bool is_null(const AstOption *option)
{
    return option->value == NULL || (ast_is(option->value, AST_CONST) &&
                                     ((const AstConst *)option->value)->kind == AST_CONST_NULL);
}

/* Only a verifier is stored: the clear text would be readable in the log. */
static Status set_password(Ddl *d, const AstOption *option, Role *role)
{
    Status st = OK;
    Str text;

    role->password = (Str){0};
    if (is_null(option))
        return OK;
    TRY(ast_option_string(d->ctx, d->scope, option, &text));
    if (text.len == 0)
        ddl_notice(d, "00000", "empty string is not a valid password, clearing password");
    TRY(password_accept(d->ctx, d->scope, text, &role->password));
    if (password_is_md5(role->password))
        ddl_notice(d, "01P01",
                   "an MD5 password works only under authentication rules with the method md5");
done:
    return st;
}

static Status set_valid_until(Ddl *d, const AstOption *option, Role *role)
{
    Status st = OK;
    Str text;
    Datum until;

    role->expires = false;
    if (is_null(option))
        return OK;
    TRY(ast_option_string(d->ctx, d->scope, option, &text));
    TRY(type_input(d->ctx, d->scope, sql_type(OID_TIMESTAMPTZ), text, d->bind->io, &until));
    role->expires = true;
    role->valid_until = until.int64;
done:
    return st;
}

static Status set_connection_limit(Ddl *d, const AstOption *option, Role *role)
{
    Status st = OK;
    int64_t limit;

    TRY(ast_option_int64(d->ctx, option, &limit));
    if (limit < -1 || limit > INT32_MAX)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid connection limit: %lld", (long long)limit);
    role->connection_limit = (int32_t)limit;
done:
    return st;
}

static bool *role_flag(Role *role, Str name)
{
    return str_is(name, "superuser")       ? &role->superuser
           : str_is(name, "createdb")      ? &role->create_db
           : str_is(name, "createrole")    ? &role->create_role
           : str_is(name, "inherit")       ? &role->inherit
           : str_is(name, "canlogin")      ? &role->login
           : str_is(name, "isreplication") ? &role->replication
           : str_is(name, "bypassrls")     ? &role->bypass_rls
                                           : NULL;
}

static bool is_member_option(Str name)
{
    return str_is(name, "addroleto") || str_is(name, "rolemembers") || str_is(name, "adminmembers");
}

static Status role_option(Ddl *d, const AstOption *option, Role *role)
{
    bool *flag = role_flag(role, option->name);

    if (flag)
        return ast_option_bool(d->ctx, option, flag);
    if (str_is(option->name, "password"))
        return set_password(d, option, role);
    if (str_is(option->name, "validUntil"))
        return set_valid_until(d, option, role);
    if (str_is(option->name, "connectionlimit"))
        return set_connection_limit(d, option, role);
    if (str_is(option->name, "sysid") || is_member_option(option->name))
        return OK;
    return ddl_unsupported(
        d, option->node.location,
        scope_printf(d->scope, "the role option \"%.*s\" is", STR_ARGS(option->name)), NULL);
}

static Status role_options(Ddl *d, const AstList *options, Role *role)
{
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        for (uint32_t k = 0; k < i; k++) {
            if (str_equal(((const AstOption *)options->items[k])->name, option->name))
                return ddl_at(d, option->node.location,
                              error_raise(d->ctx, E_SYNTAX, "conflicting or redundant options"));
        }
        TRY(role_option(d, option, role));
    }
done:
    return st;
}

/* IN ROLE, ROLE, ADMIN, and ALTER GROUP … ADD or DROP USER. */
static Status member_options(Ddl *d, const AstList *options, Oid oid, bool drop)
{
    Status st = OK;
    const Role *other;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (!is_member_option(option->name) || !ast_is(option->value, AST_NAME_LIST))
            continue;
        const AstNames *names = &((const AstNameList *)option->value)->names;
        for (uint32_t k = 0; k < names->count; k++) {
            const Role *role = (const Role *)catalog_by_oid(d->catalog, oid);
            TRY(find_role(d, names->items[k], &other));
            if (drop)
                TRY(remove_member(d, role, other->object.oid, &no_options));
            else if (str_is(option->name, "addroleto"))
                TRY(add_member(d, other, oid, &no_options));
            else
                TRY(add_member(d, role, other->object.oid,
                               str_is(option->name, "adminmembers") ? &with_admin : &no_options));
        }
    }
done:
    return st;
}

// --- who may ------------------------------------------------------------------------------------

static Status must_be_superuser(Ddl *d, const char *what)
{
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to %s", what);
}

static Status check_create(Ddl *d, const Role *role)
{
    const Role *self = ddl_current_role(d);

    if (self->superuser)
        return OK;
    if (role->superuser)
        return must_be_superuser(d, "create superusers");
    if (role->replication)
        return must_be_superuser(d, "create replication users");
    if (role->bypass_rls)
        return must_be_superuser(d, "create bypassrls users");
    if (!self->create_role)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to create role");
    return OK;
}

static Status check_alter(Ddl *d, const Role *from, const Role *to, const AstList *options)
{
    const Role *self = ddl_current_role(d);
    bool own_password = from == self && options->count == 1 &&
                        str_is(((const AstOption *)options->items[0])->name, "password");

    if (self->superuser)
        return OK;
    if (from->superuser || to->superuser)
        return must_be_superuser(d, "alter superuser roles or change superuser attribute");
    if (from->replication || to->replication)
        return must_be_superuser(d, "alter replication roles or change replication attribute");
    if (from->bypass_rls != to->bypass_rls)
        return must_be_superuser(d, "change bypassrls attribute");
    if (!self->create_role && !own_password)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied");
    return OK;
}

// --- statements ---------------------------------------------------------------------------------

Status ddl_create_role(Ddl *d, const AstCreateRole *ast)
{
    Status st = OK;
    Str name = ast->name;
    Role role = {.inherit = true, .login = ast->as == AST_CREATE_AS_USER, .connection_limit = -1};

    if (name.len >= 3 && memcmp(name.ptr, "pg_", 3) == 0) {
        st = error_raise(d->ctx, E_RESERVED_NAME, "role name \"%.*s\" is reserved", STR_ARGS(name));
        error_detail(d->ctx, "Role names starting with \"pg_\" are reserved.");
        goto done;
    }
    TRY(role_options(d, &ast->options, &role));
    TRY(check_create(d, &role));
    if (catalog_role(d->catalog, name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "role \"%.*s\" already exists", STR_ARGS(name));
    role.object = ddl_new_object(d, OBJECT_ROLE, 0, name);
    role.object.database = 0;
    tenant_enrol(d->scope, &role.object, d->bind->session->tenant);
    ddl_permit(d, role.object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &role.object));
    TRY(member_options(d, &ast->options, role.object.oid, false));
done:
    return st;
}

Status ddl_check_shared_role(Ddl *d, const Role *role)
{
    const RequestOrigin *origin = &d->bind->session->origin;

    if ((origin->claims.len == 0 && !origin->is_shared) || role->object.oid != d->bind->role ||
        role->superuser)
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "a session with an identity provider's token cannot alter its own role");
}

Status ddl_alter_role(Ddl *d, const AstAlterRole *ast)
{
    Status st = OK;
    const Role *found;

    TRY(ddl_find_role(d, ast->role, &found));
    TRY(ddl_check_shared_role(d, found));
    Role role = *found;
    TRY(role_options(d, &ast->options, &role));
    TRY(check_alter(d, found, &role, &ast->options));
    TRY(ddl_keep_passwords_required(d, found, &role));
    ddl_permit(d, role.object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &role.object));
    TRY(member_options(d, &ast->options, role.object.oid, ast->drop_members));
done:
    return st;
}

typedef struct Uses {
    Ddl *d;
    Oid role;
    StrBuf detail;
    uint32_t hidden_count;
} Uses;

/* The objects of a tenant's databases are no business of roles outside it. */
static bool may_name(Ddl *d, const Object *object)
{
    const Role *asker = ddl_current_role(d);

    return object->database == 0 || asker->superuser ||
           catalog_tenant_of(d->catalog, object->database) == role_tenant(&asker->object);
}

/* What the role owns, or was granted. */
static bool note_use(void *arg, const Object *object)
{
    Uses *uses = arg;
    bool owner = object->owner == uses->role;
    bool granted = false;

    for (uint32_t i = 0; i < object->acl_count; i++)
        granted =
            granted || object->acl[i].grantee == uses->role || object->acl[i].grantor == uses->role;
    if (!may_name(uses->d, object)) {
        uses->hidden_count += owner || granted || policy_names_role(object, uses->role);
        return true;
    }
    if (policy_names_role(object, uses->role))
        strbuf_printf(&uses->detail, "%starget of %s", uses->detail.len ? "\n" : "",
                      ddl_describe(uses->d, object));
    if (owner || granted)
        strbuf_printf(&uses->detail, "%s%s %s", uses->detail.len ? "\n" : "",
                      owner ? "owner of" : "privileges for", ddl_describe(uses->d, object));
    return true;
}

/* 2BP01 if anything in any database is the role's. */
static Status check_unused(Ddl *d, const Role *role)
{
    static const ObjectKind kinds[] = {OBJECT_DATABASE, OBJECT_SCHEMA, OBJECT_TABLE,    OBJECT_VIEW,
                                       OBJECT_SEQUENCE, OBJECT_TYPE,   OBJECT_ANY_CLASS};
    Status st = OK;
    Uses uses = {.d = d, .role = role->object.oid};

    strbuf_init(&uses.detail);
    Oid own = catalog_look_at(d->catalog, 0);
    ObjectList users = catalog_possible_users(d->catalog, d->scope, uses.role);

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        object_list_each(&users, kinds[i], note_use, &uses);
    catalog_look_at(d->catalog, own);
    if (uses.hidden_count)
        strbuf_printf(&uses.detail, "%s%u objects in other databases", uses.detail.len ? "\n" : "",
                      uses.hidden_count);
    uint32_t temporary = temp_count_uses(d->catalog, uses.role);

    if (temporary)
        strbuf_printf(&uses.detail, "%s%u temporary object%s of other sessions",
                      uses.detail.len ? "\n" : "", temporary, temporary == 1 ? "" : "s");
    if (uses.detail.len) {
        st = error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                         "role \"%.*s\" cannot be dropped because some objects depend on it",
                         STR_ARGS(role->object.name));
        error_detail(d->ctx, "%s", strbuf_c(&uses.detail));
    }
    strbuf_free(&uses.detail);
    return st == OK ? ddl_check_large_objects(d, role) : st;
}

typedef struct Members {
    Ddl *d;
    Oid role;
    OidList oids;
} Members;

static bool note_member(void *arg, const Object *object)
{
    Members *members = arg;
    const Role *role = (const Role *)object;

    for (uint32_t i = 0; i < role->memberships_count; i++) {
        if (role->memberships[i].role == members->role)
            array_push(members->d->scope, &members->oids, object->oid);
    }
    return true;
}

static Status drop_role(Ddl *d, const Role *role)
{
    Status st = OK;
    Members members = {.d = d, .role = role->object.oid};

    TRY(ddl_check_role_admin(d, role, "drop"));
    if (role->object.oid == d->bind->role)
        FAIL(d->ctx, E_OBJECT_IN_USE, "current user cannot be dropped");
    if (str_equal(role->object.name, d->bind->session->session_user))
        FAIL(d->ctx, E_OBJECT_IN_USE, "session user cannot be dropped");
    if (role->object.oid < OID_USER_MIN)
        FAIL(d->ctx, E_DEPENDENT_OBJECTS,
             "cannot drop role %.*s because it is required by the database system",
             STR_ARGS(role->object.name));
    TRY(ddl_lock_meaning(d, role->object.oid, true));
    if (catalog_by_oid(d->catalog, role->object.oid) == NULL)
        return STATUS_RETRY;
    TRY(check_unused(d, role));
    TRY(ddl_keep_passwords_required(d, role, NULL));
    catalog_each(d->catalog, OBJECT_ROLE, note_member, &members);
    for (uint32_t i = 0; i < members.oids.count; i++)
        TRY(remove_member(d, role, members.oids.data[i], &no_options));
    TRY(catalog_remove(d->ctx, d->catalog, role->object.oid));
done:
    return st;
}

Status ddl_drop_role(Ddl *d, const AstDropRole *ast)
{
    Status st = OK;
    const Role *self = ddl_current_role(d);

    if (!self->superuser && !self->create_role)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to drop role");
    for (uint32_t i = 0; i < ast->roles.count; i++) {
        const AstRole *named = (const AstRole *)ast->roles.items[i];
        const Role *role;
        if (named->kind == AST_ROLE_NAME && ast->if_exists &&
            catalog_role(d->catalog, named->name) == NULL) {
            ddl_notice(d, "00000", "role \"%.*s\" does not exist, skipping", STR_ARGS(named->name));
            continue;
        }
        TRY(ddl_find_role(d, named, &role));
        TRY(drop_role(d, role));
    }
done:
    return st;
}
