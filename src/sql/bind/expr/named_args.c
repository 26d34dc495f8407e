// SPDX-License-Identifier: Apache-2.0
//
// Turns named arguments into positional ones by the table in func/param_names.def.
// See named_args.h.
#include "sql/bind/expr/named_args.h"

#include "func/param_names.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/parse/parse.h"

bool bind_has_named_params(Str function)
{
    return func_param_names(function, OID_INVALID).count > 0;
}

/* params->count if there is none. */
static uint32_t position_of(const ParamNames *params, Str name)
{
    uint32_t at = 0;

    while (at < params->count && !str_equal(params->names[at], name))
        at++;
    return at;
}

/* False if the arguments do not fit the parameters. */
static bool place_args(const ParamNames *params, const AstList *args, AstList *out)
{
    for (uint32_t i = 0; i < args->count; i++) {
        AstNode *arg = args->items[i];
        uint32_t at = i;
        if (ast_is(arg, AST_NAMED_ARG)) {
            const AstNamedArg *named = (const AstNamedArg *)arg;
            at = position_of(params, named->name);
            arg = named->arg;
        } else if (i > 0 && ast_is(args->items[i - 1], AST_NAMED_ARG)) {
            return false;
        }
        if (at >= params->count || out->items[at])
            return false;
        out->items[at] = arg;
        out->count = MAX(out->count, at + 1);
    }
    for (uint32_t i = 0; i < out->count; i++) {
        if (out->items[i] == NULL && params->defaults[i].len == 0)
            return false;
    }
    return true;
}

void bind_named_candidates(Binder *b, const AstFuncCall *ast, CallSite *site)
{
    ParamNames params = func_param_names(ast->name.name, OID_INVALID);
    AstList placed = {.items = scope_new_array(b->scope, AstNode *, FUNC_ARGS_MAX)};
    uint32_t count;
    const FuncInfo *const *all = func_overloads(ast->name.name, &count);

    if (!place_args(&params, &ast->args, &placed))
        return;
    for (uint32_t i = 0; i < count; i++) {
        if (all[i]->args_count < placed.count ||
            !bind_is_rival(b, all[i]->is_newer, all[i]->extension))
            continue;
        Oid *types = scope_new_array(b->scope, Oid, site->args_count);
        for (uint32_t k = 0; k < site->args_count; k++)
            types[k] =
                all[i]->args[site->arg_names[k].len ? position_of(&params, site->arg_names[k]) : k];
        array_push(b->scope, &site->built_in, ((Rival){types, all[i]->extension}));
    }
}

Status bind_order_named_args(Binder *b, Level *level, const AstFuncCall *ast, AstList *out)
{
    Status st = OK;
    bool has_names = false;
    CallSite site;

    *out = ast->args;
    for (uint32_t i = 0; i < ast->args.count; i++)
        has_names |= ast_is(ast->args.items[i], AST_NAMED_ARG);
    if (!has_names)
        return OK;
    ParamNames params = func_param_names(ast->name.name, OID_INVALID);
    *out = (AstList){.items = scope_new_array(b->scope, AstNode *, FUNC_ARGS_MAX)};
    if (!place_args(&params, &ast->args, out)) {
        TRY(bind_call_site(b, level, ast, &site));
        return bind_no_routine(b, &site, false);
    }
    for (uint32_t i = 0; i < out->count; i++) {
        if (out->items[i])
            continue;
        TRY(sql_parse_expr(b->ctx, b->scope, str_copy(b->scope, params.defaults[i]),
                           &out->items[i]));
        out->items[i]->location = -1;
    }
done:
    return st;
}
