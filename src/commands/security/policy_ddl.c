// SPDX-License-Identifier: Apache-2.0
//
// Checks and stores policies. A policy is a part of its table, so DROP, RENAME and COMMENT are the
// generic ones, and any change invalidates the plans that use the table.
#include "commands/security/security_ddl.h"

#include "catalog/property/property.h"
#include "catalog/routine/shape.h"
#include "catalog/security/policy.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/materialized.h"
#include "commands/routine/routine_ddl.h"
#include "commands/stored/stored.h"
#include "sql/ast_walk.h"

static Status open_table(Ddl *d, const AstName *name, const Object **out)
{
    Status st = OK;

    TRY(ddl_open(d, name, (OpenSpec){.lock = TABLE_ACCESS_EXCLUSIVE}, out));
    if ((*out)->kind != OBJECT_TABLE || ((const Table *)*out)->definition)
        return ddl_wrong_kind(d, *out, OBJECT_TABLE);
done:
    return st;
}

static Status find_policy(Ddl *d, AstObjectType type UNUSED, const AstObject *name,
                          const Object **out)
{
    Status st = OK;
    const Object *table;

    TRY(open_table(d, &name->name, &table));
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_ROW_POLICY, table->oid);
    for (uint32_t i = 0; i < all.count; i++) {
        *out = &all.data[i]->object;
        if (str_equal((*out)->name, name->member))
            return OK;
    }
    FAIL(d->ctx, E_UNDEFINED_OBJECT, "policy \"%s\" for table \"%s\" does not exist",
         name->member.ptr, table->name.ptr);
done:
    return st;
}

/* Finds the table in any database, as DROP ROLE needs. */
static const Object *table_of(const Ddl *d, const Object *policy)
{
    Oid own = catalog_look_at(d->catalog, policy->database);
    const Object *table = catalog_by_oid(d->catalog, ((const ClassObject *)policy)->parent);

    catalog_look_at(d->catalog, own);
    return table;
}

static const char *describe_policy(Ddl *d, const Object *object)
{
    return scope_printf(d->scope, "policy %s on %s", object->name.ptr,
                        ddl_describe(d, table_of(d, object)));
}

static Status duplicate_policy(Ddl *d, const Object *existing)
{
    return error_raise(d->ctx, E_DUPLICATE_OBJECT, "policy \"%s\" for table \"%s\" already exists",
                       existing->name.ptr, table_of(d, existing)->name.ptr);
}

const ClassCommands policy_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_POLICY),
    .find = find_policy,
    .describe = describe_policy,
    .duplicate = duplicate_policy,
};

// --- conditions ---------------------------------------------------------------------------------

static bool find_subquery(void *found, AstNode **node)
{
    *(bool *)found |= (*node)->kind == AST_SUBLINK;
    return true;
}

/* Stores "SELECT FROM table WHERE condition"; `used` gains what the condition depends on. */
static Status define_condition(Ddl *d, const Object *table, AstNode *condition,
                               PolicyCondition *out, ClassObject *used)
{
    Status st = OK;
    AstSelect *select = ast_new(d->scope, AST_SELECT, AstSelect, -1);
    AstNode *from = ddl_ast_table(d, table);
    PlannedStatement query;
    View view;

    select->from = ast_list(d->scope, &from, 1);
    select->where = condition;
    TRY(ddl_define_query(d, &select->node, &view, &query));
    for (uint32_t i = 0; i < query.tables_count; i++) {
        if (query.table_modes[i] > TABLE_ACCESS_SHARE)
            return ddl_unsupported(d, -1, "row locks in a policy are", NULL);
    }
    *out = (PolicyCondition){view.query_sql, false, view.sources_count, view.sources};
    ast_walk(&condition, find_subquery, &out->has_subquery);
    for (uint32_t i = 0; i < view.depends_count; i++) {
        if (view.depends[i] != table->oid && catalog_by_oid(d->catalog, view.depends[i]))
            class_depend(d->scope, used, (Dependency){.oid = view.depends[i]});
    }
    for (uint32_t i = 0; i < view.sources_count; i++) {
        const ViewSource *source = &view.sources[i];
        for (uint32_t k = 0; k < source->columns_count; k++) {
            if (source->column_used[k])
                class_depend(d->scope, used,
                             (Dependency){.oid = source->oid, .attnum = source->column_ids[k] + 1});
        }
    }
done:
    return st;
}

static bool depends_on(const ClassObject *object, Dependency on)
{
    for (uint32_t i = 0; i < object->depends_count; i++) {
        if (object->depends[i].oid == on.oid && object->depends[i].attnum == on.attnum)
            return true;
    }
    return false;
}

/* A condition that ALTER POLICY keeps is defined again from its text, only to tell which of the
 * `old` dependencies are its own: casts and operators that were made since could give that text
 * another meaning. */
static Status set_condition(Ddl *d, const Object *table, AstNode *given, PolicyCondition *condition,
                            const ClassObject *old, ClassObject *used)
{
    Status st = OK;
    BindEnv *outer = d->bind;
    ClassObject again = {0};

    if (given)
        return define_condition(d, table, given, condition, used);
    if (condition->query_sql.len == 0)
        return OK;
    d->bind = ddl_display_env(d->scope, outer);
    TRY(ddl_policy_condition(d->ctx, d->scope, d->bind, (const Table *)table, condition, &given));
    TRY(define_condition(d, table, given, &(PolicyCondition){0}, &again));
    for (uint32_t i = 0; i < again.depends_count; i++) {
        if (depends_on(old, again.depends[i]))
            class_depend(d->scope, used, again.depends[i]);
    }
done:
    d->bind = outer;
    return st;
}

static Status set_conditions(Ddl *d, const Object *table, const AstPolicy *ast, Policy *policy)
{
    Status st = OK;
    ClassObject old = policy->head;

    if (ast->visible == NULL && ast->check == NULL)
        return OK;
    if (ast->alters)
        policy->head.depends_count = 0;
    TRY(set_condition(d, table, ast->visible, &policy->visible, &old, &policy->head));
    TRY(set_condition(d, table, ast->check, &policy->check, &old, &policy->head));
done:
    return st;
}

static Status check_clauses(Ddl *d, const AstPolicy *ast, char command)
{
    if (ast->check && (command == POLICY_SELECT || command == POLICY_DELETE))
        return error_raise(d->ctx, E_SYNTAX,
                           ast->alters ? "only USING expression allowed for SELECT, DELETE"
                                       : "WITH CHECK cannot be applied to SELECT or DELETE");
    if (ast->visible && command == POLICY_INSERT)
        return error_raise(d->ctx, E_SYNTAX, "only WITH CHECK expression allowed for INSERT");
    return OK;
}

static Status set_roles(Ddl *d, const AstList *names, Policy *policy)
{
    Status st = OK;
    Oid *roles = scope_new_array(d->scope, Oid, names->count);
    const Role *role;

    policy->roles = roles;
    policy->roles_count = names->count;
    for (uint32_t i = 0; i < names->count; i++) {
        const AstRole *name = (const AstRole *)names->items[i];
        if (name->kind == AST_ROLE_PUBLIC) {
            if (names->count > 1)
                ddl_notice(d, "01000", "ignoring specified roles other than PUBLIC");
            roles[0] = 0;
            policy->roles_count = 1;
            break;
        }
        TRY(ddl_find_role(d, name, &role));
        roles[i] = role->object.oid;
    }
done:
    return st;
}

Status ddl_policy(Ddl *d, const AstPolicy *ast)
{
    Status st = OK;
    Policy policy = {.command = ast->command, .restrictive = ast->restrictive};
    const Object *table, *old;

    TRY(open_table(d, &ast->table->name, &table));
    if (ast->alters) {
        TRY(find_policy(d, AST_OBJ_POLICY,
                        &(AstObject){.name = ast->table->name, .member = ast->name}, &old));
        catalog_pin(d->catalog, d->scope);
        policy = *(const Policy *)old;
    } else {
        policy.head = ddl_class_new_part(d, OBJECT_ROW_POLICY, table, ast->name);
    }
    TRY(check_clauses(d, ast, policy.command));
    if (ast->roles.count)
        TRY(set_roles(d, &ast->roles, &policy));
    TRY(set_conditions(d, table, ast, &policy));
    TRY(ddl_class_put(d, &policy.head));
done:
    return st;
}

// --- other statements ---------------------------------------------------------------------------

Status ddl_row_security(Ddl *d, Oid table, const AstAlterCommand *command)
{
    const Object *object = catalog_by_oid(d->catalog, table);
    const char *words = command->value.ptr;
    bool is_on = words[0] == 'E' || words[0] == 'F';
    Object head = *object;

    if (((const Table *)object)->definition)
        return ddl_wrong_kind(d, object, OBJECT_TABLE);
    property_set(
        d->scope, &head, "",
        (Property){strstr(words, "FORCE") ? PROPERTY_FORCE_ROW_SECURITY : PROPERTY_ROW_SECURITY,
                   is_on ? "true" : NULL});
    return ddl_put_head(d, object, &head);
}

Status ddl_policy_remove_role(Ddl *d, const Object *object, Oid role)
{
    Status st = OK;
    OidList kept = {0};

    TRY(ddl_class_lock(d, &object));
    Policy policy = *(const Policy *)object;
    for (uint32_t i = 0; i < policy.roles_count; i++) {
        if (policy.roles[i] != role)
            array_push(d->scope, &kept, policy.roles[i]);
    }
    policy.roles = kept.data;
    policy.roles_count = kept.count;
    ddl_permit(d, object->oid);
    TRY(kept.count ? ddl_class_put(d, &policy.head) : ddl_remove(d, object));
done:
    return st;
}
