// SPDX-License-Identifier: Apache-2.0
//
// Creates the objects that are defined by existing functions. Options that only guide PostgreSQL's
// optimiser are accepted, because no result depends on them.
#include "catalog/acl.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/routine/cast_users.h"
#include "commands/routine/routine_ddl.h"
#include "sql/bind/routine/routine.h"
#include "types/cast.h"

static AstName option_name(const AstOption *option)
{
    const AstNode *value = option ? option->value : NULL;

    if (ast_is(value, AST_TYPE_NAME) && !((const AstTypeName *)value)->of_column)
        return ((const AstTypeName *)value)->name;
    if (ast_is(value, AST_NAME_LIST)) {
        const AstNames *names = &((const AstNameList *)value)->names;
        return (AstName){.name = names->items[names->count - 1]};
    }
    return (AstName){.name = ast_is(value, AST_CONST) && ((const AstConst *)value)->text.ptr
                                 ? ((const AstConst *)value)->text
                                 : STR("")};
}

/* *out stays as it is without the option. */
static Status option_type(Ddl *d, const AstList *options, const char *name, Oid *out)
{
    const AstOption *option = ast_option_find(options, name);

    if (option == NULL)
        return OK;
    return ddl_declared_type(d,
                             ast_is(option->value, AST_TYPE_NAME)
                                 ? (const AstTypeName *)option->value
                                 : &(AstTypeName){.name = option_name(option)},
                             out);
}

static Status option_function(Ddl *d, const AstOption *option, const OidList *types,
                              ClassObject *user, SupportFunction *out)
{
    AstName name = option_name(option);

    *out = (SupportFunction){0};
    return option ? ddl_find_support(d, &name, types, user, out) : OK;
}

static Status option_flag(Ddl *d, const AstList *options, const char *name, bool *out)
{
    const AstOption *option = ast_option_find(options, name);

    return option ? ast_option_bool(d->ctx, option, out) : OK;
}

/* `known` has a space before and after each name. */
static void warn_of_unknown(Ddl *d, const AstList *options, const char *noun, const char *known)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const char *name = ((const AstOption *)options->items[i])->name.ptr;
        if (!strstr(known, scope_printf(d->scope, " %s ", name)))
            ddl_notice(d, "01000", "%s attribute \"%s\" not recognized", noun, name);
    }
}

static Status find_aggregate_functions(Ddl *d, const AstList *options, Routine *routine)
{
    Status st = OK;
    AggregateSpec *spec = &routine->aggregate;
    SupportFunction transition, final, combine;
    OidList types = {0};

    array_push(d->scope, &types, spec->state_type);
    for (uint32_t i = 0; i < routine->params_count; i++)
        array_push(d->scope, &types, routine->params[i].type);
    TRY(option_function(d, ast_option_find(options, "sfunc"), &types, &routine->head, &transition));
    if (transition.strict && !spec->has_initial &&
        (types.count < 2 || types.data[1] != spec->state_type))
        FAIL(d->ctx, E_INVALID_FUNCTION_DEFINITION,
             "must not omit initial value when transition function is strict and transition type "
             "is not compatible with input type");
    types.count = spec->final_extra ? types.count : 1;
    TRY(option_function(d, ast_option_find(options, "finalfunc"), &types, &routine->head, &final));
    TRY(option_function(d, ast_option_find(options, "combinefunc"),
                        &(OidList){(Oid[]){spec->state_type, spec->state_type}, 2, 2},
                        &routine->head, &combine));
    if (transition.result != spec->state_type ||
        (combine.oid && combine.result != spec->state_type))
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "return type of %s function is not %s",
             transition.result != spec->state_type ? "transition" : "combine",
             ddl_type_name(d, sql_type(spec->state_type)));
    spec->transition = transition.oid;
    spec->final = final.oid;
    spec->combine = combine.oid;
    routine->result = final.oid ? final.result : spec->state_type;
done:
    return st;
}

/* The old syntax gives the only argument as BASETYPE. */
static AstList aggregate_params(Ddl *d, const AstDefineRoutine *ast)
{
    const AstOption *base = ast_option_find(&ast->options, "basetype");
    AstRoutineParam *param = ast_new(d->scope, AST_ROUTINE_PARAM, AstRoutineParam, -1);

    if (base == NULL || !ast_is(base->value, AST_TYPE_NAME) ||
        str_equal_nocase(option_name(base).name, STR("any")))
        return ast->params;
    param->type = (AstTypeName *)base->value;
    param->mode = PARAM_IN;
    return ast_list(d->scope, (AstNode *[]){&param->node}, 1);
}

/* With today's names in place of sfunc1, stype1 and initcond1. */
static const AstDefineRoutine *with_new_spelling(Ddl *d, const AstDefineRoutine *ast)
{
    static const char *const old_names[] = {"sfunc1", "stype1", "initcond1"};
    AstDefineRoutine *copy = scope_new(d->scope, AstDefineRoutine);

    *copy = *ast;
    copy->options = ast_list(d->scope, ast->options.items, ast->options.count);
    for (uint32_t i = 0; i < copy->options.count; i++) {
        AstOption *option = scope_new(d->scope, AstOption);

        *option = *(const AstOption *)ast->options.items[i];
        for (size_t k = 0; k < ARRAY_COUNT(old_names); k++)
            option->name.len -= str_is(option->name, old_names[k]);
        option->name = str_copy(d->scope, option->name);
        copy->options.items[i] = &option->node;
    }
    return copy;
}

/* A polymorphic state takes its type from an argument. */
static bool determines_state(const Routine *routine)
{
    bool is_known = !routine_type_is_polymorphic(routine->aggregate.state_type);

    for (uint32_t i = 0; i < routine->params_count; i++)
        is_known |= routine_type_is_polymorphic(routine->params[i].type);
    return is_known;
}

Status ddl_create_aggregate(Ddl *d, const AstDefineRoutine *written)
{
    Status st = OK;
    const AstDefineRoutine *ast = with_new_spelling(d, written);
    const AstOption *initial = ast_option_find(&ast->options, "initcond"),
                    *parallel = ast_option_find(&ast->options, "parallel");
    AstList params = aggregate_params(d, ast);
    Routine routine = {.kind = ROUTINE_AGGREGATE};
    AggregateSpec *spec = &routine.aggregate;

    warn_of_unknown(d, &ast->options, "aggregate",
                    " basetype sfunc stype sspace finalfunc finalfunc_extra finalfunc_modify "
                    "combinefunc initcond parallel sortop msfunc minvfunc mstype msspace "
                    "mfinalfunc mfinalfunc_extra mfinalfunc_modify minitcond ");
    TRY(ddl_start_routine(d, &ast->name, &params, &routine));
    if (params.count > ARRAY_COUNT((AggInfo){0}.args))
        return ddl_unsupported(d, -1, "aggregates with more than four arguments are", NULL);
    TRY(option_type(d, &ast->options, "stype", &spec->state_type));
    if (!spec->state_type || !ast_option_find(&ast->options, "sfunc"))
        FAIL(d->ctx, E_INVALID_FUNCTION_DEFINITION, "aggregate %s must be specified",
             spec->state_type ? "sfunc" : "stype");
    if (!determines_state(&routine))
        FAIL(d->ctx, E_INVALID_FUNCTION_DEFINITION, "cannot determine transition data type");
    spec->has_initial = initial != NULL;
    if (initial)
        TRY(ast_option_string(d->ctx, d->scope, initial, &spec->initial));
    if (initial && !routine_type_is_polymorphic(spec->state_type))
        TRY(type_input(d->ctx, d->scope, catalog_declared_type(d->catalog, spec->state_type).base,
                       spec->initial, d->bind->io, &(Datum){0}));
    TRY(option_flag(d, &ast->options, "finalfunc_extra", &spec->final_extra));
    TRY(ddl_routine_options(d, &(AstList){(AstNode *[]){(AstNode *)parallel}, parallel != NULL},
                            &routine));
    TRY(find_aggregate_functions(d, &ast->options, &routine));
    routine.language = LANGUAGE_INTERNAL;
    routine.body = STR("aggregate_dummy");
    routine.volatility = IMMUTABLE;
    routine.cost = 1;
    ddl_depend_on_type(d, &routine.head, spec->state_type);
    TRY(ddl_store_routine(d, &routine, ast->replace));
done:
    return st;
}

/* PostgreSQL links a commutator or negator back to the new operator, so the role must own it. */
static Status check_related_operator(Ddl *d, const AstOption *option, Oid left, Oid right)
{
    Status st = OK;
    AstName name = option_name(option);
    Str signature = ddl_signature(d, &(OidList){(Oid[]){left, right}, 2, 2});
    ClassObjects found;

    if (option == NULL || ddl_current_role(d)->superuser)
        return OK;
    if (ast_is(option->value, AST_NAME_LIST)) {
        const AstNames *names = &((const AstNameList *)option->value)->names;

        name.schema = names->count > 1 ? names->items[names->count - 2] : (Str){0};
    }
    TRY(routine_find_visible(d->ctx, d->scope, d->bind, OBJECT_OPERATOR, &name, &found));
    for (uint32_t i = 0; i < found.count; i++) {
        if (str_equal(found.data[i]->signature, signature))
            return ddl_check_owner(d, &found.data[i]->object);
    }
    const OperatorInfo *built_in = operator_exact(str_to_c(d->scope, name.name), left, right);

    if (built_in && (name.schema.ptr == NULL || str_is(name.schema, "pg_catalog")))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of operator %.*s",
             STR_ARGS(name.name));
done:
    return st;
}

Status ddl_create_operator(Ddl *d, const AstDefineRoutine *ast)
{
    Status st = OK;
    const AstList *options = &ast->options;
    const AstOption *function =
        ast_option_find(options, ast_option_find(options, "function") ? "function" : "procedure");
    UserOperator op = {.commutator = option_name(ast_option_find(options, "commutator")).name,
                       .negator = option_name(ast_option_find(options, "negator")).name};
    SupportFunction found;
    Oid schema = 0;

    warn_of_unknown(
        d, options, "operator",
        " function procedure leftarg rightarg commutator negator restrict join hashes merges ");
    TRY(ddl_creation_schema(d, &ast->name, AST_PERMANENT, &schema));
    TRY(option_type(d, options, "leftarg", &op.left));
    TRY(option_type(d, options, "rightarg", &op.right));
    if (function == NULL || !op.right)
        FAIL(d->ctx, E_INVALID_FUNCTION_DEFINITION, "operator %s must be specified",
             function ? "right argument type" : "function");
    TRY(option_flag(d, options, "hashes", &op.hashes));
    TRY(option_flag(d, options, "merges", &op.merges));
    Oid types[] = {op.left, op.right};
    op.head = (ClassObject){.object = ddl_new_object(d, OBJECT_OPERATOR, schema, ast->name.name),
                            .signature = ddl_signature(d, &(OidList){types, 2, 2})};
    TRY(option_function(d, function, &(OidList){types + !op.left, op.left ? 2 : 1, 2}, &op.head,
                        &found));
    op.function = found.oid;
    op.result = found.result;
    const Object *result = catalog_type_object(d->catalog, op.result);

    if (result && result->kind == OBJECT_TYPE)
        TRY(ddl_check_privilege(d, result, ACL_USAGE));
    TRY(check_related_operator(d, ast_option_find(options, "commutator"), op.right, op.left));
    TRY(check_related_operator(d, ast_option_find(options, "negator"), op.left, op.right));
    ddl_depend_on_type(d, &op.head, op.left);
    ddl_depend_on_type(d, &op.head, op.right);
    TRY(ddl_class_put(d, &op.head));
done:
    return st;
}

static bool owns_type(const Ddl *d, Oid type)
{
    const Object *object = catalog_type_object(d->catalog, type);

    return object ? acl_has_role(d->catalog, d->bind->role, object->owner)
                  : ddl_current_role(d)->superuser;
}

static Status check_cast(Ddl *d, const UserCast *cast)
{
    Status st = OK;
    const char *source = ddl_type_name(d, sql_type(cast->source)),
               *target = ddl_type_name(d, sql_type(cast->target));

    if (!owns_type(d, cast->source) && !owns_type(d, cast->target))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of type %s or type %s", source,
             target);
    DeclaredType from = catalog_declared_type(d->catalog, cast->source),
                 to = catalog_declared_type(d->catalog, cast->target);
    bool has_domain = from.domain || to.domain;

    if (type_info(from.base.oid)->category == 'P' || type_info(to.base.oid)->category == 'P')
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot create a cast from or to a pseudo-type");
    /* Conversions look at base types. PostgREST finds such a cast in pg_cast and calls its
     * function. */
    if (has_domain)
        ddl_notice(d, "01000", "cast will be ignored because the %s data type is a domain",
                   from.domain ? "source" : "target");
    if (cast->source == cast->target)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "source data type and target data type are the same");
    CastMethod built_in =
        has_domain ? CAST_NONE : cast_find(cast->source, cast->target, CAST_EXPLICIT);
    if (built_in == CAST_FUNCTION || built_in == CAST_BINARY ||
        catalog_cast(d->catalog, d->scope, cast->source, cast->target))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "cast from type %s to type %s already exists", source,
             target);
done:
    return st;
}

Status ddl_create_cast(Ddl *d, const AstCreateCast *ast)
{
    Status st = OK;
    UserCast cast = {.context = ast->context};
    SupportFunction found;

    TRY(ddl_declared_type(d, ast->source, &cast.source));
    TRY(ddl_declared_type(d, ast->target, &cast.target));
    TRY(check_cast(d, &cast));
    if (ast->function ? ast->function->args.count > 1 : !ast->inout)
        return ddl_unsupported(
            d, -1, "casts WITHOUT FUNCTION or with a function of several arguments are", NULL);
    cast.head.object =
        ddl_new_object(d, OBJECT_CAST, 0, cast_object_name(d->scope, cast.source, cast.target));
    if (ast->function) {
        TRY(ddl_find_support(d, &ast->function->name, &(OidList){&cast.source, 1, 1}, &cast.head,
                             &found));
        if (found.result != cast.target &&
            catalog_declared_type(d->catalog, found.result).base.oid != cast.target)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "return data type of cast function must match target data type");
        cast.function = found.oid;
    }
    ddl_depend_on_type(d, &cast.head, cast.source);
    ddl_depend_on_type(d, &cast.head, cast.target);
    ddl_permit(d, cast.head.object.oid);
    /* A cast through text gives what the conversion gave without it. A range's cast is as new as
     * its type. */
    if (cast.function && ast_is(d->statement, AST_CREATE_CAST))
        TRY(ddl_introduce_cast(d, &cast));
    else
        TRY(ddl_class_put(d, &cast.head));
done:
    return st;
}
