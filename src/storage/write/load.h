// SPDX-License-Identifier: Apache-2.0
//
// Bulk loads: rows that a statement puts straight into files of tier 5, beside the log and the
// delta store. They belong to the transaction's write set: its later statements see them, rolling
// back past their beginning removes the files, the commit makes them count. Only keys that ascend,
// and among which the table has nothing, can be loaded; others are written as rows. A load belongs
// to one thread.
#ifndef DBASPOT_STORAGE_LOAD_H
#define DBASPOT_STORAGE_LOAD_H

#include "base/task_runner.h"
#include "storage/table/table.h"

typedef struct TableLoad TableLoad;

typedef struct LoadSpec {
    WriteSet *set;             /* the transaction's */
    const StorageTable *table; /* what it points to must live until table_load_finish */
} LoadSpec;

/* *out NULL: the table's rows do not go to files. REQUIRES: until the transaction ends nobody else
   writes the keys that are loaded; something was committed before, as the table's own making. */
Status table_load_open(Ctx *ctx, Storage *storage, const LoadSpec *spec, TableLoad **out);
/* Before the first rows: tasks encode them while the caller makes the next ones. Otherwise the
   caller does. The runner's pool must outlive the transaction. */
void table_load_set_runner(TableLoad *load, TaskRunner runner);
/* Before the first rows: the table is dropped after a crash. So its files are not synced, unless
   somebody may read them from the log after one (LOAD-2). */
void table_load_set_temporary(TableLoad *load);

typedef enum LoadFit {
    LOAD_FITS,
    LOAD_UNSORTED, /* the keys do not ascend, from the last ones loaded on */
    LOAD_NO_ROOM,  /* there is another row among them */
} LoadFit;

/* Whether rows with these keys, a column of type bytea, can be loaded. `end`: they are fresh row
   ids, which ascend, and nobody else writes keys from them on to there; NULL: nobody writes behind
   them at all. */
Status table_load_fits(Ctx *ctx, TableLoad *load, const Vector *keys, uint32_t rows, const Str *end,
                       LoadFit *out);
/* The schema's columns, then the keys. REQUIRES: the last call of table_load_fits said LOAD_FITS.
 */
Status table_load_add(Ctx *ctx, TableLoad *load, const Batch *rows);
/* The files are whole, and durable unless they are temporary; the transaction's next snapshot sees
 * them. */
Status table_load_finish(Ctx *ctx, TableLoad *load);

/* Whether the key lies between the first and the last one that were loaded. */
bool table_load_spans(const TableLoad *load, Str key);
/* Passes the rows of a finished load to `take`, in the form of table_load_add, and leaves the load
   empty. REQUIRES: no snapshot that sees the load is in use, and none of its rows was changed. */
typedef Status (*LoadedRowsFn)(void *arg, const Batch *rows);
Status table_load_take_back(Ctx *ctx, TableLoad *load, LoadedRowsFn take, void *arg);

/* For snapshots of the transaction: they see its loads so far, until _drop. */
void snapshot_add_loads(Snapshot *snapshot);
void snapshot_drop_loads(Snapshot *snapshot);
/* True if the transaction has loaded a row with this key. */
Status writeset_has_loaded(Ctx *ctx, const WriteSet *set, RelationId relation, Str key,
                           bool *found);
bool writeset_has_load(const WriteSet *set, RelationId relation);
/* NULL: it has none. */
const TableLoad *writeset_first_load(const WriteSet *set);
/* Its loads become writes as if they had never been loaded. */
Status writeset_unload(Ctx *ctx, WriteSet *set);

// --- inside storage/ ----------------------------------------------------------------------------

/* Removes the loads at and after the mark; relation 0: of all. */
void writeset_drop_loads(WriteSet *set, WriteMark mark, RelationId relation);
/* Before the commit: syncs the files of a temporary load if the log has readers. */
Status load_sync_for_readers(Ctx *ctx, const TableLoad *load);
/* What was loaded, as a table of its own; NULL: nothing. */
const struct RosTable *load_table(const TableLoad *load);
/* The transaction's next load, NULL: none. */
const TableLoad *load_next(const TableLoad *load);

/* Adds a finished load that another node made; the reference passes. */
void writeset_adopt_load(WriteSet *set, struct RosTable *table);

#endif
