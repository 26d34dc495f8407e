// SPDX-License-Identifier: Apache-2.0
//
// The stored definitions (commands/stored/definitions.h) that use an attribute of a row type.
// Unless it says otherwise, a function is called before the catalog gets the change. One thread.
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

/* The check of a domain over the row type, with the casts that were implicit in it. */
typedef struct RetypedCheck {
    Oid domain, check;
    Str shown;
} RetypedCheck;
typedef ARRAY(RetypedCheck) RetypedChecks;

/* 0A000 if anything but such checks reads the attribute. */
Status attribute_check_retype(Ddl *d, const Object *owner, uint32_t at, RetypedChecks *out);
/* Defines them again, once the catalog has the new type. No table can store their values. */
Status attribute_rebind_checks(Ddl *d, const RetypedChecks *checks);
/* Rewrites the definitions for the time after the change. */
Status attribute_update_users(Ddl *d, const AttributeChange *change);

#endif
