// SPDX-License-Identifier: Apache-2.0
//
// Keeping foreign keys while rows change. A row writer tells a Referential of each batch: new rows
// are matched with the referenced table's unique index at once, under a lock on the key; keys that
// have no match yet, and referenced keys that went, become events. When the statement has written
// all its rows, the events are worked off: planned statements look for orphans, or delete or update
// the rows that reference (exec/referential/foreign_key_sql.h), whose own events join the queue.
// What a constraint defers waits in a DeferredKeys for the transaction's end. PostgreSQL's
// referential-integrity triggers are the model. One thread.
#ifndef DBASPOT_EXEC_REFERENTIAL_REFERENTIAL_H
#define DBASPOT_EXEC_REFERENTIAL_REFERENTIAL_H

#include "base/bytes.h"
#include "exec/exec_int.h"
#include "exec/modify/byte_list.h"
#include "exec/row_store.h"
#include "exec/trigger/deferred_triggers.h"

typedef struct Referential Referential;

/* For a writer of the table's rows; `updated`: the columns that an UPDATE may change, NULL: all.
 *out is NULL if no foreign key is concerned. */
Status referential_new(Worker *worker, const Table *table, const bool *updated, Referential **out);
/* Rows that are in the table now; their first columns are the table's. */
Status referential_added(Referential *self, const Batch *rows, const ByteList *row_keys);
/* Rows that no longer are: deleted (`now` NULL), or changed into `now`, row by row. */
Status referential_removed(Referential *self, const Batch *old, const Batch *now);
/* Rows that were updated in place, with the keys that they had before. A foreign key that keeps its
   value is not checked. */
Status referential_changed(Referential *self, const Batch *old, const Batch *now,
                           const ByteList *row_keys);
/* Whether two columns of one type have equal values in a row, or both NULL. */
bool rows_agree(const Vector *a, const Vector *b, uint32_t row);
/* After the statement's last row. */
Status referential_finish(Referential *self);

/* Events of a statement of several parts, which are worked off when all parts are done. */
typedef struct ReferentialQueue ReferentialQueue;
ReferentialQueue *referential_queue_new(Scope *scope);
/* To the end, also of what follows from what is done. `env`: the statement's. */
Status referential_queue_run(Ctx *ctx, const ExecEnv *env, ReferentialQueue *queue);

/* Rows of one foreign key that are to be looked at. */
typedef struct ReferentialEvent {
    const Table *table; /* that references */
    const ForeignKey *key;
    bool added;     /* referencing rows came; else referenced keys went */
    bool deleted;   /* … with their rows */
    bool has_mixed; /* see referential_find_missing */
    RowStore *keys; /* the key's columns; after an update the new ones behind the old ones */
} ReferentialEvent;

/* --- at the transaction's end ------------------------------------------------------------------
 */

/* What a transaction's deferred constraints have still to check, and how SET CONSTRAINTS left them.
   Some rolled back work stays in it: checking it once more does no harm. */
typedef struct DeferredKeys DeferredKeys;
DeferredKeys *deferred_keys_new(Scope *transaction);
DeferredTriggers *deferred_keys_triggers(DeferredKeys *deferred);
/* Converts the values that wait for checks and triggers, as their tables have been. */
Status deferred_keys_reshape(Ctx *ctx, DeferredKeys *self, Txn *txn, const Reshape *change);
/* SET CONSTRAINTS: of one constraint (its oid), or of all (0). `txn` may be NULL if it has no
   savepoint. */
void deferred_keys_set(DeferredKeys *deferred, Txn *txn, Oid key, bool is_deferred);
/* Defers all deferrable unique and exclusion constraints, whatever their modes. */
void deferred_keys_defer_claims(DeferredKeys *deferred);
/* Whether a deferrable constraint of any kind is deferred now. */
bool deferred_keys_mode(const DeferredKeys *deferred, Oid constraint, bool initially);
bool deferred_keys_has_modes(const DeferredKeys *deferred);
/* Whether anything may be left to check or to fire. */
bool deferred_keys_pending(const DeferredKeys *deferred);
/* Whether a write to the table has left a foreign key to be checked. `deferred` may be NULL. */
bool deferred_keys_concern(const DeferredKeys *deferred, const Catalog *catalog, Oid table);
/* Checks what the named constraint (0: all) has deferred; it is done with then. */
Status deferred_keys_check(Ctx *ctx, Scope *scope, const ExecEnv *env, Oid key);

/* For a transaction that moves to another node. REQUIRES: it has not noted rows, nor set
   constraints after a savepoint. */
void deferred_keys_export(const DeferredKeys *deferred, StrBuf *out);
Status deferred_keys_import(Ctx *ctx, DeferredKeys *deferred, ByteReader *reader);
/* The same for its triggers and for what SET CONSTRAINTS has said. */
void deferred_keys_export_triggers(const DeferredKeys *deferred, StrBuf *out);
Status deferred_keys_import_triggers(Ctx *ctx, DeferredKeys *deferred, ByteReader *reader);
/* After the import, for each savepoint from the outermost on, and then for UINT64_MAX: makes the
   transaction's hooks for what came before it. */
void deferred_keys_hook(DeferredKeys *deferred, Txn *txn, WriteMark savepoint);

/* After the last check, before the commit. */
void deferred_keys_finish(DeferredKeys *deferred, Txn *txn);

/* Keeps the claims (exec/index/exclusion.h) if the index's constraint is deferred now. */
bool deferred_keys_take_claims(DeferredKeys *deferred, const Index *index, Str claims);

/* A row has got another key; to be called once, after referential_changed. */
Status deferred_keys_note_move(Ctx *ctx, const ExecEnv *env, RelationId relation, Str from, Str to);

/* Inside the folder: keeps the event if its constraint is deferred now. */
Status deferred_keys_take(Ctx *ctx, DeferredKeys *deferred, Txn *txn, const ReferentialEvent *event,
                          bool *taken);
/* Notes a row that has got a reference which is still to be checked. Under a key that is not valid,
   that tells it from an old orphan with the same value. */
Status deferred_keys_note_row(Ctx *ctx, const ExecEnv *env, RelationId relation, Oid key,
                              Str row_key);
/* Whether such rows are noted under this key. */
bool deferred_keys_notes_rows(const ForeignKey *key);
typedef struct NotedRows NotedRows;
/* NULL if none has been noted. */
const NotedRows *deferred_keys_noted_rows(const DeferredKeys *deferred, RelationId relation,
                                          Oid key);
bool noted_rows_has(const NotedRows *noted, Str row_key);
/* Looks up and locks the keys of an `added` event. *out has those that are missing, in `scope`,
   and says whether any had some NULLs under MATCH FULL. */
Status referential_find_missing(Ctx *ctx, Scope *scope, const ExecEnv *env,
                                const ReferentialEvent *event, ReferentialEvent *out);
/* A check locks rows of `table` with the rights of its owner: 42501 unless the owner may use its
   schema, select these columns and update any one. */
Status referential_check_owner(Ctx *ctx, const Catalog *catalog, const Table *table,
                               const uint32_t *columns, uint32_t count);
/* Raises the error of such a key. */
Status referential_mixed_nulls(Ctx *ctx, const Catalog *catalog, const Table *table,
                               const ForeignKey *key);
bool deferred_keys_defers(const DeferredKeys *deferred, const ForeignKey *key);
/* Works off one event; what follows from it goes to env->referential. */
Status referential_run(Ctx *ctx, Scope *scope, const ExecEnv *env, const ReferentialEvent *event);
/* For a partition that rows move out of: ignores the foreign keys for which `root` reports the move
 * as an update. */
void referential_leave_to(Referential *self, const Referential *root);

#endif
