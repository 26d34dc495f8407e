// SPDX-License-Identifier: Apache-2.0
//
// The stored definitions that use an attribute of a row type: expressions of tables, indexes and
// domains, views, policies, trigger conditions and partition keys. Each function here is called
// before the catalog gets the change. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_ATTRIBUTE_USERS_H
#define DBASPOT_COMMANDS_TYPES_ATTRIBUTE_USERS_H

#include "commands/stored/stored.h"
#include "sql/stored/attribute.h"

typedef struct AttributeUser {
    const Object *object;
    StoredExpr expr; /* of a table, index or domain; else zero */
} AttributeUser;
typedef ARRAY(AttributeUser) AttributeUsers;

/* The change of the attribute at `at` of a table, view or composite type. */
AttributeChange attribute_change(AttributeAction action, const Object *owner, uint32_t at);
/* Appends the definitions that read the attribute. */
Status attribute_find_users(Ddl *d, const AttributeChange *change, AttributeUsers *out);
/* Before an attribute of a composite type goes: 2BP01, or drops them with `cascade` (depend.c). */
Status ddl_drop_attribute_users(Ddl *d, const Object *type, uint32_t at, bool cascade);
/* 0A000 if there is one. */
Status attribute_check_retype(Ddl *d, const Object *owner, uint32_t at);
/* Rewrites the definitions for the time after the change. */
Status attribute_update_users(Ddl *d, const AttributeChange *change);

#endif
