// SPDX-License-Identifier: Apache-2.0
//
// A load into the middle of a file leaves that file in several `part` segments. They are visited
// together, and the file's rows outside all of them are dead. See table_files.h.
#include "storage/table/table_files.h"

#include "base/hash.h"
#include "storage/overflow/overflow.h"
#include "storage/table/table_int.h"

#define STEP_ROWS 256u

typedef struct Visit {
    const Snapshot *snapshot;
    RelationId relation;
    const FileVisitor *visitor;
    const RosTable *table; /* NULL: it has no files */
    bool *is_visited;      /* by segment */
    RosFile *file;         /* of the segments at hand; may be NULL */
    uint64_t *dead;        /* NULL until a row of it is dead */
    uint32_t dead_count;
    Scope *file_scope, *row_scope;
} Visit;

static void mark_dead(Visit *self, uint32_t first, uint32_t end)
{
    if (first < end && !self->dead)
        self->dead =
            scope_new_array(self->file_scope, uint64_t, bitmap_words(self->file->rows_count));
    for (uint32_t row = first; row < end; row++) {
        ASSERT(!bitmap_get(self->dead, row));
        bitmap_set(self->dead, row);
        self->dead_count++;
    }
}

static Status visit_version(Ctx *ctx, Visit *self, Str key, Str row)
{
    Status st = OK;
    bool is_in_file = false;
    uint32_t at = 0;

    if (self->file)
        TRY(ros_file_find(ctx, self->file, key, &at, &is_in_file));
    if (is_in_file)
        mark_dead(self, at, at + 1);
    if (row.ptr == NULL)
        goto done;
    if (overflow_is_stub(row)) {
        OverflowReader reader = {.snapshot = self->snapshot, .relation = self->relation};
        scope_reset(self->row_scope);
        TRY(overflow_expand(ctx, self->row_scope, &reader, &key, &row, 1));
    }
    TRY(self->visitor->row(self->visitor->arg, key, row));
done:
    return st;
}

static Status visit_newer(Ctx *ctx, Visit *self, KeyRange range, Timestamp floor)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "newer rows");
    TableMergeSpec spec = {.relation = self->relation,
                           .range = range,
                           .floor = floor,
                           .tombstones = self->table != NULL};
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    TableMerge *merge;

    TRY(table_merge_open(ctx, scope, self->snapshot, &spec, &merge));
    for (uint32_t count = 1; count;) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(visit_version(ctx, self, keys[i], rows[i]));
    }
done:
    scope_close(scope);
    return st;
}

/* *covered: the rows of the file up to the end of its last segment so far. */
static Status visit_segment(Ctx *ctx, Visit *self, uint32_t at, uint32_t *covered)
{
    Status st = OK;
    const Segment *segment = &self->table->segments[at];
    KeyRange range = {.low = segment->low};
    uint32_t first = 0, end = self->file ? self->file->rows_count : 0;
    bool is_exact;

    range.has_high = ros_table_high(self->table, at, &range.high);
    if (self->file && segment->part)
        TRY(ros_file_find(ctx, self->file, range.low, &first, &is_exact));
    if (self->file && segment->part && range.has_high)
        TRY(ros_file_find(ctx, self->file, range.high, &end, &is_exact));
    mark_dead(self, *covered, first);
    *covered = end;
    self->is_visited[at] = true;
    TRY(visit_newer(ctx, self, range, segment->through));
done:
    return st;
}

static Status visit_file(Ctx *ctx, Visit *self, uint32_t first)
{
    Status st = OK;
    const Segment *segments = self->table->segments;
    Timestamp ts = self->snapshot->read_ts;
    uint32_t covered = 0;

    scope_reset(self->file_scope);
    self->file = segment_file(&segments[first], ts);
    self->dead = NULL;
    self->dead_count = 0;
    TRY(visit_segment(ctx, self, first, &covered));
    if (!self->file)
        goto done;
    for (uint32_t i = first + 1; segments[first].part && i < self->table->segments_count; i++) {
        const RosFile *file = segment_file(&segments[i], ts);
        if (file && file->id == self->file->id)
            TRY(visit_segment(ctx, self, i, &covered));
    }
    mark_dead(self, covered, self->file->rows_count);
    if (self->dead_count < self->file->rows_count)
        TRY(self->visitor->file(self->visitor->arg,
                                &(LiveFile){self->file, self->dead, self->dead_count}));
done:
    return st;
}

Status table_files_visit(Ctx *ctx, const Snapshot *snapshot, RelationId relation,
                         const FileVisitor *visitor)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "table files");
    Visit self = {.snapshot = snapshot,
                  .relation = relation,
                  .visitor = visitor,
                  .table = snapshot_table(snapshot, relation),
                  .file_scope = scope_open(scope, "dead rows"),
                  .row_scope = scope_open(scope, "large values")};

    ASSERT(!relation_is_sharded(relation));
    if (!self.table) {
        st = visit_newer(ctx, &self, (KeyRange){0}, 0);
        goto done;
    }
    self.is_visited = scope_new_array(scope, bool, self.table->segments_count);
    for (uint32_t i = 0; i < self.table->segments_count; i++) {
        if (!self.is_visited[i])
            TRY(visit_file(ctx, &self, i));
    }
done:
    scope_close(scope);
    return st;
}

uint64_t table_files_stamp(const Snapshot *snapshot, RelationId relation)
{
    const RosTable *table = snapshot_table(snapshot, relation);
    uint64_t stamp = 0;

    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        const RosFile *file = segment_file(&table->segments[i], snapshot->read_ts);
        if (file)
            stamp = hash_combine(stamp, hash_u64(file->id + 1));
    }
    return stamp;
}
