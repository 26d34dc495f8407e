// SPDX-License-Identifier: Apache-2.0
//
// The session's roles: validation of SET ROLE and SET SESSION AUTHORIZATION, and running code as
// another role. Private to this layer; one thread at a time.
#ifndef DBASPOT_SESSION_SESSION_ROLE_H
#define DBASPOT_SESSION_SESSION_ROLE_H

#include "base/map.h"
#include "base/settings.h"
#include "sql/ast.h"
#include "types/type.h"

typedef struct Session Session;

typedef struct RoleState {
    /* Name -> Oid as of the time each setting was checked. A rollback restores only names, which
     * may since have been dropped or given to other roles. */
    StrMap *roles, *session_roles;
    bool restricted;      /* inside session_run_as or a SECURITY DEFINER routine */
    U64Map *new_names;    /* role -> its name, if it was renamed while in use; may be NULL */
    uint32_t maintenance; /* depth of session_run_as */
    bool is_edge; /* it stores synced rows: their triggers run as the owners of their functions */
} RoleState;

/* A role the session may become; E_INVALID_PARAMETER_VALUE, E_INSUFFICIENT_PRIVILEGE. */
Status session_check_role(Session *session, SettingId id, Str name);
/* The names in the settings become the session's roles. */
void session_apply_role(Session *session);
/* Follows ALTER ROLE … RENAME of the current or the session's role. */
void session_refresh_role_names(Session *session);
/* Changes the current role without the settings. While restricted, SET ROLE is refused. */
void session_switch_role(Session *session, Oid role, bool restricted);
/* Turns a new background session into one of `role`, as if that role had logged in: session_user,
   current_user and the tenant change for good. */
Status session_become(Session *session, Oid role);
/* The same for the session in which an edge stores synced rows. */
Status session_become_edge(Session *session, Oid role);
/* The same for upkeep of the role's tables. The statements keep the present role's rights, since
   they run users' code as the owner anyway. */
Status session_work_for(Session *session, Oid role);
/* DdlHooks.run_as. */
Status session_run_as(void *session, Oid role, Status (*fn)(void *arg), void *arg);
/* 42501 if the name is qualified with a schema that the current role may not use. */
Status session_check_schema(Session *session, Ctx *ctx, const AstName *name);

/* Records in one of RoleState's maps which role a name meant. */
void session_pin_role(Session *session, StrMap *names, Str name, Oid role);
/* The default settings of the database and the login role (role_defaults.c). */
void session_apply_defaults(Session *session);

#endif
