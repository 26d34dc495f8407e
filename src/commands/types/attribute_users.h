// SPDX-License-Identifier: Apache-2.0
//
// The stored definitions (commands/stored/definitions.h) that use an attribute of a row type. Each
// function here is called before the catalog gets the change. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_ATTRIBUTE_USERS_H
#define DBASPOT_COMMANDS_TYPES_ATTRIBUTE_USERS_H

#include "commands/stored/definitions.h"
#include "sql/stored/attribute.h"

/* The change of the attribute at `at` of a table, view or composite type. */
AttributeChange attribute_change(AttributeAction action, const Object *owner, uint32_t at);
/* Appends the definitions that read the attribute. */
Status attribute_find_users(Ddl *d, const AttributeChange *change, DefinitionOwners *out);
/* Before an attribute of a composite type goes: 2BP01, or drops them with `cascade` (depend.c). */
Status ddl_drop_attribute_users(Ddl *d, const Object *type, uint32_t at, bool cascade);
/* 0A000 if there is one. */
Status attribute_check_retype(Ddl *d, const Object *owner, uint32_t at);
/* Rewrites the definitions for the time after the change. */
Status attribute_update_users(Ddl *d, const AttributeChange *change);

#endif
