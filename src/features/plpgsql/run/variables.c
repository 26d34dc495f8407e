// SPDX-License-Identifier: Apache-2.0
//
// Stores variables and serves them to embedded SQL. A row variable is kept as separate fields, so
// reading or assigning one does not touch the others.
#include "base/scratch.h"
#include "exec/eval/cell_change.h"
#include "features/plpgsql/run/extra_checks.h"
#include "features/plpgsql/run/run.h"
#include "sql/plan/ctid.h"

static SqlType current_type(const PlSlot *slot)
{
    if (ctid_text_type(slot->type.base.oid)) /* see holds_as_text */
        return slot->cell.value.type;
    return slot->shape ? sql_type(slot->shape->type) : slot->type.base;
}

static VariableMatch find(Variables *self, const Str *path, uint32_t count)
{
    const PlRun *r = (const PlRun *)self;
    uint32_t used = 0;
    const PlName *name = pl_find_name(r->names, path, count, &used);

    if (name == NULL)
        return (VariableMatch){0};
    const PlSlot *slot = &r->slots[name->slot];
    return (VariableMatch){used,        name->slot,        current_type(slot),
                           slot->shape, slot->type.domain, slot->type.collation};
}

/* NULL for a whole row, and for a field that no longer exists. */
static ScalarCell *cell_of(Variables *self, const VariableRef *ref)
{
    PlSlot *slot = &((PlRun *)self)->slots[ref->slot];
    const RowShape *shape = slot->shape;

    if (shape == NULL)
        return ref->field.len ? NULL : &slot->cell;
    return ref->field.len && ref->field_at < shape->count &&
                   str_equal(shape->columns[ref->field_at].name, ref->field)
               ? &slot->fields[ref->field_at]
               : NULL;
}

static bool has_shape(const PlSlot *slot, const RowShape *shape)
{
    return slot->shape && shape ? row_shape_equal(slot->shape, shape) : slot->shape == shape;
}

static Status fetch(Variables *self, Scope *scope, const VariableRef *ref, const Datum **out)
{
    PlRun *r = (PlRun *)self;
    ScalarCell *cell = cell_of(self, ref);

    *out = NULL;
    if (ref->needs_shape && !has_shape(&r->slots[ref->slot], ref->shape))
        return OK;
    if (cell || ref->field.len) {
        *out = cell ? &cell->value : NULL;
        return cell && cell->editor ? scalar_cell_refresh(r->ctx, cell) : OK;
    }
    Datum *row = scope_new(scope, Datum);
    *out = row;
    return pl_read(r, scope, ref->slot, row);
}

Variables pl_variables(const PlProgram *program)
{
    return (Variables){.find = find,
                       .fetch = fetch,
                       .conflict = program->conflict,
                       .stride = sizeof(PlSlot),
                       .is_lenient = program->is_lenient};
}

Status pl_read_fields(PlRun *r, Scope *scope, const PlSlot *slot, Datum **out)
{
    Status st = OK;

    *out = scope_new_scratch(scope, Datum, slot->shape->count + 1);
    for (uint32_t i = 0; i < slot->shape->count; i++) {
        if (slot->fields[i].editor)
            TRY(scalar_cell_refresh(r->ctx, &slot->fields[i]));
        (*out)[i] = slot->fields[i].value;
    }
done:
    return st;
}

Status pl_read(PlRun *r, Scope *scope, uint32_t slot, Datum *out)
{
    Status st = OK;
    PlSlot *from = &r->slots[slot];
    Datum *fields;

    TRY(scalar_cell_refresh(r->ctx, &from->cell));
    *out = from->shape ? datum_null(current_type(from)) : from->cell.value;
    if (from->shape == NULL || from->cell.value.is_null)
        return OK;
    TRY(pl_read_fields(r, scope, from, &fields));
    TRY(row_shape_pack(r->ctx, scope, from->shape, fields, out));
done:
    return st;
}

static Scope *scope_of(const PlRun *r, const PlSlot *slot)
{
    return slot->scope ? slot->scope : r->invocation->scope;
}

static void clear(PlSlot *slot)
{
    scalar_cell_drop_editor(&slot->cell);
    slot->cell.value = datum_null(slot->type.base);
    for (uint32_t i = 0; slot->shape && i < slot->shape->count; i++) {
        if (slot->fields[i].editor)
            scalar_cell_drop_editor(&slot->fields[i]);
        slot->fields[i].value = datum_null(slot->shape->columns[i].type);
    }
}

void pl_define(PlRun *r, uint32_t slot, DeclaredType type, const RowShape *shape)
{
    PlSlot *to = &r->slots[slot];

    if (shape && shape != to->shape)
        to->fields = scope_new_array(scope_of(r, to), ScalarCell, shape->count + 1);
    to->type = type;
    to->shape = shape;
    clear(to);
}

void pl_define_row(PlRun *r, uint32_t slot, DeclaredType type, const RowShape *shape,
                   const Datum *row)
{
    PlSlot *to = &r->slots[slot];

    pl_define(r, slot, type, NULL);
    to->shape = shape;
    to->fields = scope_new_scratch(scope_of(r, to), ScalarCell, shape->count + 1);
    to->cell.value.is_null = false;
    for (uint32_t i = 0; i < shape->count; i++)
        to->fields[i] = (ScalarCell){.value = row[i]};
}

Status pl_resolve_type(Session *session, PlProgram *program, PlVariable *variable)
{
    Status st = OK;

    if (variable->type_name == NULL)
        return OK;
    TRY(nested_bind_type(session, program->scope, variable->type_name, &variable->type));
    const TypeInfo *info = type_info(variable->type.base.oid);
    if (info->category == 'P' && info->oid != OID_RECORD)
        FAIL(session_ctx(session), E_FEATURE_NOT_SUPPORTED, "variable \"%s\" has pseudo-type %s",
             variable->name.ptr, info->sql_name);
    const RowShape *shape =
        row_shape_of_type(nested_catalog(session), program->scope, variable->type.base.oid);
    variable->shape = shape ? row_shape_copy(program->scope, shape) : NULL;
    variable->type_name = NULL;
done:
    return st;
}

static Status reset_type(PlRun *r, uint32_t slot)
{
    Status st = OK;
    PlVariable *variable = r->program->variables.data[slot];
    const PlSlot *like = variable->like.slot == PL_NO_SLOT ? NULL : &r->slots[variable->like.slot];

    if (like && variable->like.field.len == 0) {
        pl_define(r, slot, like->type, like->type.base.oid == OID_RECORD ? NULL : like->shape);
        return OK;
    }
    uint32_t at = like && like->shape ? row_shape_find(like->shape, variable->like.field) : 0;
    if (like && like->shape && at < like->shape->count &&
        !type_is_row(like->shape->columns[at].type.oid)) {
        pl_define(r, slot, column_declared_type(&like->shape->columns[at]), NULL);
        return OK;
    }
    TRY(pl_resolve_type(r->session, r->program, variable));
    pl_define(r, slot, variable->type, variable->shape);
done:
    return st;
}

Status pl_reset(PlRun *r, uint32_t slot)
{
    Status st = OK;
    const AstName *collation = &r->program->variables.data[slot]->collation;
    DeclaredType *type = &r->slots[slot].type;

    TRY(reset_type(r, slot));
    if (collation->name.ptr)
        TRY(nested_bind_collation(r->session, r->scratch, collation, type));
done:
    return st;
}

static inline Status store(PlRun *r, Scope *scope, DeclaredType type, Datum *value,
                           ScalarCell *cell)
{
    Status st = OK;

    if (type.domain || !type_equal(value->type, type.base))
        TRY(nested_cast(r->session, r->scratch, type, value));
    TRY(scalar_cell_set(r->ctx, scope, cell, value));
done:
    return st;
}

static Status store_field(PlRun *r, PlSlot *slot, uint32_t at, Datum value)
{
    const Column *column = &slot->shape->columns[at];

    slot->cell.value.is_null = false;
    return store(r, scope_of(r, slot), column_declared_type(column), &value, &slot->fields[at]);
}

static Datum field_or_null(const RowShape *shape, const Datum *fields, uint32_t at)
{
    return fields && at < shape->count ? fields[at] : datum_null(sql_type(OID_TEXT));
}

static Status store_row(PlRun *r, uint32_t at, const RowShape *shape, const Datum *fields)
{
    Status st = OK;
    PlSlot *slot = &r->slots[at];

    if (slot->type.base.oid == OID_RECORD &&
        !(slot->shape && row_shape_equal(slot->shape, shape))) {
        scope_close(slot->scope);
        slot->scope = scope_open(r->invocation->scope, "record");
        slot->shape = NULL;
        pl_define(r, at, slot->type, row_shape_copy(slot->scope, shape));
    }
    if (fields == NULL)
        clear(slot);
    slot->cell.value.is_null = false;
    for (uint32_t i = 0; fields && i < slot->shape->count; i++)
        TRY(store_field(r, slot, i, field_or_null(shape, fields, i)));
done:
    return st;
}

/* For a variable whose type is a domain over a composite type. */
static Status check_domain(PlRun *r, uint32_t slot)
{
    Status st = OK;
    Datum row;

    if (r->slots[slot].type.domain == 0)
        return OK;
    TRY(pl_read(r, r->scratch, slot, &row));
    TRY(nested_cast(r->session, r->scratch, r->slots[slot].type, &row));
done:
    return st;
}

static Status assign_field(PlRun *r, PlTarget target, const Datum *value)
{
    Status st = OK;
    PlSlot *slot = &r->slots[target.slot];
    const char *name = r->program->variables.data[target.slot]->name.ptr;

    if (!type_is_row(slot->type.base.oid))
        FAIL(r->ctx, E_SYNTAX, "\"%s.%s\" is not a known variable", name, target.field.ptr);
    if (slot->shape == NULL)
        FAIL(r->ctx, E_NOT_IN_PREREQUISITE_STATE, "record \"%s\" is not assigned yet", name);
    uint32_t at = row_shape_find(slot->shape, target.field);
    if (at == slot->shape->count)
        FAIL(r->ctx, E_UNDEFINED_COLUMN, "record \"%s\" has no field \"%s\"", name,
             target.field.ptr);
    TRY(store_field(r, slot, at, *value));
    TRY(check_domain(r, target.slot));
done:
    return st;
}

static Status assign_packed(PlRun *r, uint32_t at, const Datum *value)
{
    Status st = OK;
    PlSlot *slot = &r->slots[at];
    Datum row = datum_copy(r->scratch, value); /* it may lie in one of the fields */
    RowShape shape;

    if (slot->type.domain || !type_is_row(row.type.oid))
        TRY(nested_cast(r->session, r->scratch, slot->type, &row));
    if (row.is_null) {
        clear(slot);
        return OK;
    }
    const Datum *fields = row_shape_unpack(nested_catalog(r->session), r->scratch, &row, &shape);
    TRY(store_row(r, at, &shape, fields));
done:
    return st;
}

/* The ctid of some tables is text, since no tid has room for their keys. A local tid variable keeps
   it as it is, and statements that read the variable are planned for that type. */
static bool holds_as_text(PlRun *r, uint32_t slot, const Datum *value)
{
    DeclaredType type = r->slots[slot].type;

    return ctid_text_type(type.base.oid) == value->type.oid && !value->is_null && !type.domain &&
           slot >= r->invocation->call->routine->params_count && slot != r->program->result &&
           ctid_is_text(pl_text(r, value).ptr, value->type.oid != OID_TEXT);
}

Status pl_assign(PlRun *r, PlTarget target, Datum *value)
{
    PlSlot *slot = &r->slots[target.slot];
    const PlVariable *variable = r->program->variables.data[target.slot];

    if (target.field.len)
        return assign_field(r, target, value);
    if (value->is_null && variable->not_null)
        return error_raise(r->ctx, E_NULL_VALUE_NOT_ALLOWED,
                           "null value cannot be assigned to variable \"%s\" declared NOT NULL",
                           variable->name.ptr);
    if (UNLIKELY(holds_as_text(r, target.slot, value)))
        return scalar_cell_set(r->ctx, r->invocation->scope, &slot->cell, value);
    return type_is_row(slot->type.base.oid)
               ? assign_packed(r, target.slot, value)
               : store(r, r->invocation->scope, slot->type, value, &slot->cell);
}

static Status check_width(PlRun *r, uint32_t targets_count, const RowShape *shape)
{
    if (shape == NULL || shape->count == targets_count)
        return OK;
    return pl_check_report(r->session, r->program, PL_STRICT_MULTI_ASSIGNMENT,
                           "number of source and target fields in assignment does not match");
}

Status pl_assign_row(PlRun *r, const PlTargets *targets, const RowShape *shape, const Datum *fields)
{
    Status st = OK;
    PlTarget first = targets->data[0];

    if (targets->count == 1 && first.field.len == 0 &&
        type_is_row(r->slots[first.slot].type.base.oid)) {
        const PlSlot *slot = &r->slots[first.slot];

        if (slot->type.base.oid != OID_RECORD)
            TRY(check_width(r, slot->shape->count, shape));
        TRY(store_row(r, first.slot, shape, fields));
        return check_domain(r, first.slot);
    }
    TRY(check_width(r, targets->count, shape));
    for (uint32_t i = 0; i < targets->count; i++) {
        Datum value = field_or_null(shape, fields, i);
        TRY(pl_assign(r, targets->data[i], &value));
    }
done:
    return st;
}

static inline int64_t eval_integer(const PlRun *r, const PlExpr *expr)
{
    return nested_integer(r->session, &expr->query, &r->slots->cell.value);
}

/* False if the general path must compute the value. */
static inline bool set_integer(const PlRun *r, const PlExpr *expr, Oid type, Datum *out)
{
    Oid given = expr->query.integer_type;

    if (!(given == OID_INT4 && type == OID_INT4) &&
        !((given == OID_INT4 || given == OID_INT8) && type == OID_INT8))
        return false;
    int64_t value = eval_integer(r, expr);
    if (value == INTEGER_UNDECIDED)
        return false;
    out->type = sql_type(type);
    out->is_null = false;
    if (type == OID_INT4)
        out->int32 = (int32_t)value;
    else
        out->int64 = value;
    return true;
}

/* NULL if the target cannot be changed in place: a row, or a value that a domain must check. */
static ScalarCell *changeable_cell(PlSlot *slot, Str field)
{
    if (slot->type.domain || (slot->shape == NULL) != (field.len == 0))
        return NULL;
    if (slot->shape == NULL)
        return &slot->cell;
    uint32_t at = row_shape_find(slot->shape, field);
    return at < slot->shape->count && !slot->shape->columns[at].domain ? &slot->fields[at] : NULL;
}

Status pl_assign_expr(PlRun *r, const PlTarget *target, PlExpr *expr)
{
    PlSlot *slot = &r->slots[target->slot];
    Status st = OK;
    Datum value;

    if (!target->field.len && !slot->type.domain &&
        set_integer(r, expr, slot->type.base.oid, &slot->cell.value))
        return OK;
    CellTarget in_place = {.cell = changeable_cell(slot, target->field),
                           .scope = scope_of(r, slot)};
    NestedAssignment assignment = {target->slot, target->field, in_place.cell ? &in_place : NULL};
    r->names = expr->names;
    st = nested_assigned_value(r->session, r->scratch, &expr->query, &r->variables, assignment,
                               &value);
    if (in_place.cell && in_place.cell->editor)
        r->variables.cell = cell_of;
    if (st == OK && !in_place.is_changed)
        TRY(pl_assign(r, *target, &value));
done:
    return st;
}

Status pl_run_assign(PlRun *r, const PlStatement *s)
{
    return pl_assign_expr(r, s->targets.data, s->expr);
}

Status pl_eval_as(PlRun *r, PlExpr *expr, Oid type, Datum *out)
{
    Status st = OK;

    if (set_integer(r, expr, type, out))
        return OK;
    TRY(pl_eval(r, expr, out));
    if (out->type.oid != type)
        TRY(nested_cast(r->session, r->scratch, (DeclaredType){.base = sql_type(type)}, out));
done:
    return st;
}

Status pl_eval_condition(PlRun *r, PlExpr *expr, bool *out)
{
    Status st = OK;
    int64_t known =
        expr->query.integer_type == OID_BOOL ? eval_integer(r, expr) : INTEGER_UNDECIDED;
    Datum value;

    *out = known == 1;
    if (known != INTEGER_UNDECIDED)
        return OK;
    TRY(pl_eval_as(r, expr, OID_BOOL, &value));
    *out = !value.is_null && value.boolean;
done:
    return st;
}

Str pl_text(PlRun *r, const Datum *value)
{
    StrBuf text = {0};

    if (value->is_null)
        return (Str){0};
    type_output_datum(&text, value, session_io(r->session));
    Str copy = str_from(scope_strdup(r->scratch, strbuf_c(&text)));
    strbuf_free(&text);
    return copy;
}
