// SPDX-License-Identifier: Apache-2.0
//
// pg_identify_object, pg_identify_object_as_address and pg_get_object_address. They are built-in
// routines in the language internal (catalog/routine/builtin_addresses.def). The session's thread.
#ifndef DBASPOT_COMMANDS_INTROSPECT_OBJECT_ADDRESS_H
#define DBASPOT_COMMANDS_INTROSPECT_OBJECT_ADDRESS_H

#include "func/func.h"

/* Keeps the catalog rows that calls have read, until the catalog or the role changes. */
typedef struct ObjectAddresses ObjectAddresses;

ObjectAddresses *object_addresses_new(Scope *scope);
/* The kernel of a call of one of them. */
Status object_address_call(ObjectAddresses *self, FuncCall *call, const Vector *const *args,
                           uint32_t rows, Vector *out);

#endif
