// SPDX-License-Identifier: Apache-2.0
//
// Each look-up reads the newest committed catalog.
// See lookup.h.
#include "http/lookup.h"

#include "catalog/acl.h"
#include "catalog/partition/inheritance.h"
#include "catalog/property/property.h"
#include "session/feature/feature.h"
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

bool session_primary_key(Session *session, Scope *scope, Str schema, Str name, PrimaryKey *out)
{
    catalog_refresh(session_catalog(session));
    const Object *object =
        session_find_relation(session, &(AstName){.schema = schema, .name = name});
    const Table *table = object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;

    *out = (PrimaryKey){.has_children = table && inheritance_has_children(session_catalog(session),
                                                                          scope, object->oid)};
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
    catalog_refresh(session_catalog(session));
    const Object *object =
        session_find_relation(session, &(AstName){.schema = schema, .name = name});
    const Object *home = object ? catalog_by_oid(session_catalog(session), object->schema) : NULL;

    return home ? str_copy(scope, home->name) : STR("");
}
