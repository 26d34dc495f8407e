// SPDX-License-Identifier: Apache-2.0
//
// Only the plain cases are applied in place. Small values, NULLs, arrays that grow at the front and
// everything that raises an error go to the functions' own kernels. See cell_change.h.
#include "exec/eval/cell_change.h"

#include "func/elements.h"
#include "types/array_editor.h"
#include "types/cast.h"

/* Copying a smaller value costs less than setting up its change. */
#define IN_PLACE_BYTES_MIN 256
#define STRING_BYTES_MAX   ((size_t)1 << 29)
#define OPERANDS_MAX       32
/* The most NULLs that an assignment beyond the end adds in place. */
#define GAP_MAX            65536

typedef enum StepKind {
    STEP_NONE,
    STEP_SET_ELEMENT,
    STEP_APPEND_ELEMENT,
    STEP_APPEND_ARRAY,
    STEP_APPEND_BYTES,
    STEP_APPEND_TEXT_FORM,
} StepKind;

struct CellChange {
    StepKind kinds[OPERANDS_MAX]; /* by operand */
    uint32_t operands_count;
    SqlType type;    /* of the parameter */
    Scalar *general; /* over the old value and the operands as parameters */
};

static StepKind step_kind(const Expr *expr)
{
    static const struct {
        Oid func;
        StepKind kind;
    } steps[] = {
        {14003, STEP_SET_ELEMENT},     /* dbaspot_array_set_element */
        {378, STEP_APPEND_ELEMENT},    /* array_append */
        {383, STEP_APPEND_ARRAY},      /* array_cat */
        {1258, STEP_APPEND_BYTES},     /* textcat */
        {2011, STEP_APPEND_BYTES},     /* byteacat */
        {2003, STEP_APPEND_TEXT_FORM}, /* textanycat */
    };

    for (size_t i = 0; expr->kind == EXPR_FUNC && i < ARRAY_COUNT(steps); i++) {
        if (expr->func.info->oid == steps[i].func)
            return steps[i].kind;
    }
    return STEP_NONE;
}

static Expr *parameter(Scope *scope, uint32_t at, SqlType type)
{
    Expr *expr = expr_new(scope, EXPR_PARAM, type, 0);

    expr->param.at = at;
    return expr;
}

/* A copy of the chain of calls over parameters; NULL if it does not begin at `param`. */
static Expr *split(Scope *scope, CellChange *change, const Expr *expr, uint32_t param,
                   ExprList *operands)
{
    const Expr *plain = expr_without_text_cast((Expr *)expr);
    StepKind kind = step_kind(expr);

    if (plain->kind == EXPR_PARAM && plain->param.at == param) {
        change->type = plain->type;
        return parameter(scope, 0, plain->type);
    }
    if (kind == STEP_NONE)
        return NULL;
    Expr *first = split(scope, change, expr->args[0], param, operands);
    if (first == NULL || operands->count + expr->args_count > OPERANDS_MAX ||
        (operands->count && (kind == STEP_SET_ELEMENT || change->kinds[0] == STEP_SET_ELEMENT)))
        return NULL;
    Expr *copy = scope_new(scope, Expr);
    *copy = *expr;
    copy->args = scope_new_array(scope, Expr *, expr->args_count);
    copy->args[0] = first;
    for (uint32_t i = 1; i < expr->args_count; i++) {
        change->kinds[operands->count] = kind;
        array_push(scope, operands, expr->args[i]);
        copy->args[i] = parameter(scope, operands->count, expr->args[i]->type);
    }
    return copy;
}

CellChange *cell_change_new(Scope *scope, const Expr *expr, uint32_t param, ExprList *operands)
{
    if (step_kind(expr) == STEP_NONE)
        return NULL;
    CellChange *change = scope_new(scope, CellChange);
    *operands = (ExprList){0};
    const Expr *general = split(scope, change, expr, param, operands);
    if (general == NULL)
        return NULL;
    change->operands_count = operands->count;
    change->general = scalar_compile(scope, general);
    return change;
}

// --- strings ---

static Status append_bytes(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                           CellTarget *target)
{
    Status st = OK;
    ScalarCell *cell = target->cell;
    StrView *string = &cell->value.string;
    Datum parts[OPERANDS_MAX];
    size_t length = string->len;
    void *buffer;

    if (change->type.typmod >= 0 || string->ptr != cell->buffer)
        return OK;
    for (uint32_t i = 0; i < change->operands_count; i++) {
        parts[i] = operands[i];
        if (parts[i].is_null)
            return OK;
        if (change->kinds[i] == STEP_APPEND_TEXT_FORM)
            TRY(cast_datum(env->ctx, env->scope, &operands[i], sql_type(OID_TEXT), true, env->io,
                           &parts[i]));
        length += parts[i].string.len;
    }
    if (length > STRING_BYTES_MAX)
        return OK;
    if (length > cell->capacity) {
        size_t capacity = MAX(length, 2 * cell->capacity);
        TRY(scope_alloc_data(env->ctx, target->scope, capacity, &buffer));
        string->ptr = cell->buffer = memcpy(buffer, string->ptr, string->len);
        cell->capacity = capacity;
    }
    for (uint32_t i = 0; i < change->operands_count; i++) {
        memcpy(cell->buffer + string->len, datum_str(&parts[i]).ptr, parts[i].string.len);
        string->len += parts[i].string.len;
    }
    target->is_changed = true;
done:
    return st;
}

// --- arrays ---

/* The value as an element of the variable, whose type may limit its length or scale. */
static Status as_element(const ScalarEnv *env, const CellChange *change, Datum value, Datum *out)
{
    Status st = OK;

    *out = value;
    if (change->type.typmod >= 0 && !value.is_null) {
        SqlType type = {type_info(change->type.oid)->element, change->type.typmod};

        TRY(cast_datum(env->ctx, env->scope, &value, type, false, env->io, out));
    }
    *out = element_from_datum(*out);
done:
    return st;
}

static bool may_grow(const ArrayShape *shape, int64_t more)
{
    return shape->dimensions == 1 &&
           (int64_t)shape->lower[0] + shape->lengths[0] + more < INT32_MAX;
}

static Status set_element(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                          CellTarget *target)
{
    Status st = OK;
    ArrayEditor *editor = target->cell->editor;
    const ArrayShape *shape = array_editor_shape(editor);
    int64_t at = 0;
    Datum element;

    if ((uint32_t)shape->dimensions != change->operands_count - 1)
        return OK;
    for (int d = 0; d < shape->dimensions; d++) {
        int64_t place = (int64_t)operands[d + 1].int32 - shape->lower[d];
        if (operands[d + 1].is_null || place < 0 ||
            (place >= shape->lengths[d] && shape->dimensions > 1))
            return OK;
        at = at * shape->lengths[d] + place;
    }
    int64_t gap = at - array_editor_count(editor);
    if (gap >= 0 && (gap > GAP_MAX || !may_grow(shape, gap + 1)))
        return OK;
    TRY(as_element(env, change, operands[0], &element));
    TRY(gap < 0 ? array_editor_set(env->ctx, editor, (uint32_t)at, &element)
                : array_editor_append(env->ctx, editor, (uint32_t)gap, &element, 1));
    target->is_changed = true;
done:
    return st;
}

static Status append_element(const ScalarEnv *env, const CellChange *change, Datum value,
                             CellTarget *target)
{
    Status st = OK;
    Datum element;

    if (!may_grow(array_editor_shape(target->cell->editor), 1))
        return OK;
    TRY(as_element(env, change, value, &element));
    TRY(array_editor_append(env->ctx, target->cell->editor, 0, &element, 1));
    target->is_changed = true;
done:
    return st;
}

static Status append_elements(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                              CellTarget *target)
{
    Status st = OK;
    ArrayView views[OPERANDS_MAX];
    uint32_t count = 0;
    void *memory;

    for (uint32_t i = 0; i < change->operands_count; i++) {
        views[i] = (ArrayView){.count = change->kinds[i] == STEP_APPEND_ELEMENT};
        if (change->kinds[i] == STEP_APPEND_ARRAY && !operands[i].is_null)
            array_view(datum_str(&operands[i]), &views[i]);
        count += views[i].count;
        if (views[i].dimensions > 1 || count > ARRAY_ELEMENTS_MAX)
            return OK;
    }
    if (!may_grow(array_editor_shape(target->cell->editor), count))
        return OK;
    TRY(scope_alloc_data(env->ctx, env->scope, (count + 1) * sizeof(Datum), &memory));
    Datum *elements = memory, *next = elements;
    for (uint32_t i = 0; i < change->operands_count; i++) {
        for (uint32_t k = 0; k < views[i].count; k++)
            TRY(as_element(env, change, views[i].dimensions ? array_get(&views[i], k) : operands[i],
                           next++));
    }
    TRY(array_editor_append(env->ctx, target->cell->editor, 0, elements, count));
    target->is_changed = true;
done:
    return st;
}

static Status try_in_place(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                           CellTarget *target)
{
    Status st = OK;
    ScalarCell *cell = target->cell;

    if (cell->value.is_null || cell->value.string.len < IN_PLACE_BYTES_MIN)
        return OK;
    if (change->kinds[0] >= STEP_APPEND_BYTES)
        return append_bytes(env, change, operands, target);
    if (cell->editor == NULL)
        TRY(array_editor_open(env->ctx, target->scope, datum_str(&cell->value), &cell->editor));
    if (change->kinds[0] == STEP_SET_ELEMENT)
        TRY(set_element(env, change, operands, target));
    else if (change->kinds[0] == STEP_APPEND_ELEMENT && change->operands_count == 1)
        TRY(append_element(env, change, operands[0], target));
    else
        TRY(append_elements(env, change, operands, target));
done:
    return st;
}

Status cell_change_apply(const ScalarEnv *env, const CellChange *change, const Datum *operands,
                         CellTarget *target, Datum *out)
{
    Status st = OK;
    const Datum *params[OPERANDS_MAX + 1];
    ScalarEnv general = *env;

    target->is_changed = false;
    TRY(try_in_place(env, change, operands, target));
    if (target->is_changed)
        return OK;
    TRY(scalar_cell_refresh(env->ctx, target->cell));
    params[0] = &target->cell->value;
    for (uint32_t i = 0; i < change->operands_count; i++)
        params[i + 1] = &operands[i];
    general.params = params;
    general.params_count = change->operands_count + 1;
    general.editors = NULL;
    TRY(scalar_run(&general, change->general, out));
done:
    return st;
}
