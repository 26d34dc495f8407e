// SPDX-License-Identifier: Apache-2.0
//
// Builds a routine from its declaration, checks that a replacement is compatible, and validates the
// body. One thread.
#include "catalog/property/property.h"
#include "catalog/routine/language.h"
#include "catalog/temporary.h"
#include "commands/acl/privilege.h"
#include "commands/materialized.h"
#include "commands/routine/routine_ddl.h"
#include "sql/stored/stored.h"
#include "sql/stored/trace.h"

#define INVALID(d, ...) error_raise((d)->ctx, E_INVALID_FUNCTION_DEFINITION, __VA_ARGS__)

static Status check_param(Ddl *d, const Routine *routine, const RoutineParam *param)
{
    const TypeInfo *info = type_info(param->type);

    if (info && info->category == 'P' && param->type != OID_RECORD &&
        !routine_type_is_polymorphic(param->type))
        return INVALID(d, "functions cannot have arguments of type %s", info->sql_name);
    if (param->mode == PARAM_VARIADIC && !routine_variadic_element(param->type))
        return INVALID(d, "VARIADIC parameter must be an array");
    if (param->default_sql.len && !param_is_input(param))
        return INVALID(d, "only input parameters can have default values");
    for (const RoutineParam *other = routine->params; other < param; other++) {
        if (other->mode == PARAM_VARIADIC && param_is_passed(routine, param))
            return INVALID(d, "VARIADIC parameter must be the last input parameter");
        if (other->default_sql.len && !param->default_sql.len && param_is_passed(routine, param))
            return INVALID(
                d, "input parameters after one with a default value must also have defaults");
        if (param->name.len && str_equal(param->name, other->name) &&
            ((param_is_input(param) && param_is_input(other)) ||
             (param_is_output(param) && param_is_output(other))))
            return INVALID(d, "parameter name \"%s\" used more than once", param->name.ptr);
    }
    return OK;
}

static Status store_default(Ddl *d, const AstNode *value, RoutineParam *param)
{
    Status st = OK;
    Column column = {.name = param->name,
                     .type = catalog_declared_type(d->catalog, param->type).base};

    if (routine_type_is_polymorphic(param->type))
        return ddl_store_expr(d, value, NULL, (SqlType){0}, &param->default_sql);
    TRY(ddl_store_default(d, &column, value, &param->default_sql));
    if (param->default_sql.len == 0)
        param->default_sql =
            type_is_user(column.type.oid) || type_info(column.type.oid)->extension
                ? STR("NULL")
                : str_from(scope_printf(d->scope, "NULL::%s", type_format(d->scope, column.type)));
done:
    return st;
}

Status ddl_start_routine(Ddl *d, const AstName *name, const AstList *params, Routine *routine)
{
    Status st = OK;
    RoutineParam *list = scope_new_array(d->scope, RoutineParam, params->count + 1);
    OidList inputs = {0};
    Oid schema = 0;

    TRY(ddl_creation_schema(d, name, AST_PERMANENT, &schema));
    if (params->count > ROUTINE_PARAMS_MAX)
        FAIL(d->ctx, E_TOO_MANY_ARGUMENTS, "functions cannot have more than %d arguments",
             ROUTINE_PARAMS_MAX);
    *routine = (Routine){.head.object = ddl_new_object(d, OBJECT_ROUTINE, schema, name->name),
                         .kind = routine->kind,
                         .params = list,
                         .params_count = params->count,
                         .volatility = VOLATILE,
                         .parallel = 'u',
                         .cost = 100};
    for (uint32_t i = 0; i < params->count; i++) {
        const AstRoutineParam *ast = (const AstRoutineParam *)params->items[i];
        if (ast->type->setof)
            return INVALID(d, "functions cannot accept set arguments");
        list[i] = (RoutineParam){.name = ast->name, .mode = (ParamMode)ast->mode};
        TRY(ddl_declared_type(d, ast->type, &list[i].type));
        if (ast->default_value)
            TRY(store_default(d, ast->default_value, &list[i]));
        TRY(check_param(d, routine, &list[i]));
        ddl_depend_on_type(d, &routine->head, list[i].type);
        ddl_depend_on_text(d, &routine->head, list[i].default_sql);
        if (param_is_input(&list[i]))
            array_push(d->scope, &inputs, list[i].type);
    }
    routine->head.signature = ddl_signature(d, &inputs);
done:
    return st;
}

static Status set_result(Ddl *d, const AstTypeName *declared, Routine *routine)
{
    Status st = OK;
    Oid implied = OID_INVALID;

    for (uint32_t i = 0; i < routine->params_count; i++) {
        if (param_is_output(&routine->params[i]))
            implied = implied || routine->kind == ROUTINE_PROCEDURE ? OID_RECORD
                                                                    : routine->params[i].type;
    }
    routine->result = !implied && routine->kind == ROUTINE_PROCEDURE ? OID_VOID : implied;
    if (declared)
        TRY(ddl_declared_type(d, declared, &routine->result));
    if (routine->result == OID_INVALID)
        return INVALID(d, "function result type must be specified");
    if (implied && implied != routine->result)
        return INVALID(d, "function result type must be %s because of OUT parameters",
                       ddl_type_name(d, sql_type(implied)));
    routine->returns_set = declared && declared->setof;
    routine->rows = routine->returns_set ? 1000 : 0;
done:
    return st;
}

/* Bits for the anyelement and anycompatible families, and for the ranges of each: the type of the
   bounds does not tell that of a range. */
static unsigned family_of(Oid type)
{
    if (type == OID_ANYRANGE || type == OID_ANYMULTIRANGE)
        return 1 | 4;
    if (type == OID_ANYCOMPATIBLERANGE || type == OID_ANYCOMPATIBLEMULTIRANGE)
        return 2 | 8;
    return !routine_type_is_polymorphic(type) ? 0 : type_is_anycompatible(type) ? 2 : 1;
}

static unsigned families(const Routine *routine, bool inputs)
{
    unsigned found = inputs ? 0 : family_of(routine->result);

    for (uint32_t i = 0; i < routine->params_count; i++)
        found |=
            param_is_input(&routine->params[i]) == inputs ? family_of(routine->params[i].type) : 0;
    return found;
}

static Status check_result(Ddl *d, const Routine *routine)
{
    const TypeInfo *info = type_info(routine->result);

    if (families(routine, false) & ~families(routine, true))
        return INVALID(d, "cannot determine result data type");
    if ((routine->result == OID_TRIGGER || routine->result == OID_EVENT_TRIGGER) &&
        routine->language == LANGUAGE_PLPGSQL)
        return routine->params_count || routine->returns_set
                   ? INVALID(d, "trigger functions cannot have declared arguments")
                   : OK;
    if (info && info->category == 'P' && info->oid != OID_RECORD && info->oid != OID_VOID &&
        !family_of(info->oid))
        return INVALID(d, "%s functions cannot return type %s",
                       routine->language == LANGUAGE_SQL ? "SQL" : "PL/pgSQL", info->sql_name);
    return OK;
}

static const RoutineParam *nth_param(const Routine *routine, bool (*counts)(const RoutineParam *),
                                     uint32_t n)
{
    for (uint32_t i = 0; i < routine->params_count; i++) {
        if (counts(&routine->params[i]) && n-- == 0)
            return &routine->params[i];
    }
    return NULL;
}

/* Plans and stored expressions that call the old routine must remain valid. */
static Status check_replacement(Ddl *d, const Routine *old, const Routine *routine)
{
    bool same_result = old->result == routine->result && old->returns_set == routine->returns_set;

    if (old->kind != routine->kind)
        return error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "cannot change routine kind");
    for (uint32_t i = 0; i <= old->params_count; i++) {
        const RoutineParam *a = nth_param(old, param_is_output, i),
                           *b = nth_param(routine, param_is_output, i);
        same_result &= old->result != OID_RECORD ||
                       (a && b ? a->type == b->type && str_equal(a->name, b->name) : a == b);
        a = nth_param(old, param_is_input, i);
        b = nth_param(routine, param_is_input, i);
        if (a && b && a->name.len && !str_equal(a->name, b->name))
            return INVALID(d, "cannot change name of input parameter \"%s\"", a->name.ptr);
        if (a && b && a->default_sql.len && !b->default_sql.len)
            return INVALID(d, "cannot remove parameter defaults from existing function");
    }
    return same_result ? OK : INVALID(d, "cannot change return type of existing function");
}

static bool uses_temporary_object(const Ddl *d, const ClassObject *object)
{
    for (uint32_t i = 0; i < object->depends_count; i++) {
        const Object *used = catalog_by_oid(d->catalog, object->depends[i].oid);
        if (used && catalog_is_temp(d->catalog, used))
            return true;
    }
    return false;
}

Status ddl_store_routine(Ddl *d, Routine *routine, bool replace)
{
    Status st = OK;
    const Object *old = (const Object *)catalog_same_identity(d->catalog, d->scope, &routine->head);

    TRY(check_result(d, routine));
    ddl_depend_on_type(d, &routine->head, routine->result);
    if (old && replace) {
        TRY(ddl_check_owner(d, old));
        TRY(ddl_class_lock(d, &old));
        TRY(check_replacement(d, (const Routine *)old, routine));
        routine->head.object = *old;
        property_set(d->scope, &routine->head.object, "", (Property){PROPERTY_RESOLVED, NULL});
    } else if (uses_temporary_object(d, &routine->head)) {
        property_set(d->scope, &routine->head.object, "", (Property){PROPERTY_TEMPORARY, "true"});
    }
    property_set(d->scope, &routine->head.object, "", (Property){PROPERTY_STRICT_BODY, "true"});
    TRY(ddl_class_put(d, &routine->head));
done:
    return st;
}

static Status set_body(Ddl *d, const AstCreateRoutine *ast, Routine *routine)
{
    Status st = OK;
    const AstOption *language = ast_option_find(&ast->options, "language"),
                    *as = ast_option_find(&ast->options, "as");
    Str name = STR("sql");
    OidList path = {0};

    if (language)
        TRY(ast_option_string(d->ctx, d->scope, language, &name));
    else if (!ast->standard_body.ptr)
        return INVALID(d, "no language specified");
    const LanguageInfo *info = language_by_name(name);
    if (info == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "language \"%s\" does not exist", name.ptr);
    if (!info->is_trusted)
        return ddl_unsupported(d, -1, scope_printf(d->scope, "LANGUAGE %s is", name.ptr), NULL);
    routine->language = info->oid;
    TRY(language_check_usage(d->ctx, d->catalog, d->bind->role, info->oid));
    if (!as == !ast->standard_body.ptr)
        return INVALID(d, "%s function body specified", as ? "duplicate" : "no");
    if (as) {
        const AstNames *items = &((const AstNameList *)as->value)->names;
        routine->body = items->items[0];
        return items->count == 1
                   ? OK
                   : INVALID(d, "only one AS item needed for language \"%s\"", name.ptr);
    }
    if (routine->language != LANGUAGE_SQL)
        return INVALID(d, "inline SQL function body only valid for language SQL");
    if (families(routine, true))
        return INVALID(
            d, "SQL function with unquoted function body cannot have polymorphic arguments");
    for (uint32_t i = 0; i < d->bind->search_path_count; i++) {
        if (d->bind->search_path[i] != catalog_temp_schema(d->catalog))
            array_push(d->scope, &path, d->bind->search_path[i]);
    }
    routine->body = ast->standard_body;
    routine->body_path = path.data;
    routine->body_path_count = path.count;
done:
    return st;
}

static bool is_query(const AstNode *statement)
{
    AstKind kind = statement->kind;

    return kind == AST_SELECT || kind == AST_INSERT || kind == AST_UPDATE || kind == AST_DELETE ||
           kind == AST_MERGE;
}

typedef struct BodyUses {
    Ddl *d;
    Routine *routine;
} BodyUses;

static void depend_on_object(void *arg, const AstName *name UNUSED, const Object *object)
{
    BodyUses *uses = arg;

    class_depend(uses->d->scope, &uses->routine->head, (Dependency){.oid = object->oid});
}

static void depend_on_column(void *arg, Oid relation, uint32_t column_id)
{
    BodyUses *uses = arg;
    const Object *object = catalog_by_oid(uses->d->catalog, relation);

    if (object && object->kind == OBJECT_TABLE)
        class_depend(uses->d->scope, &uses->routine->head,
                     (Dependency){.oid = relation, .attnum = column_id + 1});
}

/* Binds the body. What a standard body names becomes a dependency. */
static Status validate_sql(Ddl *d, Routine *routine, bool checks_result)
{
    Status st = OK;
    const RoutineCall *call = routine_plain_call(d->catalog, d->scope, routine);
    Arguments args = routine_null_arguments(d->scope, call);
    BindEnv env = *d->bind;
    VariableRefs refs = {0};
    RowShape result = {0};
    bool has_result = false;
    BodyUses uses = {d, routine};
    PlannedStatement bound;
    AstList body;

    TRY(routine_parse_body(d->ctx, d->scope, routine, &env.text, &body));
    /* What names mean is only known in a call. */
    if (families(routine, true) || (routine->settings_count && !routine->body_path_count))
        return OK;
    env.defines = true;
    if (routine->body_path_count) {
        env.named = depend_on_object;
        env.named_column = depend_on_column;
        env.named_arg = &uses;
    }
    routine_use_variables(&env, &args.variables, &refs);
    for (uint32_t i = 0; i < body.count; i++) {
        has_result = false;
        if (!is_query(body.items[i]) && routine->body_path_count)
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "%s is not yet supported in unquoted SQL function body",
                 ast_command_tag(body.items[i]));
        if (!is_query(body.items[i]))
            continue;
        TRY(sql_bind(d->ctx, d->scope, &env, body.items[i], &bound));
        result = routine_result_shape(d->scope, &bound);
        has_result = result.count || body.items[i]->kind == AST_SELECT;
    }
    if (checks_result)
        TRY(routine_check_result(d->ctx, d->scope, &env, call, has_result ? &result : NULL));
    if (routine->body_path_count == 0)
        return OK;
    TRY(ddl_resolve_body(d, &env, routine));
    TRY(ddl_class_put(d, &routine->head));
done:
    return st;
}

static Status validate(Ddl *d, Routine *routine)
{
    Status st = OK;
    const SessionInfo *session = d->bind->session;
    Str setting;
    bool found;

    TRY(session->hooks->setting_get(session->session, d->ctx, d->scope,
                                    STR("check_function_bodies"), false, &setting, &found));
    bool checks = !str_is(setting, "off");
    if (!checks && !routine->body_path_count)
        return OK;
    st = routine->language == LANGUAGE_SQL ? validate_sql(d, routine, checks)
                                           : session->routines->validate(session->session, routine);
    d->ctx->error.position = 0; /* it counts in the body */
done:
    return st;
}

Status ddl_create_routine(Ddl *d, const AstCreateRoutine *ast)
{
    Status st = OK;
    Routine routine = {.kind = ast->is_procedure ? ROUTINE_PROCEDURE : ROUTINE_FUNCTION};

    TRY(ddl_start_routine(d, &ast->name, &ast->params, &routine));
    TRY(set_result(d, ast->result, &routine));
    TRY(ddl_routine_options(d, &ast->options, &routine));
    TRY(set_body(d, ast, &routine));
    TRY(ddl_store_routine(d, &routine, ast->replace)); /* first, so that the body may call it */
    TRY(validate(d, &routine));
done:
    return st;
}
