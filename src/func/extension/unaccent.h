// SPDX-License-Identifier: Apache-2.0
//
// Removal of accents, for the function and the dictionary of that name.
// One thread.
#ifndef DBASPOT_FUNC_EXTENSION_UNACCENT_H
#define DBASPOT_FUNC_EXTENSION_UNACCENT_H

#include "func/func.h"

/* Appends the text without accents. *state starts as NULL, and lives in call->state_scope. */
Status unaccent_append(FuncCall *call, void **state, Str text, StrBuf *out);

#endif
