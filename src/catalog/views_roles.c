// SPDX-License-Identifier: Apache-2.0
//
// pg_catalog's views of roles and their memberships. Columns in the order of system_views.def. See
// PostgreSQL 15, chapters 53 and 54. Any thread.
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
        writer_int(w, role->memberships[i].role);
        writer_int(w, object->oid);
        writer_int(w, role->memberships[i].grantor);
        writer_bool(w, role->memberships[i].admin);
        writer_end(w);
    }
    return true;
}

Status view_pg_auth_members(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, write_memberships);
}
