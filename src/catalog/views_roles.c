// SPDX-License-Identifier: Apache-2.0
//
// pg_catalog's views of roles and their memberships. Columns in the order of system_views.def. See
// PostgreSQL 15, chapters 53 and 54. Any thread.
#include "catalog/acl.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/property.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

static const char hidden[] = "********";

static Status walk(Ctx *ctx, RowWriter *writer, const Catalog *catalog,
                   bool (*visit)(void *arg, const Object *))
{
    ViewWalk walk = {ctx, writer, catalog};

    view_each(writer, OBJECT_ROLE, visit, &walk);
    return ctx->error.status;
}

static bool find_maintainer(void *found, const Object *object)
{
    const Role *role = (const Role *)object;

    for (uint32_t i = 0; i < role->memberships_count; i++)
        *(bool *)found |= role->memberships[i].role == ROLE_MAINTAIN;
    return true;
}

/* Version 15 has no pg_maintain, but pg_dumpall must see it to keep its members. */
static bool is_hidden(RowWriter *w, const Object *role)
{
    bool has_members = false;

    if (role->oid != ROLE_MAINTAIN || writer_is_18(w))
        return false;
    catalog_each(writer_catalog(w), OBJECT_ROLE, find_maintainer, &has_members);
    return !has_members;
}

static void write_valid_until(RowWriter *w, const Role *role)
{
    if (role->expires)
        writer_int(w, role->valid_until);
    else
        writer_null(w);
}

static bool write_role(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Role *role = (const Role *)object;

    if (is_hidden(w, object))
        return true;
    writer_text(w, object->name);
    writer_bool(w, role->superuser);
    writer_bool(w, role->inherit);
    writer_bool(w, role->create_role);
    writer_bool(w, role->create_db);
    writer_bool(w, role->login);
    writer_bool(w, role->replication);
    writer_int(w, role->connection_limit);
    writer_c(w, hidden);
    write_valid_until(w, role);
    writer_bool(w, role->bypass_rls);
    writer_properties(w, object, scope_printf(writer_scope(w), PROPERTY_SETTING, 0));
    writer_int(w, object->oid);
    writer_end(w);
    return true;
}

Status view_pg_roles(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, write_role);
}

/* For superusers only: the binder sees to it. */
static bool write_authid(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Role *role = (const Role *)object;

    if (is_hidden(w, object))
        return true;
    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_bool(w, role->superuser);
    writer_bool(w, role->inherit);
    writer_bool(w, role->create_role);
    writer_bool(w, role->create_db);
    writer_bool(w, role->login);
    writer_bool(w, role->replication);
    writer_bool(w, role->bypass_rls);
    writer_int(w, role->connection_limit);
    if (role->password.len)
        writer_text(w, role->password);
    else
        writer_null(w);
    write_valid_until(w, role);
    writer_end(w);
    return true;
}

Status view_pg_authid(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, write_authid);
}

static bool write_user(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Role *role = (const Role *)object;

    if (!role->login)
        return true;
    writer_text(w, object->name);
    writer_int(w, object->oid);
    writer_bool(w, role->create_db);
    writer_bool(w, role->superuser);
    writer_bool(w, role->replication);
    writer_bool(w, role->bypass_rls);
    writer_c(w, hidden);
    write_valid_until(w, role);
    writer_properties(w, object, scope_printf(writer_scope(w), PROPERTY_SETTING, 0));
    writer_end(w);
    return true;
}

Status view_pg_user(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, write_user);
}

static bool write_memberships(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Role *role = (const Role *)object;

    for (uint32_t i = 0; i < role->memberships_count; i++) {
        const Membership *membership = &role->memberships[i];

        writer_int(w, membership->role);
        writer_int(w, object->oid);
        /* pg_dumpall 18 demands the first superuser, or a grantor with the option ADMIN. */
        writer_int(w, writer_is_18(w) ? OID_ROLE_POSTGRES : membership->grantor);
        writer_bool(w, membership->admin);
        if (writer_is_18(w)) {
            writer_bool(writer_override(w, "inherit_option"),
                        membership_inherits(role, membership));
            writer_bool(writer_override(w, "set_option"), !membership->cannot_set);
        }
        writer_end(w);
    }
    return true;
}

Status view_pg_auth_members(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, write_memberships);
}
