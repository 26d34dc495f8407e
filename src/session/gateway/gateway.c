// SPDX-License-Identifier: Apache-2.0
//
// Catalog look-ups for tokens and row routes, and the test that keeps one request's state from
// reaching the next. See gateway.h.
#include "session/gateway/gateway.h"

#include "catalog/acl.h"
#include "catalog/partition/inheritance.h"
#include "catalog/property/property.h"
#include "session/session_int.h"
#include "txn/delegated.h"

TokenRole node_token_role(Node *node, Scope *scope, Str user, Str token_id)
{
    Scope *work = scope_open(scope, "token");
    const Role *role = catalog_role(catalog_open(node->catalogs, work, 0, NULL), user);
    const char *revocation = scope_printf(work, PROPERTY_REVOKED "%s", str_to_c(work, token_id));
    TokenRole found = {.verifier = STR(""), .valid_until = INT64_MAX};

    if (role && role->login && !property_get(&role->object, revocation)) {
        found.may_log_in = true;
        found.verifier = str_copy(scope, role->password);
        if (role->expires)
            found.valid_until = role->valid_until / 1000000 + EPOCH_2000_US / 1000000;
    }
    scope_close(work);
    return found;
}

uint64_t node_catalog_version(Node *node)
{
    Scope *work = scope_open(NULL, "catalog version");
    uint64_t version = catalog_version(catalog_open(node->catalogs, work, 0, NULL));

    scope_close(work);
    return version;
}

bool node_has_shards(Node *node)
{
    return txn_manager_has_shards(node->txns);
}

static bool has_initial_settings(const Session *session)
{
    const Settings *initial = session_initial_settings(session);
    StrBuf present = {0}, original = {0};

    settings_encode(&present, session->settings, initial);
    if (present.len) /* custom settings are encoded even if unchanged */
        settings_encode(&original, initial, initial);
    bool is_same = str_equal(strbuf_str(&present), strbuf_str(&original));
    strbuf_free(&present);
    strbuf_free(&original);
    return is_same;
}

bool session_recycle(Session *session, uint32_t statements_count)
{
    uint64_t oid;
    void *value;
    Str name;

    for (uint32_t at = 0; strmap_next(session->prepared, &at, &name, &value);) {
        if (((const Prepared *)value)->from_sql)
            return false;
        statements_count -= name.len > 0;
    }
    for (uint32_t at = 0; u64map_next(session->sequence_values, &at, &oid, &value);)
        ((Datum *)value)->is_null = true;
    session->last_sequence = 0;
    return statements_count == 0 && session->block == BLOCK_NONE && !session_is_bound(session) &&
           has_initial_settings(session);
}

bool session_primary_key(Session *session, Scope *scope, Str schema, Str name, PrimaryKey *out)
{
    catalog_refresh(session->catalog);
    const Object *object =
        session_find_relation(session, &(AstName){.schema = schema, .name = name});
    const Table *table = object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;

    *out = (PrimaryKey){
        .has_children = table && inheritance_has_children(session->catalog, scope, object->oid)};
    for (uint32_t i = 0; table && i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (!index->primary)
            continue;
        out->names = scope_new_array(scope, Str, index->columns_count);
        for (uint32_t k = 0; k < index->columns_count; k++) {
            for (uint32_t at = 0; at < table->columns_count; at++) {
                if (table->columns[at].id == index->columns[k].column)
                    out->names[out->count++] = str_copy(scope, table->columns[at].name);
            }
        }
    }
    return object != NULL;
}

Str session_relation_schema(Session *session, Scope *scope, Str schema, Str name)
{
    catalog_refresh(session->catalog);
    const Object *object =
        session_find_relation(session, &(AstName){.schema = schema, .name = name});
    const Object *home = object ? catalog_by_oid(session->catalog, object->schema) : NULL;

    return home ? str_copy(scope, home->name) : STR("");
}
