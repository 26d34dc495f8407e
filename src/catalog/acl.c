// SPDX-License-Identifier: Apache-2.0
//
// Lists of privileges and the graph of memberships; see acl.h. Both are short: they are searched in
// order, a membership to a bounded depth.
#include "catalog/acl.h"
#include "catalog/class/class.h"
#include "catalog/security/policy.h"
#include "catalog/security/tenant.h"

/* Roles in roles; GRANT refuses circles, so this is never met. */
#define DEPTH_MAX 64

static const char *const names[] = {"INSERT",     "SELECT",  "UPDATE",  "DELETE", "TRUNCATE",
                                    "REFERENCES", "TRIGGER", "EXECUTE", "USAGE",  "CREATE",
                                    "TEMPORARY",  "CONNECT", "MAINTAIN"};
static_assert(ARRAY_COUNT(names) == sizeof ACL_LETTERS - 1, "each privilege has a letter");

uint32_t acl_all(ObjectKind kind)
{
    switch (kind) {
    case OBJECT_TABLE:
    case OBJECT_VIEW:
        return ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | ACL_REFERENCES |
               ACL_TRIGGER;
    case OBJECT_SEQUENCE: return ACL_SELECT | ACL_UPDATE | ACL_USAGE;
    case OBJECT_SCHEMA: return ACL_USAGE | ACL_CREATE;
    case OBJECT_TYPE: return ACL_USAGE;
    case OBJECT_DATABASE: return ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT;
    default: return object_class(kind) ? object_class(kind)->privileges : 0;
    }
}

uint32_t acl_valid(ObjectKind kind)
{
    return acl_all(kind) | (acl_all(kind) & ACL_TRUNCATE ? ACL_MAINTAIN : 0);
}

Schema acl_public_schema(Oid database)
{
    static const AclItem items[] = {
        {ROLE_DATABASE_OWNER, ROLE_DATABASE_OWNER, ACL_USAGE | ACL_CREATE, 0},
        {0, ROLE_DATABASE_OWNER, ACL_USAGE, 0},
    };

    return (Schema){.object = {.kind = OBJECT_SCHEMA,
                               .database = database,
                               .owner = ROLE_DATABASE_OWNER,
                               .name = STR("public"),
                               .comment = STR("standard public schema"),
                               .acl = items,
                               .acl_count = ARRAY_COUNT(items)}};
}

uint32_t acl_by_name(Str name)
{
    if (str_equal_nocase(name, STR("temp")))
        return ACL_TEMPORARY;
    for (uint32_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_equal_nocase(name, str_from(names[i])))
            return UINT32_C(1) << i;
    }
    return 0;
}

const char *acl_name(uint32_t privilege)
{
    ASSERT(privilege && (privilege & (privilege - 1)) == 0);
    return names[__builtin_ctz(privilege)];
}

const AclItem *acl_items(const Object *object, AclItem defaults[ACL_DEFAULTS_MAX], uint32_t *count)
{
    if (object->acl) {
        *count = object->acl_count;
        return object->acl;
    }
    *count = 0;
    const ObjectClass *class = object_class(object->kind);
    if (class && class->public_privileges)
        defaults[(*count)++] =
            (AclItem){.grantor = object->owner, .privileges = class->public_privileges};
    if (object->kind == OBJECT_TYPE)
        defaults[(*count)++] = (AclItem){.grantor = object->owner, .privileges = ACL_USAGE};
    if (object->kind == OBJECT_DATABASE)
        defaults[(*count)++] =
            (AclItem){.grantor = object->owner, .privileges = ACL_TEMPORARY | ACL_CONNECT};
    defaults[(*count)++] = (AclItem){
        .grantee = object->owner, .grantor = object->owner, .privileges = acl_all(object->kind)};
    return defaults;
}

static const Role *find_role(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);
    return object && object->kind == OBJECT_ROLE ? (const Role *)object : NULL;
}

bool acl_is_superuser(const Catalog *catalog, Oid role)
{
    const Role *found = find_role(catalog, role);
    return found && found->superuser;
}

/* Which memberships count. */
typedef enum Path { PATH_ANY, PATH_INHERITED, PATH_SETTABLE } Path;

static bool reaches(const Catalog *catalog, Oid from, Oid to, Path path, uint32_t depth)
{
    if (from == to)
        return true;
    if (to == ROLE_DATABASE_OWNER) {
        const Object *database = catalog_by_oid(catalog, catalog_database_oid(catalog));
        return database && database->owner != to &&
               reaches(catalog, from, database->owner, path, depth);
    }
    const Role *role = depth < DEPTH_MAX ? find_role(catalog, from) : NULL;
    for (uint32_t i = 0; role && i < role->memberships_count; i++) {
        const Membership *membership = &role->memberships[i];

        if ((path == PATH_INHERITED && !membership_inherits(role, membership)) ||
            (path == PATH_SETTABLE && membership->cannot_set))
            continue;
        if (reaches(catalog, membership->role, to, path, depth + 1))
            return true;
    }
    return false;
}

bool acl_has_role(const Catalog *catalog, Oid role, Oid of)
{
    return role == of || acl_is_superuser(catalog, role) ||
           reaches(catalog, role, of, PATH_INHERITED, 0);
}

bool acl_is_member(const Catalog *catalog, Oid role, Oid of)
{
    return acl_is_superuser(catalog, role) || reaches(catalog, role, of, PATH_SETTABLE, 0);
}

bool acl_belongs_to(const Catalog *catalog, Oid role, Oid of)
{
    return reaches(catalog, role, of, PATH_ANY, 0);
}

static bool administers(const Catalog *catalog, Oid from, Oid of, uint32_t depth)
{
    const Role *role = depth < DEPTH_MAX ? find_role(catalog, from) : NULL;

    for (uint32_t i = 0; role && i < role->memberships_count; i++) {
        const Membership *membership = &role->memberships[i];
        if ((membership->role == of && membership->admin) ||
            administers(catalog, membership->role, of, depth + 1))
            return true;
    }
    return false;
}

bool acl_is_admin(const Catalog *catalog, Oid role, Oid of)
{
    return acl_is_superuser(catalog, role) || administers(catalog, role, of, 0);
}

static uint32_t collect(const Catalog *catalog, Oid role, const Object *object, bool grantable)
{
    AclItem defaults[ACL_DEFAULTS_MAX];
    uint32_t count;
    uint32_t found = 0;
    const AclItem *items = acl_items(object, defaults, &count);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t given = grantable ? items[i].grantable : items[i].privileges;
        if ((given & ~found) &&
            (items[i].grantee == 0 || reaches(catalog, role, items[i].grantee, PATH_INHERITED, 0)))
            found |= given;
    }
    return found;
}

uint32_t acl_privileges(const Catalog *catalog, Oid role, const Object *object)
{
    if (acl_is_superuser(catalog, role))
        return acl_all(object->kind);
    uint32_t found = collect(catalog, role, object, false);
    uint32_t usage = object->kind == OBJECT_SCHEMA ? ACL_USAGE : 0;
    if (reaches(catalog, role, ROLE_READ_ALL_DATA, PATH_INHERITED, 0))
        found |= ACL_SELECT | usage;
    if (reaches(catalog, role, ROLE_WRITE_ALL_DATA, PATH_INHERITED, 0))
        found |= ACL_INSERT | ACL_UPDATE | ACL_DELETE | usage;
    return found & acl_all(object->kind);
}

bool acl_may_maintain(const Catalog *catalog, Oid role, const Object *relation)
{
    return acl_has_role(catalog, role, relation->owner) ||
           reaches(catalog, role, ROLE_MAINTAIN, PATH_INHERITED, 0) ||
           (collect(catalog, role, relation, false) & ACL_MAINTAIN);
}

bool acl_session_may_read(const Catalog *catalog, const Object *relation)
{
    const SessionInfo *session = catalog ? catalog_session(catalog) : NULL;

    return session == NULL || ((acl_privileges(catalog, session->role, relation) & ACL_SELECT) &&
                               !row_security_binds_session(catalog, relation));
}

uint32_t acl_grantable(const Catalog *catalog, Oid role, const Object *object)
{
    if (acl_has_role(catalog, role, object->owner))
        return acl_valid(object->kind);
    return collect(catalog, role, object, true);
}

static void append_role(StrBuf *out, const Catalog *catalog, Oid oid)
{
    const Role *role = find_role(catalog, oid);
    bool plain = true;

    if (role == NULL) {
        strbuf_printf(out, "%u", oid);
        return;
    }
    Str name = role->object.name;
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];
        plain =
            plain && (c == '_' || (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z'));
    }
    if (!plain)
        strbuf_append_char(out, '"');
    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] == '"')
            strbuf_append_char(out, '"');
        strbuf_append_char(out, name.ptr[i]);
    }
    if (!plain)
        strbuf_append_char(out, '"');
}

void acl_append(StrBuf *out, const Catalog *catalog, const AclItem *item)
{
    uint32_t privileges = item->privileges;

    if (item->grantee == item->grantor && privileges == acl_all(OBJECT_TABLE) &&
        catalog_is_postgres_18(catalog))
        privileges |= ACL_MAINTAIN;
    if (item->grantee)
        append_role(out, catalog, item->grantee);
    strbuf_append_char(out, '=');
    for (uint32_t i = 0; i < sizeof ACL_LETTERS - 1; i++) {
        if (privileges & UINT32_C(1) << i)
            strbuf_append_char(out, ACL_LETTERS[i]);
        if (item->grantable & UINT32_C(1) << i)
            strbuf_append_char(out, '*');
    }
    strbuf_append_char(out, '/');
    append_role(out, catalog, item->grantor);
}

Status acl_check_schema_name(Ctx *ctx, const Catalog *catalog, Oid role, Str name)
{
    const Schema *schema = name.len ? catalog_schema(catalog, name) : NULL;

    if (schema == NULL || (acl_privileges(catalog, role, &schema->object) & ACL_USAGE))
        return OK;
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
                       (int)name.len, name.ptr);
}

bool acl_has_privilege(const Catalog *catalog, Oid role, Privilege privilege)
{
    switch (privilege) {
    case FOR_PUBLIC: return true;
    case FOR_MONITOR: return acl_has_role(catalog, role, ROLE_MONITOR);
    case FOR_READ_ALL_SETTINGS: return acl_has_role(catalog, role, ROLE_READ_ALL_SETTINGS);
    case FOR_READ_ALL_STATS: return acl_has_role(catalog, role, ROLE_READ_ALL_STATS);
    case FOR_READ_ALL_DATA: /* for a tenant it applies only within the tenant's databases */
        return acl_has_role(catalog, role, ROLE_READ_ALL_DATA) &&
               catalog_tenant_of(catalog, role) == 0;
    case FOR_SUPERUSER:
    case FOR_BINDER: break;
    }
    return acl_is_superuser(catalog, role);
}
