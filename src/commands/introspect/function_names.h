// SPDX-License-Identifier: Apache-2.0
//
// The texts of regproc, regprocedure, regoper and regoperator, for built-in functions and
// operators. Any thread.
#ifndef DBASPOT_COMMANDS_INTROSPECT_FUNCTION_NAMES_H
#define DBASPOT_COMMANDS_INTROSPECT_FUNCTION_NAMES_H

#include "types/type.h"

/* regprocedure, regoper, regoperator; output: regproc too. */
Status function_name_input(Ctx *ctx, Oid type, Str text, int64_t *out);
/* False: there is none. */
bool function_name_output(Oid type, Oid oid, StrBuf *out);

#endif
