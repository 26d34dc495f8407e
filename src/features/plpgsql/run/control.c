// SPDX-License-Identifier: Apache-2.0
//
// Runs statement lists and control structures. EXIT, CONTINUE and RETURN set PlRun.flow, which ends
// every list up to their destination.
#include "exec/share/cpu_share.h"
#include "features/plpgsql/run/run.h"
#include "types/array.h"

static Status (*const runners[])(PlRun *, const PlStatement *) = {
#define PL_STATEMENT(kind, run) [kind] = (run),
#include "features/plpgsql/statements.def"
#undef PL_STATEMENT
};

Status pl_run_statements(PlRun *r, const PlStatements *list)
{
    Status st = OK;
    const PlStatement *outer = r->current;

    for (uint32_t i = 0; i < list->count && r->flow == FLOW_NEXT; i++) {
        r->current = list->data[i];
        scope_reset(r->scratch); /* PL-1 */
        TRY(runners[r->current->kind](r, r->current));
    }
    r->current = outer;
done:
    return st;
}

static Status initialize(PlRun *r, uint32_t slot)
{
    Status st = OK;
    const PlVariable *variable = r->initializing = r->program->variables.data[slot];

    TRY(pl_reset(r, slot));
    if (variable->initial) {
        TRY(pl_assign_expr(r, &(PlTarget){.slot = slot}, variable->initial));
    } else if (variable->cursor_query || r->slots[slot].type.domain) {
        Datum value = variable->cursor_query ? datum_string(OID_REFCURSOR, variable->name)
                                             : r->slots[slot].cell.value;
        TRY(pl_assign(r, (PlTarget){.slot = slot}, &value));
    }
    r->initializing = NULL;
done:
    return st;
}

Status pl_run_block(PlRun *r, const PlStatement *s)
{
    Status st = OK;

    for (uint32_t slot = s->declared.first; slot < s->declared.end; slot++)
        TRY(initialize(r, slot));
    TRY(s->branches.count ? pl_run_guarded(r, s) : pl_run_statements(r, &s->body));
    if (r->flow == FLOW_EXIT && r->destination == s)
        r->flow = FLOW_NEXT;
done:
    return st;
}

Status pl_run_branches(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Datum operand;

    if (s->expr) {
        TRY(pl_eval(r, s->expr, &operand));
        pl_define(r, s->slot, (DeclaredType){.base = operand.type}, NULL);
        TRY(scalar_cell_set(r->ctx, r->invocation->scope, &r->slots[s->slot].cell, &operand));
    }
    for (uint32_t i = 0; i < s->branches.count; i++) {
        const PlBranch *branch = &s->branches.data[i];
        bool taken = true;
        if (branch->condition)
            TRY(pl_eval_condition(r, branch->condition, &taken));
        if (taken)
            return pl_run_statements(r, &branch->body);
    }
    if (s->kind == PL_CASE) {
        st = error_raise(r->ctx, E_CASE_NOT_FOUND, "case not found");
        error_hint(r->ctx, "CASE statement is missing ELSE part.");
    }
done:
    return st;
}

Status pl_run_jump(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    bool taken = true;

    if (s->expr)
        TRY(pl_eval_condition(r, s->expr, &taken));
    if (taken) {
        r->flow = s->kind == PL_EXIT ? FLOW_EXIT : FLOW_CONTINUE;
        r->destination = s->destination;
    }
done:
    return st;
}

Status pl_iterate(PlRun *r, const PlStatement *loop, bool *more)
{
    Status st = OK;

    TRY(ctx_check_cancel(r->ctx));
    if (UNLIKELY(r->is_metered))
        TRY(cpu_share_wait(r->ctx));
    if (loop->body.count == 0)
        scope_reset(r->scratch);
    TRY(pl_run_statements(r, &loop->body));
    bool arrived = r->flow != FLOW_RETURN && r->destination == loop;
    *more = r->flow == FLOW_NEXT || (r->flow == FLOW_CONTINUE && arrived);
    if (arrived)
        r->flow = FLOW_NEXT;
done:
    return st;
}

Status pl_run_loop(PlRun *r, const PlStatement *s)
{
    Status st = OK;

    for (bool more = true; more;) {
        if (s->expr)
            TRY(pl_eval_condition(r, s->expr, &more));
        if (more)
            TRY(pl_iterate(r, s, &more));
    }
done:
    return st;
}

Status pl_run_for_range(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    static const char *const names[] = {"lower bound", "upper bound", "BY value"};
    int64_t bounds[] = {0, 0, 1}, sign = s->reverse ? -1 : 1;
    bool more = true;
    Datum value;

    for (uint32_t i = 0; i < MIN(s->args.count, ARRAY_COUNT(bounds)); i++) {
        TRY(pl_eval_as(r, s->args.data[i], OID_INT4, &value));
        if (value.is_null)
            FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "%s of FOR loop cannot be null", names[i]);
        bounds[i] = value.int32;
    }
    if (bounds[2] <= 0)
        FAIL(r->ctx, E_INVALID_PARAMETER_VALUE, "BY value of FOR loop must be greater than zero");
    TRY(pl_reset(r, s->slot));
    for (int64_t i = bounds[0]; more && i * sign <= bounds[1] * sign; i += bounds[2] * sign) {
        Datum *counter = &r->slots[s->slot].cell.value;
        counter->is_null = false;
        counter->int32 = (int32_t)i;
        TRY(pl_iterate(r, s, &more));
    }
    pl_set_found(r, bounds[0] * sign <= bounds[1] * sign);
done:
    return st;
}

/* The element or slice at *at, which advances. */
static Status next_item(PlRun *r, const ArrayView *array, uint32_t slice, uint32_t *at, Datum *out)
{
    ArrayShape shape = {.dimensions = (int32_t)slice};
    uint32_t count = 1;

    if (slice == 0) {
        *out = array_get(array, (*at)++);
        return OK;
    }
    for (uint32_t i = 0, from = (uint32_t)array->dimensions - slice; i < slice; i++) {
        shape.lengths[i] = array->lengths[from + i];
        shape.lower[i] = array->lower[from + i];
        count *= (uint32_t)shape.lengths[i];
    }
    Datum *elements = scope_new_array(r->scratch, Datum, count);
    for (uint32_t i = 0; i < count; i++)
        elements[i] = array_get(array, (*at)++);
    *out = (Datum){.type = sql_type(type_info(array->element.oid)->array)};
    return array_make(r->ctx, r->scratch, array->element, &shape, elements, &out->string);
}

static Status assign_item(PlRun *r, const PlTargets *targets, Datum *item)
{
    RowShape shape = {0};

    if (targets->count == 1)
        return pl_assign(r, targets->data[0], item);
    if (!type_is_row(item->type.oid))
        return error_raise(r->ctx, E_DATATYPE_MISMATCH,
                           "cannot assign non-composite value to a row variable");
    const Datum *fields =
        item->is_null ? NULL
                      : row_shape_unpack(nested_catalog(r->session), r->scratch, item, &shape);
    return pl_assign_row(r, targets, &shape, fields);
}

Status pl_run_foreach(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Scope *scope = scope_open(r->invocation->scope, "foreach");
    PlTarget first = s->targets.data[0];
    bool more = true;
    ArrayView array;
    Datum value, item;

    TRY(pl_eval(r, s->expr, &value));
    if (value.is_null)
        FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "FOREACH expression must not be null");
    if (!type_info(value.type.oid)->element)
        FAIL(r->ctx, E_DATATYPE_MISMATCH, "FOREACH expression must yield an array, not type %s",
             nested_type_name(r->session, scope, value.type));
    value = datum_copy(scope, &value);
    array_view(datum_str(&value), &array);
    if (s->slice > (uint32_t)array.dimensions)
        FAIL(r->ctx, E_ARRAY_SUBSCRIPT, "slice dimension (%u) is out of the valid range 0..%d",
             s->slice, array.dimensions);
    if (first.field.len == 0 && s->targets.count == 1 &&
        !s->slice != !type_info(r->slots[first.slot].type.base.oid)->element)
        FAIL(r->ctx, E_DATATYPE_MISMATCH,
             s->slice ? "FOREACH ... SLICE loop variable must be of an array type"
                      : "FOREACH loop variable must not be of an array type");
    for (uint32_t at = 0; more && at < array.count;) {
        TRY(next_item(r, &array, s->slice, &at, &item));
        TRY(assign_item(r, &s->targets, &item));
        TRY(pl_iterate(r, s, &more));
    }
    pl_set_found(r, array.count > 0);
done:
    scope_close(scope);
    return st;
}
