// SPDX-License-Identifier: Apache-2.0
//
// Enums and names of types. The forms of values (types/io.h) ask for them through the session's
// reg_input and reg_output, which are session_hooks.c's.
#ifndef DBASPOT_API_SESSION_TYPES_H
#define DBASPOT_API_SESSION_TYPES_H

#include "session/session_int.h"

Status session_enum_input(Session *session, Ctx *ctx, Oid type, Str label, int64_t *out);
bool session_enum_output(Session *session, Oid type, int64_t value, StrBuf *out);
/* For TypeIoContext: any reg* type, enums. */
Status session_reg_input(void *arg, Ctx *ctx, Oid type, Str text, int64_t *out);
bool session_reg_output(void *arg, Oid type, int64_t value, StrBuf *out);

/* 'numeric(3)[]'::regtype; 42704. */
Status session_type_input(Session *session, Ctx *ctx, Str text, int64_t *out);

/* TypeIoContext.row_field */
bool session_row_field(void *session, Oid type, uint32_t at, RowField *out);

/* Users' text search configurations and dictionaries; `type` is regconfig or regdictionary. */
Status session_search_input(Session *session, Ctx *ctx, Oid type, Str text, int64_t *out);
bool session_search_output(Session *session, Oid type, Oid oid, StrBuf *out);
const struct TsDefinition *session_search_definition(void *session, Oid oid);

#endif
