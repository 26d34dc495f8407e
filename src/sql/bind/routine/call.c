// SPDX-License-Identifier: Apache-2.0
//
// Turns a chosen routine and its arguments into a call expression: arguments in parameter order,
// defaults filled in, types resolved and the EXECUTE privilege checked.
#include "catalog/acl.h"
#include "catalog/types/domain.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/expr/named_args.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/stream/copied.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/plan/denied_call.h"
#include "types/blanks.h"

static void describe_result(const Catalog *catalog, Scope *scope, RoutineCall *call)
{
    const Routine *routine = call->routine;
    uint32_t outputs = routine_outputs_count(routine);
    Column *columns = scope_new_array(scope, Column, outputs + 1);
    RowShape *shape = scope_new(scope, RowShape);

    *shape = (RowShape){.type = OID_RECORD, .columns = columns};
    for (uint32_t i = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        if (!param_is_output(param))
            continue;
        Str name = param->name.len ? param->name
                                   : str_from(scope_printf(scope, "column%u", shape->count + 1));
        columns[shape->count++] = (Column){.name = name,
                                           .type = call->param_types[i].base,
                                           .domain = call->param_types[i].domain,
                                           .collation = call->param_types[i].collation};
        if (outputs == 1 && param->name.len && !type_is_row(call->result.base.oid) &&
            !strchr(name.ptr, ','))
            call->info.column_names = name.ptr;
    }
    call->columns = outputs > (routine->kind != ROUTINE_PROCEDURE)
                        ? shape
                        : row_shape_of_type(catalog, scope, call->result.base.oid);
    call->info.result = call->result.base.oid;
    call->info.template_arg = call->result.base.oid == OID_RECORD && call->columns == NULL;
}

RoutineCall *routine_plain_call(const Catalog *catalog, Scope *scope, const Routine *routine)
{
    RoutineCall *call = scope_new(scope, RoutineCall);

    call->routine = routine;
    if (copied_is_edges(catalog, &routine->head.object)) /* its body is the centre's */
        call->role = routine->head.object.owner;
    call->info = (FuncInfo){.oid = routine->head.object.oid,
                            .name = routine->head.object.name.ptr,
                            .volatility = routine->volatility,
                            .growth = GROWTH_UNBOUNDED,
                            .strict = routine->strict,
                            .partial = true,
                            .is_routine = true,
                            .cost = (uint16_t)MIN(MAX(routine->cost, 1), UINT16_MAX)};
    call->param_types = scope_new_array(scope, DeclaredType, routine->params_count + 1);
    for (uint32_t i = 0; i < routine->params_count; i++) {
        call->param_types[i] = catalog_declared_type(catalog, routine->params[i].type);
        call->args_count += param_is_passed(routine, &routine->params[i]);
    }
    call->result = catalog_declared_type(catalog, routine->result);
    describe_result(catalog, scope, call);
    return call;
}

Status bind_shape_of_columns(Binder *b, const RowShape *columns, const Expr **out)
{
    Status st = OK;
    TargetList fields = {0};
    Expr *shape = NULL;

    for (uint32_t i = 0; i < columns->count; i++) {
        const Column *column = &columns->columns[i];
        Expr *field = expr_null(b->scope, column->type);
        bind_mark_domain(field, column->domain);
        bind_mark_collation(b, field, column->collation);
        array_push(b->scope, &fields, (Target){.expr = field, .name = column->name});
    }
    TRY(bind_named_row(b, &fields, -1, &shape));
    *out = shape;
done:
    return st;
}

static Status resolve_types(Binder *b, const RoutineMatch *match, RoutineCall *call)
{
    Status st = OK;
    const Routine *routine = call->routine;

    for (uint32_t i = 0; i < routine->params_count; i++)
        TRY(bind_actual_type(b, &match->polymorphs, routine->params[i].type,
                             &call->param_types[i]));
    TRY(bind_actual_type(b, &match->polymorphs, routine->result, &call->result));
    call->info.column_names = NULL;
    describe_result(b->env->catalog, b->scope, call);
    if (call->columns == NULL || call->columns->type != OID_RECORD)
        return OK;
    TRY(bind_shape_of_columns(b, call->columns, &call->shape));
done:
    return st;
}

static Status coerce_arg(Binder *b, DeclaredType type, Expr **arg)
{
    Status st = OK;

    bind_trace_coercion(b, *arg, type.domain ? type.domain : type.base.oid);
    TRY(bind_coerce(b, *arg, type.base, CAST_ASSIGNMENT, (*arg)->location, arg));
    if (type.base.oid == OID_NUMERIC && type.base.typmod < 0)
        TRY(bind_plain_numeric(b, arg));
    TRY(bind_column_domain(b, &(Column){.type = type.base, .domain = type.domain}, arg));
done:
    return st;
}

/* The trailing arguments, as an array. */
static Status gather_variadic(Binder *b, const CallSite *site, const RoutineMatch *match,
                              DeclaredType type, Expr **out)
{
    Status st = OK;
    DeclaredType element = {.base = sql_type(type_info(type.base.oid)->element)};
    uint32_t first = 0;

    if (domain_is_array(type.domain))
        element = catalog_declared_type(b->env->catalog, domain_without_array(type.domain));
    while (match->param_of[first] != match->param_of[site->args_count - 1])
        first++;
    *out = expr_new(b->scope, EXPR_ARRAY, type.base, site->args_count - first);
    for (uint32_t i = first; i < site->args_count; i++) {
        TRY(coerce_arg(b, element, &site->args[i]));
        (*out)->args[i - first] = site->args[i];
    }
done:
    return st;
}

/* By parameter: the written argument or the default. */
static Status arrange_args(Binder *b, const CallSite *site, RoutineMatch *match, Expr **args)
{
    Status st = OK;
    const Routine *routine = match->routine;
    Level *level = scope_new(b->scope, Level);

    for (uint32_t i = 0; i < site->args_count; i++)
        args[match->param_of[i]] = site->args[i];
    for (uint32_t i = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        if (args[i] || !param_is_input(param))
            continue;
        TRY(bind_stored_expr(b, level, CLAUSE_DEFAULT, param->default_sql, &args[i]));
        if (!bind_unify(&match->polymorphs, param->type, args[i]->type.oid))
            FAIL(b->ctx, E_DATATYPE_MISMATCH, "arguments declared \"%s\" are not all alike",
                 type_info(param->type)->name);
    }
done:
    return st;
}

static bool may_execute(const BindEnv *env, const Routine *routine)
{
    Oid role = env->view ? env->view->object.owner : env->role;

    return env->defines ||
           (acl_privileges(env->catalog, role, &routine->head.object) & ACL_EXECUTE);
}

Status bind_check_execute(Binder *b, const Routine *routine)
{
    if (b->env->session == NULL || b->env->session->routines == NULL)
        return bind_unsupported(b, -1, "user-defined functions outside a session are");
    return may_execute(b->env, routine) ? OK : denied_call_raise(b->ctx, routine);
}

/* Whether the call can disappear from the plan if nothing reads its column of a view. */
static bool may_stay_unread(const Binder *b, const Routine *routine)
{
    return b->views_depth > 0 && !routine->returns_set;
}

static Status make_call(Binder *b, const CallSite *site, RoutineMatch *match, Expr **out)
{
    Status st = OK;
    const Routine *routine = match->routine;
    RoutineCall *call = routine_plain_call(b->env->catalog, b->scope, routine);
    Expr **args = scope_new_array(b->scope, Expr *, routine->params_count + 1);

    bool is_denied = may_stay_unread(b, routine) && !may_execute(b->env, routine);
    if (!is_denied)
        TRY(bind_check_execute(b, routine));
    TRY(arrange_args(b, site, match, args));
    TRY(resolve_types(b, match, call));
    *out = expr_new(b->scope, EXPR_FUNC, call->result.base, call->args_count);
    (*out)->func.info = &call->info;
    (*out)->location = site->location;
    for (uint32_t i = 0, at = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        DeclaredType type = call->param_types[i];
        if (!param_is_passed(routine, param))
            continue;
        if (!param_is_input(param))
            type.domain = 0;
        /* With the argument's length, an inlined body sees a char(n) column, and not a cast. */
        if (param->mode == PARAM_IN && type_holds_blanks(type.base) &&
            args[i]->type.oid == OID_BPCHAR)
            call->param_types[i].base = type.base = args[i]->type;
        if (param->mode == PARAM_VARIADIC && match->spreads)
            TRY(gather_variadic(b, site, match, type, &args[i]));
        else
            TRY(coerce_arg(b, type, &args[i]));
        (*out)->args[at++] = param_is_input(param) ? args[i] : expr_null(b->scope, type.base);
    }
    DerivedCollation input = bind_input_collation(b, (*out)->args, (*out)->args_count);
    /* A body in the standard's syntax got its collations when it was created. */
    if (input.collation != COLLATION_CONFLICT && input.collation != OID_COLLATION_DEFAULT &&
        routine->body_path_count == 0)
        call->collation = input.collation;
    if (routine->kind == ROUTINE_PROCEDURE)
        return OK;
    b->runs_routines |= is_denied;
    if (is_denied)
        denied_call_mark(call);
    else if (routine->returns_set)
        call->info.set = b->env->session->routines->call_set;
    else
        call->info.kernel = b->env->session->routines->call;
    if (!is_denied)
        TRY(bind_inline(b, out));
    b->last_call = NULL;
    b->last_output = call->info.column_names;
    if (input.collation == OID_INVALID)
        input.collation = call->result.collation;
    if (b->collated || input.collation)
        bind_force_collation(
            b, out,
            (DerivedCollation){input.collation, input.is_explicit && !routine->returns_set});
    bind_mark_domain(*out, call->result.domain);
done:
    return st;
}

Status bind_call_site(Binder *b, Level *level, const AstFuncCall *ast, CallSite *site)
{
    Status st = OK;
    uint32_t count = ast->args.count;
    Str *names = scope_new_array(b->scope, Str, count + 1);

    *site = (CallSite){.name = ast->name,
                       .args = scope_new_array(b->scope, Expr *, count + 1),
                       .args_count = count,
                       .variadic = ast->variadic,
                       .location = ast->node.location};
    if (count > ROUTINE_PARAMS_MAX)
        BIND_FAIL(b, site->location, E_TOO_MANY_ARGUMENTS,
                  "cannot pass more than %d arguments to a function", ROUTINE_PARAMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const AstNode *arg = ast->args.items[i];
        if (ast_is(arg, AST_NAMED_ARG)) {
            site->arg_names = names;
            names[i] = ((const AstNamedArg *)arg)->name;
            arg = ((const AstNamedArg *)arg)->arg;
        } else if (site->arg_names) {
            BIND_FAIL(b, arg->location, E_SYNTAX,
                      "positional argument cannot follow named argument");
        }
        for (uint32_t k = 0; names[i].len && k < i; k++) {
            if (str_equal(names[k], names[i]))
                BIND_FAIL(b, arg->location, E_SYNTAX, "argument name \"%.*s\" used more than once",
                          STR_ARGS(names[i]));
        }
        TRY(bind_expr(b, level, arg, &site->args[i]));
    }
done:
    return st;
}

static Status check_kind(Binder *b, const CallSite *site, const RoutineMatch *match)
{
    if (match == NULL || match->routine->kind == ROUTINE_AGGREGATE)
        return bind_no_routine(b, site, false);
    if ((match->routine->kind == ROUTINE_PROCEDURE) == site->is_procedure)
        return OK;
    Status st = error_raise(b->ctx, E_WRONG_OBJECT_TYPE, "%s is %sa procedure",
                            bind_site_signature(b, site), site->is_procedure ? "not " : "");
    error_hint(b->ctx, site->is_procedure ? "To call a function, use SELECT."
                                          : "To call a procedure, use CALL.");
    return bind_at(b, site->location, st);
}

/* These are no candidates beside the user's routines, but serve the calls that none of those fits.
 */
static bool has_newer_function(const CallSite *site)
{
    uint32_t count, extras;
    const FuncInfo *const *all = func_overloads(site->name.name, &count);

    func_extras(site->name.name, &extras);
    bool found = extras > 0;
    for (uint32_t i = 0; i < count; i++)
        found |= all[i]->is_newer;
    return found && !site->name.schema.ptr && !site->arg_names;
}

static bool has_extra_aggregate(const AstName *name)
{
    uint32_t count;
    const AggInfo *const *all = agg_overloads_or_extras(name->name, &count);

    return count > 0 && all[0]->is_extra && !name->schema.ptr;
}

/* As pg_lsn('0/0') is, although a built-in routine of that name accepts the argument. */
static bool is_cast_of_untyped(const CallSite *site, const RoutineMatch *match)
{
    return match && match->routine->head.object.oid < OID_USER_MIN && site->args_count == 1 &&
           !site->arg_names && site->args[0]->type.oid == OID_UNKNOWN &&
           type_by_name(site->name.name);
}

static Status bind_aggregate_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    return ast->over ? bind_window_call(b, level, ast, true, out)
                     : bind_aggregate(b, level, ast, out);
}

Status bind_routine_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    ClassObjects routines;
    RoutineMatch *match;
    CallSite site;

    *out = NULL;
    TRY(bind_find_visible(b, OBJECT_ROUTINE, &ast->name, &routines));
    if (routines.count == 0)
        return OK;
    bool is_grouping = bind_names_built_in_grouping(&ast->name);
    if (ast->within_group && is_grouping) /* no routine is an ordered-set aggregate */
        return OK;
    if (bind_names_only_aggregates(&ast->name, routines) && bind_is_user_aggregate(b, ast))
        return bind_aggregate_call(b, level, ast, out);
    uint64_t before = b->nodes_bound;
    TRY(bind_call_site(b, level, ast, &site));
    bind_add_rivals(b, ast, &site);
    TRY(bind_choose_routine(b, &site, routines, &match));
    if (match ? match->routine->kind == ROUTINE_AGGREGATE && bind_is_user_aggregate(b, ast)
              : is_grouping || has_extra_aggregate(&ast->name)) {
        /* An aggregate or window function binds its arguments itself, under other rules. */
        TRY(bind_count_repeated(b, b->nodes_bound - before, site.location));
        return match ? bind_aggregate_call(b, level, ast, out) : OK;
    }
    if (is_cast_of_untyped(&site, match))
        return bind_built_in_call(b, level, ast, site.args, out);
    if (match == NULL && site.arg_names && bind_has_named_params(ast->name.name))
        return OK;
    /* A type's name with one argument may be a cast. */
    if (match == NULL &&
        (site.built_in.count || has_newer_function(&site) ||
         (routines.data[0]->object.oid < OID_USER_MIN && !site.arg_names && site.args_count == 1)))
        return bind_built_in_call(b, level, ast, site.args, out);
    TRY(check_kind(b, &site, match));
    TRY(bind_check_plain_call(b, ast));
    bind_trace_object(b, site.location, &match->routine->head.object);
    TRY(make_call(b, &site, match, out));
    b->last_call = ast;
    if (match->routine->returns_set)
        TRY(bind_set_call(b, level, *out, site.location, out));
done:
    return st;
}

/* The plan computes the arguments. The procedure itself runs outside any statement. */
Status bind_procedure_call(Binder *b, const AstCall *ast, BoundQuery *out)
{
    Status st = OK;
    Level *level = scope_new(b->scope, Level);
    const AstList *written = &ast->function->args;
    ClassObjects routines;
    RoutineMatch *match;
    CallSite site;
    Expr *expr;

    level->clause = CLAUSE_LIMIT;                   /* no aggregates, windows or sets */
    for (uint32_t i = 0; i < written->count; i++) { /* the driver's OUT parameters */
        const AstNode *arg = written->items[i];
        arg = ast_is(arg, AST_NAMED_ARG) ? ((const AstNamedArg *)arg)->arg : arg;
        if (bind_is_void_param(b, arg))
            b->env->params[((const AstParam *)arg)->number - 1] = sql_type(OID_UNKNOWN);
    }
    TRY(bind_call_site(b, level, ast->function, &site));
    site.is_procedure = true;
    TRY(bind_find_visible(b, OBJECT_ROUTINE, &site.name, &routines));
    TRY(bind_choose_routine(b, &site, routines, &match));
    TRY(check_kind(b, &site, match));
    TRY(bind_check_plain_call(b, ast->function));
    TRY(make_call(b, &site, match, &expr));
    if (expr_has_subquery(expr))
        FAIL(b->ctx, E_FEATURE_NOT_SUPPORTED, "cannot use subquery in CALL argument");
    RoutineCall *call = (RoutineCall *)expr->func.info;
    uint32_t count = expr->args_count;
    call->written = scope_new_array(b->scope, const AstNode *, count + 1);
    for (uint32_t i = 0; i < written->count; i++)
        call->written[match->param_of[i]] = ast_is(written->items[i], AST_NAMED_ARG)
                                                ? ((AstNamedArg *)written->items[i])->arg
                                                : written->items[i];
    *out = (BoundQuery){.plan = plan_new(b->scope, PLAN_VALUES, count),
                        .columns_count = count,
                        .columns = scope_new_array(b->scope, BoundColumn, count + 1)};
    out->plan->values.rows_count = 1;
    out->plan->values.rows = scope_new(b->scope, ExprList);
    *out->plan->values.rows = (ExprList){expr->args, count, count};
    for (uint32_t i = 0; i < count; i++) {
        out->columns[i] = (BoundColumn){
            .name = STR(""), .id = bind_new_column(b, level), .type = expr->args[i]->type};
        out->plan->columns[i] = (PlanColumn){out->columns[i].id, out->columns[i].type, ""};
    }
    b->procedure = call;
done:
    return st;
}

Status bind_support_call(Binder *b, Oid function, Expr **args, uint32_t count, Expr **out)
{
    Status st = OK;
    const Routine *routine = catalog_routine(b->env->catalog, function);
    const FuncInfo *built_in = routine ? NULL : func_by_oid(function);

    if (built_in) {
        for (uint32_t i = 0; i < count; i++) {
            if (type_info(built_in->args[i])->category != 'P')
                TRY(bind_coerce(b, args[i], sql_type(built_in->args[i]), CAST_IMPLICIT, -1,
                                &args[i]));
        }
        return bind_chosen_call(b, built_in, args, count, out);
    }
    if (routine == NULL)
        FAIL(b->ctx, E_UNDEFINED_FUNCTION, "function with OID %u does not exist", function);
    CallSite site = {.name.name = routine->head.object.name,
                     .args = args,
                     .args_count = count,
                     .variadic = true,
                     .location = -1};
    RoutineMatch *match = bind_match_routine(b, &site, routine);
    TRY(match ? make_call(b, &site, match, out) : bind_no_routine(b, &site, false));
done:
    return st;
}
