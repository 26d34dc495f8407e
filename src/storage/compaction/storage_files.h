// SPDX-License-Identifier: Apache-2.0
//
// The manifest of tier 5 within storage: its changes (storage_files.c), and the loads that come
// into it with commits (storage_load.c). Private to this room; any thread, with the locks of
// storage_core.h.
#ifndef DBASPOT_STORAGE_STORAGE_FILES_H
#define DBASPOT_STORAGE_STORAGE_FILES_H

#include "base/array.h"
#include "storage/storage_int.h"

/* One atomic batch for tier 3's meta, as it is being gathered. */
typedef struct MetaBatch {
    Scope *scope;
    ARRAY(WosMeta) edits;
} MetaBatch;

/* --- storage_files.c ----------------------------------------------------------------------- */
/* A reference on the current manifest. */
Manifest *storage_manifest(Storage *storage);
/* Tier 5's manifest out of tier 3's meta; files that it does not name are removed. */
Status storage_read_manifest(Ctx *ctx, Storage *storage);
/* What tier 5 has of a relation from now on. */
typedef struct TableSwitch {
    RelationId relation;
    RosTable *table;     /* its reference passes */
    Timestamp loaded_ts; /* of the table that it was made from: what was loaded since is kept */
} TableSwitch;
/* False: the relation was dropped, nothing happened. */
Status storage_switch_table(Ctx *ctx, Storage *storage, const TableSwitch *change, bool *switched);
/* Writes the batch, together with the removal of what tier 5 has of these dropped relations. */
Status storage_remove_tables(Ctx *ctx, Storage *storage, const RelationId *relations,
                             uint32_t count, MetaBatch *batch);
/* A new manifest, which the next view has; the table's reference passes. REQUIRES(manifest_mutex),
   unless nobody reads yet. */
void storage_replace_table(Storage *storage, RelationId relation, RosTable *table);
/* Writes the batch, together with the tables whose changes tier 3's meta does not have yet. */
Status storage_save_tables(Ctx *ctx, Storage *storage, MetaBatch *batch);
/* Removes files that no table has: a crash left them. Before anybody reads. Unless the manifest
   is proved complete, they are only renamed. */
Status storage_sweep_files(Ctx *ctx, Storage *storage);
/* Removes those that were renamed, which may hold deleted rows. */
Status storage_remove_unlisted(Ctx *ctx, Storage *storage);
/* What tier 3's compactions ask (WosOptions). */
void *storage_collect_open(void *arg);
Timestamp storage_collect_moved(void *state, RelationId relation, Str key, bool *in_files);
void storage_collect_close(void *state);

/* --- storage_load.c ------------------------------------------------------------------------ */
/* Puts notes on the set's loads among its writes, for the log. */
Status storage_note_loads(Ctx *ctx, WriteSet *set);
/* The loads count for those who read at commit_ts or later. REQUIRES(manifest_mutex, commit_mutex),
   and a spare view. */
void storage_publish_loads_locked(Storage *storage, const WriteSet *set, Timestamp commit_ts);
/* The load notes of a write set from another node, oldest load first, and what one describes. */
uint32_t storage_list_load_notes(Scope *scope, const WriteSet *set, const DeltaVersion ***out);
Status storage_read_load_note(Ctx *ctx, Storage *storage, const DeltaVersion *note, RosTable **out);
/* After the log was replayed: the manifest gets the loads that it names. */
Status storage_replay_loads(Ctx *ctx, Storage *storage);

#endif
