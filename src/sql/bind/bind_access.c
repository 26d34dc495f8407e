// SPDX-License-Identifier: Apache-2.0
//
// Privileges that a statement needs: gathered while it is bound, asked for at its end, so that a
// name that does not exist is told first, as in PostgreSQL. A plan that is kept needs no further
// check: GRANT and REVOKE change the catalog's version, SET ROLE makes the session plan again.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"

void bind_need(Binder *b, Oid relation, uint32_t privileges)
{
    for (uint32_t i = b->accesses.count; i > 0; i--) { /* mostly the last one */
        Access *access = &b->accesses.data[i - 1];
        if (access->relation == relation && access->role == b->role) {
            access->privileges |= privileges;
            return;
        }
    }
    array_push(b->scope, &b->accesses, ((Access){relation, b->role, privileges}));
}

static Status denied(Binder *b, const char *kind, Str name)
{
    return error_raise(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s", kind,
                       STR_ARGS(name));
}

Status bind_check_schema(Binder *b, const Schema *schema)
{
    if (acl_privileges(b->env->catalog, b->role, &schema->object) & ACL_USAGE)
        return OK;
    return denied(b, "schema", schema->object.name);
}

/* Passwords are for superusers and pg_read_all_data. */
Status bind_check_system_view(Binder *b, const SystemView *view)
{
    if (!view->secret || acl_has_role(b->env->catalog, b->role, ROLE_READ_ALL_DATA))
        return OK;
    return denied(b, "table", str_from(view->name));
}

Status bind_check_access(Binder *b)
{
    Status st = OK;

    for (uint32_t i = 0; i < b->accesses.count; i++) {
        const Access *access = &b->accesses.data[i];
        const Object *object = catalog_by_oid(b->env->catalog, access->relation);
        if (object == NULL ||
            (access->privileges & ~acl_privileges(b->env->catalog, access->role, object)) == 0)
            continue;
        TRY(denied(b,
                   object->kind == OBJECT_VIEW       ? "view"
                   : object->kind == OBJECT_SEQUENCE ? "sequence"
                                                     : "table",
                   object->name));
    }
done:
    return st;
}
