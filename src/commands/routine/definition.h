// SPDX-License-Identifier: Apache-2.0
//
// The text of user-defined routines, operators and triggers, as pg_get_functiondef and its
// relatives and the reg* types print it. Any thread that may read the catalog handle.
#ifndef DBASPOT_COMMANDS_ROUTINE_DEFINITION_H
#define DBASPOT_COMMANDS_ROUTINE_DEFINITION_H

#include "sql/bind/routine/routine.h"

/* A routine's or operator's name, qualified if it is not visible: "f(integer,text)". */
void definition_append_name(StrBuf *out, const BindEnv *env, const Object *object, bool with_types);
/* The routine or operator that the text of a regproc, regprocedure, regoper or regoperator names; 0
 * if no user-defined one has that name. */
Status definition_find(Ctx *ctx, Scope *scope, BindEnv *env, Oid type, Str text, Oid *out);

typedef struct DefinitionRequest {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    const Datum *args;
    uint32_t args_count;
    StrBuf *out;
    bool is_null;
} DefinitionRequest;

typedef enum RoutinePart {
    ROUTINE_DEFINITION,
    ROUTINE_ARGUMENTS,
    ROUTINE_IDENTITY_ARGUMENTS,
    ROUTINE_ARGUMENT_DEFAULT, /* the request's second argument is its position */
    ROUTINE_RESULT,
    ROUTINE_SQL_BODY,
} RoutinePart;

Status definition_of_routine(DefinitionRequest *r, const Routine *routine, RoutinePart part);
Status definition_of_trigger(DefinitionRequest *r, const Trigger *trigger);

#endif
