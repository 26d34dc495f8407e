// SPDX-License-Identifier: Apache-2.0
//
// Chooses among user-defined routines and the built-in functions of the same name, by the rules of
// chapter 10.3 of PostgreSQL's manual.
#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/routine/builtin.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/stored/trace.h"
#include "types/range/range.h"

Status routine_find_visible(Ctx *ctx, Scope *scope, const BindEnv *env, ObjectKind kind,
                            const AstName *name, ClassObjects *out)
{
    Status st = OK;
    ClassObjects all = catalog_named(env->catalog, scope, kind, name->name);
    const Oid *path = env->search_path;
    uint32_t path_count = env->search_path_count;

    *out = (ClassObjects){0};
    if (all.count && name->schema.ptr) {
        const Schema *schema = catalog_schema(env->catalog, name->schema);
        if (!trace_ignores_usage(env))
            TRY(acl_check_schema_name(ctx, env->catalog, env->role, name->schema));
        path = schema ? &schema->object.oid : NULL;
        path_count = schema != NULL;
    }
    for (uint32_t i = 0; i < path_count; i++) {
        for (uint32_t k = 0; k < all.count; k++) {
            const Object *object = &all.data[k]->object;
            /* Temporary code must be named explicitly, so that it cannot capture a definer's calls.
             */
            if (object->schema == path[i] &&
                (name->schema.ptr || object->schema != catalog_temp_schema(env->catalog)))
                array_push(scope, out, all.data[k]);
        }
    }
done:
    return st;
}

static void keep_callees(const StoredReferences *callees, ClassObjects *found)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < found->count; i++) {
        Oid oid = found->data[i]->object.oid;

        if (oid < OID_USER_MIN || stored_has_reference(callees, oid))
            found->data[kept++] = found->data[i];
    }
    found->count = kept;
}

bool bind_reads_stored_names(const Binder *b)
{
    return b->env->stored || (b->stored && !(b->env->trace && b->stored_depth == 0));
}

Status bind_find_visible(Binder *b, ObjectKind kind, const AstName *name, ClassObjects *out)
{
    Oid oid = stored_routine_oid(name);
    const Object *object = oid ? catalog_by_oid(b->env->catalog, oid) : NULL;
    bool is_stored = bind_reads_stored_names(b);
    BindEnv env = *b->env;

    *out = (ClassObjects){0};
    if (object && object->kind == kind) {
        array_push(b->scope, out, (const ClassObject *)object);
        return is_stored ? OK
                         : bind_check_schema(
                               b, (const Schema *)catalog_by_oid(env.catalog, object->schema));
    }
    if (is_stored) { /* it names user-defined code by oid only */
        if (kind == OBJECT_ROUTINE && (!name->schema.len || name->schema.ptr[0] != '#'))
            builtin_routines_named(b->scope, name->name, out);
        return OK;
    }
    env.search_path += b->views_depth;
    env.search_path_count -= b->views_depth;
    Status st = routine_find_visible(b->ctx, b->scope, &env, kind, name, out);
    if (env.callees && env.trace)
        keep_callees(env.callees, out);
    return st;
}

void bind_trace_object(Binder *b, int32_t location, const Object *object)
{
    if (b->env->trace && b->stored_depth == 0 && location >= 0)
        u64map_put(b->env->trace->routines, trace_key(location), (void *)object);
}

static bool agree(Oid *known, Oid given)
{
    if (*known == OID_INVALID)
        *known = given;
    return given != OID_INVALID && *known == given;
}

static bool widen(Oid *known, Oid given)
{
    if (agree(known, given))
        return true;
    if (given == OID_INVALID || type_info(given)->category != type_info(*known)->category)
        return false;
    if (bind_can_coerce(given, *known, CAST_IMPLICIT))
        return true;
    Oid narrow = *known;
    *known = given;
    return bind_can_coerce(narrow, given, CAST_IMPLICIT);
}

/* Ranges cannot be converted, so the common type must be that of their bounds. */
static bool widen_compatible(Polymorphs *polymorphs, Oid given)
{
    return widen(&polymorphs->compatible, given) &&
           (polymorphs->compatible_range == OID_INVALID ||
            type_info(polymorphs->compatible_range)->subtype == polymorphs->compatible);
}

bool bind_unify(Polymorphs *polymorphs, Oid declared, Oid given)
{
    const TypeInfo *info = type_info(given);
    bool of_ranges = info->subtype && type_info(info->subtype)->subtype;

    switch (given == OID_UNKNOWN ? OID_INVALID : declared) {
    case OID_ANYELEMENT: return agree(&polymorphs->element, given);
    case OID_ANYNONARRAY: return !info->element && agree(&polymorphs->element, given);
    case OID_ANYENUM: return info->category == 'E' && agree(&polymorphs->element, given);
    case OID_ANYARRAY: return agree(&polymorphs->element, info->element);
    case OID_ANYRANGE:
        return !of_ranges && agree(&polymorphs->range, given) &&
               agree(&polymorphs->element, info->subtype);
    case OID_ANYMULTIRANGE:
        return of_ranges && agree(&polymorphs->multirange, given) &&
               bind_unify(polymorphs, OID_ANYRANGE, info->subtype);
    case OID_ANYCOMPATIBLE: return widen_compatible(polymorphs, given);
    case OID_ANYCOMPATIBLENONARRAY: return !info->element && widen_compatible(polymorphs, given);
    case OID_ANYCOMPATIBLEARRAY: return widen_compatible(polymorphs, info->element);
    case OID_ANYCOMPATIBLERANGE:
        return !of_ranges && agree(&polymorphs->compatible_range, given) &&
               widen_compatible(polymorphs, info->subtype);
    case OID_ANYCOMPATIBLEMULTIRANGE:
        return of_ranges && bind_unify(polymorphs, OID_ANYCOMPATIBLERANGE, info->subtype);
    default: return true;
    }
}

Status bind_actual_type(Binder *b, const Polymorphs *polymorphs, Oid declared, DeclaredType *out)
{
    Status st = OK;

    *out = catalog_declared_type(b->env->catalog, declared);
    if (!routine_type_is_polymorphic(declared))
        return OK;
    Oid actual = declared == OID_ANYRANGE        ? polymorphs->range
                 : declared == OID_ANYMULTIRANGE ? range_type_over(polymorphs->range)
                                                 : polymorphs->element;
    if (declared == OID_ANYCOMPATIBLERANGE)
        actual = polymorphs->compatible_range;
    else if (declared == OID_ANYCOMPATIBLEMULTIRANGE)
        actual = range_type_over(polymorphs->compatible_range);
    else if (type_is_anycompatible(declared))
        actual = polymorphs->compatible ? polymorphs->compatible : OID_TEXT;
    if (actual == OID_INVALID)
        FAIL(b->ctx, E_DATATYPE_MISMATCH,
             "could not determine polymorphic type because input has type unknown");
    out->base.oid = declared == OID_ANYARRAY || declared == OID_ANYCOMPATIBLEARRAY
                        ? type_info(actual)->array
                        : actual;
    if (out->base.oid == OID_INVALID)
        FAIL(b->ctx, E_UNDEFINED_OBJECT, "could not find array type for data type %s",
             bind_type_name(b, actual));
done:
    return st;
}

static bool takes_argument(const CallSite *site, const RoutineParam *param)
{
    return site->is_procedure ? param->mode != PARAM_TABLE : param_is_input(param);
}

/* Fills in param_of; false if an argument has no parameter or a parameter no value. */
static bool assign_params(const CallSite *site, RoutineMatch *match)
{
    const Routine *routine = match->routine;
    const RoutineParam *params = routine->params;
    bool given[ROUTINE_PARAMS_MAX] = {0};
    uint32_t next = 0;

    for (uint32_t i = 0; i < site->args_count; i++) {
        Str name = site->arg_names ? site->arg_names[i] : (Str){0};
        uint32_t at = name.len ? 0 : next;
        while (at < routine->params_count && (!takes_argument(site, &params[at]) ||
                                              (name.len && !str_equal(params[at].name, name))))
            at++;
        if (at == routine->params_count)
            return false;
        match->spreads = params[at].mode == PARAM_VARIADIC && !site->variadic;
        if (match->spreads ? site->arg_names != NULL : given[at])
            return false;
        given[at] = true;
        match->param_of[i] = at;
        next = at + !match->spreads;
    }
    for (uint32_t i = 0; i < routine->params_count; i++) {
        if (takes_argument(site, &params[i]) && !given[i] && params[i].default_sql.len == 0)
            return false;
    }
    return true;
}

RoutineMatch *bind_match_routine(Binder *b, const CallSite *site, const Routine *routine)
{
    RoutineMatch *match = scope_new(b->scope, RoutineMatch);

    match->routine = routine;
    match->types = scope_new_array(b->scope, Oid, site->args_count + 1);
    match->param_of = scope_new_array(b->scope, uint32_t, site->args_count + 1);
    if (!assign_params(site, match))
        return NULL;
    for (uint32_t i = 0; i < site->args_count; i++) {
        const RoutineParam *param = &routine->params[match->param_of[i]];
        Oid type = catalog_declared_type(b->env->catalog, param->type).base.oid,
            given = site->args[i]->type.oid;
        if (param->mode == PARAM_VARIADIC && match->spreads)
            type = routine_variadic_element(type);
        if (routine_type_is_polymorphic(type)
                ? !bind_unify(&match->polymorphs, type, given)
                : !overload_accepts(given, type) &&
                      !bind_find_user_cast(b, given, type, CAST_IMPLICIT))
            return NULL;
        match->types[i] = type;
    }
    return match;
}

const char *bind_site_signature(Binder *b, const CallSite *site)
{
    StrBuf *text = scope_new(b->scope, StrBuf);

    strbuf_init_in(text, b->scope);
    if (site->name.schema.ptr)
        strbuf_printf(text, "%.*s.", STR_ARGS(site->name.schema));
    strbuf_printf(text, "%.*s(", STR_ARGS(site->name.name));
    for (uint32_t i = 0; i < site->args_count; i++) {
        strbuf_append_c(text, i ? ", " : "");
        if (site->arg_names && site->arg_names[i].len)
            strbuf_printf(text, "%.*s => ", STR_ARGS(site->arg_names[i]));
        strbuf_append_c(text, bind_type_name(b, site->args[i]->type.oid));
    }
    strbuf_append_char(text, ')');
    return strbuf_c(text);
}

/* Whether a built-in function or aggregate has the name and the number of arguments. */
static bool names_built_in(const CallSite *site)
{
    uint32_t functions_count, aggregates_count;
    const FuncInfo *const *functions = func_overloads(site->name.name, &functions_count);
    const AggInfo *const *aggregates = agg_overloads(site->name.name, &aggregates_count);
    bool found = false;

    for (uint32_t i = 0; i < functions_count; i++)
        found |= functions[i]->args_count == site->args_count;
    for (uint32_t i = 0; i < aggregates_count; i++)
        found |= aggregates[i]->args_count == site->args_count;
    return found && (!site->name.schema.ptr || str_is(site->name.schema, "pg_catalog"));
}

Status bind_no_routine(Binder *b, const CallSite *site, bool ambiguous)
{
    const char *noun = site->is_procedure ? "procedure" : "function";

    if (site->is_procedure && !ambiguous && names_built_in(site)) {
        error_raise(b->ctx, E_WRONG_OBJECT_TYPE, "%s is not a procedure",
                    bind_site_signature(b, site));
        error_hint(b->ctx, "To call a function, use SELECT.");
        return bind_at(b, site->location, E_WRONG_OBJECT_TYPE);
    }
    Status st = error_raise(b->ctx, ambiguous ? E_AMBIGUOUS_FUNCTION : E_UNDEFINED_FUNCTION,
                            "%s %s %s", noun, bind_site_signature(b, site),
                            ambiguous ? "is not unique" : "does not exist");

    error_hint(
        b->ctx,
        ambiguous
            ? "Could not choose a best candidate %s. You might need to add explicit type casts."
            : "No %s matches the given name and argument types. You might need to add explicit "
              "type casts.",
        noun);
    return bind_at(b, site->location, st);
}

bool bind_precedes_built_in(const Binder *b, const Object *object, const char *extension)
{
    const BindEnv *env = b->env;
    const Object *installed = extension ? catalog_extension(env->catalog, extension) : NULL;
    Oid home = installed ? installed->schema : OID_SCHEMA_PG_CATALOG;

    for (uint32_t i = b->views_depth; i < env->search_path_count; i++) {
        if (env->search_path[i] == home || env->search_path[i] == object->schema)
            return env->search_path[i] != home;
    }
    return false;
}

/* Whether a routine that takes the same types comes before it in the search path. */
static bool is_hidden(const Binder *b, const CallSite *site, const Rival *rival,
                      RoutineMatch *const *matches, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (matches[i] &&
            memcmp(rival->args, matches[i]->types, site->args_count * sizeof(Oid)) == 0 &&
            bind_precedes_built_in(b, &matches[i]->routine->head.object, rival->extension))
            return true;
    }
    return false;
}

/* Of two routines that take the same types, the one earlier in the path wins, then the one that is
 * not variadic. */
static bool is_shadowed(Candidate *candidates, uint32_t count, const RoutineMatch *match)
{
    for (uint32_t i = 0; i < count; i++) {
        RoutineMatch *other = (RoutineMatch *)candidates[i].ref;
        if (memcmp(other ? other->types : candidates[i].args, match->types,
                   candidates[i].args_count * sizeof(Oid)) != 0)
            continue;
        if (other && other->routine->head.object.schema == match->routine->head.object.schema) {
            other->ambiguous |= other->spreads == match->spreads;
            if (other->spreads && !match->spreads)
                *other = *match;
        }
        return true;
    }
    return false;
}

/* Whether a built-in candidate fits best once it may use users' casts, as routines do. */
static bool prefers_built_in(Binder *b, const Oid *inputs, const Candidate *all, uint32_t count)
{
    Candidate *loose = scope_new_array(b->scope, Candidate, count);

    for (uint32_t i = 0; i < count; i++) {
        loose[i] = all[i];
        if (all[i].ref == NULL)
            loose[i].args = overload_loosen(b, inputs, all[i].args, all[i].args_count);
    }
    return overload_select(inputs, all->args_count, loose, count) == 1 && loose[0].ref == NULL;
}

Status bind_choose_routine(Binder *b, const CallSite *site, ClassObjects routines,
                           RoutineMatch **out)
{
    Candidate *candidates =
        scope_new_array(b->scope, Candidate, routines.count + site->built_in.count + 1);
    Oid *inputs = scope_new_array(b->scope, Oid, site->args_count + 1);
    RoutineMatch **matches = scope_new_array(b->scope, RoutineMatch *, routines.count + 1);
    uint32_t count = 0;

    *out = NULL;
    for (uint32_t i = 0; i < site->args_count; i++)
        inputs[i] = site->args[i]->type.oid;
    for (uint32_t i = 0; i < routines.count; i++)
        matches[i] = bind_match_routine(b, site, (const Routine *)routines.data[i]);
    for (uint32_t i = 0; i < site->built_in.count; i++) {
        const Rival *rival = &site->built_in.data[i];
        if (!is_hidden(b, site, rival, matches, routines.count))
            candidates[count++] = (Candidate){rival->args, site->args_count, NULL};
    }
    for (uint32_t i = 0; i < routines.count; i++) {
        RoutineMatch *match = matches[i];
        if (match == NULL || is_shadowed(candidates, count, match))
            continue;
        /* Polymorphism and user-defined casts have been checked; they count as inexact matches. */
        Oid *types = scope_new_array(b->scope, Oid, site->args_count + 1);
        for (uint32_t k = 0; k < site->args_count; k++)
            types[k] = routine_type_is_polymorphic(match->types[k]) ||
                               !overload_accepts(inputs[k], match->types[k])
                           ? OID_ANY
                           : match->types[k];
        candidates[count++] = (Candidate){types, site->args_count, match};
    }
    /* The built-in candidates come first. */
    if (count > 1 && !candidates[0].ref && candidates[count - 1].ref &&
        prefers_built_in(b, inputs, candidates, count))
        return OK;
    count = overload_select(inputs, site->args_count, candidates, count);
    for (uint32_t i = 0; i < count && *out == NULL; i++)
        *out = (RoutineMatch *)candidates[i].ref;
    return *out && (count > 1 || (*out)->ambiguous) ? bind_no_routine(b, site, true) : OK;
}
