// SPDX-License-Identifier: Apache-2.0
//
// Queues the events of deferred constraint triggers until the commit or SET CONSTRAINTS.
// Transaction end hooks undo queueing and firing when a savepoint is rolled back.
#include "exec/referential/referential.h"
#include "session/route/move.h"
#include "session/routine/routine_int.h"

typedef struct DeferredEvent {
    struct DeferredEvent *next;
    bool pending;
    Oid trigger;
    uint32_t event, columns_count;
    const Datum *rows[2];
    Datum values[];
} DeferredEvent;

typedef struct DeferredTriggers {
    DeferredEvent *first, *last;
} DeferredTriggers;

static void undo(void *arg, Timestamp commit_ts UNUSED)
{
    DeferredEvent *event = arg;

    event->pending = !event->pending;
}

static void toggle(Session *session, DeferredEvent *event)
{
    event->pending = !event->pending;
    txn_on_end(session->txn, undo, event);
}

static bool is_deferred(const Session *session, const Trigger *trigger)
{
    return trigger->deferrable &&
           deferred_keys_mode(session->deferred, trigger->constraint, trigger->initially_deferred);
}

Status routine_fire(void *session, Scope *scope, TriggerFiring *firing)
{
    Status st = OK;
    Session *self = session;
    uint32_t count = firing->shape->count;
    void *memory;

    if (!is_deferred(self, firing->trigger))
        return routine_fire_now(self, scope, firing);
    if (self->role_state
            .maintenance) /* it would run later with the privileges of whoever commits */
        FAIL(&self->ctx, E_INSUFFICIENT_PRIVILEGE,
             "cannot fire deferred trigger within security-restricted operation");
    TRY(move_to_leader(self, &self->ctx));
    TRY(scope_alloc_data(&self->ctx, self->txn_scope,
                         sizeof(DeferredEvent) + sizeof(Datum) * 2 * count, &memory));
    DeferredEvent *event = memory;
    *event = (DeferredEvent){.trigger = firing->trigger->head.object.oid,
                             .event = firing->event,
                             .columns_count = count};
    for (size_t side = 0; side < 2; side++) {
        Datum *row = firing->rows[side] ? event->values + side * count : NULL;
        for (uint32_t i = 0; row && i < count; i++)
            row[i] = datum_copy(self->txn_scope, &firing->rows[side][i]);
        event->rows[side] = row;
    }
    if (self->nested.deferred == NULL)
        self->nested.deferred = scope_new(self->txn_scope, DeferredTriggers);
    DeferredTriggers *queue = self->nested.deferred;
    *(queue->last ? &queue->last->next : &queue->first) = event;
    queue->last = event;
    toggle(self, event);
done:
    return st;
}

static Status fire(Session *session, Scope *scope, const Trigger *trigger,
                   const DeferredEvent *event)
{
    const Object *table = catalog_by_oid(session->catalog, trigger->head.parent);
    RowShape shape = row_shape_of_relation(table);
    const Datum *row = event->rows[event->rows[0] == NULL];
    bool fits = shape.count == event->columns_count;
    TriggerFiring firing = {.trigger = trigger,
                            .relation = table,
                            .shape = &shape,
                            .event = event->event,
                            .rows = {event->rows[0], event->rows[1]}};

    for (uint32_t i = 0; fits && i < shape.count; i++)
        fits = type_equal(row[i].type, shape.columns[i].type);
    if (!fits)
        return error_raise(&session->ctx, E_OBJECT_IN_USE,
                           "cannot ALTER TABLE \"%s\" because it has pending trigger events",
                           table->name.ptr);
    catalog_pin(session->catalog, scope);
    return routine_fire_now(session, scope, &firing);
}

bool routine_has_deferred(void *session, Oid table)
{
    const Session *self = session;
    const DeferredTriggers *queue = self->nested.deferred;

    for (const DeferredEvent *event = queue ? queue->first : NULL; event; event = event->next) {
        const Object *trigger =
            event->pending ? catalog_by_oid(self->catalog, event->trigger) : NULL;

        if (trigger && ((const Trigger *)trigger)->head.parent == table)
            return true;
    }
    return false;
}

Status routine_fire_deferred(Session *session, bool at_commit)
{
    Status st = OK;

    if (session->nested.deferred == NULL)
        return OK;
    Scope *scope = scope_open(session->scope, "deferred trigger");
    for (DeferredEvent *event = session->nested.deferred->first; event; event = event->next) {
        const Trigger *trigger = (const Trigger *)catalog_by_oid(session->catalog, event->trigger);
        if (!event->pending || trigger == NULL || (!at_commit && is_deferred(session, trigger)))
            continue;
        toggle(session, event);
        scope_reset(scope);
        TRY(fire(session, scope, trigger, event));
    }
    if (at_commit) {
        txn_forget_hooks(session->txn, undo);
        session->nested.deferred = NULL;
    }
done:
    scope_close(scope);
    return st;
}
