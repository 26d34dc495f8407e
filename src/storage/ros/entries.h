// SPDX-License-Identifier: Apache-2.0
//
// Files of index entries, whose values are plain bytes instead of encoded rows. Beside the key they
// have one column. A value that ends its key is stored there as its length, so the keys' prefix
// encoding is all that a posting list takes. The files of an ordered index get row files, which
// hold the stored values as they are. Any thread.
#ifndef DBASPOT_STORAGE_ROS_ENTRIES_H
#define DBASPOT_STORAGE_ROS_ENTRIES_H

#include "storage/ros/manifest.h"
#include "storage/ros/rows.h"
#include "storage/storage.h"

/* No table has a column with one of these ids: that of an inverted index, and of an ordered one. */
#define POSTINGS_COLUMN_ID (INT32_MAX - 2u)
#define ENTRIES_COLUMN_ID  (INT32_MAX - 3u)

static inline bool schema_is_of_postings(const RowSchema *schema)
{
    return schema->columns_count == 1 && schema->columns[0].column_id == POSTINGS_COLUMN_ID;
}

/* Of either kind. */
static inline bool schema_is_of_entries(const RowSchema *schema)
{
    return schema_is_of_postings(schema) ||
           (schema->columns_count == 1 && schema->columns[0].column_id == ENTRIES_COLUMN_ID);
}

/* The schema of a table's files if they hold entries; else NULL. */
const RowSchema *ros_table_entries_schema(const RosTable *table);
/* The layout of a relation of entries, in `scope`. */
StorageTable entries_in_columns(Scope *scope, RelationId relation, bool is_inverted);

/* Entries in key order. */
typedef struct EntryBatch {
    Str *keys, *values;
    uint32_t count;
} EntryBatch;

/* The batch that a RosWriter or a load takes. It lives as long as `scope` and the entries. */
Status entries_encode(Ctx *ctx, Scope *scope, const EntryBatch *entries, Batch *out);

/* The file's rows [*low, *high) of a range that is likely to be short, as a term's is. False: that
   takes ros_file_find, since the range crosses row groups or the group is not in the cache. */
bool entries_find_range(const RosFile *file, const KeyRange *range, uint32_t *low, uint32_t *high);

/* As ros_keys_find, for a key that is expected soon after the row `low`. */
uint32_t entries_find_next(const Chunk *keys, Str key, uint32_t low, uint32_t high, bool *exact);

/* Replaces the values, as a file has stored them, by those of the entries. */
Status entries_decode(Ctx *ctx, const RosFile *file, const EntryBatch *entries);
/* Any rows of a row group, in `scope`. */
Status entries_read(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *values);

/* Neighbouring entries of a cached row group, for access in any order. */
typedef struct EntryRun {
    const RosFile *file;
    uint32_t group;
    const Chunk *keys, *values;
    uint32_t low, high; /* rows of the chunks; `high` is not in the run */
} EntryRun;

/* Pins the group's chunks until `scope` ends, and sets the run's file and chunks. *is_pinned is
   false if the cache lacks one. */
Status entry_run_pin(Ctx *ctx, Scope *scope, RosFile *file, uint32_t group, EntryRun *run,
                     bool *is_pinned);
Status entry_run_value(Ctx *ctx, const EntryRun *run, uint32_t row, Str *out);

/* What the readers of an index derive from the keys of a row group. An index has one kind of it. */
typedef struct EntrySummary {
    ChunkLoad load;    /* its argument is the chunk of the keys */
    uint32_t uses_min; /* before it is worth making */
    size_t bytes;      /* an estimate */
} EntrySummary;

/* That of the run's group, pinned until `scope` ends. NULL unless the cache has or admits it. */
Status entry_run_pin_summary(Ctx *ctx, Scope *scope, const EntryRun *run,
                             const EntrySummary *summary, const Chunk **out);

/* Reads ascending runs of rows: from the cache if it has or admits the chunks, else by decoding
   each page once. One thread. */
typedef struct EntryReader EntryReader;

EntryReader *entry_reader_new(Scope *scope, bool is_single_use);
/* Goes to a row group, of which about `count` rows are read next. */
Status entry_reader_enter(Ctx *ctx, EntryReader *reader, RosFile *file, uint32_t group,
                          uint32_t count);
/* Fills `out` with out->count entries from the group's row `first` on. They live as long as
   `scope`, and until the reader enters another group. */
Status entry_reader_read(Ctx *ctx, Scope *scope, EntryReader *reader, uint32_t first,
                         const EntryBatch *out);

#endif
