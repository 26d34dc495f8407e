// SPDX-License-Identifier: Apache-2.0
//
// The firings of deferred constraint triggers that wait for the commit or for SET CONSTRAINTS. A
// rollback to a savepoint undoes both queueing and firing. The transaction's thread.
#ifndef DBASPOT_EXEC_TRIGGER_DEFERRED_TRIGGERS_H
#define DBASPOT_EXEC_TRIGGER_DEFERRED_TRIGGERS_H

#include "base/bytes.h"
#include "func/parts/reshape.h"
#include "sql/plan/routine_call.h"
#include "txn/txn.h"

/* The trigger is kept by oid, since it may change before the end. */
typedef struct DeferredFiring {
    struct DeferredFiring *next;
    bool is_pending;
    WriteMark mark; /* after the write that has caused it */
    Oid trigger;
    uint32_t event, columns_count;
    const Datum *rows[2]; /* as in TriggerFiring */
    Datum values[];
} DeferredFiring;

typedef struct DeferredTriggers {
    Scope *scope; /* the transaction's */
    DeferredFiring *first, *last;
    DeferredFiring *unhooked; /* the first that was imported and has no hook yet */
    size_t bytes;
} DeferredTriggers;

Status deferred_triggers_add(Ctx *ctx, DeferredTriggers *self, Txn *txn,
                             const TriggerFiring *firing);
/* Before it fires. */
void deferred_triggers_take(Txn *txn, DeferredFiring *firing);
/* Whether one of the table's triggers waits. */
bool deferred_triggers_concern(const DeferredTriggers *self, const Catalog *catalog, Oid table);
/* Replaces each pending firing with one whose rows are converted. */
Status deferred_triggers_reshape(Ctx *ctx, DeferredTriggers *self, Txn *txn, const Reshape *change);
/* After the last firing, before the commit. */
void deferred_triggers_finish(DeferredTriggers *self, Txn *txn);

/* For a transaction that moves to another node. REQUIRES: nothing has fired after a savepoint that
   still exists. */
void deferred_triggers_export(const DeferredTriggers *self, StrBuf *out);
Status deferred_triggers_import(Ctx *ctx, DeferredTriggers *self, ByteReader *reader);
/* Gives the imported firings up to that savepoint their hooks. */
void deferred_triggers_hook(DeferredTriggers *self, Txn *txn, WriteMark savepoint);

#endif
