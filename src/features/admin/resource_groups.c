// SPDX-License-Identifier: Apache-2.0
//
// Shows resource groups. Members of pg_read_all_stats see all in the view, and others their own.
// Any thread of a statement.
#include "features/admin/admin_int.h"

#include "catalog/acl.h"
#include "catalog/security/resource_group.h"
#include "func/datum_kernel.h"
#include "session/security/tenancy.h"

Status admin_resource_group(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const Catalog *catalog = session_catalog(session);
    const Role *role = catalog_role(catalog, datum_str(arg));

    if (role == NULL)
        return error_raise(call->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist",
                           STR_ARGS(datum_str(arg)));
    Oid group = catalog_resource_group_of(catalog, role->object.oid);

    return group ? kernel_return(str_copy(call->scope, catalog_by_oid(catalog, group)->name), out)
                 : kernel_return_null(out);
}

typedef struct GroupListing {
    Session *session;
    RowWriter *writer;
} GroupListing;

static bool write_group(void *arg, const Object *role)
{
    const GroupListing *listing = arg;
    const Catalog *catalog = session_catalog(listing->session);
    RowWriter *writer = listing->writer;

    if (!role_is_resource_group(role) ||
        !(catalog_shows_limits(catalog) || tenancy_group(listing->session) == role->oid))
        return true;
    GroupUse use = tenants_group_use(session_node(listing->session), role->oid);
    int64_t statements_max = tenant_limit(role, TENANT_STATEMENTS);

    writer_text(writer, role->name);
    writer_int(writer, tenant_cpu_share(role));
    writer_nonzero(writer, tenant_limit(role, TENANT_MEMORY));
    writer_nonzero(writer, statements_max);
    writer_nonzero(writer, tenant_limit(role, TENANT_TEMP_FILES));
    if (statements_max)
        writer_int(writer, use.statements.running);
    else
        writer_null(writer); /* they are not counted */
    writer_int(writer, use.statements.queued);
    writer_int(writer, (int64_t)use.statements.waits);
    writer_int(writer, (int64_t)use.memory_bytes);
    writer_real(writer, (double)use.cpu_ns / 1e9);
    writer_end(writer);
    return true;
}

Status admin_write_resource_groups(Session *session, Ctx *ctx, RowWriter *writer)
{
    catalog_each(session_catalog(session), OBJECT_ROLE, write_group,
                 &(GroupListing){session, writer});
    return ctx->error.status;
}
