// SPDX-License-Identifier: Apache-2.0
//
// The catalog changes behind the administration functions, such as dbaspot.create_tenant(). They
// run as DDL statements (AstAdminCall), also when a security label is restored. Plain data.
#ifndef DBASPOT_COMMANDS_SECURITY_ADMIN_CALL_H
#define DBASPOT_COMMANDS_SECURITY_ADMIN_CALL_H

#include "sql/ast_security.h"

struct Ddl;

/* The caller checks the privilege that the function's declaration requires. */
typedef struct AdminCall {
    Status (*run)(struct Ddl *d, const AstAdminCall *ast);
    uint32_t required; /* leading arguments that must not be NULL */
    const void *data;  /* for `run` */
} AdminCall;

extern const AdminCall admin_call_set_user_attribute, admin_call_create_tenant,
    admin_call_set_tenant_limit, admin_call_set_resource_limit, admin_call_set_role_tenant,
    admin_call_set_authentication_rules;
extern const AdminCall admin_call_create_model, admin_call_set_current_model, admin_call_drop_model,
    admin_call_grant_model, admin_call_revoke_model, admin_call_set_model_owner;
/* As admin_call_create_model, but the name says which version it is. */
extern const AdminCall admin_call_restore_model;

#endif
