// SPDX-License-Identifier: Apache-2.0
//
// Fires event triggers, and gives their functions the log of the statement.
// See event.h.
#include "session/routine/event.h"

#include "catalog/routine/event_trigger.h"
#include "commands/event/ddl_log.h"
#include "commands/event/event_ddl.h"
#include "func/datum_kernel.h"
#include "session/functions/functions.h"
#include "session/routine/routine_int.h"
#include "types/array.h"

static bool is_enabled(const Session *session, const EventTrigger *trigger)
{
    return trigger->mode == TRIGGER_ALWAYS ||
           trigger->mode ==
               (session_is_replica_role(session) ? TRIGGER_ON_REPLICA : TRIGGER_ON_ORIGIN);
}

static Status fire(Session *session, Scope *scope, const EventFiring *firing)
{
    Status st = OK;
    ClassObjects triggers =
        catalog_event_triggers(session->catalog, scope, firing->event, firing->tag);

    if (triggers.count)
        catalog_pin(session->catalog, scope);
    for (uint32_t i = 0; i < triggers.count; i++) {
        const EventTrigger *trigger = (const EventTrigger *)triggers.data[i];
        const Routine *routine = catalog_routine(session->catalog, trigger->function);
        if (routine == NULL ||
            !is_enabled(session, trigger)) /* an earlier one may have dropped it */
            continue;
        catalog_pin(session->catalog, scope);
        Invocation invocation = {.call = routine_plain_call(session->catalog, scope, routine),
                                 .result_scope = scope,
                                 .frame.event = firing};
        TRY(routine_invoke(session, &invocation, NULL));
    }
done:
    return st;
}

static bool note_any(void *found, const Object *trigger UNUSED)
{
    *(bool *)found = true;
    return false;
}

static const EventFiring *current_firing(const Session *session)
{
    const NestedFrame *frame = session->nested.frame;

    while (frame && frame->event == NULL)
        frame = frame->outer;
    return frame ? frame->event : NULL;
}

typedef struct Watch {
    DdlLog log;
    Session *session;
    Scope *scope;
    const char *tag;
} Watch;

static Status fire_rewrite(DdlLog *log, Oid table, int32_t reasons)
{
    const Watch *watch = (const Watch *)log;

    return fire(watch->session, watch->scope,
                &(EventFiring){DDL_TABLE_REWRITE, watch->tag, NULL, table, reasons});
}

static bool has_rewrite_trigger(Session *session, Scope *scope, const char *tag)
{
    ClassObjects all = catalog_event_triggers(session->catalog, scope, DDL_TABLE_REWRITE, tag);

    for (uint32_t i = 0; i < all.count; i++) {
        if (is_enabled(session, (const EventTrigger *)all.data[i]))
            return true;
    }
    return false;
}

Status event_execute_ddl(Session *session, Scope *scope, DdlEnv *env, const AstNode *statement)
{
    Status st = OK;
    const char *tag = ast_command_tag(statement);
    const EventFiring *around = current_firing(session);
    bool has_triggers = false;

    /* The ALTER TABLE around it has worked out the new definitions already. */
    if (around && around->event == DDL_TABLE_REWRITE)
        return error_raise(&session->ctx, E_OBJECT_IN_USE,
                           "%s cannot run while a table is being rewritten", tag);
    catalog_each(session->catalog, OBJECT_EVENT_TRIGGER, note_any, &has_triggers);
    if (!has_triggers || !ddl_fires_events(statement))
        return ddl_execute(&session->ctx, scope, env, statement);
    if (!env->has_committed)
        TRY(fire(session, scope, &(EventFiring){.event = DDL_COMMAND_START, .tag = tag}));
    /* A function may have changed the search path, and a statement cannot run online after a write.
     */
    session_bind_env(session, env->bind, env->bind->params, env->bind->params_count);
    env->bind->text = env->source;
    if (txn_has_written(session->txn) && !env->has_committed)
        env->txns = NULL;
    /* A trigger on table_rewrite may write, too. */
    if (!env->has_committed && statement->kind == AST_ALTER_TABLE &&
        has_rewrite_trigger(session, scope, tag))
        env->txns = NULL;
    Watch *watch = scope_new(scope, Watch);

    *watch = (Watch){{.before_rewrite = fire_rewrite}, session, scope, tag};
    env->log = &watch->log;
    TRY(ddl_execute(&session->ctx, scope, env, statement));
    if (env->goes_on)
        goto done;
    if (env->log->dropped.count)
        TRY(fire(session, scope,
                 &(EventFiring){.event = DDL_SQL_DROP, .tag = tag, .log = env->log}));
    TRY(fire(session, scope,
             &(EventFiring){.event = DDL_COMMAND_END, .tag = tag, .log = env->log}));
done:
    return st;
}

// --- what the functions can ask -----------------------------------------------------------------

static Datum optional_text(const char *text)
{
    return text ? datum_string(OID_TEXT, str_from(text)) : datum_null(sql_type(OID_TEXT));
}

/* Returns the rest of the row. */
static Datum *write_address(Datum *row, const LoggedObject *object)
{
    bool is_null = object->class == OID_INVALID;

    row[0] = (Datum){.int64 = object->class, .is_null = is_null};
    row[1] = (Datum){.int64 = object->oid, .is_null = is_null};
    row[2] = (Datum){.int32 = object->column, .is_null = is_null};
    return row + 3;
}

Status event_command_rows(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    enum { COLUMNS = 9 };
    const EventFiring *firing = current_firing(session);

    if (firing == NULL)
        return error_raise(call->ctx, E_EVENT_TRIGGER_PROTOCOL,
                           "%s() can only be called in an event trigger function",
                           call->func->name);
    out->count = firing->log ? firing->log->commands.count : 0;
    out->values = scope_new_array(call->state_scope, Datum, (size_t)out->count * COLUMNS + 1);
    for (uint32_t i = 0; i < out->count; i++) {
        const LoggedObject *object = &firing->log->commands.data[i];
        Datum *row = write_address(out->values + (size_t)i * COLUMNS, object);
        row[0] = optional_text(object->tag);
        row[1] = optional_text(object->type);
        row[2] = optional_text(object->schema);
        row[3] = optional_text(object->identity);
        row[4] = (Datum){.boolean = false};
        row[5] = datum_null(sql_type(OID_PG_DDL_COMMAND));
    }
    return OK;
}

static Status write_texts(FuncCall *call, const Str *texts, uint32_t count, Datum *out)
{
    Datum *items = scope_new_array(call->state_scope, Datum, count + 1);
    ArrayShape shape = {.dimensions = count > 0, .lengths = {(int32_t)count}, .lower = {1}};

    for (uint32_t i = 0; i < count; i++)
        items[i] = datum_string(OID_TEXT, texts[i]);
    return array_make(call->ctx, call->state_scope, sql_type(OID_TEXT), &shape, items,
                      &out->string);
}

Status event_dropped_rows(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    enum { COLUMNS = 12 };
    Status st = OK;
    const EventFiring *firing = current_firing(session);

    if (firing == NULL || firing->event != DDL_SQL_DROP)
        FAIL(call->ctx, E_EVENT_TRIGGER_PROTOCOL,
             "%s() can only be called in a sql_drop event trigger function", call->func->name);
    out->count = firing->log->dropped.count;
    out->values = scope_new_array(call->state_scope, Datum, (size_t)out->count * COLUMNS + 1);
    for (uint32_t i = 0; i < out->count; i++) {
        const LoggedObject *object = &firing->log->dropped.data[i];
        Datum *row = write_address(out->values + (size_t)i * COLUMNS, object);
        row[0] = (Datum){.boolean = object->is_original};
        row[1] = (Datum){.boolean = object->is_normal};
        row[2] = (Datum){.boolean = object->is_temporary};
        row[3] = optional_text(object->type);
        row[4] = optional_text(object->schema);
        row[5] = optional_text(object->name);
        row[6] = optional_text(object->identity);
        TRY(write_texts(call, object->names.data, object->names.count, &row[7]));
        TRY(write_texts(call, object->args.data, object->args.count, &row[8]));
    }
done:
    return st;
}

/* The variant gives the reasons. */
Status event_rewritten_table(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    const EventFiring *firing = current_firing(session);

    if (firing == NULL || firing->event != DDL_TABLE_REWRITE)
        return error_raise(call->ctx, E_EVENT_TRIGGER_PROTOCOL,
                           "%s() can only be called in a table_rewrite event trigger function",
                           call->func->name);
    if (call->func->variant)
        out->int32 = firing->reasons;
    else
        out->int64 = firing->table;
    return OK;
}
