// SPDX-License-Identifier: Apache-2.0
//
// Looks up the privileges on columns.
// See column_acl.h.
#include "catalog/acl/column_acl.h"

static const ClassField no_fields[] = {{0}};
const ObjectClass column_acl_class = {.noun = "column",
                                      .bytes = sizeof(ClassObject),
                                      .fields = no_fields,
                                      .privileges =
                                          ACL_SELECT | ACL_INSERT | ACL_UPDATE | ACL_REFERENCES};

const Object *column_acl_find(const Catalog *catalog, Scope *scope, Oid table, int attnum)
{
    ClassObjects lists = catalog_parts(catalog, scope, OBJECT_COLUMN_ACL, table);

    for (uint32_t i = 0; i < lists.count; i++) {
        if (lists.data[i]->depends[0].attnum == (uint32_t)attnum)
            return &lists.data[i]->object;
    }
    return NULL;
}

uint32_t column_acl_held(const Catalog *catalog, Oid role, Oid table, int attnum, bool grantable)
{
    Scope *scope = scope_open(NULL, "column privileges");
    ClassObjects lists = catalog_parts(catalog, scope, OBJECT_COLUMN_ACL, table);
    uint32_t held = 0;

    for (uint32_t i = 0; i < lists.count; i++) {
        if (attnum == 0 || lists.data[i]->depends[0].attnum == (uint32_t)attnum)
            held |=
                (grantable ? acl_grantable : acl_privileges)(catalog, role, &lists.data[i]->object);
    }
    scope_close(scope);
    return held;
}
