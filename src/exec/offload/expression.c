// SPDX-License-Identifier: Apache-2.0
//
// Expressions as kernel code. Numbers are checked 64-bit integers or finite doubles, and anything
// beyond them stops the launch (OFFLOAD-1). A part that has no device form, such as LIKE, becomes a
// column that the CPU computes, if it reads only one input. See generator.h.
#include "exec/offload/generator.h"

#include "types/numeric.h"

#include <limits.h>

#define EXPR_NODES_MAX 400
#define IN_ITEMS_MAX   16
#define SCALE_STEP_MAX 18
/* Dearer functions must not be run on rows that a filter would drop. */
#define HOST_COST_MAX  100

static bool is_integer(SqlType type)
{
    return type.oid == OID_INT2 || type.oid == OID_INT4 || type.oid == OID_INT8;
}

static bool is_exact(SqlType type)
{
    return is_integer(type) || type.oid == OID_NUMERIC;
}

static bool is_float(SqlType type)
{
    return type.oid == OID_FLOAT4 || type.oid == OID_FLOAT8;
}

bool number_form(SqlType type, WordForm *form, int *scale)
{
    *form = is_float(type) ? FORM_DOUBLE : FORM_INT;
    *scale = type_is_scaled(type) ? type_numeric_scale(type) : 0;
    switch (type.oid) {
    case OID_BOOL:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return true;
    case OID_NUMERIC: return type_is_scaled(type) && *scale >= 0;
    default: return is_integer(type) || is_float(type);
    }
}

// --- what an expression reads -------------------------------------------------------------------

typedef struct Survey {
    const Generator *g;
    uint32_t nodes;
    uint32_t inputs; /* a bit each */
    bool is_foreign; /* it reads something else */
    bool is_dear;
} Survey;

static bool survey_node(void *arg, Expr *expr)
{
    Survey *s = arg;

    if (expr->kind == EXPR_COLUMN) {
        uintptr_t input = (uintptr_t)u64map_get(s->g->input_of, expr->column.id);
        s->is_foreign |= input == 0;
        s->inputs |= input ? 1u << (input - 1) : 0;
    }
    s->is_foreign |=
        expr->kind == EXPR_SUBQUERY && (expr->subquery.outer_count || expr->args_count);
    s->is_dear |= expr->kind == EXPR_FUNC && (expr->func.info->cost > HOST_COST_MAX ||
                                              expr->func.info->growth == GROWTH_UNBOUNDED);
    return ++s->nodes <= EXPR_NODES_MAX;
}

static Survey survey(const Generator *g, Expr *expr)
{
    Survey s = {.g = g};

    expr_walk(expr, survey_node, &s);
    return s;
}

static Expr *substitute(void *arg, Expr *expr)
{
    Expr *found = expr->kind == EXPR_COLUMN
                      ? u64map_get(((Generator *)arg)->projected, expr->column.id)
                      : NULL;

    return found ? found : expr;
}

Expr *generate_inline(Generator *g, const Expr *expr)
{
    Expr *inlined = expr_rewrite(g->scope, expr, substitute, g);
    Survey s = survey(g, inlined);

    return s.is_foreign || s.nodes > EXPR_NODES_MAX ? NULL : inlined;
}

// --- leaves -------------------------------------------------------------------------------------

/* Declares the variables of a value, which starts as NULL. */
static Value declare(Generator *g, WordForm form, int scale)
{
    Value value = {.id = g->values_count++, .form = form, .scale = scale};

    EMIT(g, "%s v%u = 0; bool n%u = true;\n", form == FORM_DOUBLE ? "double" : "i64", value.id,
         value.id);
    return value;
}

static bool is_same_column(const FusedColumn *a, const FusedColumn *b)
{
    return a->input == b->input && a->form == b->form && a->dictionary == b->dictionary &&
           expr_equal(a->expr, b->expr);
}

bool generate_column(Generator *g, Expr *expr, WordForm form, uint32_t dictionary, Value *out)
{
    Fused *fused = g->fused;
    Survey s = survey(g, expr);
    uint32_t input = s.inputs ? (uint32_t)__builtin_ctz(s.inputs) : 0, at = 0;
    bool is_narrow =
        form > FORM_DOUBLE || (form == FORM_INT && type_phys(expr->type) <= PHYS_INT32);
    FusedColumn column = {input, expr, form, is_narrow ? 4 : 8, dictionary, fused->params_count};
    bool is_outer = fused->inputs.data[input].is_outer;

    /* The CPU sees only the rows that exist, so it cannot compute for a missing one. */
    if (s.inputs >> input > 1 || s.is_dear || (is_outer && expr->kind != EXPR_COLUMN))
        return false;
    while (at < fused->columns.count && !is_same_column(&fused->columns.data[at], &column))
        at++;
    if (at == FUSED_COLUMNS_MAX)
        return false;
    if (at == fused->columns.count) {
        array_push(g->scope, &fused->columns, column);
        fused->params_count++;
    }
    *out = declare(g, form,
                   form == FORM_INT && type_is_scaled(expr->type) ? type_numeric_scale(expr->type)
                                                                  : 0);
    out->column = at;
    if (is_outer)
        EMIT(g, "if (r%u >= 0) ", input);
    EMIT(g, "{ v%u = ((GLOBAL const %s *)c%u)[r%u]; n%u = is_null_at(c%u, p[%u], r%u); }\n",
         out->id,
         form == FORM_DOUBLE ? "double"
         : is_narrow         ? "int"
                             : "i64",
         at, input, out->id, at, fused->columns.data[at].nulls_param, input);
    return true;
}

static bool generate_constant(Generator *g, Expr *expr, Value *out)
{
    WordForm form;
    int scale;

    if (!number_form(expr->type, &form, &scale)) {
        if (expr->kind != EXPR_CONST || type_phys(expr->type) != PHYS_NUMERIC ||
            (!expr->constant.is_null && expr->constant.numeric.kind != NUMERIC_FINITE))
            return false;
        scale = expr->constant.is_null ? 0 : expr->constant.numeric.scale;
    }
    FusedConstant constant = {expr, scale, g->fused->params_count};
    array_push(g->scope, &g->fused->constants, constant);
    g->fused->params_count += 2;
    *out = declare(g, form, scale);
    EMIT(g, "v%u = %s(p[%u]); n%u = p[%u];\n", out->id, form == FORM_DOUBLE ? "TO_DOUBLE" : "(i64)",
         constant.param, out->id, constant.param + 1);
    return true;
}

// --- arithmetic ---------------------------------------------------------------------------------

/* Starts the block that computes a strict operation; the caller closes it. */
static Value begin_strict(Generator *g, Value a, Value b, WordForm form, int scale)
{
    Value value = declare(g, form, scale);

    EMIT(g, "if (!n%u && !n%u) { n%u = false;\n", a.id, b.id, value.id);
    return value;
}

bool generate_rescale(Generator *g, Value *value, int scale)
{
    Value from = *value;

    if (scale == from.scale)
        return true;
    if (scale < from.scale || scale - from.scale > SCALE_STEP_MAX)
        return false;
    long long factor = (long long)int128_pow10[scale - from.scale];
    *value = begin_strict(g, from, from, FORM_INT, scale);
    EMIT(g, "CHECK(v%u >= -%lldL && v%u <= %lldL); v%u = v%u * %lldL; }\n", from.id,
         LLONG_MAX / factor, from.id, LLONG_MAX / factor, value->id, from.id, factor);
    return true;
}

static bool align_scales(Generator *g, Value *a, Value *b)
{
    int scale = MAX(a->scale, b->scale);

    return generate_rescale(g, a, scale) && generate_rescale(g, b, scale);
}

/* Gives an exact value the scale of its type, and checks that type's range. */
static bool conform(Generator *g, SqlType type, Value *value)
{
    long long high = type.oid == OID_INT2 ? INT16_MAX : type.oid == OID_INT4 ? INT32_MAX : 0;

    if (type.oid == OID_NUMERIC && type.typmod >= 0) {
        if (!type_is_scaled(type) || !generate_rescale(g, value, type_numeric_scale(type)))
            return false;
        if (type_numeric_precision(type) <= SCALE_STEP_MAX)
            high = (long long)int128_pow10[type_numeric_precision(type)] - 1;
    }
    if (high)
        EMIT(g, "CHECK(n%u || (v%u >= -%lldL && v%u <= %lldL));\n", value->id, value->id,
             high + is_integer(type), value->id, high);
    return value->scale <= NUMERIC_PRECISION_MAX;
}

static bool exact_arithmetic(Generator *g, SqlType type, char op, Value a, Value b, Value *out)
{
    bool divides = op == '/' || op == '%';

    if ((divides && !is_integer(type)) || (op != '*' && !align_scales(g, &a, &b)))
        return false;
    *out = begin_strict(g, a, b, FORM_INT, op == '*' ? a.scale + b.scale : a.scale);
    if (divides)
        EMIT(g, "CHECK(v%u != 0 && (v%u != -1 || order_int(v%u) != 0)); v%u = v%u %c v%u; }\n",
             b.id, b.id, a.id, out->id, a.id, op, b.id);
    else
        EMIT(g, "v%u = (i64)((u64)v%u %c (u64)v%u); CHECK(!%s_overflows(v%u, v%u, v%u)); }\n",
             out->id, a.id, op, b.id,
             op == '+'   ? "add"
             : op == '-' ? "sub"
                         : "mul",
             a.id, b.id, out->id);
    return conform(g, type, out);
}

/* The CPU raises errors for overflow, underflow and division by zero. */
static bool float_arithmetic(Generator *g, char op, Value a, Value b, Value *out)
{
    *out = begin_strict(g, a, b, FORM_DOUBLE, 0);
    EMIT(g, "v%u = v%u %c v%u; CHECK(isfinite(v%u));", out->id, a.id, op, b.id, out->id);
    if (op == '*' || op == '/')
        EMIT(g, " CHECK(v%u != 0 || v%u == 0 || v%u == 0);", out->id, a.id, b.id);
    EMIT(g, " }\n");
    return op != '%';
}

static bool are_comparable(SqlType a, SqlType b)
{
    return a.oid == b.oid || (is_exact(a) && is_exact(b)) || (is_float(a) && is_float(b));
}

static bool compare(Generator *g, const char *op, Value a, Value b, Value *out)
{
    if (!align_scales(g, &a, &b))
        return false;
    *out = begin_strict(g, a, b, FORM_INT, 0);
    EMIT(g, "v%u = v%u %s v%u; }\n", out->id, a.id, op, b.id);
    return true;
}

static bool generate_operator(Generator *g, const Expr *expr, Value *out)
{
    static const char *const comparisons[] = {
        [COMPARE_EQ] = "==", [COMPARE_NE] = "!=", [COMPARE_LT] = "<",
        [COMPARE_LE] = "<=", [COMPARE_GT] = ">",  [COMPARE_GE] = ">="};
    static const char arithmetic[OPERATOR_KINDS] = {[OPERATOR_ADD] = '+',
                                                    [OPERATOR_SUBTRACT] = '-',
                                                    [OPERATOR_MULTIPLY] = '*',
                                                    [OPERATOR_DIVIDE] = '/',
                                                    [OPERATOR_MODULO] = '%'};
    const FuncInfo *info = expr->func.info;
    Value a, b;

    if (!expr->func.op || expr->func.op->func != info || info->is_routine || info->extension ||
        expr->args_count != 2)
        return false;
    OperatorMeaning means = expr->func.op->means;
    SqlType left = expr->args[0]->type, right = expr->args[1]->type;
    if (!are_comparable(left, right) || !generate_number(g, expr->args[0], &a) ||
        !generate_number(g, expr->args[1], &b))
        return false;
    if (means.compare != COMPARE_NONE)
        return compare(g, comparisons[means.compare], a, b, out);
    char sign = arithmetic[means.kind];
    if (sign == 0)
        return false;
    if (is_exact(left) && is_exact(expr->type))
        return exact_arithmetic(g, expr->type, sign, a, b, out);
    return is_float(left) && expr->type.oid == OID_FLOAT8 && float_arithmetic(g, sign, a, b, out);
}

static bool generate_cast(Generator *g, const Expr *expr, Value *out)
{
    SqlType from = expr->args[0]->type, to = expr->type;
    Value value;

    if (!generate_number(g, expr->args[0], &value))
        return false;
    *out = value;
    if (is_exact(to))
        return (is_integer(from) || from.oid == to.oid) && conform(g, to, out);
    if (to.oid != OID_FLOAT8 || !(is_integer(from) || is_float(from)))
        return false;
    *out = begin_strict(g, value, value, FORM_DOUBLE, 0);
    EMIT(g, "v%u = (double)v%u; }\n", out->id, value.id);
    return true;
}

// --- logic --------------------------------------------------------------------------------------

/* AND, OR and IN: an operand that decides the result stops the evaluation. */
static bool generate_junction(Generator *g, const Expr *expr, Value *out)
{
    bool is_in = expr->kind == EXPR_IN, decides = expr->kind != EXPR_AND;
    Value left = {0}, part;

    if (is_in && (expr->args_count > IN_ITEMS_MAX || !generate_number(g, expr->args[0], &left)))
        return false;
    *out = declare(g, FORM_INT, 0);
    EMIT(g, "v%u = %d; n%u = false; do {\n", out->id, !decides, out->id);
    for (uint32_t i = is_in; i < expr->args_count; i++) {
        if (!generate_number(g, expr->args[i], &part) ||
            (is_in && !(are_comparable(expr->args[0]->type, expr->args[i]->type) &&
                        compare(g, "==", left, part, &part))))
            return false;
        EMIT(g, "if (!n%u && v%u == %d) { v%u = %d; n%u = false; break; } n%u |= n%u;\n", part.id,
             part.id, decides, out->id, decides, out->id, out->id, part.id);
    }
    EMIT(g, "} while (0);\n");
    if (is_in && expr->test.negated)
        EMIT(g, "v%u = !v%u;\n", out->id, out->id);
    return true;
}

/* CASE and COALESCE. A plain numeric shows its branch's scale, so all branches must have one. */
static bool generate_choice(Generator *g, const Expr *expr, Value *out)
{
    WordForm form;
    int scale;
    bool is_fixed = number_form(expr->type, &form, &scale), has_scale = is_fixed;
    Value when, then;

    if (!is_fixed && expr->type.oid != OID_NUMERIC)
        return false;
    *out = declare(g, form, scale);
    EMIT(g, "do {\n");
    for (uint32_t i = 0; i < expr->args_count; i++) {
        bool has_test = expr->kind == EXPR_CASE && i + 1 < expr->args_count;
        if (has_test && !generate_number(g, expr->args[i++], &when))
            return false;
        if (has_test)
            EMIT(g, "if (!n%u && v%u) ", when.id, when.id);
        EMIT(g, "{\n");
        Expr *branch = expr->args[i];
        if (branch->kind != EXPR_CONST || !branch->constant.is_null) {
            if (!generate_number(g, branch, &then) || then.form != form ||
                (is_fixed && !generate_rescale(g, &then, scale)) ||
                (has_scale && then.scale != out->scale))
                return false;
            has_scale = true;
            out->scale = then.scale;
            EMIT(g, "v%u = v%u; n%u = n%u;\n", out->id, then.id, out->id, then.id);
        }
        EMIT(g, "if (%d || !n%u) break; }\n", expr->kind == EXPR_CASE, out->id);
    }
    EMIT(g, "} while (0);\n");
    return true;
}

static bool generate_test(Generator *g, const Expr *expr, Value *out)
{
    Value value;

    if (!generate_number(g, expr->args[0], &value))
        return false;
    *out = declare(g, FORM_INT, 0);
    if (expr->kind == EXPR_NOT)
        EMIT(g, "v%u = !v%u; n%u = n%u;\n", out->id, value.id, out->id, value.id);
    else if (expr->kind == EXPR_IS_NULL || expr->test.test == IS_UNKNOWN)
        EMIT(g, "v%u = n%u != %d; n%u = false;\n", out->id, value.id, expr->test.negated, out->id);
    else
        EMIT(g, "v%u = (!n%u && v%u == %d) != %d; n%u = false;\n", out->id, value.id, value.id,
             expr->test.test == IS_TRUE, expr->test.negated, out->id);
    return true;
}

static bool generate_operation(Generator *g, const Expr *expr, Value *out)
{
    switch (expr->kind) {
    case EXPR_FUNC: return generate_operator(g, expr, out);
    case EXPR_CAST: return generate_cast(g, expr, out);
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_IN: return generate_junction(g, expr, out);
    case EXPR_CASE:
    case EXPR_COALESCE: return generate_choice(g, expr, out);
    case EXPR_NOT:
    case EXPR_IS_NULL:
    case EXPR_IS_BOOL: return generate_test(g, expr, out);
    default: return false;
    }
}

bool generate_number(Generator *g, Expr *expr, Value *out)
{
    Fused *fused = g->fused, before = *fused;
    size_t length = g->code->len;
    WordForm form;
    int scale;

    if (survey(g, expr).inputs == 0)
        return generate_constant(g, expr, out);
    if (generate_operation(g, expr, out))
        return true;
    g->code->len = length;
    fused->columns.count = before.columns.count;
    fused->constants.count = before.constants.count;
    fused->params_count = before.params_count;
    return number_form(expr->type, &form, &scale) && generate_column(g, expr, form, 0, out);
}

bool generate_filter(Generator *g, Expr *expr)
{
    Value value;

    if (expr == NULL || !generate_number(g, expr, &value))
        return false;
    EMIT(g, "if (n%u || !v%u) continue;\n", value.id, value.id);
    return true;
}
