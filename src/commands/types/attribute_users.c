// SPDX-License-Identifier: Apache-2.0
//
// Finds and rewrites the definitions that use an attribute; see attribute_users.h. No dependency on
// an attribute is stored, so the definitions are bound again. For most tables that is needless, as
// nothing holds values of their row type.
#include "commands/types/attribute_users.h"

#include "catalog/routine/routine.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/stored/used.h"
#include "sql/parse/parse.h"
#include "types/numeric.h"

typedef struct Search {
    DefinitionVisitor visitor;
    const AttributeChange *change;
    bool has_values; /* some column, attribute, domain or routine has the type */
    OidList objects;
    DefinitionOwners *users; /* may be NULL */
} Search;

AttributeChange attribute_change(AttributeAction action, const Object *owner, uint32_t at)
{
    return (AttributeChange){.action = action, .type = catalog_object_type(owner), .at = at};
}

static bool holds_type(const Search *search, Oid type)
{
    return type >= OID_ROW_TYPE_MIN &&
           catalog_type_contains(search->visitor.d->catalog, type, search->change->type);
}

static void look_for_values(Search *search, const Object *object)
{
    Oid own = catalog_object_type(object);

    search->has_values |= own != search->change->type && holds_type(search, own);
    if (object->kind == OBJECT_TYPE)
        search->has_values |= holds_type(search, ((const UserType *)object)->base.oid);
    if (object->kind == OBJECT_ROUTINE) {
        const Routine *routine = (const Routine *)object;

        search->has_values |= holds_type(search, routine->result);
        for (uint32_t i = 0; i < routine->params_count; i++)
            search->has_values |= holds_type(search, routine->params[i].type);
    }
}

/* Without stored values, one can only come from a cast to the type or from a whole-row reference.
 */
static bool may_use(const DefinitionVisitor *visitor, Str sql)
{
    const Search *search = (const Search *)visitor;
    const Object *owner = catalog_type_object(search->visitor.d->catalog, search->change->type);
    char digits[20];

    return search->has_values ||
           memmem(sql.ptr, sql.len, digits, int64_format(digits, owner->oid)) ||
           (search->change->action != ATTRIBUTE_ADD && memmem(sql.ptr, sql.len, ").", 2));
}

/* A definition that no longer binds was broken before, and stays as it is. */
static Status follow(DefinitionVisitor *visitor, const DefinitionOwner *user, const BindEnv *env,
                     StoredDefinition *definition)
{
    const Search *search = (const Search *)visitor;
    AttributeAction action = search->change->action;
    Ddl *d = visitor->d;
    bool is_used;

    /* Renamed attributes of a body are followed in standard_body.c. */
    if (definition->statement && action == ATTRIBUTE_RENAME)
        return OK;
    /* ALTER TABLE validates only the checks of the table that it changes. */
    bool of_other_table = user->object->kind == OBJECT_TABLE && definition->table &&
                          catalog_object_type(user->object) != search->change->type;

    definition->places_rows = of_other_table || user->object->kind == OBJECT_INDEX ||
                              user->object->kind == OBJECT_PARTITION_KEY;
    if (stored_follow_attribute(d->ctx, d->scope, env, search->change, definition, &is_used) !=
        OK) {
        error_clear(d->ctx);
        return ctx_check_cancel(d->ctx);
    }
    if (is_used && search->users)
        array_push(d->scope, search->users, *user);
    return OK;
}

/* Whatever can get a value of the type, and whatever selects a field, since an unresolved
   definition of an earlier release may name the type without depending on it. */
static OidList nearby_owners(Ddl *d, Oid type)
{
    const Object *owner = catalog_type_object(d->catalog, type);
    ObjectList all = catalog_possible_value_users(d->catalog, d->scope, owner);
    ObjectList readers = catalog_possible_field_readers(d->catalog, d->scope);

    for (uint32_t i = 0; i < readers.count; i++)
        array_push(d->scope, &all, readers.data[i]);
    object_list_sort(&all);
    return ddl_definition_owners_among(d, &all);
}

static Search start_search(Ddl *d, const AttributeChange *change)
{
    Search search = {.visitor = {d, may_use, follow},
                     .change = change,
                     .objects = nearby_owners(d, change->type)};

    for (uint32_t i = 0; i < search.objects.count && !search.has_values; i++)
        look_for_values(&search, catalog_by_oid(d->catalog, search.objects.data[i]));
    return search;
}

Status attribute_find_users(Ddl *d, const AttributeChange *change, DefinitionOwners *out)
{
    Search search = start_search(d, change);

    search.users = out;
    return ddl_visit_definitions(&search.visitor, &search.objects);
}

Status attribute_check_retype(Ddl *d, const Object *owner, uint32_t at, RetypedChecks *out)
{
    Status st = OK;
    AttributeChange change = attribute_change(ATTRIBUTE_RETYPE, owner, at);
    DefinitionOwners users = {0};

    TRY(attribute_find_users(d, &change, &users));
    for (uint32_t i = 0; i < users.count; i++) {
        const DefinitionOwner *user = &users.data[i];
        const StoredExpr *expr = &user->expr;

        if (user->object->kind != OBJECT_TYPE || !expr->check ||
            !catalog_type_contains(d->catalog, ((const UserType *)user->object)->base.oid,
                                   change.type))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used by %s",
                 ddl_describe(d, user->object));
        array_push(d->scope, out,
                   (RetypedCheck){user->object->oid, expr->check->oid,
                                  ddl_show_expr(d, expr->table, *expr->sql)});
    }
done:
    return st;
}

static Status rebind_check(Ddl *d, const RetypedCheck *check)
{
    Status st = OK;
    const Object *domain = catalog_by_oid(d->catalog, check->domain);
    StoredExprs exprs = domain ? ddl_stored_exprs(d, d->scope, domain) : (StoredExprs){0};
    AstNode *ast;

    for (uint32_t i = 0; i < exprs.count; i++) {
        const StoredExpr *expr = &exprs.data[i];

        if (!expr->check || expr->check->oid != check->check)
            continue;
        TRY(sql_parse_expr(d->ctx, d->scope, check->shown, &ast));
        TRY(ddl_store_expr(d, ast, expr->table, expr->target, expr->sql));
        TRY(catalog_put(d->ctx, d->catalog, exprs.copy));
    }
done:
    if (st != OK)
        d->ctx->error.position = 0; /* the client has not seen this text */
    return st;
}

Status attribute_rebind_checks(Ddl *d, const RetypedChecks *checks)
{
    Status st = OK;

    for (uint32_t i = 0; i < checks->count; i++) {
        ddl_permit(d, checks->data[i].domain);
        TRY(ddl_lock(d, checks->data[i].domain, TABLE_ACCESS_EXCLUSIVE));
        TRY(rebind_check(d, &checks->data[i]));
    }
done:
    return st;
}

Status attribute_update_users(Ddl *d, const AttributeChange *change)
{
    Status st = ddl_lock_attributes(d, change->type);

    if (st != OK)
        return st;
    Search search = start_search(d, change);
    return ddl_edit_definitions(&search.visitor, &search.objects);
}
