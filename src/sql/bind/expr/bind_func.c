// SPDX-License-Identifier: Apache-2.0
//
// Function calls: found by PostgreSQL's rules (chapter 10.3) with defaults, VARIADIC and
// polymorphic arguments; a call in the form of a type's name is a cast.
#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/routine/builtin.h"
#include "func/adapt/adapt.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/expr/named_args.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/graph/bind_cypher.h"
#include "sql/bind/json/bind_json.h"
#include "sql/bind/model/bind_model.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"

#define CALL_ARGS_MAX   100
#define TYPEOF_FUNC_OID 1619

/* A call's bound arguments, and what the syntax said. */
typedef struct Call {
    Str schema; /* as written, for messages */
    Str name;
    Expr **args;
    uint32_t args_count;
    bool variadic; /* the last argument is written VARIADIC */
    int32_t location;
    const char *extension; /* whose functions it sees, whatever the search path; may be NULL */
} Call;

// --- errors ------------------------------------------------------------------------------------

static const char *signature(Binder *b, const Call *call)
{
    StrBuf buf;

    strbuf_init(&buf);
    if (call->schema.ptr)
        strbuf_printf(&buf, "%.*s.", STR_ARGS(call->schema));
    strbuf_append_str(&buf, call->name);
    strbuf_append_char(&buf, '(');
    for (uint32_t i = 0; i < call->args_count; i++) {
        if (i > 0)
            strbuf_append_c(&buf, ", ");
        strbuf_append_c(&buf, bind_type_name(b, call->args[i]->type.oid));
    }
    strbuf_append_char(&buf, ')');
    char *text = scope_strndup(b->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return text;
}

static Status no_function(Binder *b, const Call *call, bool ambiguous)
{
    Status st;
    uint32_t overloads;

    func_overloads(call->name, &overloads);
    if (overloads == 0 && builtin_is_left_out(call->name)) {
        st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED, "function %s is not supported",
                         signature(b, call));
    } else if (ambiguous) {
        st = error_raise(b->ctx, E_AMBIGUOUS_FUNCTION, "function %s is not unique",
                         signature(b, call));
        error_hint(b->ctx, "Could not choose a best candidate function. You might need to add "
                           "explicit type casts.");
    } else {
        st = error_raise(b->ctx, E_UNDEFINED_FUNCTION, "function %s does not exist",
                         signature(b, call));
        error_hint(b->ctx, "No function matches the given name and argument types. You might need "
                           "to add explicit type casts.");
    }
    return bind_at(b, call->location, st);
}

// --- choice ------------------------------------------------------------------------------------

/* True if the function takes that many arguments, written that way. */
static bool takes_count(const FuncInfo *info, const Call *call)
{
    uint32_t fixed = info->args_count, given = call->args_count;

    if (info->variadic != OID_INVALID)
        return call->variadic ? given == fixed + 1 : given + info->defaults_count > fixed;
    return !call->variadic && given <= fixed && given + info->defaults_count >= fixed;
}

/* The declared types of the call's arguments; NULL if their number does not fit. A VARIADIC tail is
   spelled out unless the caller passes an array. */
static const Oid *declared_types(Binder *b, const FuncInfo *info, const Call *call)
{
    uint32_t fixed = info->args_count;

    if (!takes_count(info, call))
        return NULL;
    if (call->args_count <= fixed)
        return info->args;
    Oid *types = scope_new_array(b->scope, Oid, call->args_count);
    Oid tail = info->variadic;
    if (call->variadic && tail != OID_ANY)
        tail = tail == OID_ANYELEMENT ? (Oid)OID_ANYARRAY : type_info(tail)->array;
    memcpy(types, info->args, fixed * sizeof *types);
    for (uint32_t i = fixed; i < call->args_count; i++)
        types[i] = tail;
    return types;
}

static bool same_types(const Oid *declared, const Oid *inputs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (declared[i] != inputs[i])
            return false;
    }
    return true;
}

/* Keeps the candidates for which `fits` holds, all if it holds for none. */
static uint32_t keep(Candidate *candidates, uint32_t count,
                     bool (*fits)(const FuncInfo *info, uint32_t args_count))
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (fits(candidates[i].ref, candidates[i].args_count)) {
            Candidate swap = candidates[kept];
            candidates[kept++] = candidates[i];
            candidates[i] = swap;
        }
    }
    return kept > 0 ? kept : count;
}

static bool has_no_tail(const FuncInfo *info, uint32_t args_count UNUSED)
{
    return info->variadic == OID_INVALID;
}

static bool uses_no_default(const FuncInfo *info, uint32_t args_count)
{
    return info->args_count <= args_count;
}

static bool is_built_in(Str schema)
{
    return schema.ptr == NULL || str_is(schema, "pg_catalog");
}

static bool is_visible(Binder *b, const Call *call, const char *extension)
{
    if (bind_installs_graphs(b, extension, call->schema, call->name) ||
        (extension && call->extension && strcmp(extension, call->extension) == 0))
        return true;
    return extension ? bind_sees_extension(b, extension, call->schema) : is_built_in(call->schema);
}

/* An extension may repeat a function of pg_catalog in its own schema. */
static bool repeats_last(const Candidate *candidates, uint32_t count, const FuncInfo *func)
{
    const FuncInfo *last = count ? candidates[count - 1].ref : NULL;

    return last && !last->extension != !func->extension && last->args_count == func->args_count &&
           last->variadic == func->variadic && same_types(last->args, func->args, func->args_count);
}

static Status choose_among(Binder *b, const Call *call, bool extras, const FuncInfo **out,
                           const Oid **declared)
{
    Status st = OK;
    Oid inputs[CALL_ARGS_MAX];
    uint32_t all_count, count = 0;
    const FuncInfo *const *all = (extras ? func_extras : func_overloads)(call->name, &all_count);
    Candidate *candidates = scope_new_array(b->scope, Candidate, all_count + 1);

    for (uint32_t i = 0; i < call->args_count; i++)
        inputs[i] = call->args[i]->type.oid;
    *out = NULL;
    for (uint32_t i = 0; i < all_count; i++) {
        const Oid *types = declared_types(b, all[i], call);
        if (types == NULL || !is_visible(b, call, all[i]->extension) ||
            repeats_last(candidates, count, all[i]))
            continue;
        if (all[i]->args_count == call->args_count && same_types(types, inputs, call->args_count)) {
            *out = all[i];
            *declared = types;
            goto done;
        }
        candidates[count++] =
            (Candidate){.args = types, .args_count = call->args_count, .ref = all[i]};
    }
    count = overload_select_with_casts(b, inputs, call->args_count, candidates, count);
    if (count > 1)
        count = keep(candidates, count, has_no_tail);
    if (count > 1)
        count = keep(candidates, count, uses_no_default);
    if (count > 1)
        TRY(no_function(b, call, true));
    if (count == 1) {
        *out = candidates[0].ref;
        *declared = candidates[0].args;
    }
done:
    return st;
}

/* A call that is valid in PostgreSQL keeps its meaning: round(5, 2) stays numeric. */
static Status choose(Binder *b, const Call *call, const FuncInfo **out, const Oid **declared)
{
    Status st = choose_among(b, call, false, out, declared);

    return st != OK || *out ? st : choose_among(b, call, true, out, declared);
}

// --- the call ----------------------------------------------------------------------------------

static Status coerce_arg(Binder *b, const FuncInfo *info, Oid declared, Expr **arg)
{
    Status st = OK;

    if (declared == OID_ANY || declared == OID_INVALID)
        goto done;
    if (bind_passes_as_text(b, *arg, declared))
        goto done;
    TRY(bind_coerce(b, *arg, sql_type(declared), CAST_IMPLICIT, (*arg)->location, arg));
    if (declared == OID_NUMERIC && info->derive == NULL)
        TRY(bind_plain_numeric(b, arg));
done:
    return st;
}

static Status coerce_args(Binder *b, const Call *call, const FuncInfo *info, const Oid *declared,
                          PolyTypes *poly)
{
    Status st = OK;
    Oid inputs[CALL_ARGS_MAX];

    for (uint32_t i = 0; i < call->args_count; i++)
        inputs[i] = call->args[i]->type.oid;
    if (!overload_polymorphic(declared, inputs, call->args_count, poly))
        TRY(no_function(b, call, false));
    if (poly->used && poly->element == OID_INVALID)
        BIND_FAIL(b, call->location, E_DATATYPE_MISMATCH,
                  "could not determine polymorphic type because input has type unknown");
    for (uint32_t i = 0; i < call->args_count; i++) {
        bind_trace_argument(b, call->args[i], declared[i]);
        TRY(coerce_arg(b, info, overload_actual(declared[i], poly), &call->args[i]));
        TRY(bind_rendered_argument(b, declared[i], info->result, info->strict, &call->args[i]));
    }
done:
    return st;
}

static SqlType result_type(Binder *b, const Call *call, const FuncInfo *info, const PolyTypes *poly)
{
    SqlType declared = sql_type(overload_actual(info->result, poly));
    const Expr *first = call->args_count ? call->args[0] : NULL;
    if (info->derive_named && first->kind == EXPR_CONST && !first->constant.is_null)
        return info->derive_named(strview_str(&first->constant.string));
    if (info->derive == NULL)
        return declared;
    SqlType *types = scope_new_array(b->scope, SqlType, call->args_count + 1);
    for (uint32_t i = 0; i < call->args_count; i++)
        types[i] = call->args[i]->type;
    SqlType derived = info->derive(types, call->args_count);
    return derived.oid == declared.oid || declared.oid == OID_INVALID ? derived : declared;
}

static void pass_domain(Binder *b, Expr *call)
{
    Datum domain = {.type = sql_type(OID_OID), .int64 = bind_domain_of(b, call->args[0])};
    Expr *value = call->args[0];

    if (domain.int64 == OID_INVALID)
        return;
    call->args = scope_new_array(b->scope, Expr *, 2);
    call->args[0] = value;
    call->args[1] = expr_const(b->scope, &domain);
    call->args_count = 2;
}

static Status make_call(Binder *b, Level *level, const Call *call, const FuncInfo *info,
                        const Oid *declared, Expr **out)
{
    Status st = OK;
    PolyTypes poly;

    if (call->variadic && info->variadic == OID_ANY) {
        if (!type_info(call->args[call->args_count - 1]->type.oid)->element ||
            info->kernel == NULL || info->oid >= ROW_FUNC_OID)
            BIND_FAIL(b, call->location, E_DATATYPE_MISMATCH, "VARIADIC argument must be an array");
        info = func_with_spread_array(b->scope, info);
    }
    /* Calls without a location are the binder's own. A handler's privilege is checked when it is
       called, so that a query can guard the call with a condition. */
    bool is_checked_later = (info->handler || info->set_handler) && info->privilege != FOR_BINDER;
    if (call->location >= 0 && !b->env->defines && !is_checked_later &&
        !acl_has_privilege(b->env->catalog,
                           b->env->view ? b->env->view->object.owner : b->env->role,
                           info->privilege))
        FAIL(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", info->name);
    TRY(bind_check_extension_call(b, info, call->location));
    TRY(coerce_args(b, call, info, declared, &poly));
    if (type_is_polymorphic(info->result) && !poly.used)
        BIND_FAIL(b, call->location, E_FEATURE_NOT_SUPPORTED,
                  "cannot determine the result type of function %s", info->name);
    SqlType type = result_type(b, call, info, &poly);
    if (type.oid == OID_INVALID)
        BIND_FAIL(b, call->location, E_UNDEFINED_OBJECT,
                  "could not find array type for data type %s", bind_type_name(b, poly.element));
    Expr *expr = expr_new(b->scope, EXPR_FUNC, type, call->args_count);
    if (call->args_count > 0)
        memcpy(expr->args, call->args, call->args_count * sizeof *call->args);
    expr->func.info = info;
    expr->location = call->location;
    bind_trace_extension(b, info->extension, call->location);
    if (info->oid == TYPEOF_FUNC_OID)
        pass_domain(b, expr);
    TRY(bind_collate_call(b, &expr));
    b->runs_routines |= info->in_session;
    if (info->writes)
        b->writes = true;
    if (info->set)
        TRY(bind_set_call(b, level, expr, call->location, out));
    else
        *out = bind_fold(b, expr);
    /* A set in FROM is checked when its rows are expanded. */
    if (info->template_arg && type_is_composite(type.oid) && !(info->set && *out == expr))
        TRY(bind_domain_value(b, bind_domain_of(b, expr), *out, out));
done:
    return st;
}

/* int4('7'), text(x): PostgreSQL takes a function named as a type for a cast to it. */
static Status call_as_cast(Binder *b, const Call *call, Expr **out)
{
    const TypeInfo *type = type_by_name(call->name);

    *out = NULL;
    if (call->args_count != 1 || call->variadic || type == NULL ||
        !is_visible(b, call, type->extension) || !str_is(call->name, type->name) ||
        type->category == 'P' ||
        !bind_can_coerce(call->args[0]->type.oid, type->oid, CAST_EXPLICIT))
        return OK;
    return bind_coerce(b, call->args[0], sql_type(type->oid), CAST_EXPLICIT, call->location, out);
}

/* An untyped argument makes it a cast even if a function has that name, as in pg_lsn('0/0'). The
   released versions also accept a range there for a multirange. */
static bool prefers_cast(const Call *call)
{
    if (call->args_count != 1 || call->args[0]->type.oid != OID_UNKNOWN)
        return false;
    const TypeInfo *type = type_by_name(call->name);
    const Expr *arg = call->args[0];
    if (type == NULL || type->category != 'R')
        return type != NULL;
    if (arg->kind != EXPR_CONST || arg->constant.is_null)
        return false;
    Str text = str_trim(datum_str(&arg->constant));
    return text.len > 0 && text.ptr[0] == '{';
}

/* f(row) stands for (row).f if no function fits. It comes before a cast, as in name(row). */
static Expr *call_as_field(Binder *b, const Call *call)
{
    TargetList fields = {0};

    if (call->args_count != 1 || call->variadic || call->schema.ptr ||
        !type_is_row(call->args[0]->type.oid))
        return NULL;
    bind_row_fields(b, call->args[0], &fields);
    for (uint32_t i = 0; i < fields.count; i++) {
        if (str_equal(fields.data[i].name, call->name))
            return fields.data[i].expr;
    }
    return NULL;
}

static Status bind_bound_call(Binder *b, Level *level, const Call *call, Expr **out)
{
    Status st = OK;
    const FuncInfo *info;
    const Oid *declared;

    if (call->args_count > CALL_ARGS_MAX)
        BIND_FAIL(b, call->location, E_TOO_MANY_ARGUMENTS,
                  "cannot pass more than %d arguments to a function", CALL_ARGS_MAX);
    if (prefers_cast(call)) {
        TRY(call_as_cast(b, call, out));
        if (*out)
            goto done;
    }
    TRY(choose(b, call, &info, &declared));
    if (info != NULL) {
        TRY(make_call(b, level, call, info, declared, out));
        goto done;
    }
    /* A stored definition could not follow the renaming of a field that it names so. */
    *out = b->env->trace || b->stored || b->env->stored ? NULL : call_as_field(b, call);
    if (*out == NULL)
        TRY(call_as_cast(b, call, out));
    if (*out == NULL)
        TRY(no_function(b, call, false));
done:
    return st;
}

Status bind_call(Binder *b, Str name, Expr **args, uint32_t args_count, int32_t location,
                 Expr **out)
{
    Call call = {.name = name, .args = args, .args_count = args_count, .location = location};

    return bind_bound_call(b, NULL, &call, out);
}

Status bind_chosen_call(Binder *b, const FuncInfo *info, Expr **args, uint32_t args_count,
                        Expr **out)
{
    Call call = {.name = str_from(info->name),
                 .args = args,
                 .args_count = args_count,
                 .location = -1,
                 .extension = info->extension && catalog_extension(b->env->catalog, info->extension)
                                  ? info->extension
                                  : NULL};

    return bind_bound_call(b, NULL, &call, out);
}

// --- as written --------------------------------------------------------------------------------

static Status check_plain_call(Binder *b, const AstFuncCall *ast)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Str name = ast->name.name;

    if (ast->star)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "%.*s(*) specified, but %.*s is not an aggregate function", STR_ARGS(name),
                  STR_ARGS(name));
    if (ast->distinct)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "DISTINCT specified, but %.*s is not an aggregate function", STR_ARGS(name));
    if (ast->order.count > 0)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "ORDER BY specified, but %.*s is not an aggregate function", STR_ARGS(name));
    if (ast->filter)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "FILTER specified, but %.*s is not an aggregate function", STR_ARGS(name));
    if (ast->over)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "OVER specified, but %.*s is not a window function nor an aggregate function",
                  STR_ARGS(name));
done:
    return st;
}

/* What needs OVER, and what cannot have it. */
static Status check_window(Binder *b, const AstFuncCall *ast)
{
    Status st = OK;
    uint32_t windows;

    window_overloads(ast->name.name, &windows);
    if (windows > 0)
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "window function %.*s requires an OVER clause", STR_ARGS(ast->name.name));
done:
    return st;
}

// --- a call ------------------------------------------------------------------------------------

static Status bind_args(Binder *b, Level *level, const AstFuncCall *ast, Call *call)
{
    Status st = OK;
    AstList args;

    TRY(bind_order_named_args(b, level, ast, &args));
    call->args = scope_new_array(b->scope, Expr *, args.count + 1);
    for (; call->args_count < args.count; call->args_count++)
        TRY(bind_expr(b, level, args.items[call->args_count], &call->args[call->args_count]));
done:
    return st;
}

static Status check_schema(Binder *b, const Call *call)
{
    if (is_built_in(call->schema))
        return OK;
    if (catalog_schema(b->env->catalog, call->schema) != NULL || call->schema.ptr[0] == '#')
        return OK;
    return bind_at(b, call->location,
                   error_raise(b->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                               STR_ARGS(call->schema)));
}

void bind_built_in_candidates(Binder *b, CallSite *site)
{
    Call call = {.args_count = site->args_count, .variadic = site->variadic};
    uint32_t count;
    const FuncInfo *const *all = func_overloads(site->name.name, &count);

    for (uint32_t i = 0; i < count; i++) {
        const Oid *types = declared_types(b, all[i], &call);
        if (types && bind_is_rival(b, all[i]->is_newer, all[i]->extension))
            array_push(b->scope, &site->built_in, ((Rival){types, all[i]->extension}));
    }
}

Status bind_built_in_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **args, Expr **out)
{
    Status st = OK;
    Call call = {.name = ast->name.name,
                 .args = args,
                 .args_count = ast->args.count,
                 .variadic = ast->variadic,
                 .location = ast->node.location};

    TRY(bind_bound_call(b, level, &call, out));
    TRY(check_plain_call(b, ast));
done:
    return st;
}

Status bind_check_plain_call(Binder *b, const AstFuncCall *ast)
{
    return check_plain_call(b, ast);
}

/* dbaspot.f() is another name for dbaspot_f(). No user-defined function can capture it. */
static const AstFuncCall *resolve_own_schema(Binder *b, const AstFuncCall *ast)
{
    uint32_t count;

    if (!str_is(ast->name.schema, "dbaspot"))
        return ast;
    AstFuncCall *call = scope_new(b->scope, AstFuncCall);
    *call = *ast;
    call->name.schema = STR("pg_catalog");
    call->name.name = str_from(scope_printf(b->scope, "dbaspot_%.*s", STR_ARGS(ast->name.name)));
    func_overloads(call->name.name, &count);
    return count ? call : ast;
}

bool bind_is_void_param(const Binder *b, const AstNode *node)
{
    int64_t number = ast_is(node, AST_PARAM) ? ((const AstParam *)node)->number : 0;

    return number > 0 && number <= b->env->params_count && !b->stored &&
           b->env->params[number - 1].oid == OID_VOID;
}

/* pgJDBC writes a function's results among its arguments, as parameters of type void. */
static const AstFuncCall *without_void_params(Binder *b, const AstFuncCall *ast)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ast->args.count; i++)
        count += !bind_is_void_param(b, ast->args.items[i]);
    if (count == ast->args.count || ast->within_group)
        return ast;
    AstFuncCall *call = scope_new(b->scope, AstFuncCall);
    *call = *ast;
    call->args = (AstList){.items = scope_new_array(b->scope, AstNode *, count + 1)};
    for (uint32_t i = 0; i < ast->args.count; i++) {
        if (!bind_is_void_param(b, ast->args.items[i]))
            call->args.items[call->args.count++] = ast->args.items[i];
    }
    return call;
}

/* An extension's aggregate, such as st_union, may share its name with functions of an array or of
   more arguments. *out stays NULL unless the call is one of those. */
static Status bind_aggregate_namesake(Binder *b, Level *level, const AstFuncCall *ast,
                                      const AggInfo *agg, Expr **out)
{
    Status st = OK;
    uint64_t before = b->nodes_bound;
    uint32_t functions;
    CallSite site;

    func_overloads(ast->name.name, &functions);
    if (functions == 0 || agg->extension == NULL || ast->within_group || ast->args.count == 0)
        return OK;
    TRY(bind_call_site(b, level, ast, &site));
    if (site.args_count == agg->args_count && !type_is_array(type_info(site.args[0]->type.oid)))
        return bind_count_repeated(b, b->nodes_bound - before, site.location);
    TRY(bind_built_in_call(b, level, ast, site.args, out));
done:
    return st;
}

Status bind_func_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    const AstFuncCall *written = ast;
    ast = without_void_params(b, resolve_own_schema(b, ast));
    Str schema = ast->name.schema;
    uint32_t aggs_count, windows_count;
    Call call = {.schema = schema,
                 .name = ast->name.name,
                 .variadic = ast->variadic,
                 .location = ast->node.location};

    if (b->merge_action && ast->args.count == 0 && !schema.ptr &&
        str_is(call.name, "merge_action")) {
        *out = expr_copy(b->scope, b->merge_action);
        return OK;
    }
    if (ast->json && !ast->json->is_plain)
        return bind_json(b, level, ast, out);
    TRY(bind_routine_call(b, level, ast, out));
    if (b->last_call == ast)
        b->last_call = written;
    if (*out == NULL && ast->json)
        return bind_json(b, level, ast, out);
    if (*out == NULL)
        TRY(bind_model_call(b, level, ast, out));
    if (*out)
        return OK;
    const AggInfo *const *aggs = agg_overloads_or_extras(ast->name.name, &aggs_count);
    window_overloads(ast->name.name, &windows_count);
    bool built_in = is_visible(b, &call, aggs ? aggs[0]->extension : NULL);
    if (aggs && built_in)
        bind_trace_extension(b, aggs[0]->extension, call.location);
    if (ast->over && aggs_count + windows_count > 0 && built_in)
        return bind_window_call(b, level, ast, aggs_count > 0, out);
    if (aggs_count > 0 && built_in) {
        TRY(bind_aggregate_namesake(b, level, ast, aggs[0], out));
        return *out ? OK : bind_aggregate(b, level, ast, out);
    }
    if (ast->within_group)
        return bind_hypothetical(b, level, ast, out);
    TRY(check_window(b, ast));
    TRY(bind_args(b, level, ast, &call));
    TRY(check_schema(b, &call));
    TRY(bind_bound_call(b, level, &call, out));
    TRY(check_plain_call(b, ast));
done:
    return st;
}

// --- CURRENT_DATE and its like -----------------------------------------------------------------

static Status now_as(Binder *b, Oid type, const AstSqlValue *ast, Expr **out)
{
    Status st = OK;
    SqlType target = {type, ast->precision};

    TRY(bind_call(b, STR("now"), NULL, 0, ast->node.location, out));
    TRY(bind_coerce(b, *out, target, CAST_EXPLICIT, ast->node.location, out));
done:
    return st;
}

Status bind_sql_value(Binder *b, const AstSqlValue *ast, Expr **out)
{
    Str name = {0};

    switch (ast->kind) {
    case AST_CURRENT_DATE: return now_as(b, OID_DATE, ast, out);
    case AST_CURRENT_TIMESTAMP: return now_as(b, OID_TIMESTAMPTZ, ast, out);
    case AST_LOCALTIMESTAMP: return now_as(b, OID_TIMESTAMP, ast, out);
    case AST_LOCALTIME: return now_as(b, OID_TIME, ast, out);
    case AST_CURRENT_TIME: return now_as(b, OID_TIMETZ, ast, out);
    case AST_CURRENT_ROLE:
    case AST_CURRENT_USER:
    case AST_USER: name = STR("current_user"); break;
    case AST_SESSION_USER: name = STR("session_user"); break;
    case AST_CURRENT_CATALOG: name = STR("current_database"); break;
    case AST_CURRENT_SCHEMA: name = STR("current_schema"); break;
    }
    return bind_call(b, name, NULL, 0, ast->node.location, out);
}
