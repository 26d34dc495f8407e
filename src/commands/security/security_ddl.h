// SPDX-License-Identifier: Apache-2.0
//
// DDL for row-level security, user attributes and tenants. ddl.c dispatches here, and the role,
// database and table commands call the tenant and residency checks. One thread.
#ifndef DBASPOT_COMMANDS_SECURITY_SECURITY_DDL_H
#define DBASPOT_COMMANDS_SECURITY_SECURITY_DDL_H

#include "catalog/security/policy.h"
#include "commands/ddl_int.h"

/* policy_ddl.c */
Status ddl_policy(Ddl *d, const AstPolicy *ast);
/* ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY. */
Status ddl_row_security(Ddl *d, Oid table, const AstAlterCommand *command);
/* For DROP OWNED. A policy without another role is dropped. */
Status ddl_policy_remove_role(Ddl *d, const Object *object, Oid role);

/* policy_display.c: the condition with the names that its objects have now. */
Status ddl_policy_condition(Ctx *ctx, Scope *scope, const BindEnv *env, const Table *table,
                            const PolicyCondition *condition, AstNode **out);
/* pg_get_expr of a condition in pg_policy. False if `text` is none. */
bool ddl_display_policy(Scope *scope, const BindEnv *env, Str text, bool pretty, Str *out);

/* admin.c */
Status ddl_admin_call(Ddl *d, const AstAdminCall *ast);
/* 42501 unless the current role is a superuser or that role's tenant. */
Status ddl_find_administered_role(Ddl *d, Str name, const Role **out);
/* Turns an existing role into a tenant. `name` is terminated. */
Status ddl_make_tenant(Ddl *d, Str name);

/* label_ddl.c */
Status ddl_security_label(Ddl *d, const AstAdminCall *ast);

/* tenant_guard.c: sets the role's tenant; 0: none. */
void tenant_enrol(Scope *scope, Object *role, Oid tenant);
/* Part of the CatalogGuard. */
Status ddl_guard_tenants(Ddl *d, const Object *before, const Object *after);

/* residency.c: gives a table that gets a new relation its tenant's regions, unless it has some. */
void residency_place(Ddl *d, TableDraft *draft);
/* 42P16 if a table of the tenant lies outside its regions. */
Status ddl_check_tenant_residency(Ddl *d, Oid tenant);
/* The same for the tables and databases that the statement has changed. */
Status ddl_finish_residency(Ddl *d);

#endif
