// SPDX-License-Identifier: Apache-2.0
//
// A list in the order of firing. Each change of an entry leaves a transaction hook that reverses
// it. See deferred_triggers.h.
#include "exec/trigger/deferred_triggers.h"

#include "exec/fragment/fragment.h"
#include "txn/frame.h"

static void toggle(void *arg, Timestamp commit_ts UNUSED)
{
    DeferredFiring *firing = arg;

    firing->is_pending = !firing->is_pending;
}

/* Appends a copy of `from`, with copies of its rows. */
static Status append(Ctx *ctx, DeferredTriggers *self, const DeferredFiring *from)
{
    Status st = OK;
    uint32_t count = from->columns_count;
    size_t bytes = sizeof *from + sizeof(Datum) * 2 * count;
    void *memory;

    TRY(scope_alloc_data(ctx, self->scope, bytes, &memory));
    DeferredFiring *firing = memory;
    *firing = *from;
    firing->is_pending = true;
    for (size_t side = 0; side < 2; side++) {
        Datum *row = from->rows[side] ? firing->values + side * count : NULL;

        for (uint32_t i = 0; row && i < count; i++) {
            row[i] = datum_copy(self->scope, &from->rows[side][i]);
            const StrView *payload = row[i].is_null ? NULL : datum_payload(&row[i]);
            bytes += payload ? payload->len : 0;
        }
        firing->rows[side] = row;
    }
    *(self->last ? &self->last->next : &self->first) = firing;
    self->last = firing;
    self->bytes += bytes;
done:
    return st;
}

Status deferred_triggers_add(Ctx *ctx, DeferredTriggers *self, Txn *txn,
                             const TriggerFiring *firing)
{
    Status st = append(ctx, self,
                       &(DeferredFiring){.mark = txn_savepoint(txn).writes,
                                         .trigger = firing->trigger->head.object.oid,
                                         .event = firing->event,
                                         .columns_count = firing->shape->count,
                                         .rows = {firing->rows[0], firing->rows[1]}});

    if (st == OK)
        txn_on_end(txn, toggle, self->last);
    return st;
}

void deferred_triggers_take(Txn *txn, DeferredFiring *firing)
{
    ASSERT(firing->is_pending);
    firing->is_pending = false;
    txn_on_end(txn, toggle, firing);
}

bool deferred_triggers_concern(const DeferredTriggers *self, const Catalog *catalog, Oid table)
{
    for (const DeferredFiring *at = self->first; at; at = at->next) {
        const Object *trigger = at->is_pending ? catalog_by_oid(catalog, at->trigger) : NULL;

        if (trigger && ((const Trigger *)trigger)->head.parent == table)
            return true;
    }
    return false;
}

static Status reshape_firing(Ctx *ctx, Scope *scratch, const Reshape *change,
                             DeferredFiring *firing)
{
    Status st = OK;

    for (size_t side = 0; side < 2; side++) {
        if (firing->rows[side] == NULL)
            continue;
        Datum *row = scope_new_array(scratch, Datum, firing->columns_count + 1);
        for (uint32_t i = 0; i < firing->columns_count; i++) {
            row[i] = firing->rows[side][i];
            TRY(row_reshape(ctx, scratch, change, &row[i]));
        }
        firing->rows[side] = row;
    }
done:
    return st;
}

/* The old firings stay in the list, for a rollback to a savepoint. */
Status deferred_triggers_reshape(Ctx *ctx, DeferredTriggers *self, Txn *txn, const Reshape *change)
{
    Status st = OK;
    Scope *scratch = scope_open(self->scope, "reshaped rows");
    const DeferredFiring *last = self->last;

    for (DeferredFiring *at = self->first; at; at = at == last ? NULL : at->next) {
        DeferredFiring copy = *at;

        if (!at->is_pending)
            continue;
        copy.next = NULL;
        scope_reset(scratch);
        TRY(ctx_check_cancel(ctx));
        TRY(reshape_firing(ctx, scratch, change, &copy));
        TRY(append(ctx, self, &copy));
        txn_on_end(txn, toggle, self->last);
        deferred_triggers_take(txn, at);
    }
done:
    scope_close(scratch);
    return st;
}

void deferred_triggers_finish(DeferredTriggers *self, Txn *txn)
{
    txn_forget_hooks(txn, toggle);
    *self = (DeferredTriggers){.scope = self->scope};
}

// --- on the network -----------------------------------------------------------------------------

static void put_row(StrBuf *out, Scope *scratch, const Datum *row, uint32_t count)
{
    Batch batch = {1, count, scope_new_array(scratch, Vector, count + 1)};
    Ctx ctx;

    ctx_init(&ctx);
    for (uint32_t i = 0; i < count; i++)
        datum_to_vector(&row[i], scratch, &batch.columns[i]);
    Status st = batch_encode(&ctx, scratch, &batch, count, out);
    ASSERT(st == OK); /* the scope has no budget */
}

void deferred_triggers_export(const DeferredTriggers *self, StrBuf *out)
{
    Scope *scratch = scope_open(NULL, "deferred triggers");

    for (const DeferredFiring *at = self->first; at; at = at->next, scope_reset(scratch)) {
        if (!at->is_pending)
            continue;
        bytes_put_u32(out, at->trigger);
        bytes_put_u32(out, at->event);
        bytes_put_u32(out, at->columns_count);
        bytes_put_u64(out, at->mark);
        for (size_t side = 0; side < 2; side++) {
            bytes_put_u8(out, at->rows[side] != NULL);
            if (at->rows[side])
                put_row(out, scratch, at->rows[side], at->columns_count);
        }
    }
    bytes_put_u32(out, 0);
    scope_close(scratch);
}

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed firing of a deferred trigger");
}

static Status take_row(Ctx *ctx, Scope *scratch, ByteReader *reader, uint32_t count,
                       const Datum **out)
{
    Status st = OK;
    Batch batch;

    TRY(batch_decode(ctx, scratch, reader, &batch));
    if (batch.rows_count != 1 || batch.columns_count != count)
        return malformed(ctx);
    Datum *row = scope_new_array(scratch, Datum, count + 1);
    for (uint32_t i = 0; i < count; i++)
        row[i] = datum_from_vector(&batch.columns[i], 0);
    *out = row;
done:
    return st;
}

Status deferred_triggers_import(Ctx *ctx, DeferredTriggers *self, ByteReader *reader)
{
    Status st = OK;
    Scope *scratch = scope_open(NULL, "deferred triggers");

    for (Oid trigger; (trigger = bytes_take_u32(reader)) != 0; scope_reset(scratch)) {
        DeferredFiring firing = {.trigger = trigger, .event = bytes_take_u32(reader)};

        firing.columns_count = bytes_take_u32(reader);
        firing.mark = bytes_take_u64(reader);
        for (size_t side = 0; side < 2; side++) {
            if (bytes_take_u8(reader))
                TRY(take_row(ctx, scratch, reader, firing.columns_count, &firing.rows[side]));
        }
        TRY(firing.rows[0] || firing.rows[1] ? append(ctx, self, &firing) : malformed(ctx));
    }
    self->unhooked = self->first;
done:
    scope_close(scratch);
    return st;
}

void deferred_triggers_hook(DeferredTriggers *self, Txn *txn, WriteMark savepoint)
{
    for (; self->unhooked && self->unhooked->mark <= savepoint;
         self->unhooked = self->unhooked->next)
        txn_on_end(txn, toggle, self->unhooked);
}
