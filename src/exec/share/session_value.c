// SPDX-License-Identifier: Apache-2.0
//
// User attributes are part of the catalog, whose changes end the plan anyway.
// See session_value.h.
#include "exec/share/session_value.h"

static bool reads_session(const Expr *call)
{
    const Expr *first = call->args_count ? call->args[0] : NULL;
    bool is_constant = first && first->kind == EXPR_CONST && !first->constant.is_null;

    return call->func.info->is_session_constant &&
           call->func.info->is_session_constant(is_constant ? &first->constant : NULL);
}

bool session_value_suits(const Expr *expr)
{
    switch (expr->kind) {
    case EXPR_CONST:
    case EXPR_COALESCE:
    case EXPR_NULLIF: break;
    case EXPR_CAST:
        if (type_is_settings_bound(expr->type.oid) ||
            type_is_settings_bound(expr->args[0]->type.oid))
            return false;
        break;
    case EXPR_FUNC:
        if (!reads_session(expr))
            return false;
        break;
    default: return false;
    }
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (!session_value_suits(expr->args[i]))
            return false;
    }
    return true;
}

SessionValue *session_value_new(Scope *scope, const Expr *expr)
{
    SessionValue *self = scope_new(scope, SessionValue);

    self->scalar = scalar_compile(scope, expr);
    self->scope = scope_open(scope, "session value");
    return self;
}

Status session_value_renew(Ctx *ctx, SessionValue *self, const SessionInfo *session)
{
    Status st = OK;
    ScalarEnv env = {.ctx = ctx, .scope = self->scope, .session = session};

    self->generation = 0;
    scope_reset(self->scope);
    TRY(scalar_run(&env, self->scalar, &self->value));
    if (!self->value.is_null && type_phys(self->value.type) == PHYS_STRING)
        self->value =
            datum_string(self->value.type.oid, str_copy(self->scope, datum_str(&self->value)));
    self->generation = session->generation;
done:
    return st;
}
