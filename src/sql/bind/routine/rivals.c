// SPDX-License-Identifier: Apache-2.0
//
// The built-in functions that compete with a user's routines for a call. Plain functions,
// aggregates and window functions share one namespace: the types of the arguments decide among all
// of them, and only then is the call's syntax checked. See routine_int.h.
#include "sql/bind/external/bind_external.h"
#include "sql/bind/routine/routine_int.h"

static bool sees_built_ins(const AstName *name)
{
    return !name->schema.ptr || str_is(name->schema, "pg_catalog");
}

bool bind_is_rival(Binder *b, bool is_newer, const char *extension)
{
    return !bind_yields_to_users(b, is_newer) &&
           (!extension || bind_sees_extension(b, extension, (Str){0}));
}

bool bind_names_built_in_grouping(const AstName *name)
{
    uint32_t aggregates, windows;

    agg_overloads(name->name, &aggregates);
    window_overloads(name->name, &windows);
    /* An extension's aggregates are in other schemas. */
    return aggregates > 0 || (windows > 0 && sees_built_ins(name));
}

bool bind_names_only_aggregates(const AstName *name, ClassObjects routines)
{
    uint32_t functions, windows;

    for (uint32_t i = 0; i < routines.count; i++) {
        if (((const Routine *)routines.data[i])->kind != ROUTINE_AGGREGATE)
            return false;
    }
    func_overloads(name->name, &functions);
    window_overloads(name->name, &windows);
    return functions + windows == 0 || !sees_built_ins(name);
}

/* The aggregates of an extension's type, such as max(citext), are found off the search path too. */
Rival bind_aggregate_rival(const AggInfo *info)
{
    const TypeInfo *type = info->args_count ? type_info(info->args[0]) : NULL;

    return (Rival){info->args, info->extension || !type ? info->extension : type->extension};
}

static void add_grouping(Binder *b, CallSite *site)
{
    uint32_t aggregates_count, windows_count;
    const AggInfo *const *aggregates = agg_overloads(site->name.name, &aggregates_count);
    const WindowInfo *const *windows = window_overloads(site->name.name, &windows_count);

    for (uint32_t i = 0; i < aggregates_count; i++) {
        const AggInfo *info = aggregates[i];

        if (info->args_count == site->args_count &&
            bind_is_rival(b, info->is_newer, info->extension))
            array_push(b->scope, &site->built_in, bind_aggregate_rival(info));
    }
    for (uint32_t i = 0; i < windows_count; i++) {
        if (windows[i]->args_count == site->args_count)
            array_push(b->scope, &site->built_in, (Rival){.args = windows[i]->args});
    }
}

void bind_add_rivals(Binder *b, const AstFuncCall *ast, CallSite *site)
{
    if (!sees_built_ins(&site->name))
        return;
    if (site->arg_names) {
        bind_named_candidates(b, ast, site);
        return;
    }
    bind_built_in_candidates(b, site);
    add_grouping(b, site);
}
