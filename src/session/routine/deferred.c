// SPDX-License-Identifier: Apache-2.0
//
// Queues deferred constraint triggers, and fires them at the commit or at SET CONSTRAINTS. On a
// follower they fire like the statements of a procedure, and are undone if one of them moves.
#include "catalog/replica.h"
#include "exec/referential/referential.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/routine/routine_int.h"

/* An event loop copies them when the transaction moves. */
#define PORTABLE_BYTES_MAX (4u << 20)

static bool is_deferred(const Session *session, const Trigger *trigger)
{
    return trigger->deferrable &&
           deferred_keys_mode(session->deferred, trigger->constraint, trigger->initially_deferred);
}

Status routine_fire(void *session, Scope *scope, TriggerFiring *firing)
{
    Status st = OK;
    Session *self = session;

    if (!is_deferred(self, firing->trigger))
        return routine_fire_now(self, scope, firing);
    /* It would run later with the privileges of whoever commits. */
    if (self->role_state.maintenance)
        FAIL(&self->ctx, E_INSUFFICIENT_PRIVILEGE,
             "cannot fire deferred trigger within security-restricted operation");
    DeferredTriggers *queue = deferred_keys_triggers(self->deferred);
    TRY(deferred_triggers_add(&self->ctx, queue, self->txn, firing));
    /* Only COMMIT can run again elsewhere; the commit of a lone statement cannot. */
    if (self->block != BLOCK_EXPLICIT || queue->bytes > PORTABLE_BYTES_MAX)
        TRY(move_to_leader(self, &self->ctx));
done:
    return st;
}

static Status fire(Session *session, Scope *scope, const Trigger *trigger,
                   const DeferredFiring *deferred)
{
    const Object *table = catalog_by_oid(session->catalog, trigger->head.parent);
    RowShape shape = row_shape_of_relation(table);
    const Datum *row = deferred->rows[deferred->rows[0] == NULL];
    bool fits = shape.count == deferred->columns_count;
    TriggerFiring firing = {.trigger = trigger,
                            .relation = table,
                            .shape = &shape,
                            .event = deferred->event,
                            .rows = {deferred->rows[0], deferred->rows[1]}};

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

    return self->deferred &&
           deferred_triggers_concern(deferred_keys_triggers(self->deferred), self->catalog, table);
}

static Status fire_due(Session *session, const DeferredTriggers *queue, bool at_commit)
{
    Status st = OK;
    Scope *scope = scope_open(session->scope, "deferred trigger");

    for (DeferredFiring *at = queue->first; at; at = at->next, scope_reset(scope)) {
        const Trigger *trigger = (const Trigger *)catalog_by_oid(session->catalog, at->trigger);

        if (!at->is_pending || trigger == NULL || (!at_commit && is_deferred(session, trigger)))
            continue;
        deferred_triggers_take(session->txn, at);
        TRY(fire(session, scope, trigger, at));
    }
done:
    scope_close(scope);
    return st;
}

Status routine_fire_deferred(Session *session, bool at_commit)
{
    Status st = OK;
    DeferredTriggers *queue = session->deferred ? deferred_keys_triggers(session->deferred) : NULL;

    if (queue == NULL || queue->first == NULL)
        return OK;
    if (session_coordinates(session)) {
        TxnSavepoint start = txn_savepoint(session->txn);

        catalog_begin_statement(session->catalog);
        st = delegation_begin_call(session);
        st = delegation_end_call(session, start, st ? st : fire_due(session, queue, at_commit));
    } else {
        st = fire_due(session, queue, at_commit);
    }
    if (st == OK && at_commit)
        deferred_triggers_finish(queue, session->txn);
    return st;
}
