// SPDX-License-Identifier: Apache-2.0
//
// pg_shseclabel: what pg_dumpall of PostgreSQL 15 does not know of a role, as one JSON object,
// which it writes as SECURITY LABEL. Each part is shown to those who see it in the views of the
// schema dbaspot. commands/security/label_ddl.c reads it back. See tenant.h.
#include "catalog/security/tenant.h"

#include "catalog/acl.h"
#include "catalog/view_int.h"
#include "types/jsonb.h"

typedef struct Label {
    Ctx *ctx;
    RowWriter *writer;
    const Catalog *catalog;
    JsonbBuilder *json;
    const Object *role;
    bool has_members;
    const char *open_key; /* of the object of memberships that is being written; NULL: none */
    bool has_options;     /* some membership in the catalog has any */
} Label;

/* pg_dumpall creates roles in the order of their names, each followed by its label. So a membership
   is stated by the later of the two: by the member's "tenant", or in the tenant's "members". */
static bool precedes(const Object *role, const Object *other)
{
    return strcmp(role->name.ptr, other->name.ptr) < 0;
}

static bool put_member(void *arg, const Object *member)
{
    Label *label = arg;

    if (role_tenant(member) != label->role->oid || !precedes(member, label->role))
        return true;
    if (!label->has_members) {
        jsonb_put_key(label->json, STR(LABEL_MEMBERS));
        jsonb_put_open(label->json, false);
    }
    label->has_members = true;
    jsonb_put_string(label->json, member->name);
    return true;
}

static void put_properties(const Label *label, const char *key, const char *prefix)
{
    Str rest = label->role->properties;
    Property property;

    if (!property_next(&rest, prefix, &property))
        return;
    jsonb_put_key(label->json, str_from(key));
    jsonb_put_open(label->json, true);
    do {
        jsonb_put_key(label->json, str_from(property.name));
        jsonb_put_string(label->json, str_from(property.value));
    } while (property_next(&rest, prefix, &property));
    jsonb_put_close(label->json);
}

static bool has_options(const Membership *membership)
{
    return membership->cannot_set || membership->inherit != INHERIT_AS_MEMBER;
}

static bool find_options(void *arg, const Object *object)
{
    const Role *role = (const Role *)object;
    Label *label = arg;

    for (uint32_t i = 0; i < role->memberships_count; i++)
        label->has_options |= has_options(&role->memberships[i]);
    return !label->has_options;
}

static void put_options(Label *label, const char *key, Str other, const Membership *membership)
{
    if (label->open_key == NULL) {
        jsonb_put_key(label->json, str_from(key));
        jsonb_put_open(label->json, true);
        label->open_key = key;
    }
    jsonb_put_key(label->json, other);
    jsonb_put_open(label->json, true);
    if (membership->inherit != INHERIT_AS_MEMBER) {
        jsonb_put_key(label->json, STR("inherit"));
        jsonb_put_bool(label->json, membership->inherit == INHERIT_ALWAYS);
    }
    jsonb_put_key(label->json, STR("set"));
    jsonb_put_bool(label->json, !membership->cannot_set);
    jsonb_put_close(label->json);
}

static void end_options(Label *label)
{
    if (label->open_key)
        jsonb_put_close(label->json);
    label->open_key = NULL;
}

/* Predefined roles are not dumped, and exist before all others. */
static bool member_states(const Object *member, const Object *of)
{
    return predefined_role_by_oid(of->oid) || precedes(of, member);
}

static bool put_grantee(void *arg, const Object *object)
{
    Label *label = arg;
    const Role *member = (const Role *)object;

    for (uint32_t i = 0; i < member->memberships_count; i++) {
        const Membership *membership = &member->memberships[i];

        if (membership->role == label->role->oid && has_options(membership) &&
            !member_states(object, label->role))
            put_options(label, LABEL_GRANTED_TO, object->name, membership);
    }
    return true;
}

/* The dump's later GRANT finds the membership, and leaves its options. */
static void put_memberships(Label *label)
{
    const Role *role = (const Role *)label->role;

    for (uint32_t i = 0; i < role->memberships_count; i++) {
        const Membership *membership = &role->memberships[i];
        const Object *of = catalog_by_oid(label->catalog, membership->role);

        if (of && has_options(membership) && member_states(label->role, of))
            put_options(label, LABEL_MEMBER_OF, of->name, membership);
    }
    end_options(label);
    catalog_each(label->catalog, OBJECT_ROLE, put_grantee, label);
    end_options(label);
}

static void put_revoked_tokens(const Label *label)
{
    Str rest = label->role->properties;
    Property token;

    if (!property_next(&rest, PROPERTY_REVOKED, &token))
        return;
    jsonb_put_key(label->json, STR(LABEL_REVOKED));
    jsonb_put_open(label->json, false);
    do {
        jsonb_put_string(label->json, str_from(token.name));
    } while (property_next(&rest, PROPERTY_REVOKED, &token));
    jsonb_put_close(label->json);
}

static void put_label(Label *label, const Object *role)
{
    const Object *tenant = catalog_by_oid(label->catalog, role_tenant(role));

    label->role = role;
    label->has_members = false;
    jsonb_put_open(label->json, true);
    if (tenant && !precedes(role, tenant)) {
        jsonb_put_key(label->json, STR(LABEL_TENANT));
        jsonb_put_string(label->json, tenant->name);
    }
    if (role_tenant(role) == role->oid)
        catalog_each(label->catalog, OBJECT_ROLE, put_member, label);
    if (label->has_members)
        jsonb_put_close(label->json);
    if (catalog_shows_limits(label->catalog))
        put_properties(label, LABEL_LIMITS, PROPERTY_LIMIT);
    if (catalog_shows_attributes(label->catalog, role)) {
        put_properties(label, LABEL_ATTRIBUTES, PROPERTY_ATTRIBUTE);
        put_revoked_tokens(label);
    }
    if (label->has_options)
        put_memberships(label);
    jsonb_put_close(label->json);
}

static bool write_label(void *arg, const Object *role)
{
    Label *label = arg;
    Scope *scope = writer_scope(label->writer);
    StrBuf text = {0};
    StrView json;

    if (role->properties.len == 0 && !label->has_options)
        return true;
    put_label(label, role);
    if (jsonb_take(label->ctx, label->json, scope, &json) != OK)
        return false;
    if (jsonb_count(strview_str(&json)) == 0)
        return true;
    jsonb_print(&text, strview_str(&json), false);
    writer_int(label->writer, role->oid);
    writer_int(label->writer, CLASS_ROLE);
    writer_c(label->writer, LABEL_PROVIDER);
    writer_text(label->writer, str_copy(scope, strbuf_str(&text)));
    writer_end(label->writer);
    strbuf_free(&text);
    return true;
}

Status view_pg_shseclabel(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Label label = {.ctx = ctx,
                   .writer = writer,
                   .catalog = catalog,
                   .json = jsonb_builder_new(writer_scope(writer))};

    catalog_each(catalog, OBJECT_ROLE, find_options, &label);
    catalog_each(catalog, OBJECT_ROLE, write_label, &label);
    return ctx->error.status;
}
