// SPDX-License-Identifier: Apache-2.0
//
// ALTER DEFAULT PRIVILEGES. An entry is a catalog object whose ACL new objects receive. One without
// a schema replaces the built-in defaults; one in a schema adds to them.
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"

#include <stdlib.h>

const ClassCommands default_acl_commands = {0};

/* pg_default_acl.defaclobjtype; 0 if the kind has no default privileges. */
static int type_letter(ObjectKind kind)
{
    switch (kind) {
    case OBJECT_TABLE:
    case OBJECT_VIEW: return 'r';
    case OBJECT_SEQUENCE: return 'S';
    case OBJECT_SCHEMA: return 'n';
    case OBJECT_TYPE: return 'T';
    default: return acl_all(kind) == ACL_EXECUTE ? 'f' : 0;
    }
}

/* The entry for objects like this one; one with oid 0 and the built-in list if none is stored. */
static ClassObject find_entry(Ddl *d, const Object *like, Oid schema, bool stored)
{
    Str name =
        str_from(scope_printf(d->scope, "%c of role %u", type_letter(like->kind), like->owner));
    AclItem *items = scope_new_array(d->scope, AclItem, ACL_DEFAULTS_MAX);
    ClassObject entry = {.object = {.kind = OBJECT_DEFAULT_ACL,
                                    .database = d->bind->database,
                                    .schema = schema,
                                    .owner = like->owner,
                                    .name = name,
                                    .acl = items}};
    const ClassObject *found = stored ? catalog_same_identity(d->catalog, d->scope, &entry) : NULL;

    if (schema == 0)
        entry.object.acl = acl_items(&(Object){.kind = like->kind, .owner = like->owner}, items,
                                     &entry.object.acl_count);
    return found ? *found : entry;
}

static int compare_grantees(const void *a, const void *b)
{
    Oid first = ((const AclItem *)a)->grantee, second = ((const AclItem *)b)->grantee;

    return (first > second) - (first < second);
}

void ddl_apply_default_acl(Ddl *d, Object *object)
{
    if (type_letter(object->kind) == 0)
        return;
    Object lists[2] = {find_entry(d, object, 0, true).object,
                       find_entry(d, object, object->schema, true).object};
    AclItem *items =
        scope_new_array(d->scope, AclItem, lists[0].acl_count + lists[1].acl_count + 1);
    object->acl = lists[0].oid || lists[1].oid ? items : NULL;
    object->acl_count = 0;
    for (const Object *list = lists; object->acl && list < lists + 2; list++) {
        for (uint32_t i = 0; i < list->acl_count; i++) {
            AclItem item = list->acl[i];
            uint32_t at = 0;
            while (at < object->acl_count && items[at].grantee != item.grantee)
                at++;
            item.privileges |= items[at].privileges;
            item.grantable |= items[at].grantable;
            items[at] = item;
            object->acl_count += at == object->acl_count;
        }
    }
    qsort(items, object->acl_count, sizeof *items, compare_grantees);
}

static bool same_acl(const Object *a, const Object *b)
{
    uint32_t matches = 0;

    for (uint32_t i = 0; i < a->acl_count; i++) {
        for (uint32_t k = 0; k < b->acl_count; k++)
            matches += memcmp(&a->acl[i], &b->acl[k], sizeof(AclItem)) == 0;
    }
    return matches == a->acl_count && matches == b->acl_count;
}

Status ddl_prune_default_acl(Ddl *d, Oid oid)
{
    static const ObjectKind kinds[] = {OBJECT_TABLE, OBJECT_SEQUENCE, OBJECT_SCHEMA, OBJECT_ROUTINE,
                                       OBJECT_TYPE};
    const Object *entry = catalog_by_oid(d->catalog, oid);

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        Object like = {.kind = kinds[i], .owner = entry->owner};
        ClassObject built_in = find_entry(d, &like, entry->schema, false);
        if (str_equal(built_in.object.name, entry->name) && same_acl(entry, &built_in.object))
            return ddl_remove(d, entry);
    }
    return OK;
}

static Status edit_entry(Ddl *d, const AstGrant *grant, const Object *like)
{
    Status st = OK;
    ClassObject entry = find_entry(d, like, like->schema, true);
    Dependency schema = {.oid = like->schema, .automatic = true};

    entry.object.oid = entry.object.oid ? entry.object.oid : catalog_new_oid(d->catalog);
    entry.depends = &schema;
    entry.depends_count = like->schema != 0;
    TRY(ddl_grant_on(d, grant, &entry.object));
    TRY(ddl_prune_default_acl(d, entry.object.oid));
done:
    return st;
}

Status ddl_alter_default_privileges(Ddl *d, const AstDefaultPrivileges *ast)
{
    Status st = OK;
    Object like = {.kind = ddl_grant_kind(ast->grant->type)};
    const Role *role = ddl_current_role(d);
    const Schema *schema = NULL;

    if (like.kind == OBJECT_TABLE && ast->grant->type != AST_OBJ_TABLE)
        return ddl_unsupported(d, -1, "default privileges on this kind of object are", NULL);
    if (like.kind == OBJECT_SCHEMA && ast->schemas.count)
        FAIL(d->ctx, E_INVALID_GRANT_OPERATION,
             "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS");
    for (uint32_t i = 0; i < MAX(ast->roles.count, 1); i++) {
        if (ast->roles.count)
            TRY(ddl_find_role(d, (const AstRole *)ast->roles.items[i], &role));
        like.owner = role->object.oid;
        TRY(ddl_check_member(d, role));
        for (uint32_t k = 0; k < MAX(ast->schemas.count, 1); k++) {
            if (ast->schemas.count)
                TRY(ddl_find_schema(d, ast->schemas.items[k], &schema));
            like.schema = schema ? schema->object.oid : 0;
            TRY(edit_entry(d, ast->grant, &like));
        }
    }
done:
    return st;
}
