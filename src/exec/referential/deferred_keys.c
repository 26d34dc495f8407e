// SPDX-License-Identifier: Apache-2.0
//
// Deferred foreign keys: keys to look at again at the end of the transaction, or when SET
// CONSTRAINTS says so, and which constraints wait at the moment. Memory belongs to the
// transaction. See referential.h.
#include "base/map.h"
#include "exec/eval/scalar.h"
#include "exec/fragment/fragment.h"
#include "exec/index/exclusion.h"
#include "exec/referential/referential.h"
#include "txn/delegated.h"
#include "txn/frame.h"

typedef struct Mode {
    Oid key; /* 0: ALL */
    bool is_deferred;
    bool holds; /* until a rollback to an earlier savepoint */
} Mode;

/* Objects by oid: they may change before the end. */
typedef struct DeferredEvent {
    Oid table;
    Oid key;
    bool added, deleted, checked;
    bool is_live;   /* some of its keys come from work that has not been rolled back */
    WriteMark mark; /* after the write that has caused it */
    RowStore keys;
} DeferredEvent;

typedef struct DeferredClaims {
    Oid index;
    RelationId relation;
    StrBuf claims;
    bool checked;
} DeferredClaims;

/* What is known of the row with some key. The latest note that holds counts. */
typedef struct RowNote {
    bool is_new; /* the row has got its reference in this transaction */
    bool holds;  /* until a rollback to an earlier savepoint */
    const struct RowNote *earlier;
} RowNote;

struct NotedRows {
    RelationId relation;
    Oid key;
    StrMap *notes; /* by row key: its latest RowNote */
};

struct DeferredKeys {
    Scope *scope;
    ARRAY(Mode *) modes; /* each SET CONSTRAINTS, in order */
    ARRAY(DeferredEvent *) events;
    ARRAY(DeferredClaims *) claims;
    ARRAY(NotedRows *) noted;
    DeferredTriggers triggers;
    uint32_t hooked_count; /* of the imported events */
    bool defers_claims;
};

DeferredKeys *deferred_keys_new(Scope *transaction)
{
    DeferredKeys *self = scope_new(transaction, DeferredKeys);

    self->scope = self->triggers.scope = transaction;
    return self;
}

DeferredTriggers *deferred_keys_triggers(DeferredKeys *self)
{
    return &self->triggers;
}

static void uncheck(void *flag, Timestamp commit_ts UNUSED)
{
    *(bool *)flag = false;
}

void deferred_keys_set(DeferredKeys *self, Txn *txn, Oid key, bool is_deferred)
{
    Mode *mode = scope_new(self->scope, Mode);

    *mode = (Mode){key, is_deferred, true};
    if (txn)
        txn_on_end(txn, uncheck, &mode->holds);
    array_push(self->scope, &self->modes, mode);
}

void deferred_keys_defer_claims(DeferredKeys *self)
{
    self->defers_claims = true;
}

bool deferred_keys_mode(const DeferredKeys *self, Oid constraint, bool initially)
{
    for (uint32_t i = self->modes.count; i > 0; i--) {
        const Mode *mode = self->modes.data[i - 1];
        if (mode->holds && (mode->key == 0 || mode->key == constraint))
            return mode->is_deferred;
    }
    return initially;
}

bool deferred_keys_defers(const DeferredKeys *self, const ForeignKey *key)
{
    return key->deferrable && deferred_keys_mode(self, key->oid, key->initially_deferred);
}

bool deferred_keys_take_claims(DeferredKeys *self, const Index *index, Str claims)
{
    ForeignKey mode = {.oid = index->constraint_oid,
                       .deferrable = index->deferrable,
                       .initially_deferred = index->initially_deferred};
    uint32_t at = 0;

    if (self == NULL || !index->deferrable ||
        (!self->defers_claims && !deferred_keys_defers(self, &mode)))
        return false;
    while (at < self->claims.count && (self->claims.data[at]->checked ||
                                       self->claims.data[at]->relation != index->relation_id))
        at++;
    if (at == self->claims.count) {
        DeferredClaims *added = scope_new(self->scope, DeferredClaims);
        *added = (DeferredClaims){.index = index->object.oid, .relation = index->relation_id};
        strbuf_init_in(&added->claims, self->scope);
        array_push(self->scope, &self->claims, added);
    }
    strbuf_append_str(&self->claims.data[at]->claims, claims);
    return true;
}

bool deferred_keys_pending(const DeferredKeys *self)
{
    return self->claims.count || self->events.count || self->noted.count || self->triggers.first;
}

bool deferred_keys_has_modes(const DeferredKeys *self)
{
    return self->modes.count > 0;
}

/* A rollback to a savepoint may bring back the violation that a check found repaired. */
static void mark_checked(Txn *txn, bool *checked)
{
    *checked = true;
    txn_on_end(txn, uncheck, checked);
}

void deferred_keys_finish(DeferredKeys *self, Txn *txn)
{
    txn_forget_hooks(txn, uncheck);
    self->claims.count = self->events.count = self->modes.count = self->noted.count = 0;
}

static NotedRows *find_noted(const DeferredKeys *self, RelationId relation, Oid key)
{
    for (uint32_t i = 0; self && i < self->noted.count; i++) {
        if (self->noted.data[i]->relation == relation && self->noted.data[i]->key == key)
            return self->noted.data[i];
    }
    return NULL;
}

bool deferred_keys_notes_rows(const ForeignKey *key)
{
    return key->not_valid && key->deferrable;
}

const NotedRows *deferred_keys_noted_rows(const DeferredKeys *self, RelationId relation, Oid key)
{
    return find_noted(self, relation, key);
}

bool noted_rows_has(const NotedRows *noted, Str row_key)
{
    const RowNote *note = strmap_get(noted->notes, row_key);

    while (note && !note->holds)
        note = note->earlier;
    return note && note->is_new;
}

static Status add_note(Ctx *ctx, const ExecEnv *env, NotedRows *noted, Str row_key, bool is_new)
{
    Status st = OK;
    void *memory;

    if (noted_rows_has(noted, row_key) == is_new)
        return OK;
    TRY(scope_alloc_data(ctx, env->deferred->scope, sizeof(RowNote) + row_key.len, &memory));
    RowNote *note = memory;
    *note = (RowNote){is_new, true, strmap_get(noted->notes, row_key)};
    while (note->earlier && !note->earlier->holds)
        note->earlier = note->earlier->earlier;
    strmap_put(noted->notes, (Str){memcpy(note + 1, row_key.ptr, row_key.len), row_key.len}, note);
    txn_on_end(env->txn, uncheck, &note->holds);
done:
    return st;
}

Status deferred_keys_note_row(Ctx *ctx, const ExecEnv *env, RelationId relation, Oid key,
                              Str row_key)
{
    DeferredKeys *self = env->deferred;
    NotedRows *noted = find_noted(self, relation, key);

    if (txn_is_delegated(env->txn))
        return txn_move(ctx, env->txn, 0);
    if (noted == NULL) {
        noted = scope_new(self->scope, NotedRows);
        *noted = (NotedRows){relation, key, strmap_new(self->scope)};
        array_push(self->scope, &self->noted, noted);
    }
    return add_note(ctx, env, noted, row_key, true);
}

/* A note outlasts its row. It is replaced here, when an older row takes that key. */
Status deferred_keys_note_move(Ctx *ctx, const ExecEnv *env, RelationId relation, Str from, Str to)
{
    Status st = OK;
    const DeferredKeys *self = env->deferred;

    for (uint32_t i = 0; self && i < self->noted.count; i++) {
        NotedRows *noted = self->noted.data[i];
        if (noted->relation == relation)
            TRY(add_note(ctx, env, noted, to, noted_rows_has(noted, from)));
    }
done:
    return st;
}

/* Only checks wait: an action is done at once, as in PostgreSQL. */
static bool is_check(const ReferentialEvent *event)
{
    return event->added || (event->deleted ? event->key->on_delete : event->key->on_update) ==
                               FOREIGN_KEY_NO_ACTION;
}

Status deferred_keys_take(Ctx *ctx, DeferredKeys *self, Txn *txn, const ReferentialEvent *event,
                          bool *taken)
{
    Status st = OK;
    DeferredEvent *to = NULL;

    *taken = is_check(event) && deferred_keys_defers(self, event->key);
    if (!*taken)
        return OK;
    for (uint32_t i = 0; i < self->events.count && to == NULL; i++) {
        DeferredEvent *kept = self->events.data[i];
        if (kept->key == event->key->oid && kept->added == event->added &&
            kept->deleted == event->deleted && kept->is_live && !kept->checked)
            to = kept;
    }
    if (to == NULL) {
        uint32_t columns = event->key->columns_count;
        SqlType *types = scope_new_array(self->scope, SqlType, columns);
        memcpy(types, event->keys->types, columns * sizeof *types);
        to = scope_new(self->scope, DeferredEvent);
        to->table = event->table->object.oid;
        to->key = event->key->oid;
        to->added = event->added;
        to->deleted = event->deleted;
        to->mark = txn_savepoint(txn).writes;
        row_store_init(&to->keys, self->scope, types, columns);
        array_push(self->scope, &self->events, to);
    }
    if (!to->is_live)
        txn_on_end(txn, uncheck, &to->is_live);
    to->is_live = true;
    for (uint32_t i = 0; i < event->keys->batches.count; i++)
        TRY(row_store_append(ctx, &to->keys, &event->keys->batches.data[i]));
done:
    return st;
}

/* False if the constraint has been dropped meanwhile. */
static bool find_objects(const Catalog *catalog, DeferredEvent *deferred, ReferentialEvent *out)
{
    const Table *table = (const Table *)catalog_by_oid(catalog, deferred->table);

    for (uint32_t i = 0; table && i < table->foreign_keys_count; i++) {
        if (table->foreign_keys[i].oid != deferred->key)
            continue;
        *out = (ReferentialEvent){.table = table,
                                  .key = &table->foreign_keys[i],
                                  .added = deferred->added,
                                  .deleted = deferred->deleted,
                                  .keys = &deferred->keys};
        return true;
    }
    return false;
}

bool deferred_keys_concern(const DeferredKeys *self, const Catalog *catalog, Oid table)
{
    ReferentialEvent event;

    for (uint32_t i = 0; self && i < self->events.count; i++) {
        DeferredEvent *deferred = self->events.data[i];
        if (deferred->is_live && !deferred->checked && find_objects(catalog, deferred, &event) &&
            (event.added ? deferred->table : event.key->references) == table)
            return true;
    }
    return false;
}

Status deferred_keys_check(Ctx *ctx, Scope *scope, const ExecEnv *env, Oid key)
{
    Status st = OK;
    DeferredKeys *self = env->deferred;

    for (uint32_t i = 0; i < self->claims.count; i++) {
        DeferredClaims *pending = self->claims.data[i];
        const Index *index = (const Index *)catalog_by_oid(env->catalog, pending->index);
        if (pending->checked || (index && key && index->constraint_oid != key))
            continue;
        if (index && index->relation_id == pending->relation) /* a rebuild has checked all rows */
            TRY(exclusion_check(ctx, scope, env, index, strbuf_str(&pending->claims), false));
        mark_checked(env->txn, &pending->checked);
    }
    for (uint32_t i = 0; i < self->events.count; i++) {
        DeferredEvent *deferred = self->events.data[i];
        ReferentialEvent event;
        if (deferred->checked || !deferred->is_live || (key && deferred->key != key))
            continue;
        if (find_objects(env->catalog, deferred, &event))
            TRY(referential_run(ctx, scope, env, &event));
        mark_checked(env->txn, &deferred->checked);
    }
done:
    return st;
}

// --- after a change of a row type ---------------------------------------------------------------

static Status append_reshaped(Ctx *ctx, const Reshape *change, const Batch *keys, RowStore *to)
{
    Status st = OK;
    Scope *scratch = scope_open(to->scope, "reshaped keys");
    Batch batch = {keys->rows_count, to->columns_count,
                   scope_new_array(scratch, Vector, to->columns_count)};

    TRY(ctx_check_cancel(ctx));
    for (uint32_t i = 0; i < batch.columns_count; i++) {
        vector_init_flat(&batch.columns[i], scratch, to->types[i], batch.rows_count);
        for (uint32_t row = 0; row < batch.rows_count; row++) {
            Datum value = datum_from_vector(&keys->columns[i], row);

            TRY(row_reshape(ctx, scratch, change, &value));
            scalar_store(scratch, &value, row, batch.rows_count, &batch.columns[i]);
        }
    }
    TRY(row_store_append(ctx, to, &batch));
done:
    scope_close(scratch);
    return st;
}

/* The old events count as checked, until a rollback to a savepoint. */
Status deferred_keys_reshape(Ctx *ctx, DeferredKeys *self, Txn *txn, const Reshape *change)
{
    Status st = OK;

    for (uint32_t i = 0, count = self->events.count; i < count; i++) {
        DeferredEvent *old = self->events.data[i];

        if (old->checked || !old->is_live)
            continue;
        DeferredEvent *next = scope_new(self->scope, DeferredEvent);
        *next = *old;
        row_store_init(&next->keys, self->scope, old->keys.types, old->keys.columns_count);
        for (uint32_t k = 0; k < old->keys.batches.count; k++)
            TRY(append_reshaped(ctx, change, &old->keys.batches.data[k], &next->keys));
        array_push(self->scope, &self->events, next);
        txn_on_end(txn, uncheck, &next->is_live);
        mark_checked(txn, &old->checked);
    }
    TRY(deferred_triggers_reshape(ctx, &self->triggers, txn, change));
done:
    return st;
}

// --- on the network -----------------------------------------------------------------------------

static void put_batch(StrBuf *out, const DeferredEvent *event, const Batch *keys)
{
    Ctx ctx;

    ctx_init(&ctx);
    bytes_put_u32(out, event->table);
    bytes_put_u32(out, event->key);
    bytes_put_u8(out, event->added);
    bytes_put_u8(out, event->deleted);
    bytes_put_u64(out, event->mark);
    Status st = batch_encode(&ctx, NULL, keys, event->keys.columns_count, out);
    ASSERT(st == OK); /* a row store's columns are flat, so nothing is copied */
}

void deferred_keys_export(const DeferredKeys *self, StrBuf *out)
{
    ASSERT(self->noted.count == 0);
    for (uint32_t i = 0; i < self->claims.count; i++) {
        if (self->claims.data[i]->checked)
            continue;
        bytes_put_u32(out, self->claims.data[i]->index);
        bytes_put_u32(out, self->claims.data[i]->relation);
        bytes_put_str(out, strbuf_str(&self->claims.data[i]->claims));
    }
    bytes_put_u32(out, 0);
    for (uint32_t i = 0; i < self->events.count; i++) {
        const DeferredEvent *event = self->events.data[i];

        for (uint32_t k = 0; event->is_live && !event->checked && k < event->keys.batches.count;
             k++)
            put_batch(out, event, &event->keys.batches.data[k]);
    }
    bytes_put_u32(out, 0);
}

static Status take_batch(Ctx *ctx, DeferredKeys *self, Oid table, ByteReader *reader)
{
    Status st = OK;
    Scope *scratch = scope_open(self->scope, "deferred keys");
    DeferredEvent *event = scope_new(self->scope, DeferredEvent);
    Batch keys;

    *event = (DeferredEvent){.table = table, .key = bytes_take_u32(reader), .is_live = true};
    event->added = bytes_take_u8(reader);
    event->deleted = bytes_take_u8(reader);
    event->mark = bytes_take_u64(reader);
    TRY(batch_decode(ctx, scratch, reader, &keys));
    SqlType *types = scope_new_array(self->scope, SqlType, keys.columns_count + 1);
    for (uint32_t i = 0; i < keys.columns_count; i++)
        types[i] = keys.columns[i].type;
    row_store_init(&event->keys, self->scope, types, keys.columns_count);
    TRY(row_store_append(ctx, &event->keys, &keys));
    array_push(self->scope, &self->events, event);
done:
    scope_close(scratch);
    return st;
}

Status deferred_keys_import(Ctx *ctx, DeferredKeys *self, ByteReader *reader)
{
    Status st = OK;

    for (Oid index; (index = bytes_take_u32(reader)) != 0;) {
        DeferredClaims *added = scope_new(self->scope, DeferredClaims);

        *added = (DeferredClaims){.index = index, .relation = bytes_take_u32(reader)};
        strbuf_init_in(&added->claims, self->scope);
        strbuf_append_str(&added->claims, bytes_take_str(reader));
        array_push(self->scope, &self->claims, added);
    }
    for (Oid table; (table = bytes_take_u32(reader)) != 0;)
        TRY(take_batch(ctx, self, table, reader));
done:
    return st;
}

void deferred_keys_export_triggers(const DeferredKeys *self, StrBuf *out)
{
    for (uint32_t i = 0; i < self->modes.count; i++) {
        if (!self->modes.data[i]->holds)
            continue;
        bytes_put_u8(out, true);
        bytes_put_u32(out, self->modes.data[i]->key);
        bytes_put_u8(out, self->modes.data[i]->is_deferred);
    }
    bytes_put_u8(out, false);
    deferred_triggers_export(&self->triggers, out);
}

Status deferred_keys_import_triggers(Ctx *ctx, DeferredKeys *self, ByteReader *reader)
{
    while (bytes_take_u8(reader)) {
        Oid key = bytes_take_u32(reader);

        deferred_keys_set(self, NULL, key, bytes_take_u8(reader));
    }
    return deferred_triggers_import(ctx, &self->triggers, reader);
}

void deferred_keys_hook(DeferredKeys *self, Txn *txn, WriteMark savepoint)
{
    while (self->hooked_count < self->events.count &&
           self->events.data[self->hooked_count]->mark <= savepoint)
        txn_on_end(txn, uncheck, &self->events.data[self->hooked_count++]->is_live);
    deferred_triggers_hook(&self->triggers, txn, savepoint);
}
