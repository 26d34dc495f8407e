// SPDX-License-Identifier: Apache-2.0
//
// The trigger functions of pg_catalog: suppress_redundant_updates_trigger, tsvector_update_trigger
// and tsvector_update_trigger_column, and the extension moddatetime. The session's thread.
#include "exec/trigger/trigger.h"
#include "func/datum_kernel.h"
#include "func/search/search.h"
#include "types/compare.h"

enum { SUPPRESS_REDUNDANT_OID = 1291, TSVECTOR_UPDATE_OID = 3752, MODDATETIME_OID = 15104 };

static bool is_redundant(const TriggerFiring *firing)
{
    for (uint32_t i = 0; i < firing->shape->count; i++) {
        if (!datum_is_identical(&firing->rows[TRIGGER_NEW_ROW][i],
                                &firing->rows[TRIGGER_OLD_ROW][i]))
            return false;
    }
    return true;
}

/* The column that an argument of the trigger names. */
static Status find_column(Ctx *ctx, const TriggerFiring *firing, uint32_t argument, Oid type,
                          uint32_t *at)
{
    Str name = firing->trigger->args[argument];

    for (*at = 0; *at < firing->shape->count; ++*at) {
        const Column *column = &firing->shape->columns[*at];
        if (!str_equal(column->name, name))
            continue;
        if (column->type.oid == type || (type == OID_TEXT && column->type.oid == OID_VARCHAR))
            return OK;
        return error_raise(ctx, E_DATATYPE_MISMATCH, "column \"%.*s\" is not of %s type",
                           (int)name.len, name.ptr, type_info(type)->name);
    }
    return error_raise(ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist", (int)name.len,
                       name.ptr);
}

static Status update_tsvector(FuncCall *call, TriggerFiring *firing)
{
    Status st = OK;
    const Trigger *trigger = firing->trigger;
    Datum *row = firing->result, config;
    const Datum *old = firing->rows[TRIGGER_OLD_ROW];
    uint32_t target, at, position = 0;
    bool changed = old == NULL;
    TsWords words = {0};
    Analyzer *analyzer;

    if (trigger->args_count < 3)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
             "the arguments must be a tsvector column, a configuration and text columns");
    TRY(find_column(call->ctx, firing, 0, OID_TSVECTOR, &target));
    if (trigger->function == TSVECTOR_UPDATE_OID) {
        TRY(type_input(call->ctx, call->scope, sql_type(OID_REGCONFIG), trigger->args[1], call->io,
                       &config));
    } else {
        TRY(find_column(call->ctx, firing, 1, OID_REGCONFIG, &at));
        config = row[at];
    }
    if (config.is_null)
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "configuration column \"%.*s\" must not be null",
             (int)trigger->args[1].len, trigger->args[1].ptr);
    TRY(ts_analyzer(call, &(const Datum *){&config}, &analyzer));
    for (uint32_t i = 2; i < trigger->args_count; i++) {
        TRY(find_column(call->ctx, firing, i, OID_TEXT, &at));
        changed = changed || !datum_is_identical(&row[at], &old[at]);
        if (!row[at].is_null)
            TRY(ts_analyze(call, analyzer, datum_str(&row[at]), &position, &words));
    }
    if (!changed && !datum_is_identical(&row[target], &old[target]))
        return OK; /* set by the statement */
    row[target].is_null = false;
    TRY(tsvector_make(call->ctx, call->scope, &words, &row[target]));
done:
    return st;
}

static Status set_modification_time(FuncCall *call, TriggerFiring *firing)
{
    Status st = OK;
    Datum now = {.type = sql_type(OID_TIMESTAMPTZ), .int64 = call->session->transaction_start_us};
    StrBuf *text = kernel_buffer(call);
    TypeIoContext io = *call->io;
    uint32_t at;

    if (firing->trigger->args_count != 1)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "the argument of moddatetime must be a column");
    if (find_column(call->ctx, firing, 0, OID_TIMESTAMP, &at) != OK) {
        error_clear(call->ctx);
        TRY(find_column(call->ctx, firing, 0, OID_TIMESTAMPTZ, &at));
    }
    /* By way of text, the column's precision applies, and a timestamp gets the local time. */
    io.date_style = DATE_STYLE_ISO;
    type_output_datum(text, &now, &io);
    TRY(type_input(call->ctx, call->scope, firing->shape->columns[at].type, strbuf_str(text), &io,
                   &firing->result[at]));
done:
    return st;
}

Status trigger_fire_built_in(const ScalarEnv *env, TriggerFiring *firing)
{
    const Trigger *trigger = firing->trigger;
    FuncCall call = {.ctx = env->ctx,
                     .scope = env->scope,
                     .state_scope = env->scope,
                     .io = env->io,
                     .func = func_by_oid(trigger->function),
                     .session = env->session};
    bool suppresses = trigger->function == SUPPRESS_REDUNDANT_OID;
    bool only_updates = suppresses || trigger->function == MODDATETIME_OID;

    if ((trigger->type & TRIGGER_TIMING) != (TRIGGER_ROW | TRIGGER_BEFORE) ||
        (firing->event != TRIGGER_UPDATE && (only_updates || firing->event != TRIGGER_INSERT)))
        return error_raise(env->ctx, E_TRIGGER_PROTOCOL, "%s must be fired BEFORE %s FOR EACH ROW",
                           call.func->name, only_updates ? "UPDATE" : "INSERT OR UPDATE");
    firing->result = NULL;
    if (suppresses && is_redundant(firing))
        return OK;
    firing->result = scope_new_array(env->scope, Datum, firing->shape->count + 1);
    memcpy(firing->result, firing->rows[TRIGGER_NEW_ROW], firing->shape->count * sizeof(Datum));
    if (trigger->function == MODDATETIME_OID)
        return set_modification_time(&call, firing);
    return suppresses ? OK : update_tsvector(&call, firing);
}
