// SPDX-License-Identifier: Apache-2.0
//
// Who the session is: the role that logged in, SET SESSION AUTHORIZATION, SET ROLE. The names are
// settings, so that they go back with a transaction; here they become roles. One thread at a time.
#include "session/session_int.h"

#include "catalog/acl.h"

Status session_check_role(Session *session, SettingId id, Str name)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;
    const Role *role;

    if (id == SETTING_ROLE && str_is(name, "none"))
        return OK;
    role = catalog_role(session->catalog, name);
    if (role == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "role \"%.*s\" does not exist", (int)name.len,
             name.ptr);
    if (id == SETTING_ROLE &&
        !acl_is_member(session->catalog, session->session_role, role->object.oid))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to set role \"%.*s\"", (int)name.len,
             name.ptr);
    if (id == SETTING_SESSION_AUTHORIZATION && role->object.oid != session->login_role &&
        !acl_is_superuser(session->catalog, session->login_role))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to set session authorization");
done:
    return st;
}

static Str keep_name(char *to, Str name)
{
    ASSERT(name.len <= NAME_BYTES_MAX);
    memcpy(to, name.ptr, name.len);
    to[name.len] = '\0';
    return (Str){to, name.len};
}

void session_apply_role(Session *session)
{
    Str user = settings_string(session->settings, SETTING_SESSION_AUTHORIZATION);
    Str name = settings_string(session->settings, SETTING_ROLE);
    const Role *role;

    if (str_is(name, "none"))
        name = user;
    if (session->info.user.ptr == NULL) { /* the session opens: its roles are known */
        session->info.user = keep_name(session->user, user);
        session->info.session_user = keep_name(session->session_user, user);
        return;
    }
    if (str_equal(user, session->info.session_user) && str_equal(name, session->info.user))
        return;
    role = catalog_role(session->catalog, user);
    if (role) /* else it has been dropped: its oid stays, and has no privileges */
        session->session_role = role->object.oid;
    session->info.session_user = keep_name(session->session_user, user);
    role = catalog_role(session->catalog, name);
    if (role)
        session->role = role->object.oid;
    session->info.user = keep_name(session->user, name);
}
