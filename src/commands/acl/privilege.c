// SPDX-License-Identifier: Apache-2.0
//
// What a role must be or have for data definition, with PostgreSQL's errors. Superusers may do
// everything. One thread.
#include "commands/acl/privilege.h"
#include "catalog/class/class.h"
#include "catalog/external/external.h"
#include "catalog/routine/builtin.h"
#include "catalog/routine/routine.h"
#include "catalog/types/row_type.h"
#include "catalog/types/standard_domains.h"
#include "types/range/range.h"

Status ddl_check_owner(Ddl *d, const Object *object)
{
    const Object *parent = object_class(object->kind)
                               ? catalog_by_oid(d->catalog, ((const ClassObject *)object)->parent)
                               : NULL;

    if (parent)
        return ddl_check_owner(d, parent);
    if (acl_has_role(d->catalog, d->bind->role, object->owner))
        return OK;
    if (object->kind == OBJECT_CAST) /* its name is made of oids */
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of %s",
                           ddl_describe(d, object));
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of %s %.*s",
                       ddl_kind_words(object->kind), STR_ARGS(object->name));
}

Status ddl_check_privilege(Ddl *d, const Object *object, uint32_t privileges)
{
    if ((privileges & ~acl_privileges(d->catalog, d->bind->role, object)) == 0)
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s",
                       ddl_kind_words(object->kind), STR_ARGS(object->name));
}

Status ddl_check_member(Ddl *d, const Role *role)
{
    if (acl_is_member(d->catalog, d->bind->role, role->object.oid))
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be member of role \"%.*s\"",
                       STR_ARGS(role->object.name));
}

Status ddl_check_usage(Ddl *d, const AstName *name)
{
    const Schema *schema = name->schema.ptr ? catalog_schema(d->catalog, name->schema) : NULL;

    return schema ? ddl_check_privilege(d, &schema->object, ACL_USAGE) : OK;
}

Status ddl_check_role_admin(Ddl *d, const Role *role, const char *verb)
{
    const Role *self = ddl_current_role(d);

    if (self->superuser)
        return OK;
    if (role->superuser)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to %s superusers",
                           verb);
    if (!self->create_role)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to %s role", verb);
    return OK;
}

Status ddl_put_owner(Ddl *d, const Object *object, Oid owner)
{
    Object head = *object;
    AclItem *items = scope_new_array(d->scope, AclItem, object->acl_count + 1);

    head.acl_count = 0;
    for (uint32_t i = 0; i < object->acl_count; i++) {
        AclItem item = object->acl[i];
        uint32_t at = 0;

        item.grantee = item.grantee == object->owner ? owner : item.grantee;
        item.grantor = item.grantor == object->owner ? owner : item.grantor;
        /* What the new owner had been granted merges with what it takes over. */
        while (at < head.acl_count &&
               (items[at].grantee != item.grantee || items[at].grantor != item.grantor))
            at++;
        item.privileges |= items[at].privileges;
        item.grantable |= items[at].grantable;
        items[at] = item;
        head.acl_count += at == head.acl_count;
    }
    ClassObjects lists = catalog_parts(d->catalog, d->scope, OBJECT_COLUMN_ACL, object->oid);
    for (uint32_t i = 0; i < lists.count; i++) {
        ddl_permit(d, lists.data[i]->object.oid);
        Status st = ddl_put_owner(d, &lists.data[i]->object, owner);
        if (st != OK)
            return st;
    }
    head.owner = owner;
    if (object->acl)
        head.acl = items;
    return ddl_put_head(d, object, &head);
}

const Role *ddl_current_role(const Ddl *d)
{
    static const Role dropped = {.object = {.kind = OBJECT_ROLE}};
    const Object *role = catalog_by_oid(d->catalog, d->bind->role);

    return role ? (const Role *)role : &dropped;
}

Status ddl_check_database(Ddl *d, uint32_t privileges)
{
    const Object *database = catalog_by_oid(d->catalog, d->bind->database);

    if (database == NULL)
        return error_raise(d->ctx, E_INVALID_CATALOG_NAME, "database with OID %u does not exist",
                           d->bind->database);
    return ddl_check_privilege(d, database, privileges);
}

static bool publishes_unnamed_tables(Ddl *d, Oid publication)
{
    ClassObjects members =
        class_dependents(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, publication);

    for (uint32_t i = 0; i < members.count; i++) {
        if (members.data[i]->parent == OID_INVALID)
            return true;
    }
    return false;
}

Status ddl_check_new_owner(Ddl *d, const Object *object, const Role *owner)
{
    Status st = OK;
    const Role *self = ddl_current_role(d);
    const Object *schema = catalog_by_oid(d->catalog, object->schema);

    TRY(ddl_check_owner(d, object));
    if (object->kind == OBJECT_EVENT_TRIGGER && !owner->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "the owner of an event trigger must be a superuser");
    if (object->kind == OBJECT_WRAPPER && !(owner->superuser && self->superuser))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "the owner of a foreign-data wrapper must be a superuser");
    if (self->superuser || object->owner == owner->object.oid)
        return OK;
    TRY(ddl_check_member(d, owner));
    if (object->kind == OBJECT_DATABASE && !self->create_db)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to change owner of database");
    if (object->kind == OBJECT_SCHEMA)
        TRY(ddl_check_database(d, ACL_CREATE));
    const Object *wrapper =
        object->kind == OBJECT_SERVER ? foreign_provider(d->catalog, object) : NULL;
    if (wrapper && !(acl_privileges(d->catalog, owner->object.oid, wrapper) & ACL_USAGE))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for foreign-data wrapper %.*s",
             STR_ARGS(wrapper->name));
    const Object *database = catalog_by_oid(d->catalog, object->database);
    if (object->kind == OBJECT_PUBLICATION &&
        !(acl_privileges(d->catalog, owner->object.oid, database) & ACL_CREATE))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for database %.*s",
             STR_ARGS(database->name));
    if (object->kind == OBJECT_PUBLICATION && !owner->superuser &&
        publishes_unnamed_tables(d, object->oid))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "the owner of a publication of all tables or of a schema must be a superuser");
    if (schema && !catalog_is_temp(d->catalog, object) &&
        !(acl_privileges(d->catalog, owner->object.oid, schema) & ACL_CREATE))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
             STR_ARGS(schema->name));
done:
    return st;
}

// --- deny by default ----------------------------------------------------------------------------

void ddl_permit(Ddl *d, Oid object)
{
    array_push(d->scope, &d->permitted, object);
}

bool ddl_permit_maintenance(Ddl *d, const Object *relation)
{
    if (relation->kind == OBJECT_INDEX)
        relation = catalog_by_oid(d->catalog, ((const Index *)relation)->table);
    if (relation->kind != OBJECT_TABLE || !acl_may_maintain(d->catalog, d->bind->role, relation))
        return false;
    ddl_permit(d, relation->oid);
    return true;
}

static bool is_permitted(const Ddl *d, Oid object)
{
    for (uint32_t i = d->permitted.count; i > 0; i--) {
        if (d->permitted.data[i - 1] == object)
            return true;
    }
    return acl_is_superuser(d->catalog, d->bind->role);
}

Status ddl_check_permitted(Ddl *d, const Object *object)
{
    if (is_permitted(d, object->oid))
        return OK;
    if (object->kind == OBJECT_ROLE)
        return ddl_check_role_admin(d, (const Role *)object, "alter");
    if (object->kind == OBJECT_INDEX) { /* an index follows its table */
        const Object *table = catalog_by_oid(d->catalog, ((const Index *)object)->table);
        if (table)
            return ddl_check_permitted(d, table);
    }
    return ddl_check_owner(d, object);
}

static Status check_creation(Ddl *d, const Object *object)
{
    const Object *schema = catalog_by_oid(d->catalog, object->schema);

    if (is_permitted(d, object->oid))
        return OK;
    if (catalog_is_temp(d->catalog, object))
        return ddl_check_database(d, ACL_TEMPORARY);
    if (object->kind == OBJECT_SCHEMA)
        return ddl_check_database(d, ACL_CREATE);
    if (schema)
        return ddl_check_privilege(d, schema, ACL_CREATE);
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to create %s",
                       ddl_kind_words(object->kind));
}

static void add_column_types(Ddl *d, const Column *columns, uint32_t count, OidList *out)
{
    for (uint32_t i = 0; i < count; i++)
        array_push(d->scope, out, columns[i].domain ? columns[i].domain : columns[i].type.oid);
}

/* The types that an object's definition names. */
static OidList declared_types(Ddl *d, const Object *object)
{
    const UserType *type = (const UserType *)object;
    const Routine *routine = (const Routine *)object;
    OidList found = {0};

    switch (object ? object->kind : OBJECT_SCHEMA) {
    case OBJECT_TABLE:
        add_column_types(d, ((const Table *)object)->columns,
                         ((const Table *)object)->columns_count, &found);
        break;
    case OBJECT_VIEW:
        add_column_types(d, ((const View *)object)->columns, ((const View *)object)->columns_count,
                         &found);
        break;
    case OBJECT_TYPE:
        add_column_types(d, type->columns, type->columns_count, &found);
        array_push(d->scope, &found, type->base_domain ? type->base_domain : type->base.oid);
        break;
    case OBJECT_ROUTINE:
        for (uint32_t i = 0; i < routine->params_count; i++)
            array_push(d->scope, &found, routine->params[i].type);
        array_push(d->scope, &found, routine->result);
        break;
    case OBJECT_OPERATOR:
        array_push(d->scope, &found, ((const UserOperator *)object)->left);
        array_push(d->scope, &found, ((const UserOperator *)object)->right);
        break;
    case OBJECT_CAST:
        array_push(d->scope, &found, ((const UserCast *)object)->source);
        array_push(d->scope, &found, ((const UserCast *)object)->target);
        break;
    default: break;
    }
    return found;
}

static uint32_t uses_of(const OidList *types, Oid type)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < types->count; i++)
        count += types->data[i] == type;
    return count;
}

/* From version 17 on, a multirange type has the privileges of its range type. */
static Oid guarding_type(Ddl *d, Oid type)
{
    bool is_shared = user_range_bound_type(type) && catalog_is_postgres_18(d->catalog);

    return is_shared ? type & ~RANGE_MULTIRANGE_DELTA : type;
}

/* Each new use of a type needs USAGE on it. Existing uses stay when that is revoked. */
static Status check_type_usage(Ddl *d, const Object *before, const Object *after)
{
    Status st = OK;
    OidList wanted = declared_types(d, after), present = declared_types(d, before);

    for (uint32_t i = 0; i < wanted.count && after->database == d->bind->database; i++) {
        Oid oid = wanted.data[i];
        const Object *type =
            oid >= OID_USER_MIN ? catalog_type_object(d->catalog, guarding_type(d, oid)) : NULL;
        if (type && type->kind == OBJECT_TYPE && type->acl &&
            uses_of(&wanted, oid) > uses_of(&present, oid))
            TRY(ddl_check_privilege(d, type, ACL_USAGE));
    }
done:
    return st;
}

Status ddl_guard_catalog(void *arg, const Object *before, const Object *after)
{
    Ddl *d = arg;

    if (check_type_usage(d, before, after) != OK)
        return d->ctx->error.status;
    if (before == NULL)
        return after ? check_creation(d, after) : OK;
    if (builtin_routine_by_oid(before->oid) || standard_domain_by_oid(before->oid))
        return ddl_unsupported(d, -1, "changing a built-in function or type is", NULL);
    if (predefined_role_by_oid(before->oid))
        return error_raise(d->ctx, E_RESERVED_NAME, "role name \"%.*s\" is reserved",
                           STR_ARGS(before->name));
    return d->cascading ? OK : ddl_check_permitted(d, before);
}
