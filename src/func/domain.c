// SPDX-License-Identifier: Apache-2.0
//
// What a cast to a domain does: the value passes if the condition on it does not fail. The binder
// puts one call around the value for each condition (bind_domain.c). See kernel.h.
#include "func/domain.h"

#include "func/rows.h"

Status domain_violation(Ctx *ctx, const DomainNames *domain, const char *constraint)
{
    Status st = constraint ? error_raise(ctx, E_CHECK_VIOLATION,
                                         "value for domain %s violates check constraint \"%s\"",
                                         domain->shown, constraint)
                           : error_raise(ctx, E_NOT_NULL_VIOLATION,
                                         "domain %s does not allow null values", domain->shown);

    error_object(ctx, domain->schema, NULL, NULL, constraint);
    error_datatype(ctx, domain->name);
    return st;
}

/* NULL also for an argument that the call lacks: a node of an older release sends four. */
static const char *name_at(FuncCall *call, const Vector *const *args, uint32_t at, uint32_t row)
{
    if (at >= call->args_count || vector_is_null(args[at], row))
        return NULL;
    return str_to_c(call->scope, strview_str(&vector_at(args[at], StrView, row)));
}

static Status refuse(FuncCall *call, const Vector *const *args, uint32_t row)
{
    const char *shown = name_at(call, args, 2, row);
    DomainNames domain = {.shown = shown ? shown : "",
                          .schema = name_at(call, args, 4, row),
                          .name = name_at(call, args, 5, row)};

    return domain_violation(call->ctx, &domain, name_at(call, args, 3, row));
}

Status func_domain_value(KERNEL_PARAMS)
{
    for (uint32_t row = 0; row < rows; row++) {
        if (!vector_is_null(args[1], row) && !vector_at(args[1], uint8_t, row))
            return refuse(call, args, row);
    }
    *out = *args[0];
    return OK;
}
