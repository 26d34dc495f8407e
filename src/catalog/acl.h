// SPDX-License-Identifier: Apache-2.0
//
// Privileges: what a role may do with an object. An object has a list of what was granted; without
// one its kind's defaults hold, which are PostgreSQL's. Roles have what the roles have that they
// are members of. Reads the catalog handle only; any thread that may read it.
#ifndef DBASPOT_CATALOG_ACL_H
#define DBASPOT_CATALOG_ACL_H

#include "catalog/catalog.h"
#include "catalog/predefined_roles.h"

/* PostgreSQL's bits; ACL_LETTERS has the letter of each, in order. */
enum {
    ACL_INSERT = 1 << 0,
    ACL_SELECT = 1 << 1,
    ACL_UPDATE = 1 << 2,
    ACL_DELETE = 1 << 3,
    ACL_TRUNCATE = 1 << 4,
    ACL_REFERENCES = 1 << 5,
    ACL_TRIGGER = 1 << 6,
    ACL_EXECUTE = 1 << 7,
    ACL_USAGE = 1 << 8,
    ACL_CREATE = 1 << 9,
    ACL_TEMPORARY = 1 << 10,
    ACL_CONNECT = 1 << 11,
    ACL_MAINTAIN = 1 << 12, /* not in acl_all: an owner always has it, and no list says so */
};
#define ACL_LETTERS "arwdDxtXUCTcm"

#define ACL_DEFAULTS_MAX 2

/* The schema `public` of a new database, without its oid. */
Schema acl_public_schema(Oid database);
/* All that there are for the kind of object. */
uint32_t acl_all(ObjectKind kind);
/* The same, with MAINTAIN for tables and views. */
uint32_t acl_valid(ObjectKind kind);
/* The bit of a privilege's name ("select", any case); 0 if there is none. */
uint32_t acl_by_name(Str name);
const char *acl_name(uint32_t privilege);

/* The list that holds: the object's own, or the defaults, which are written into `defaults`. */
const AclItem *acl_items(const Object *object, AclItem defaults[ACL_DEFAULTS_MAX], uint32_t *count);
/* What the role may do, by itself, as a member of others, and as anybody. Superusers: all. */
uint32_t acl_privileges(const Catalog *catalog, Oid role, const Object *object);
/* Whether the role may vacuum, analyze, cluster, reindex, refresh and lock the table or view. */
bool acl_may_maintain(const Catalog *catalog, Oid role, const Object *relation);
/* Whether the current role of the catalog handle's session may see the relation's values. */
bool acl_session_may_read(const Catalog *catalog, const Object *relation);
/* What the role may grant: owners all. */
uint32_t acl_grantable(const Catalog *catalog, Oid role, const Object *object);

bool acl_is_superuser(const Catalog *catalog, Oid role);
/* The role has what `of` has: it is `of`, inherits from it, or is a superuser. */
bool acl_has_role(const Catalog *catalog, Oid role, Oid of);
/* Whether the role has what the declaration of a function or system view requires. */
bool acl_has_privilege(const Catalog *catalog, Oid role, Privilege privilege);
/* The role may become `of` (SET ROLE): it is a superuser, or a member with the option SET. */
bool acl_is_member(const Catalog *catalog, Oid role, Oid of);
/* Directly or through others, whatever it inherits; superusers only where they really are. */
bool acl_belongs_to(const Catalog *catalog, Oid role, Oid of);
/* The role may make others members of `of`. */
bool acl_is_admin(const Catalog *catalog, Oid role, Oid of);

/* "alice=arwd/postgres", as PostgreSQL prints an aclitem. */
void acl_append(StrBuf *out, const Catalog *catalog, const AclItem *item);
/* 42501 without USAGE on the schema. An empty or unknown name passes. */
Status acl_check_schema_name(Ctx *ctx, const Catalog *catalog, Oid role, Str name);

static inline bool membership_inherits(const Role *member, const Membership *membership)
{
    if (membership->inherit == INHERIT_AS_MEMBER)
        return member->inherit;
    return membership->inherit == INHERIT_ALWAYS;
}

#endif
