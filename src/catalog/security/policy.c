// SPDX-License-Identifier: Apache-2.0
//
// The class of policies, the rule for whom they bind, and pg_policy.
// See policy.h.
#include "catalog/security/policy.h"

#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

static const ClassField column_id_element[] = {{FIELD_PLAIN, 0, sizeof(uint32_t), 0, NULL}, {0}};

#define SOURCE_COLUMNS(member, element)                                                \
    {                                                                                  \
        FIELD_ARRAY, offsetof(ViewSource, member), sizeof(*((ViewSource *)0)->member), \
            offsetof(ViewSource, columns_count), (element)                             \
    }
static const ClassField source_fields[] = {
    CLASS_FIELD(ViewSource, schema),
    CLASS_FIELD(ViewSource, name),
    CLASS_FIELD(ViewSource, oid),
    SOURCE_COLUMNS(column_ids, column_id_element),
    SOURCE_COLUMNS(column_names, class_str_element),
    {0},
};

static const ClassField policy_fields[] = {
    CLASS_FIELD(Policy, command),
    CLASS_FIELD(Policy, restrictive),
    CLASS_ARRAY(Policy, roles, class_uint32_element),
    CLASS_FIELD(Policy, visible.query_sql),
    CLASS_FIELD(Policy, visible.has_subquery),
    CLASS_ARRAY(Policy, visible.sources, source_fields),
    CLASS_FIELD(Policy, check.query_sql),
    CLASS_FIELD(Policy, check.has_subquery),
    CLASS_ARRAY(Policy, check.sources, source_fields),
    {0},
};

const ObjectClass policy_class = {
    .noun = "policy", .catalog = 3256, .bytes = sizeof(Policy), .fields = policy_fields};

bool row_security_applies(const Catalog *catalog, Oid role, const Object *table, bool spares_owner)
{
    if (table->properties.len == 0 || !property_is_true(table, PROPERTY_ROW_SECURITY))
        return false;
    const Role *self = (const Role *)catalog_by_oid(catalog, role);
    if (self && (self->superuser || self->bypass_rls))
        return false;
    return !acl_has_role(catalog, role, table->owner) ||
           (!spares_owner && property_is_true(table, PROPERTY_FORCE_ROW_SECURITY));
}

bool row_security_binds_session(const Catalog *catalog, const Object *table)
{
    const SessionInfo *session = catalog ? catalog_session(catalog) : NULL;

    return session && row_security_applies(catalog, session->role, table, false);
}

Status row_security_refuse(Ctx *ctx, const Catalog *catalog, Oid role, const Object *table,
                           const char *what)
{
    if (!row_security_applies(catalog, role, table, false))
        return OK;
    error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                "%s cannot apply the row-level security policies of table \"%s\"", what,
                table->name.ptr);
    error_hint(ctx, "Use a role that bypasses them: the table's owner, or one with BYPASSRLS.");
    return E_INSUFFICIENT_PRIVILEGE;
}

bool policy_covers(const Catalog *catalog, const Policy *policy, char command, Oid role)
{
    bool has_role = false;

    for (uint32_t i = 0; i < policy->roles_count; i++)
        has_role |= policy->roles[i] == 0 || acl_has_role(catalog, role, policy->roles[i]);
    return has_role && (policy->command == POLICY_ALL || policy->command == command);
}

bool policy_names_role(const Object *object, Oid role)
{
    const Policy *policy = (const Policy *)object;

    for (uint32_t i = 0; object->kind == OBJECT_ROW_POLICY && i < policy->roles_count; i++) {
        if (policy->roles[i] == role)
            return true;
    }
    return false;
}

View policy_condition_view(const PolicyCondition *condition, Oid role)
{
    return (View){.object = {.kind = OBJECT_VIEW, .schema = OID_SCHEMA_PG_CATALOG, .owner = role},
                  .query_sql = condition->query_sql,
                  .sources = condition->sources,
                  .sources_count = condition->sources_count};
}

// --- pg_policy ----------------------------------------------------------------------------------

/* pg_get_expr finds the condition again by this text. */
static void write_condition(RowWriter *w, const Policy *policy, const PolicyCondition *condition)
{
    if (condition->query_sql.len == 0)
        writer_null(w);
    else
        writer_c(w, scope_printf(
                        writer_scope(w), POLICY_TEXT_PREFIX "%u %s %s", policy->head.object.oid,
                        condition == &policy->check ? "CHECK" : "USING", condition->query_sql.ptr));
}

static void write_policy(RowWriter *w, const Policy *policy)
{
    const Object *object = &policy->head.object;
    int64_t *roles = scope_new_array(writer_scope(w), int64_t, policy->roles_count);

    for (uint32_t i = 0; i < policy->roles_count; i++)
        roles[i] = policy->roles[i];
    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_int(w, policy->head.parent);
    writer_text(w, (Str){&policy->command, 1});
    writer_bool(w, !policy->restrictive);
    writer_oids(w, OID_OID, roles, policy->roles_count);
    write_condition(w, policy, &policy->visible);
    write_condition(w, policy, &policy->check);
    writer_end(w);
}

/* By name, the order in which psql's \dp lists them from PostgreSQL. */
static bool write_policies(void *arg, const Object *table)
{
    ViewWalk *walk = arg;
    ClassObjects policies =
        catalog_parts(walk->catalog, writer_scope(walk->writer), OBJECT_ROW_POLICY, table->oid);

    for (uint32_t i = 0; i < policies.count; i++)
        write_policy(walk->writer, (const Policy *)policies.data[i]);
    return true;
}

Status view_pg_policy(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    view_each(writer, OBJECT_TABLE, write_policies, &(ViewWalk){ctx, writer, catalog});
    return ctx->error.status;
}
