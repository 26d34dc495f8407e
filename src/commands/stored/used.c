// SPDX-License-Identifier: Apache-2.0
//
// Lists what an object uses from its columns, signature, stored texts and privileges. What a class
// object records as a dependency is locked when it is put. See used.h.
#include "commands/stored/used.h"

#include "catalog/external/external.h"
#include "catalog/routine/routine.h"
#include "catalog/security/policy.h"
#include "catalog/temporary.h"
#include "catalog/types/index_method.h"
#include "catalog/types/row_type.h"
#include "catalog/types/text_search.h"
#include "commands/stored/stored.h"
#include "sql/stored/stored.h"
#include "txn/meaning_lock.h"

typedef struct Uses {
    Ddl *d;
    const Object *user;
    StoredReferences oids;
} Uses;

static void add(Uses *uses, Oid oid)
{
    if (oid >= OID_USER_MIN)
        stored_add_reference(uses->d->scope, &uses->oids, oid);
}

static void add_type(Uses *uses, Oid type)
{
    const Catalog *catalog = uses->d->catalog;
    const Object *object = type ? catalog_type_object(catalog, type) : NULL;
    const TypeInfo *info = type ? type_info(type) : NULL;

    if (info && !object) { /* with neither, it is a domain that this statement has dropped */
        const char *extension = (info->element ? type_info(info->element) : info)->extension;

        object = extension ? catalog_extension(catalog, extension) : NULL;
    }
    add(uses, object ? object->oid : 0);
}

static void add_columns(Uses *uses, const Column *columns, uint32_t count)
{
    for (const Column *column = columns; count > 0; count--, column++) {
        add_type(uses, column->domain ? column->domain : column->type.oid);
        add(uses, column->collation);
    }
}

static void add_view(Uses *uses, const View *view)
{
    add_columns(uses, view->columns, view->columns_count);
    for (uint32_t i = 0; i < view->depends_count; i++)
        add(uses, view->depends[i]);
}

static bool add_index_extension(void *arg, const Object *extension)
{
    Uses *uses = arg;

    if (index_uses((const Index *)uses->user, extension))
        add(uses, extension->oid);
    return true;
}

static void add_index(Uses *uses, const Index *index)
{
    for (uint32_t i = 0; i < index->columns_count; i++)
        add(uses, index->columns[i].collation);
    if (index_is_inverted(index))
        catalog_each(uses->d->catalog, OBJECT_EXTENSION, add_index_extension, uses);
}

static void add_user_type(Uses *uses, const UserType *type)
{
    add_columns(uses, type->columns, type->columns_count);
    add_type(uses, type->base_domain ? type->base_domain : type->base.oid);
    add(uses, type->collation);
}

static void add_routine(Uses *uses, const Routine *routine)
{
    for (uint32_t i = 0; i < routine->params_count; i++)
        add_type(uses, routine->params[i].type);
    add_type(uses, routine->result);
    add_type(uses, routine->aggregate.state_type);
}

static void add_structure(Uses *uses)
{
    const Object *user = uses->user;
    const Table *table = (const Table *)user;

    switch (user->kind) {
    case OBJECT_TABLE:
        add_columns(uses, table->columns, table->columns_count);
        if (table->definition)
            add_view(uses, table->definition);
        break;
    case OBJECT_VIEW: add_view(uses, (const View *)user); break;
    case OBJECT_INDEX: add_index(uses, (const Index *)user); break;
    case OBJECT_TYPE: add_user_type(uses, (const UserType *)user); break;
    case OBJECT_ROUTINE: add_routine(uses, (const Routine *)user); break;
    case OBJECT_OPERATOR:
        add_type(uses, ((const UserOperator *)user)->left);
        add_type(uses, ((const UserOperator *)user)->right);
        break;
    case OBJECT_CAST:
        add_type(uses, ((const UserCast *)user)->source);
        add_type(uses, ((const UserCast *)user)->target);
        break;
    default: break;
    }
}

static void add_roles(Uses *uses)
{
    const Object *user = uses->user;
    const Policy *policy = user->kind == OBJECT_ROW_POLICY ? (const Policy *)user : NULL;
    const Role *role = user->kind == OBJECT_ROLE ? (const Role *)user : NULL;

    add(uses, user->owner);
    for (uint32_t i = 0; i < user->acl_count; i++) {
        add(uses, user->acl[i].grantee);
        add(uses, user->acl[i].grantor);
    }
    for (uint32_t i = 0; policy && i < policy->roles_count; i++)
        add(uses, policy->roles[i]);
    for (uint32_t i = 0; role && i < role->memberships_count; i++)
        add(uses, role->memberships[i].role);
}

/* A stored value also has the layout of the types inside its own. */
static void add_inner_types(Uses *uses, const Object *used)
{
    if (used && used->kind == OBJECT_TYPE)
        add_user_type(uses, (const UserType *)used);
    else if (used && used->kind == OBJECT_TABLE)
        add_columns(uses, ((const Table *)used)->columns, ((const Table *)used)->columns_count);
}

static StoredReferences used_by(Ddl *d, const Object *user)
{
    Uses uses = {.d = d, .user = user};

    add_roles(&uses);
    if (catalog_is_temp(d->catalog, user)) /* of other sessions' drops, only DROP ROLE sees it */
        return uses.oids;
    StoredExprs exprs = ddl_stored_exprs(d, d->scope, user);

    add_structure(&uses);
    for (uint32_t i = 0; i < exprs.count; i++)
        stored_references(d->scope, *exprs.data[i].sql, &uses.oids);
    for (uint32_t i = 0; i < uses.oids.count; i++) {
        const TsDefinition *config = catalog_search_definition(d->catalog, uses.oids.data[i]);

        for (uint32_t k = 0; config && k < config->mappings_count; k++)
            add(&uses, config->mappings[k].dictionary);
        add_inner_types(&uses, catalog_by_oid(d->catalog, uses.oids.data[i]));
    }
    return uses.oids;
}

bool ddl_signature_uses(Ddl *d, const ClassObject *object, const Object *extension)
{
    Uses uses = {.d = d, .user = &object->object};

    add_structure(&uses);
    return stored_has_reference(&uses.oids, extension->oid);
}

Status ddl_lock_meaning(Ddl *d, Oid oid, bool changes_it)
{
    Status st = txn_lock_meaning(d->ctx, d->txn, oid, changes_it);

    if (st == OK) {
        catalog_pin(d->catalog, d->scope);
        catalog_refresh(d->catalog);
    }
    return st;
}

Status ddl_lock_attributes(Ddl *d, Oid row_type)
{
    const Object *owner = catalog_type_object(d->catalog, row_type);

    return owner && !catalog_is_temp(d->catalog, owner) ? ddl_lock_meaning(d, owner->oid, true)
                                                        : OK;
}

static bool can_change_meaning(const Ddl *d, const Object *object)
{
    return type_is_row(catalog_object_type(object)) ||
           catalog_search_definition(d->catalog, object->oid);
}

/* The catalog is not refreshed, since the statement is in the middle of a change. */
static Status hold(Ddl *d, const Object *used)
{
    Status st = txn_lock_meaning(d->ctx, d->txn, used->oid, false);
    Scope *scope = scope_open(d->scope, "newest catalog");
    const Object *newest = catalog_by_oid(
        catalog_open(catalog_manager(d->catalog), scope, used->database, NULL), used->oid);
    bool is_stale = !newest || (newest->version != used->version && can_change_meaning(d, used));

    scope_close(scope);
    if (st == OK && is_stale)
        st = ctx_check_cancel(d->ctx);
    return st == OK && is_stale ? STATUS_RETRY : st;
}

Status ddl_hold_used(Ddl *d, const Object *before, const Object *after)
{
    Status st = OK;
    StoredReferences now = used_by(d, after), earlier = {0};

    if (before && now.count)
        earlier = used_by(d, before);
    for (uint32_t i = 0; i < now.count; i++) {
        const Object *used = catalog_by_oid(d->catalog, now.data[i]);

        /* Nobody else can drop what this transaction has created or changed. */
        if (used && (used->database || used->kind == OBJECT_ROLE) && used->version != UINT64_MAX &&
            !catalog_is_temp(d->catalog, used) && !stored_has_reference(&earlier, used->oid))
            TRY(hold(d, used));
    }
done:
    return st;
}
