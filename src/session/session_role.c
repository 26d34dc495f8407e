// SPDX-License-Identifier: Apache-2.0
//
// Who the session is: the role that logged in, SET SESSION AUTHORIZATION, SET ROLE. The names are
// settings, so that they go back with a transaction; here they become roles. One thread at a time.
#include "session/session_int.h"

#include "catalog/acl.h"
#include "catalog/security/tenant.h"

void session_pin_role(Session *session, StrMap *names, Str name, Oid role)
{
    Oid *slot = strmap_get(names, name);

    if (slot == NULL) {
        slot = scope_new(session->scope, Oid);
        strmap_put(names, str_copy(session->scope, name), slot);
    }
    *slot = role;
}

static Oid pinned_role(const StrMap *names, Str name, Oid otherwise)
{
    const Oid *slot = strmap_get(names, name);

    return slot ? *slot : otherwise;
}

Status session_check_role(Session *session, SettingId id, Str name)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;
    RoleState *state = &session->role_state;
    const Role *role;

    if (state->restricted)
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE,
             "cannot set parameter \"%s\" within security-restricted operation",
             setting_info(id)->name);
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
    session_pin_role(session, id == SETTING_ROLE ? state->roles : state->session_roles, name,
                     role->object.oid);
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

/* A dropped role keeps the name that it had. */
static bool refresh_name(Session *session, Oid role, char *buffer, Str *name)
{
    const Object *object = catalog_by_oid(session->catalog, role);
    RoleState *state = &session->role_state;

    if (object == NULL || str_equal(object->name, *name))
        return false;
    state->new_names = state->new_names ? state->new_names : u64map_new(session->scope);
    u64map_put(state->new_names, role, (char *)str_to_c(session->scope, object->name));
    *name = keep_name(buffer, object->name);
    return true;
}

void session_refresh_role_names(Session *session)
{
    SessionInfo *info = &session->info;

    info->generation += refresh_name(session, session->role, session->user, &info->user);
    info->generation +=
        refresh_name(session, session->session_role, session->session_user, &info->session_user);
}

/* The catalog is not at hand while a transaction ends. */
static Str last_name(const RoleState *state, Oid role, Str given)
{
    const char *name = state->new_names ? u64map_get(state->new_names, role) : NULL;

    return name ? str_from(name) : given;
}

void session_apply_role(Session *session)
{
    RoleState *state = &session->role_state;
    Str user = settings_string(session->settings, SETTING_SESSION_AUTHORIZATION);
    Str name = settings_string(session->settings, SETTING_ROLE);

    if (state->restricted)
        return;
    if (state->roles == NULL) { /* the session opens */
        state->roles = strmap_new(session->scope);
        state->session_roles = strmap_new(session->scope);
    }
    session->session_role = pinned_role(state->session_roles, user, session->login_role);
    session->role = session->info.role = pinned_role(state->roles, name, session->session_role);
    session->info.session_user =
        keep_name(session->session_user, last_name(state, session->session_role, user));
    session->info.user = keep_name(
        session->user, last_name(state, session->role, str_is(name, "none") ? user : name));
}

void session_switch_role(Session *session, Oid role, bool restricted)
{
    const Object *object = catalog_by_oid(session->catalog, role);

    /* A tenant's code sees no more in a superuser's session than in its own. */
    if (session->tenancy.use == NULL)
        session->info.tenant = restricted ? role_tenant(object) : 0;
    session->role_state.restricted = restricted;
    session->info.generation++;
    session->role = session->info.role = role;
    session->info.user = keep_name(session->user, object ? object->name : STR(""));
    session->search_path_stale = true;
}

Status session_become(Session *session, Oid role)
{
    Status st = OK;
    const Object *object = catalog_by_oid(session->catalog, role);

    ASSERT(session->options.background && session->txn == NULL);
    if (object == NULL)
        FAIL(&session->ctx, E_UNDEFINED_OBJECT, "role %u was concurrently dropped", role);
    session->login_role = role;
    TRY(settings_set(&session->ctx, session->settings, SETTING_SESSION_AUTHORIZATION,
                     object->name));
    session_apply_role(session);
    TRY(tenancy_enter(&session->ctx, session, session->catalog));
    session_switch_role(session, role, true);
    session_keep_parameters(session);
done:
    return st;
}

Status session_become_edge(Session *session, Oid role)
{
    session->role_state.is_edge = true;
    return session_become(session, role);
}

Status session_work_for(Session *session, Oid role)
{
    Oid own = session->role;
    Status st = session_become(session, role);

    session_switch_role(session, own, true);
    session->tenancy.is_upkeep = true;
    return st;
}

Status session_run_as(void *arg, Oid role, Status (*fn)(void *arg), void *fn_arg)
{
    Session *session = arg;
    Oid caller = session->role;
    bool restricted = session->role_state.restricted;
    Settings *settings = settings_copy(session->settings);
    Settings *after = session->settings_after ? settings_copy(session->settings_after) : NULL;

    session_switch_role(session, role, true);
    session->role_state.maintenance++;
    Status st = fn(fn_arg);
    session->role_state.maintenance--;
    session_switch_role(session, caller, restricted);
    settings_free(session->settings);
    settings_free(session->settings_after);
    session->settings = settings;
    session->settings_after = after;
    session_apply_settings(session);
    session_check_names(session);
    return st;
}
