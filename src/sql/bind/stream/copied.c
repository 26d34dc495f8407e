// SPDX-License-Identifier: Apache-2.0
//
// Routines change the role when they are called. Built-in functions cannot, so only those are
// allowed whose result and effect do not depend on privileges. See copied.h.
#include "sql/bind/stream/copied.h"

#include "base/settings.h"
#include "catalog/acl.h"
#include "catalog/sync/versions.h"
#include "sql/bind/routine/routine.h"

typedef struct Confining {
    const Catalog *catalog;
    Oid owner;
    const char *refused; /* the name of a function */
} Confining;

bool copied_is_edges(const Catalog *catalog, const Object *object)
{
    const Object *owner = catalog_by_oid(catalog, object->owner);

    return owner && str_is(owner->name, EDGE_ROLE);
}

/* A table of another role is recognized by the comment of its primary key. */
static bool is_copied(const Catalog *catalog, const Table *table)
{
    const Index *key = table_is_versioned(&table->object) ? versioned_key(table) : NULL;

    if (key && key->constraint_comment.len >= strlen(CENTRES_KEY) &&
        memcmp(key->constraint_comment.ptr, CENTRES_KEY, strlen(CENTRES_KEY)) == 0)
        return true;
    return copied_is_edges(catalog, &table->object);
}

bool copied_needs_confining(const BindEnv *env, const Table *table)
{
    return env->catalog && !env->defines && env->role != table->object.owner &&
           table->object.oid != env->edge_table && is_copied(env->catalog, table);
}

BindEnv copied_env(BindEnv env, const Table *table)
{
    if (copied_needs_confining(&env, table))
        env.inline_depth = INLINE_DEPTH_MAX;
    return env;
}

static bool names_public_setting(const Expr *name)
{
    if (name->kind != EXPR_CONST || name->constant.is_null)
        return false;
    SettingId id = setting_find(datum_str(&name->constant));
    return id == SETTINGS_COUNT || !setting_info(id)->secret;
}

static bool ignores_privileges(const Expr *call)
{
    const FuncInfo *info = call->func.info;

    if (info->privilege == FOR_BINDER)
        return true;
    if (info->privilege != FOR_PUBLIC || info->writes || info->uses_sequence || info->runs_model)
        return false;
    if (strcmp(info->name, "current_setting") == 0)
        return names_public_setting(call->args[0]);
    /* The others read or change the database or the node. Without arguments, as in txid_current(),
       a stable one cannot be aimed at anything. */
    return info->volatility == IMMUTABLE || info->placement == ON_ANY_NODE ||
           (info->volatility == STABLE && call->args_count == 0);
}

static bool confine_call(void *arg, Expr *expr)
{
    Confining *self = arg;

    if (expr->kind != EXPR_FUNC)
        return true;
    const FuncInfo *info = expr->func.info;
    if (info->is_routine) {
        RoutineCall *call = (RoutineCall *)info; /* each call has its own */
        const Object *routine = &call->routine->head.object;

        call->role = call->role ? call->role : self->owner;
        if (call->routine->language == LANGUAGE_INTERNAL ||
            !(acl_privileges(self->catalog, self->owner, routine) & ACL_EXECUTE))
            self->refused = info->name;
    } else if (!ignores_privileges(expr)) {
        self->refused = info->name;
    }
    return true;
}

Status copied_confine(Ctx *ctx, const BindEnv *env, const Table *table, Expr *expr)
{
    Confining confining = {.catalog = env->catalog, .owner = table->object.owner};

    if (copied_needs_confining(env, table))
        expr_walk(expr, confine_call, &confining);
    if (!confining.refused)
        return OK;
    error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                "permission denied for function %s in the definition of table \"%s\"",
                confining.refused, table->object.name.ptr);
    error_detail(ctx, "The table comes from the centre, so its expressions do not get the "
                      "writer's privileges.");
    error_hint(ctx, "Call it through a function that the table's owner may execute.");
    return E_INSUFFICIENT_PRIVILEGE;
}
