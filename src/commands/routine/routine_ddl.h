// SPDX-License-Identifier: Apache-2.0
//
// DDL for server-side code: routines, aggregates, operators, casts and triggers. DROP, RENAME,
// COMMENT and GRANT are those of every object class. One thread.
#ifndef DBASPOT_COMMANDS_ROUTINE_ROUTINE_DDL_H
#define DBASPOT_COMMANDS_ROUTINE_ROUTINE_DDL_H

#include "commands/class/class_ddl.h"
#include "sql/ast_routine.h"
#include "sql/bind/routine/routine.h"
#include "sql/stored/stored.h"

Status ddl_create_routine(Ddl *d, const AstCreateRoutine *ast);
Status ddl_alter_routine(Ddl *d, const AstAlterRoutine *ast);
Status ddl_create_aggregate(Ddl *d, const AstDefineRoutine *written);
Status ddl_create_operator(Ddl *d, const AstDefineRoutine *ast);
Status ddl_create_cast(Ddl *d, const AstCreateCast *ast);
Status ddl_create_trigger(Ddl *d, const AstCreateTrigger *ast);
/* ALTER TABLE ... ENABLE or DISABLE TRIGGER. */
Status ddl_enable_triggers(Ddl *d, Oid table, const AstAlterCommand *command);
/* Runs `action` between the BEFORE and AFTER TRUNCATE triggers of the tables. */
Status ddl_with_truncate_triggers(Ddl *d, const OidList *tables,
                                  Status (*action)(Ddl *d, const OidList *tables,
                                                   const AstTruncate *ast),
                                  const AstTruncate *ast);

/* Shared inside this folder. */
/* The oid of a type as routines declare it: a domain's own, and no modifiers. */
Status ddl_declared_type(Ddl *d, const AstTypeName *name, Oid *out);
void ddl_depend_on_type(Ddl *d, ClassObject *object, Oid type);
void ddl_depend_on_text(Ddl *d, ClassObject *object, Str sql);
Str ddl_signature(Ddl *d, const OidList *types);
/* The types of a DROP FUNCTION-style argument list; NONE is 0. */
Status ddl_argument_types(Ddl *d, const AstList *args, OidList *out);
/* A new routine with its parameters and default attributes. */
Status ddl_start_routine(Ddl *d, const AstName *name, const AstList *params, Routine *routine);
Status ddl_store_routine(Ddl *d, Routine *routine, bool replace);
Status ddl_routine_options(Ddl *d, const AstList *options, Routine *routine);

typedef struct SupportFunction {
    Oid oid, result;
    bool strict;
} SupportFunction;

/* The user-defined or built-in function that takes these types without conversion. The role needs
 * EXECUTE, and `user` comes to depend on it. */
Status ddl_find_support(Ddl *d, const AstName *name, const OidList *types, ClassObject *user,
                        SupportFunction *out);
/* The text of a body in the standard's syntax, as it must be written with env's search path. */
Str ddl_display_body(const BindEnv *env, Scope *scope, const Routine *routine);
/* Replaces such a body by its resolved text (sql/stored/stored.h), and makes the routine depend on
 * what that names. REQUIRES: the body binds in `env`. */
Status ddl_resolve_body(Ddl *d, const BindEnv *env, Routine *routine);
/* Runs a RENAME or SET SCHEMA statement and updates the standard-syntax bodies that use the name.
 */
Status ddl_rename_with_bodies(Ddl *d, const AstNode *statement);
/* The text of such a body with these statements. */
Str ddl_body_text(Scope *scope, const Routine *routine, const AstList *body);

#endif
