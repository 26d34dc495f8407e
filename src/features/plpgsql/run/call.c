// SPDX-License-Identifier: Apache-2.0
//
// The language's entry points. A call binds arguments or trigger data to slots, runs the outermost
// block and returns a value, a row or the output parameters.
#include "catalog/routine/event_trigger.h"
#include "exec/share/cpu_share.h"
#include "features/plpgsql/run/extra_checks.h"
#include "features/plpgsql/run/run.h"
#include "types/array.h"

static void describe(const void *arg, StrBuf *out)
{
    const PlRun *r = arg;

    strbuf_append_c(out, "PL/pgSQL function ");
    routine_append_signature(r->invocation, out);
    if (r->initializing)
        strbuf_printf(out, " line %u during statement block local variable initialization",
                      r->initializing->line);
    else if (r->current)
        strbuf_printf(out, " line %u at %s", r->current->line, r->current->words);
}

void pl_add_context(PlRun *r)
{
    StrBuf line = {0};

    if (r->has_context)
        return;
    describe(r, &line);
    error_add_context(r->ctx, "%s", strbuf_c(&line));
    strbuf_free(&line);
    r->has_context = true;
}

static void define(PlRun *r, uint32_t slot, DeclaredType type)
{
    Scope *scope = r->invocation->scope;

    pl_define(r, slot, type, row_shape_of_type(nested_catalog(r->session), scope, type.base.oid));
}

static Status bind_arguments(PlRun *r)
{
    Status st = OK;
    const RoutineCall *call = r->invocation->call;
    const Routine *routine = call->routine;
    const Datum *arg = r->invocation->args;

    for (uint32_t i = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        PlSlot *slot = &r->slots[i];
        DeclaredType type = call->param_types[i];
        /* A char parameter has the length of its argument, which must not limit assignments. */
        if (type.base.oid == OID_BPCHAR && !type.domain &&
            r->program->variables.data[i]->is_assigned)
            type.base.typmod = -1;
        define(r, i, type);
        if (param_is_input(param) && !type_is_row(arg->type.oid) &&
            type_equal(arg->type, slot->type.base))
            slot->cell.value = *arg;
        else if (param_is_input(param))
            TRY(pl_assign(r, (PlTarget){.slot = i}, (Datum[]){*arg}));
        if (param_is_passed(routine, param))
            arg++;
    }
    if (r->program->result != PL_NO_SLOT)
        define(r, r->program->result, call->result);
done:
    return st;
}

/* TG_ARGV counts from 0, and is NULL without arguments. */
static Status bind_trigger_args(PlRun *r, const Trigger *trigger)
{
    Datum *argv = &r->slots[PL_TG_ARGV].cell.value;
    ArrayShape shape = {.dimensions = 1, .lengths = {(int32_t)trigger->args_count}};

    if (trigger->args_count == 0)
        return OK;
    Datum *args = scope_new_array(r->scratch, Datum, trigger->args_count);
    for (uint32_t i = 0; i < trigger->args_count; i++)
        args[i] = datum_string(OID_TEXT, trigger->args[i]);
    argv->is_null = false;
    return array_make(r->ctx, r->invocation->scope, sql_type(OID_TEXT), &shape, args,
                      &argv->string);
}

static Status bind_trigger(PlRun *r, const TriggerFiring *firing)
{
    const Trigger *trigger = firing->trigger;
    const Object *relation = firing->relation,
                 *schema = catalog_by_oid(nested_catalog(r->session), relation->schema);
    const Str texts[PL_TRIGGER_SLOTS] = {
        [PL_TG_NAME] = trigger->head.object.name,
        [PL_TG_WHEN] = str_from(trigger_timing_name(trigger)),
        [PL_TG_LEVEL] = str_from(trigger->type & TRIGGER_ROW ? "ROW" : "STATEMENT"),
        [PL_TG_OP] = str_from(trigger_event_name(firing->event)),
        [PL_TG_RELNAME] = relation->name,
        [PL_TG_TABLE_NAME] = relation->name,
        [PL_TG_TABLE_SCHEMA] = schema ? schema->name : STR("")};

    for (uint32_t i = 0; i < PL_TRIGGER_SLOTS; i++) {
        PlSlot *slot = &r->slots[i];
        const Datum *row = i == PL_NEW   ? firing->rows[TRIGGER_NEW_ROW]
                           : i == PL_OLD ? firing->rows[TRIGGER_OLD_ROW]
                                         : NULL;
        DeclaredType type = r->program->variables.data[i]->type;
        if (row)
            pl_define_row(r, i, type, firing->shape, row);
        else
            pl_define(r, i, type, i <= PL_OLD ? firing->shape : NULL);
        if (texts[i].ptr)
            slot->cell.value = datum_string(slot->type.base.oid, texts[i]);
    }
    r->slots[PL_TG_RELID].cell.value = (Datum){.type = sql_type(OID_OID), .int64 = relation->oid};
    r->slots[PL_TG_NARGS].cell.value =
        (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)trigger->args_count};
    return bind_trigger_args(r, trigger);
}

static void bind_event(PlRun *r, const EventFiring *firing)
{
    const char *const texts[] = {
        [PL_TG_EVENT] = ddl_event_name(firing->event), [PL_TG_TAG] = firing->tag};

    for (uint32_t i = 0; i < ARRAY_COUNT(texts); i++) {
        pl_define(r, i, r->program->variables.data[i]->type, NULL);
        r->slots[i].cell.value = datum_string(OID_TEXT, str_from(texts[i]));
    }
}

static Status return_outputs(PlRun *r)
{
    Status st = OK;
    const RoutineCall *call = r->invocation->call;
    const Routine *routine = call->routine;
    Datum *values = scope_new_array(r->scratch, Datum, routine->params_count + 1);
    uint32_t count = 0;

    if (r->invocation->frame.event)
        return OK;
    values[0] = datum_string(OID_VOID, STR(""));
    for (uint32_t i = 0; i < routine->params_count; i++) {
        if (param_is_output(&routine->params[i]))
            TRY(pl_read(r, r->scratch, i, &values[count++]));
    }
    TRY(count > (routine->kind != ROUTINE_PROCEDURE)
            ? routine_return_row(r->invocation, r->scratch, call->columns, values)
            : routine_return_value(r->invocation, r->scratch, values[0]));
done:
    return st;
}

Status pl_run_return(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Invocation *invocation = r->invocation;
    const PlSlot *slot = s->slot == PL_NO_SLOT ? NULL : &r->slots[s->slot];
    const TriggerFiring *firing = invocation->trigger;
    bool ignored = firing && !(firing->trigger->type & (TRIGGER_BEFORE | TRIGGER_INSTEAD));
    Datum value;

    if (s->kind == PL_RETURN)
        r->flow = FLOW_RETURN;
    if (s->expr == NULL)
        return s->kind == PL_RETURN && invocation->set ? OK : return_outputs(r);
    Datum *fields = NULL;
    if (slot && slot->shape && !ignored)
        TRY(pl_read_fields(r, r->scratch, slot, &fields));
    if (slot && slot->shape && !slot->cell.value.is_null && invocation->columns)
        return ignored ? OK : routine_return_row(invocation, r->scratch, slot->shape, fields);
    if (slot && slot->shape && slot->shape->count == 1 && invocation->set &&
        !type_is_row(invocation->call->result.base.oid))
        return routine_return_value(invocation, r->scratch, slot->fields[0].value);
    TRY(slot ? pl_read(r, r->scratch, s->slot, &value) : pl_eval(r, s->expr, &value));
    TRY(routine_return_value(invocation, r->scratch, value));
done:
    return st;
}

static Status run(Invocation *invocation, void *compiled)
{
    Status st = OK;
    PlProgram *program = compiled;
    const Routine *routine = invocation->call->routine;
    PlRun r = {.variables = pl_variables(program),
               .invocation = invocation,
               .session = invocation->session,
               .ctx = invocation->ctx,
               .is_metered = cpu_share_current() != NULL,
               .program = program,
               .slots = scope_new_array(invocation->scope, PlSlot, program->variables.count),
               .scratch = scope_open(invocation->scope, "statement")};

    r.variables.collation = invocation->call->collation;
    invocation->frame.describe = describe;
    invocation->frame.describe_arg = &r;
    r.slots[program->found].type.base = sql_type(OID_BOOL);
    pl_set_found(&r, false);
    if (invocation->frame.event)
        bind_event(&r, invocation->frame.event);
    TRY(invocation->trigger ? bind_trigger(&r, invocation->trigger) : bind_arguments(&r));
    TRY(pl_run_statements(&r, &(PlStatements){&program->block, 1, 1}));
    if (r.flow == FLOW_RETURN || invocation->set || invocation->frame.event)
        goto done;
    if (routine->result != OID_VOID && routine_outputs_count(routine) == 0)
        FAIL(r.ctx, E_NO_RETURN_STATEMENT, "control reached end of %s without RETURN",
             invocation->trigger ? "trigger procedure" : "function");
    TRY(return_outputs(&r));
done:
    if (st != OK)
        pl_add_context(&r);
    invocation->frame.describe = NULL;
    invocation->frame.describe_arg = NULL;
    return st;
}

static Status compile(Session *session, Scope *scope, const Routine *routine, void **out)
{
    PlProgram *program;
    Status st = pl_compile(session_ctx(session), scope, routine, &program);

    *out = program;
    return st;
}

static Status validate(Session *session, void *compiled)
{
    Status st = OK;
    PlProgram *program = compiled;

    for (uint32_t i = 0; i < program->variables.count; i++) {
        if (program->variables.data[i]->like.slot == PL_NO_SLOT)
            TRY(pl_resolve_type(session, program, program->variables.data[i]));
    }
    for (uint32_t i = 0; i < program->shadowing.count; i++)
        TRY(pl_check_report(session, program, PL_SHADOWED_VARIABLES,
                            scope_printf(program->scope,
                                         "variable \"%s\" shadows a previously defined variable",
                                         program->shadowing.data[i].ptr)));
done:
    return st;
}

const Language plpgsql_language = {compile, validate, run};
