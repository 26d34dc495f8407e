// SPDX-License-Identifier: Apache-2.0
//
// Binds predict() and embed(): the model is resolved now, since its signature decides the types of
// the arguments and of the result. User-defined functions of the same names are tried before. See
// bind_model.h.
#include "sql/bind/model/bind_model.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "func/model/predict.h"
#include "sql/ast_walk.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/ident.h"
#include "sql/stored/trace.h"
#include "types/contrib/embedding.h"

/* In comparisons of integers. */
#define PREDICT_COST 10000

typedef enum OutputChoice {
    OUTPUT_FIRST,
    OUTPUT_PROBABILITIES,
    OUTPUT_NAMED,
    OUTPUT_POOLED
} OutputChoice;

typedef struct Form {
    const char *name;
    OutputChoice output;
    bool as_array;
} Form;

static const Form forms[] = {{"predict", OUTPUT_FIRST, false},
                             {"predict_array", OUTPUT_FIRST, true},
                             {"predict_proba", OUTPUT_PROBABILITIES, true},
                             {"predict_output", OUTPUT_NAMED, false},
                             {"embed", OUTPUT_POOLED, false}};

typedef struct Site {
    Binder *b;
    Level *level;
    const AstFuncCall *ast;
    const Form *form;
    PredictCall *call;
    uint32_t leading; /* the model's name, and the output's */
    Expr **args;
} Site;

// --- names --------------------------------------------------------------------------------------

Status model_parse_name(Ctx *ctx, Scope *scope, Str text, AstName *out, int32_t *version)
{
    Status st = OK;
    size_t digits = text.len;
    Datum number;

    while (digits > 0 && text.ptr[digits - 1] >= '0' && text.ptr[digits - 1] <= '9')
        digits--;
    *version = 0;
    if (digits > 0 && digits < text.len && text.ptr[digits - 1] == '@') {
        TRY(type_input(ctx, scope, sql_type(OID_INT4),
                       str_make(text.ptr + digits, text.len - digits), NULL, &number));
        if (number.int32 == 0)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "versions of a model start at 1");
        *version = number.int32;
        text.len = digits - 1;
    }
    TRY(ident_parse_name(ctx, scope, text, out));
done:
    return st;
}

Status model_find(Ctx *ctx, Scope *scope, const BindEnv *env, const AstName *name,
                  const Model **out)
{
    ClassObjects found;
    Status st = routine_find_visible(ctx, scope, env, OBJECT_MODEL, name, &found);

    *out = found.count ? (const Model *)found.data[0] : NULL;
    if (st != OK || *out)
        return st;
    error_raise(ctx, E_UNDEFINED_OBJECT, "model \"%.*s\" does not exist", STR_ARGS(name->name));
    return E_UNDEFINED_OBJECT;
}

static const Model *stored_model(const Binder *b, const AstName *name)
{
    const Object *object = catalog_by_oid(b->env->catalog, stored_routine_oid(name));

    return object && object->kind == OBJECT_MODEL ? (const Model *)object : NULL;
}

static const Form *find_form(const Binder *b, const AstName *name)
{
    uint32_t plugins = 0;

    for (const Form *form = forms; form < forms + ARRAY_COUNT(forms); form++) {
        if (!str_is(name->name, form->name))
            continue;
        if (name->schema.ptr)
            return str_is(name->schema, "dbaspot") || stored_model(b, name) ? form : NULL;
        func_overloads(name->name, &plugins);
        return plugins ? NULL : form;
    }
    return NULL;
}

/* A literal, with or without a cast. */
static Status bind_leading(Site *s, uint32_t at, const char *what, Str *out)
{
    Status st = OK;
    Binder *b = s->b;
    const AstNode *arg = at < s->ast->args.count ? s->ast->args.items[at] : NULL;

    while (arg && arg->kind == AST_CAST)
        arg = ((const AstCast *)arg)->arg;
    if (arg == NULL || !ast_is_string(arg))
        BIND_FAIL(b, arg ? arg->location : s->ast->node.location, E_INVALID_PARAMETER_VALUE,
                  "argument %u of %s() must be a string literal that names the %s", at + 1,
                  s->form->name, what);
    *out = ((const AstConst *)arg)->text;
    Datum text = datum_string(OID_TEXT, *out);
    s->args[at] = expr_const(b->scope, &text);
done:
    return st;
}

static Status resolve_model(Site *s)
{
    Status st = OK;
    Binder *b = s->b;
    const Model *model = stored_model(b, &s->ast->name);
    const ModelVersion *version;
    BindEnv env = *b->env;
    Str text = {0};
    AstName name;
    int32_t number;

    TRY(bind_leading(s, 0, "model", &text));
    TRY(model_parse_name(b->ctx, b->scope, text, &name, &number));
    env.search_path += b->views_depth;
    env.search_path_count -= b->views_depth;
    if (model == NULL)
        TRY(model_find(b->ctx, b->scope, &env, &name, &model));
    else if (!b->stored && !env.stored)
        TRY(bind_check_schema(
            b, (const Schema *)catalog_by_oid(env.catalog, model->head.object.schema)));
    const Object *head = &model->head.object;
    /* Before anything of the signature shows in an error. */
    if (!(acl_privileges(env.catalog, b->role, head) & ACL_EXECUTE))
        FAIL(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for model %s", head->name.ptr);
    TRY(model_find_version(b->ctx, b->scope, env.catalog, model, number, &version));
    s->call->model =
        (ModelCode){.name = head->name.ptr, .content = version->content, .digest = version->digest};
    s->call->info.variant = (int)version->head.object.oid;
    TRY(onnx_signature(b->ctx, b->scope, version->content, &s->call->model.signature));
    if (env.trace && b->stored_depth == 0 && s->ast->node.location >= 0)
        u64map_put(env.trace->extensions, trace_key(s->ast->node.location), (void *)head);
done:
    return st;
}

// --- the result ---------------------------------------------------------------------------------

static Status choose_output(Site *s)
{
    Status st = OK;
    Binder *b = s->b;
    const OnnxPorts *outputs = &s->call->model.signature.outputs;
    Str wanted = STR("probabilities");

    if (s->form->output == OUTPUT_NAMED)
        TRY(bind_leading(s, 1, "output", &wanted));
    for (uint32_t i = outputs->count; i-- > 0;) {
        const OnnxPort *port = &outputs->data[i];
        if (s->form->output == OUTPUT_FIRST || str_is(wanted, port->name) ||
            (s->form->output == OUTPUT_PROBABILITIES && port->is_map))
            s->call->output = port;
    }
    const OnnxPort *port = s->call->output;
    if (port == NULL) {
        st = error_raise(b->ctx, E_UNDEFINED_OBJECT, "model \"%s\" has no output \"%.*s\"",
                         s->call->model.name, STR_ARGS(wanted));
        error_detail(b->ctx, "Its outputs are %s.", onnx_describe(b->scope, outputs));
        goto done;
    }
    if (port->element == 0)
        FAIL(b->ctx, E_FEATURE_NOT_SUPPORTED, "output \"%s\" of model \"%s\" has no SQL type",
             port->name, s->call->model.name);
    s->call->info.result = s->form->as_array
                               ? type_info(onnx_element(port->element)->sql_type)->array
                               : onnx_port_type(port);
done:
    return st;
}

// --- the arguments ------------------------------------------------------------------------------

static Status wrong_arguments(const Site *s)
{
    const ModelCode *model = &s->call->model;

    error_raise(s->b->ctx, E_DATATYPE_MISMATCH,
                "the arguments do not match the inputs of model \"%s\"", model->name);
    error_detail(s->b->ctx, "Its inputs are %s.",
                 onnx_describe(s->b->scope, &model->signature.inputs));
    error_hint(s->b->ctx, "An input takes one argument for each value, or one array or vector.");
    return E_DATATYPE_MISMATCH;
}

/* Named arguments go to the position of their input. Either all are named, or none. */
static Status bind_arguments(Site *s)
{
    Status st = OK;
    const AstList *written = &s->ast->args;
    const OnnxPorts *inputs = &s->call->model.signature.inputs;

    for (uint32_t i = s->leading; i < written->count; i++) {
        const AstNode *arg = written->items[i];
        bool is_named = arg->kind == AST_NAMED_ARG;
        uint32_t at = is_named ? 0 : i - s->leading;
        if (is_named != ast_is(written->items[s->leading], AST_NAMED_ARG) ||
            (is_named && written->count - s->leading != inputs->count))
            return wrong_arguments(s);
        while (is_named && at < inputs->count &&
               !str_is(((const AstNamedArg *)arg)->name, inputs->data[at].name))
            at++;
        if (is_named && (at == inputs->count || s->args[s->leading + at]))
            return wrong_arguments(s);
        TRY(bind_expr(s->b, s->level, is_named ? ((const AstNamedArg *)arg)->arg : arg,
                      &s->args[s->leading + at]));
    }
done:
    return st;
}

static Status coerce(Binder *b, Oid type, Expr **arg)
{
    return bind_coerce(b, *arg, sql_type(type), CAST_ASSIGNMENT, (*arg)->location, arg);
}

/* An untyped literal in brackets is a vector, and otherwise an array. */
static Status coerce_packed(Binder *b, Oid element, Expr **arg)
{
    Status st = OK;
    const Expr *given = *arg;
    bool is_literal =
        given->type.oid == OID_UNKNOWN && given->kind == EXPR_CONST && !given->constant.is_null;
    Str text = is_literal ? str_trim(datum_str(&given->constant)) : STR("");

    if (given->type.oid == OID_HALFVEC ||
        (text.len && text.ptr[0] == '[' && text.ptr[text.len - 1] == ']'))
        TRY(coerce(b, OID_VECTOR, arg));
    if ((*arg)->type.oid == OID_VECTOR && element == OID_FLOAT4)
        return OK;
    if ((*arg)->type.oid == OID_VECTOR)
        TRY(coerce(b, OID_FLOAT4_ARRAY, arg));
    TRY(coerce(b, type_info(element)->array, arg));
done:
    return st;
}

static Status assign_inputs(Site *s)
{
    Status st = OK;
    const OnnxPorts *ports = &s->call->model.signature.inputs;
    PredictInput *inputs = scope_new_array(s->b->scope, PredictInput, ports->count);
    uint32_t next = s->leading, end = s->ast->args.count;
    bool one_each = end - next == ports->count, is_open;

    for (uint32_t i = 0; i < ports->count; i++) {
        Oid element = onnx_element(ports->data[i].element)->sql_type;
        int64_t width = onnx_port_width(&ports->data[i], &is_open);
        if (next == end)
            return wrong_arguments(s);
        Oid given = s->args[next]->type.oid;
        bool is_packed =
            type_is_embedding(given) || type_info(given)->element ||
            (given == OID_UNKNOWN && one_each && (width > 1 || (is_open && element != OID_TEXT)));
        /* An input of no fixed width takes the arguments that the later inputs do not need. */
        int64_t count = is_packed ? 1
                        : is_open ? (int64_t)end - next - (ports->count - 1 - i)
                                  : width;
        if (count < 1 || count > end - next)
            return wrong_arguments(s);
        inputs[i] = (PredictInput){next, (uint32_t)count, is_packed};
        for (; count > 0; count--, next++)
            TRY((is_packed ? coerce_packed : coerce)(s->b, element, &s->args[next]));
    }
    s->call->inputs = inputs;
    if (next != end)
        return wrong_arguments(s);
done:
    return st;
}

// --- calls --------------------------------------------------------------------------------------

static Status bind_predict(Site *s, SqlType *result)
{
    Status st = OK;

    TRY(choose_output(s));
    TRY(bind_arguments(s));
    TRY(assign_inputs(s));
    *result = sql_type(s->call->info.result);
done:
    return st;
}

static Status bind_embed(Site *s, SqlType *result)
{
    Status st = OK;
    Binder *b = s->b;
    const ModelCode *model = &s->call->model;

    if (model->signature.text.tokenizer.len == 0) {
        st = error_raise(b->ctx, E_WRONG_OBJECT_TYPE, "model \"%s\" has no tokenizer", model->name);
        error_hint(b->ctx, "Add text models with \"dbaspot model add\".");
        goto done;
    }
    if (s->ast->args.count != 2 || ast_is(s->ast->args.items[1], AST_NAMED_ARG))
        FAIL(b->ctx, E_UNDEFINED_FUNCTION, "embed() takes the name of a model and one text");
    TRY(bind_expr(b, s->level, s->ast->args.items[1], &s->args[1]));
    TRY(coerce(b, OID_TEXT, &s->args[1]));
    const OnnxPort *port = &model->signature.outputs.data[model->signature.text.output];
    int64_t dimensions = port->shape[port->rank - 1];
    s->call->output = port;
    s->call->info.kernel = embed_run;
    s->call->info.result = OID_VECTOR;
    *result =
        (SqlType){OID_VECTOR, dimensions <= EMBEDDING_DIMENSIONS_MAX ? (int32_t)dimensions : -1};
    if (!catalog_extension(b->env->catalog, "vector")) {
        st = error_raise(b->ctx, E_UNDEFINED_OBJECT, "type \"vector\" does not exist");
        error_hint(b->ctx, "embed() needs CREATE EXTENSION vector.");
    }
done:
    return st;
}

Status bind_model_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    Site s = {.b = b, .level = level, .ast = ast, .form = find_form(b, &ast->name)};
    SqlType result;

    *out = NULL;
    if (s.form == NULL)
        return OK;
    s.leading = s.form->output == OUTPUT_NAMED ? 2 : 1;
    s.args = scope_new_array(b->scope, Expr *, ast->args.count + s.leading);
    s.call = scope_new(b->scope, PredictCall);
    /* A policy must stay ahead of the query's conditions, so the optimiser is not told of its
       models (BIND-4). */
    s.call->info = (FuncInfo){.name = s.form->name,
                              .kernel = predict_run,
                              .volatility = STABLE,
                              .growth = GROWTH_UNBOUNDED,
                              .strict = true,
                              .partial = true,
                              .cost = PREDICT_COST,
                              .runs_model = b->policies == NULL};
    TRY(bind_check_plain_call(b, ast));
    TRY(resolve_model(&s));
    TRY(s.form->output == OUTPUT_POOLED ? bind_embed(&s, &result) : bind_predict(&s, &result));
    *out = expr_new(b->scope, EXPR_FUNC, result, ast->args.count);
    (*out)->typmod_use = TYPMOD_REPORTED;
    memcpy((*out)->args, s.args, ast->args.count * sizeof *s.args);
    (*out)->func.info = &s.call->info;
    (*out)->location = ast->node.location;
done:
    return bind_at(b, ast->node.location, st);
}
