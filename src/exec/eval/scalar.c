// SPDX-License-Identifier: Apache-2.0
//
// Integer arithmetic, comparisons and conditions are computed directly. Other functions get one-row
// vectors on the stack, and the remaining node kinds go to the vectorized evaluator. See scalar.h.
#include "exec/eval/scalar.h"

#include "sql/plan/effects.h"
#include "types/array_editor.h"
#include "types/cast.h"
#include "types/compare.h"
#include "types/numeric.h"

#define STACK_ARGS_MAX 6

enum {
    ARRAY_LOWER_FUNC_OID = 2091,
    ARRAY_UPPER_FUNC_OID = 2092,
    ARRAY_LENGTH_FUNC_OID = 2176,
    CARDINALITY_FUNC_OID = 3179
};

typedef enum IntegerOp {
    NO_INTEGER_OP,
    ADD,
    SUBTRACT,
    MULTIPLY,
    DIVIDE,
    MODULO,
    EQUAL,
    UNEQUAL,
    LESS,
    AT_MOST,
    GREATER,
    AT_LEAST
} IntegerOp;

struct Scalar {
    Status (*run)(const ScalarEnv *env, Scalar *self, Datum *out);
    const Expr *expr;
    Scalar **args;
    IntegerOp op;
    uint8_t phys;
    Scope *scope;
    bool keeps_state;
    void *state; /* FuncCall.state */
};

static Status run_const(const ScalarEnv *env UNUSED, Scalar *self, Datum *out)
{
    *out = self->expr->constant;
    out->type = self->expr->type;
    return OK;
}

static ArrayEditor *editor_of(const ScalarEnv *env, const Expr *expr)
{
    return env->editors && expr->kind == EXPR_PARAM ? env->editors[expr->param.at] : NULL;
}

static Status run_param(const ScalarEnv *env, Scalar *self, Datum *out)
{
    ArrayEditor *editor = editor_of(env, self->expr);

    *out = *env->params[self->expr->param.at];
    return editor ? array_editor_read(env->ctx, editor, &out->string) : OK;
}

typedef struct EditedParams {
    const ScalarEnv *env;
    Datum *params;
    Status status;
} EditedParams;

static bool read_edited(void *arg, Expr *expr)
{
    EditedParams *edited = arg;
    ArrayEditor *editor = editor_of(edited->env, expr);

    if (editor && edited->status == OK)
        edited->status =
            array_editor_read(edited->env->ctx, editor, &edited->params[expr->param.at].string);
    return true;
}

static Status run_subscript(const ScalarEnv *env, Scalar *self, Datum *out);
static Status run_shape_func(const ScalarEnv *env, Scalar *self, Datum *out);

/* Computes the elements and bounds of edited arrays beforehand, which needs no compact form. A part
 * that fails stays, since its branch may not be taken. */
static Expr *fold_edited(void *arg, Expr *expr)
{
    const ScalarEnv *env = ((EditedParams *)arg)->env;
    Datum value;

    if (expr->args_count == 0 || !editor_of(env, expr->args[0]) || expr_is_volatile(expr) ||
        expr_is_partial(expr))
        return expr;
    Scalar *part = scalar_compile(env->scope, expr);
    if (part->run != run_subscript && part->run != run_shape_func)
        return expr;
    if (scalar_run(env, part, &value) == OK)
        return expr_const(env->scope, &value);
    error_clear(env->ctx);
    return expr;
}

static Status run_vectorized(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    Datum *params = scope_new_array(env->scope, Datum, env->params_count + 1);
    ExecEnv exec = {.params = params,
                    .params_count = env->params_count,
                    .io = env->io,
                    .session = env->session,
                    .threads = 1};
    Vector result;

    for (uint32_t i = 0; i < env->params_count; i++)
        params[i] = *env->params[i];
    EditedParams edited = {env, params, OK};
    const Expr *expr = self->expr;
    if (env->editors) {
        expr = expr_rewrite(env->scope, expr, fold_edited, &edited);
        expr_walk((Expr *)expr, read_edited, &edited);
    }
    TRY(edited.status);
    TRY(exec_eval(env->ctx, env->scope, expr, &exec, NULL, &result));
    *out = datum_from_vector(&result, 0);
done:
    return st;
}

static Status call_kernel(const ScalarEnv *env, Scalar *self, Datum *args, Datum *out)
{
    Status st = OK;
    const Expr *expr = self->expr;
    Vector vectors[STACK_ARGS_MAX];
    const Vector *pointers[STACK_ARGS_MAX] = {0};
    uint64_t null = 0;
    Datum room = {0};
    Vector result = {.type = expr->type, .phys = self->phys, .values = room.bytes};
    FuncCall call = {.ctx = env->ctx,
                     .scope = env->scope,
                     .func = expr->func.info,
                     .args_count = expr->args_count,
                     .result_type = expr->type,
                     .io = env->io,
                     .session = env->session,
                     .state = self->state,
                     .state_scope = self->keeps_state ? self->scope : env->scope};

    *out = datum_null(expr->type);
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (args[i].is_null && call.func->strict)
            return OK;
        vectors[i] =
            (Vector){.type = args[i].type,
                     .phys = args[i].type.oid == OID_NUMERIC ? (uint8_t)type_phys(args[i].type)
                                                             : self->args[i]->phys,
                     .form = expr->args[i]->kind == EXPR_CONST ? VECTOR_CONST : VECTOR_FLAT,
                     .validity = args[i].is_null ? &null : NULL,
                     .values = args[i].bytes};
        pointers[i] = &vectors[i];
    }
    st = call.func->kernel(&call, pointers, 1, &result);
    if (self->keeps_state)
        self->state = call.state;
    TRY(st);
    *out = datum_from_vector(&result, 0);
done:
    return st;
}

static Status run_func(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    Datum args[STACK_ARGS_MAX];

    for (uint32_t i = 0; i < self->expr->args_count; i++)
        TRY(scalar_run(env, self->args[i], &args[i]));
    TRY(call_kernel(env, self, args, out));
done:
    return st;
}

static bool is_integer(Oid type)
{
    return type == OID_INT4 || type == OID_INT8;
}

/* False where the kernel must decide, which then raises the error. */
static inline bool compute(IntegerOp op, int64_t a, int64_t b, int64_t *out)
{
    switch (op) {
    case ADD: return !__builtin_add_overflow(a, b, out);
    case SUBTRACT: return !__builtin_sub_overflow(a, b, out);
    case MULTIPLY: return !__builtin_mul_overflow(a, b, out);
    case DIVIDE: *out = b > 0 ? a / b : 0; return b > 0;
    case MODULO: *out = b > 0 ? a % b : 0; return b > 0;
    case EQUAL: *out = a == b; return true;
    case UNEQUAL: *out = a != b; return true;
    case LESS: *out = a < b; return true;
    case AT_MOST: *out = a <= b; return true;
    case GREATER: *out = a > b; return true;
    default: *out = a >= b; return true;
    }
}

static Status run_integer(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    const Datum *operands[2];
    Datum args[2];
    int64_t values[2], result = 0;

    for (int i = 0; i < 2; i++) {
        Scalar *arg = self->args[i];
        operands[i] = arg->run == run_param   ? env->params[arg->expr->param.at]
                      : arg->run == run_const ? &arg->expr->constant
                                              : &args[i];
        if (operands[i] == &args[i])
            TRY(arg->run(env, arg, &args[i]));
        values[i] = arg->phys == PHYS_INT32 ? operands[i]->int32 : operands[i]->int64;
    }
    if (UNLIKELY(operands[0]->is_null || operands[1]->is_null ||
                 !compute(self->op, values[0], values[1], &result) ||
                 (self->phys == PHYS_INT32 && result != (int32_t)result)))
        return call_kernel(env, self, (Datum[]){*operands[0], *operands[1]}, out);
    *out = (Datum){.type = self->expr->type};
    if (self->phys == PHYS_INT32)
        out->int32 = (int32_t)result;
    else if (self->phys == PHYS_INT64)
        out->int64 = result;
    else
        out->boolean = result;
done:
    return st;
}

static Status run_subscript(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    const ArrayEditor *editor = editor_of(env, self->expr->args[0]);
    Datum array = {0}, subscript;
    ArrayView view = {0};
    int64_t at = 0;

    if (editor == NULL)
        TRY(scalar_run(env, self->args[0], &array));
    if (editor == NULL && !array.is_null)
        array_view(datum_str(&array), &view);
    ArrayShape shape = editor ? *array_editor_shape(editor) : array_shape(&view);
    bool exists = (uint32_t)shape.dimensions == self->expr->args_count - 1;
    for (uint32_t d = 0; d + 1 < self->expr->args_count; d++) {
        TRY(scalar_run(env, self->args[d + 1], &subscript));
        int64_t place =
            exists && !subscript.is_null ? (int64_t)subscript.int32 - shape.lower[d] : -1;
        exists = place >= 0 && place < shape.lengths[d];
        at = exists ? at * shape.lengths[d] + place : 0;
    }
    if (exists)
        *out = editor ? array_editor_get(editor, (uint32_t)at) : array_get(&view, (uint32_t)at);
    if (!exists || out->is_null)
        *out = datum_null(self->expr->type);
    out->type = self->expr->type;
done:
    return st;
}

/* The functions that read only an array's shape need not have an edited array made compact. */
static Status run_shape_func(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    const ArrayEditor *editor = editor_of(env, self->expr->args[0]);
    Oid func = self->expr->func.info->oid;
    Datum dimension;

    if (editor == NULL)
        return run_func(env, self, out);
    *out = (Datum){.type = self->expr->type, .int32 = (int32_t)array_editor_count(editor)};
    if (func == CARDINALITY_FUNC_OID)
        return OK;
    const ArrayShape *shape = array_editor_shape(editor);
    TRY(scalar_run(env, self->args[1], &dimension));
    if (dimension.is_null || dimension.int32 < 1 || dimension.int32 > shape->dimensions) {
        *out = datum_null(self->expr->type);
        return OK;
    }
    int32_t lower = shape->lower[dimension.int32 - 1], length = shape->lengths[dimension.int32 - 1];
    if (func == ARRAY_UPPER_FUNC_OID)
        out->int32 = lower + (length - 1);
    else
        out->int32 = func == ARRAY_LOWER_FUNC_OID ? lower : length;
done:
    return st;
}

static Datum integer_as_text(Scope *scope, const Datum *value)
{
    char *digits = scope_alloc(scope, sizeof "-9223372036854775808");
    int64_t number = value->type.oid == OID_INT4 ? value->int32 : value->int64;

    return datum_string(OID_TEXT, str_make(digits, int64_format(digits, number)));
}

static Status run_cast(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    Datum value;

    TRY(scalar_run(env, self->args[0], &value));
    if (value.is_null)
        *out = datum_null(self->expr->type);
    else if (is_integer(value.type.oid) && type_equal(self->expr->type, sql_type(OID_TEXT)))
        *out = integer_as_text(env->scope, &value);
    else
        TRY(cast_datum(env->ctx, env->scope, &value, self->expr->type,
                       self->expr->cast.explicit_cast, env->io, out));
done:
    return st;
}

static Status run_junction(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    bool decisive = self->expr->kind == EXPR_OR, unknown = false;

    for (uint32_t i = 0; i < self->expr->args_count; i++) {
        TRY(scalar_run(env, self->args[i], out));
        if (!out->is_null && out->boolean == decisive)
            return OK;
        unknown |= out->is_null;
    }
    *out = (Datum){.type = self->expr->type, .is_null = unknown, .boolean = !decisive};
done:
    return st;
}

static Status run_not(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;

    TRY(scalar_run(env, self->args[0], out));
    out->boolean = !out->is_null && !out->boolean;
done:
    return st;
}

static Status run_is_null(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;

    TRY(scalar_run(env, self->args[0], out));
    *out = (Datum){.type = self->expr->type, .boolean = out->is_null != self->expr->test.negated};
done:
    return st;
}

/* A branch of CASE or COALESCE may be a numeric of another scale. */
static Status run_branch(const ScalarEnv *env, const Scalar *self, uint32_t at, Datum *out)
{
    Status st = OK;
    SqlType type = self->expr->type;

    TRY(scalar_run(env, self->args[at], out));
    if (type.oid == OID_NUMERIC && !out->is_null && !type_equal(type, out->type))
        TRY(cast_datum(env->ctx, env->scope, (Datum[]){*out}, type, false, env->io, out));
    if (out->is_null)
        *out = datum_null(type);
    out->type = type;
done:
    return st;
}

static Status run_case(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    uint32_t last = self->expr->args_count - 1;

    for (uint32_t i = 0; i < last; i += 2) {
        TRY(scalar_run(env, self->args[i], out));
        if (!out->is_null && out->boolean)
            return run_branch(env, self, i + 1, out);
    }
    TRY(run_branch(env, self, last, out));
done:
    return st;
}

static Status run_coalesce(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;

    out->is_null = true;
    for (uint32_t i = 0; out->is_null && i < self->expr->args_count; i++)
        TRY(run_branch(env, self, i, out));
done:
    return st;
}

static Status run_is_bool(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    BoolTest test = self->expr->test.test;

    TRY(scalar_run(env, self->args[0], out));
    bool holds = out->is_null ? test == IS_UNKNOWN : test == (out->boolean ? IS_TRUE : IS_FALSE);
    *out = (Datum){.type = self->expr->type, .boolean = holds != self->expr->test.negated};
done:
    return st;
}

static Status run_distinct(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    Datum a, b;

    TRY(scalar_run(env, self->args[0], &a));
    TRY(scalar_run(env, self->args[1], &b));
    bool differ = a.is_null || b.is_null ? a.is_null != b.is_null : datum_compare(&a, &b) != 0;
    *out = (Datum){.type = self->expr->type, .boolean = differ != self->expr->test.negated};
done:
    return st;
}

static Status run_extreme(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    bool is_greatest = self->expr->kind == EXPR_GREATEST;
    Datum value;

    *out = datum_null(self->expr->type);
    for (uint32_t i = 0; i < self->expr->args_count; i++) {
        TRY(scalar_run(env, self->args[i], &value));
        if (value.is_null)
            continue;
        int order = out->is_null ? 0 : datum_compare(&value, out);
        if (out->is_null || (is_greatest ? order > 0 : order < 0))
            *out = value;
    }
    out->type = self->expr->type;
done:
    return st;
}

static Status run_in(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    bool found = false, unknown = false;
    Datum value, item;

    TRY(scalar_run(env, self->args[0], &value));
    for (uint32_t i = 1; i < self->expr->args_count; i++) {
        TRY(scalar_run(env, self->args[i], &item));
        unknown |= value.is_null || item.is_null;
        found |= !value.is_null && !item.is_null && datum_compare(&value, &item) == 0;
    }
    *out = (Datum){.type = self->expr->type,
                   .is_null = unknown && !found,
                   .boolean = found != self->expr->test.negated};
done:
    return st;
}

/* REQUIRES: elements of a fixed width, and no NULLs. */
static bool has_element(const ArrayView *array, const Datum *value)
{
    for (const uint8_t *at = array->values, *end = at + (size_t)array->count * array->width;
         at < end; at += array->width) {
        if (memcmp(at, value->bytes, sizeof(int32_t)) == 0 &&
            memcmp(at, value->bytes, array->width) == 0)
            return true;
    }
    return false;
}

/* x = ANY (array), of an array that is a constant or a variable. */
static Status run_equals_any(const ScalarEnv *env, Scalar *self, Datum *out)
{
    Status st = OK;
    bool is_text = self->args[0]->phys == PHYS_STRING; /* others are made compact at no cost */
    const ArrayEditor *editor = is_text ? editor_of(env, self->expr->args[1]) : NULL;
    Datum value, array = {0};
    ArrayView view = {0};
    bool found = false;

    TRY(scalar_run(env, self->args[0], &value));
    if (editor == NULL)
        TRY(scalar_run(env, self->args[1], &array));
    if (editor == NULL && !array.is_null)
        array_view(datum_str(&array), &view);
    uint32_t count = editor ? array_editor_count(editor) : view.count;
    bool unknown = array.is_null || (value.is_null && count > 0);
    if (view.width && !view.validity && !value.is_null) {
        *out = (Datum){.type = self->expr->type, .boolean = has_element(&view, &value)};
        return OK;
    }
    for (uint32_t i = 0; i < count && !value.is_null && !found; i++) {
        Datum item = editor ? array_editor_get(editor, i) : array_get(&view, i);
        if (i % BATCH_ROWS_MAX == BATCH_ROWS_MAX - 1)
            TRY(ctx_check_cancel(env->ctx));
        unknown |= item.is_null;
        found = !item.is_null && str_equal(datum_flat_bytes(&value), datum_flat_bytes(&item));
    }
    *out = (Datum){.type = self->expr->type, .is_null = unknown && !found, .boolean = found};
done:
    return st;
}

/* True if the arguments have one built-in type, whose equal values are identical. */
static bool compares_plainly(const Expr *expr)
{
    SqlType type = expr->args[0]->type;

    for (uint32_t i = 1; i < expr->args_count; i++) {
        if (!type_equal(expr->args[i]->type, type))
            return false;
    }
    return type.oid < OID_USER_MIN && type_has_one_form(type);
}

static bool is_equals_any(const Expr *expr)
{
    const OperatorInfo *op = expr->func.op;
    const Expr *array = expr->args[1];
    SqlType type = expr->args[0]->type;

    return op && op->oid < OID_USER_MIN && op->means.compare == COMPARE_EQ && !expr->func.all &&
           (array->kind == EXPR_PARAM || array->kind == EXPR_CONST) &&
           (is_integer(type.oid) || type.oid == OID_TEXT || type.oid == OID_UUID) &&
           op->left == type.oid && op->right == type.oid &&
           type_info(array->type.oid)->element == type.oid;
}

static IntegerOp integer_op(OperatorMeaning means)
{
    static const IntegerOp comparisons[] = {
        [COMPARE_EQ] = EQUAL,   [COMPARE_NE] = UNEQUAL, [COMPARE_LT] = LESS,
        [COMPARE_LE] = AT_MOST, [COMPARE_GT] = GREATER, [COMPARE_GE] = AT_LEAST};
    static const IntegerOp others[OPERATOR_KINDS] = {[OPERATOR_ADD] = ADD,
                                                     [OPERATOR_SUBTRACT] = SUBTRACT,
                                                     [OPERATOR_MULTIPLY] = MULTIPLY,
                                                     [OPERATOR_DIVIDE] = DIVIDE,
                                                     [OPERATOR_MODULO] = MODULO};

    return means.compare != COMPARE_NONE ? comparisons[means.compare] : others[means.kind];
}

static void choose_func(Scalar *self)
{
    const Expr *expr = self->expr;

    if (expr->func.info->kernel == NULL || expr->args_count > STACK_ARGS_MAX)
        return;
    Oid oid = expr->func.info->oid;
    bool reads_shape = oid == ARRAY_LOWER_FUNC_OID || oid == ARRAY_UPPER_FUNC_OID ||
                       oid == ARRAY_LENGTH_FUNC_OID || oid == CARDINALITY_FUNC_OID;
    self->run = reads_shape ? run_shape_func : run_func;
    /* A compiled constant pattern is worth keeping; other state could grow with every call. */
    self->keeps_state = expr->func.info->volatility == IMMUTABLE && !expr->func.info->is_routine &&
                        expr->args_count > 1;
    for (uint32_t i = 1; i < expr->args_count; i++)
        self->keeps_state &= expr->args[i]->kind == EXPR_CONST;
    if (!expr->func.op || expr->args_count != 2 || !is_integer(expr->args[0]->type.oid) ||
        !is_integer(expr->args[1]->type.oid))
        return;
    self->op = integer_op(expr->func.op->means);
    if (self->op != NO_INTEGER_OP)
        self->run = run_integer;
}

static bool has_int4_subscripts(const Expr *expr)
{
    for (uint32_t i = 1; i < expr->args_count; i++) {
        if (expr->args[i]->type.oid != OID_INT4)
            return false;
    }
    return expr->args_count > 1;
}

Scalar *scalar_compile(Scope *scope, const Expr *expr)
{
    Scalar *self = scope_new(scope, Scalar);

    *self = (Scalar){.run = run_vectorized,
                     .expr = expr,
                     .phys = (uint8_t)type_phys(expr->type),
                     .scope = scope};
    switch (expr->kind) {
    case EXPR_CONST: self->run = run_const; break;
    case EXPR_PARAM: self->run = run_param; break;
    case EXPR_FUNC: choose_func(self); break;
    case EXPR_CAST: self->run = run_cast; break;
    case EXPR_SUBSCRIPT:
        self->run = has_int4_subscripts(expr) ? run_subscript : run_vectorized;
        break;
    case EXPR_AND:
    case EXPR_OR: self->run = run_junction; break;
    case EXPR_NOT: self->run = run_not; break;
    case EXPR_IS_BOOL: self->run = run_is_bool; break;
    case EXPR_DISTINCT: self->run = compares_plainly(expr) ? run_distinct : run_vectorized; break;
    case EXPR_IN: self->run = compares_plainly(expr) ? run_in : run_vectorized; break;
    case EXPR_ANY: self->run = is_equals_any(expr) ? run_equals_any : run_vectorized; break;
    case EXPR_GREATEST:
    case EXPR_LEAST:
        if (compares_plainly(expr) && type_equal(expr->type, expr->args[0]->type))
            self->run = run_extreme;
        break;
    case EXPR_CASE: self->run = run_case; break;
    case EXPR_COALESCE: self->run = run_coalesce; break;
    case EXPR_IS_NULL:
        self->run = type_is_row(expr->args[0]->type.oid) ? run_vectorized : run_is_null;
        break;
    default: break;
    }
    self->args = scope_new_array(scope, Scalar *, expr->args_count + 1);
    for (uint32_t i = 0; self->run != run_vectorized && i < expr->args_count; i++)
        self->args[i] = scalar_compile(scope, expr->args[i]);
    return self;
}

Status scalar_run(const ScalarEnv *env, Scalar *scalar, Datum *out)
{
    return scalar->run(env, scalar, out);
}

struct IntegerExpr {
    IntegerOp op;
    Oid type;
    const IntegerExpr *args[2]; /* NULL: a constant or parameter */
    bool is_param;
    int64_t value; /* the constant, or the parameter's offset */
};

const IntegerExpr *scalar_as_integer(Scope *scope, const Scalar *scalar, const size_t *offsets)
{
    const Expr *expr = scalar->expr;
    IntegerExpr *self = scope_new(scope, IntegerExpr);

    *self = (IntegerExpr){
        .op = scalar->op, .type = expr->type.oid, .is_param = expr->kind == EXPR_PARAM};
    if (scalar->run == run_integer) {
        for (int i = 0; i < 2; i++)
            self->args[i] = scalar_as_integer(scope, scalar->args[i], offsets);
        return self->args[0] && self->args[1] ? self : NULL;
    }
    if (!is_integer(self->type) ||
        (!self->is_param && (expr->kind != EXPR_CONST || expr->constant.is_null)))
        return NULL;
    self->value = self->is_param           ? (int64_t)offsets[expr->param.at]
                  : self->type == OID_INT4 ? expr->constant.int32
                                           : expr->constant.int64;
    return self;
}

static inline int64_t integer_leaf(const IntegerExpr *leaf, const char *values)
{
    if (!leaf->is_param)
        return leaf->value;
    const Datum *value = (const void *)(values + leaf->value);
    if (value->is_null || value->type.oid != leaf->type)
        return INTEGER_UNDECIDED;
    return leaf->type == OID_INT4 ? value->int32 : value->int64;
}

int64_t integer_expr_run(const IntegerExpr *expr, const char *values)
{
    const IntegerExpr *left = expr->args[0], *right = expr->args[1];

    if (left == NULL)
        return integer_leaf(expr, values);
    int64_t a = left->args[0] ? integer_expr_run(left, values) : integer_leaf(left, values);
    int64_t b = right->args[0] ? integer_expr_run(right, values) : integer_leaf(right, values);
    int64_t result;
    if (a == INTEGER_UNDECIDED || b == INTEGER_UNDECIDED || !compute(expr->op, a, b, &result) ||
        (expr->type == OID_INT4 && result != (int32_t)result))
        return INTEGER_UNDECIDED;
    return result;
}

void scalar_store(Scope *scope, const Datum *value, uint32_t row, uint32_t capacity, Vector *out)
{
    size_t bytes = phys_size[out->phys];
    char *to = (char *)out->values + row * bytes;

    if (!value->is_null) {
        memcpy(to, value->bytes, bytes);
        return;
    }
    memset(to, 0, bytes);
    bitmap_clear(vector_make_validity(out, scope, capacity), row);
}

Status scalar_cell_set(Ctx *ctx, Scope *scope, ScalarCell *cell, const Datum *value)
{
    Status st = OK;
    const StrView *payload = is_integer(value->type.oid) ? NULL : datum_payload(value);
    void *buffer;

    if (payload && payload->len > cell->capacity) {
        size_t capacity = MAX(payload->len, 2 * cell->capacity);
        TRY(scope_alloc_data(ctx, scope, capacity, &buffer));
        cell->buffer = buffer;
        cell->capacity = capacity;
    }
    if (payload)
        memmove(cell->buffer, payload->ptr, payload->len);
    cell->value = *value;
    if (payload)
        cell->value.string.ptr = cell->buffer;
    if (UNLIKELY(cell->editor != NULL))
        scalar_cell_drop_editor(cell);
done:
    return st;
}

Status scalar_cell_refresh(Ctx *ctx, ScalarCell *cell)
{
    return cell->editor ? array_editor_read(ctx, cell->editor, &cell->value.string) : OK;
}

void scalar_cell_drop_editor(ScalarCell *cell)
{
    if (cell->editor)
        array_editor_close(cell->editor);
    cell->editor = NULL;
}
