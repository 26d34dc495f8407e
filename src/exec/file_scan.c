// SPDX-License-Identifier: Apache-2.0
//
// Files as tables. All footers are read when the query begins; a morsel is a row group that the
// filters do not rule out, read column by column, a batch at a time. Only the plan's columns are
// touched, those that the filters compare and joins above look up first: where no row of a batch
// passes, the others are skipped; rows without a match in a join are left out (join_filter.h).
// Where only the least and greatest values matter, a footer that tells them stands for its row
// group. Columns that are read again and again are kept (storage/outside.h). Workers share the
// footers, but each opens the file that it reads: there may be more files than a process may have
// open. An Iceberg table lists its files, maps their columns, and names their deleted rows.
#include "exec/file_scan.h"

#include "base/array.h"
#include "exec/builders.h"
#include "exec/eval/eval.h"
#include "exec/join/join_filter.h"
#include "foreign/iceberg/scan.h"
#include "os/store/external.h"
#include "storage/outside.h"
#include "types/cast.h"
#include "types/compare.h"

#include <math.h>

/* Reading a delete file takes some memory, however small work_mem is. */
#define DELETES_BYTES_MIN ((size_t)16 << 20)

typedef struct KnownFile {
    GlobMatch match;
    ParquetFile *file;         /* its File is closed */
    ParquetSource *sources;    /* by column of the plan */
    OutsideFile *kept;         /* NULL: its columns are not */
    const IcebergFile *listed; /* NULL outside an Iceberg table */
} KnownFile;

typedef struct GroupRef {
    const KnownFile *from;
    uint32_t group;
} GroupRef;

typedef struct FilesSource {
    Source source;
    const Plan *plan;
    const Stage *to;
    ARRAY(GroupRef) groups;
} FilesSource;

/* Rows of a batch; NULL: all, as many as there are. */
typedef struct Kept {
    uint32_t count;
    const uint32_t *rows;
    uint32_t *at; /* in the row group */
} Kept;

/* Where a column comes from. */
typedef struct FileColumn {
    const ParquetSource *source;
    SqlType type;
    const Chunk *chunk; /* NULL: read by the cursor */
    ChunkBuffer buffer;
    ParquetCursor *cursor;
} FileColumn;

typedef struct FilesState {
    Scope *scope; /* of the row group */
    uint32_t next_row, rows_count;
    const GroupRef *told;    /* not read: the footer gives its extremes, … */
    uint32_t told_left;      /* … so many rows of them */
    const uint64_t *deleted; /* by row of the group; may be NULL */
    FileColumn *from;
    Vector *columns;
    uint32_t columns_count;
    Filter *filter; /* NULL: none */
    JoinFilterState *joins;
    uint32_t joins_count;
    bool *early; /* columns that these look at */
} FilesState;

static void close_file(void *file)
{
    file_close(file);
}

static void release_file(void *file)
{
    outside_file_unref(file);
}

static Status find_source(Query *query, const ParquetSet *set, const KnownFile *known,
                          uint32_t column, ParquetSource *out)
{
    if (column == set->columns_count) {
        out->kind = PARQUET_CONSTANT;
        return parquet_set_path(query->ctx, &known->match, &out->constant);
    }
    if (known->listed)
        return iceberg_source(query->ctx, query->scope, known->listed, known->file, column, out);
    return parquet_set_source(query->ctx, query->scope, set,
                              &(ParquetMember){known->match, known->file}, column, out);
}

static Status look_into(Query *query, FilesSource *self, GlobMatch match, const IcebergFile *listed,
                        const FileBounds *bounds)
{
    Status st = OK;
    KnownFile *known = scope_new(query->scope, KnownFile);
    File *from = NULL;
    bool admitted, truncates = self->plan->virtual_table.files->options.truncate_nanoseconds;

    known->match = match;
    known->listed = listed;
    TRY(ctx_check_cancel(query->ctx));
    TRY(external_open(query->ctx, &match, &from));
    TRY(parquet_open(query->ctx, query->scope, from, truncates ? PARQUET_TRUNCATE_NANOS : 0,
                     &known->file));
    if (listed)
        TRY(iceberg_check_file(query->ctx, listed, known->file));
    if (query->env->outside && !truncates) /* other queries must not find truncated values */
        known->kept = outside_files_get(query->env->outside, from, parquet_info(known->file));
    scope_defer(query->scope, release_file, known->kept);
    const Plan *plan = self->plan;
    known->sources = scope_new_array(query->scope, ParquetSource, plan->columns_count + 1);
    for (uint32_t i = 0; i < plan->columns_count; i++)
        TRY(find_source(query, plan->virtual_table.files, known, plan->virtual_table.column_at[i],
                        &known->sources[i]));
    for (uint32_t group = 0; group < parquet_info(known->file)->groups_count; group++) {
        TRY(file_bounds_admit(query->ctx, bounds, known->file, group, known->sources, &admitted));
        GroupRef ref = {known, group};
        if (admitted && parquet_info(known->file)->groups[group].rows_count)
            array_push(query->scope, &self->groups, ref);
    }
done:
    file_close(from);
    return st;
}

static Status files_prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    FilesSource *self = (FilesSource *)source;
    const VirtualPlan *table = &self->plan->virtual_table;
    IcebergScan scan = {.table = table->files->iceberg,
                        .column_at = table->column_at,
                        .deletes_bytes_max = MAX(query->env->work_mem, DELETES_BYTES_MIN)};
    IcebergFiles listed = {0};
    GlobMatches files = {0};

    TRY(file_bounds_new(query, self->plan, &scan.bounds));
    if (scan.table)
        TRY(iceberg_list_files(query->ctx, query->scope, &scan, &listed));
    else
        TRY(parquet_set_files(query->ctx, query->scope, table->files, &files));
    for (uint32_t i = 0; i < listed.count; i++)
        TRY(look_into(query, self, listed.data[i]->match, listed.data[i], &scan.bounds));
    for (uint32_t i = 0; i < files.count; i++)
        TRY(look_into(query, self, files.data[i], NULL, &scan.bounds));
    *morsels = self->groups.count;
done:
    return st;
}

static bool note_column(void *arg, Expr *expr)
{
    bool *early = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        early[expr->column.slot] = true;
    return true;
}

/* Those conjuncts that cannot fail: others may rely on conditions that only stand above. */
static Status make_filter(Worker *worker, const Plan *plan, FilesState *state)
{
    const ExprList *filters = &plan->virtual_table.filters;
    Expr **safe = scope_new_array(worker->scope, Expr *, filters->count + 1);
    Visible visible = visible_of(plan);
    uint32_t count = 0;

    state->early = scope_new_array(worker->scope, bool, plan->columns_count + 1);
    for (uint32_t i = 0; i < filters->count; i++) {
        if (expr_can_fail(filters->data[i]))
            continue;
        safe[count++] = filters->data[i];
        expr_walk(filters->data[i], note_column, state->early);
    }
    state->joins = join_filters_of(worker, plan, &state->joins_count);
    for (uint32_t i = 0; i < state->joins_count; i++) {
        const JoinFilter *join = state->joins[i].filter;
        for (uint32_t k = 0; k < join->keys_count; k++)
            state->early[join->slots[k]] = true;
    }
    return count ? filter_new(worker, safe, count, &visible, &state->filter) : OK;
}

// --- what footers tell --------------------------------------------------------------------------

static const ParquetStats *stats_of(const GroupRef *ref, uint32_t column)
{
    return parquet_stats(ref->from->file, ref->group, ref->from->sources[column].column);
}

static bool is_all_null(const GroupRef *ref, const ParquetStats *stats)
{
    return stats->nulls_count == parquet_info(ref->from->file)->groups[ref->group].rows_count;
}

/* A bound as a value of the column would be read: the sign of a zero is not kept, nor is it known
   whether a NaN is there, and texts are checked. */
static bool is_value(const Datum *bound)
{
    switch (type_phys(bound->type)) {
    case PHYS_FLOAT32: return bound->float32 != 0 && !isnan(bound->float32);
    case PHYS_FLOAT64: return bound->float64 != 0 && !isnan(bound->float64);
    case PHYS_STRING: return str_utf8_valid(strview_str(&bound->string), NULL);
    default: return true;
    }
}

static bool has_deletes(const GroupRef *ref)
{
    return ref->from->listed && iceberg_has_deletes(ref->from->listed);
}

static bool tells_extremes(const Plan *plan, const GroupRef *ref)
{
    if (has_deletes(ref))
        return false;
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (ref->from->sources[i].kind != PARQUET_STORED)
            return false;
        const ParquetStats *stats = stats_of(ref, i);
        if (!is_all_null(ref, stats) &&
            !(stats->has_bounds && stats->exact && is_value(&stats->min) && is_value(&stats->max)))
            return false;
    }
    return true;
}

/* The least values, then the greatest. */
static void read_extremes(Worker *worker, const Plan *plan, FilesState *state, Batch *out)
{
    uint32_t rows = state->told_left > 0;

    for (uint32_t i = 0; i < plan->columns_count && rows; i++) {
        const ParquetStats *stats = stats_of(state->told, i);
        const Datum *bound = state->told_left == 2 ? &stats->min : &stats->max;
        vector_init_const(&state->columns[i], worker->batch, plan->columns[i].type,
                          is_all_null(state->told, stats) ? NULL : bound->bytes);
    }
    state->told_left -= rows;
    *out = (Batch){rows, plan->columns_count, state->columns};
}

// --- reading ------------------------------------------------------------------------------------

static void unpin_columns(void *arg)
{
    FilesState *state = arg;

    for (uint32_t i = 0; i < state->columns_count; i++) {
        if (state->from[i].chunk)
            column_cache_unpin(state->from[i].chunk);
        state->from[i].chunk = NULL;
    }
}

/* The columns that are kept; false: not all of them are. */
static bool peek_columns(FilesState *state, const Plan *plan, const GroupRef *ref)
{
    bool all = ref->from->kept != NULL;

    for (uint32_t i = 0; i < plan->columns_count && ref->from->kept; i++) {
        if (ref->from->sources[i].kind == PARQUET_CONSTANT)
            continue;
        if (ref->from->sources[i].kind == PARQUET_STORED)
            state->from[i].chunk =
                outside_file_peek(ref->from->kept, ref->group, ref->from->sources[i].column);
        all &= state->from[i].chunk != NULL;
    }
    return all;
}

/* Opens the file for the others, and for its deleted rows. */
static Status open_columns(Worker *worker, FilesState *state, const Plan *plan, const GroupRef *ref)
{
    Status st = OK;
    Ctx *ctx = worker->ctx;
    const ParquetFile *file;
    File *from;

    TRY(external_open(ctx, &ref->from->match, &from));
    scope_defer(state->scope, close_file, from);
    TRY(parquet_reopen(ctx, state->scope, ref->from->file, from, &file));
    if (has_deletes(ref))
        TRY(iceberg_find_deleted(ctx, state->scope, ref->from->listed, file, ref->group,
                                 &state->deleted));
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        uint32_t at = ref->from->sources[i].column;
        FileColumn *column = &state->from[i];

        if (column->source->kind == PARQUET_CONSTANT)
            continue;
        if (!column->chunk && ref->from->kept && column->source->kind == PARQUET_STORED)
            column->chunk = outside_file_pin(ctx, ref->from->kept, file, from, ref->group, at);
        if (!column->chunk)
            TRY(parquet_cursor_open(ctx, state->scope, file, ref->group, at, &column->cursor));
    }
done:
    return st;
}

static Status files_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    FilesSource *self = (FilesSource *)source;
    const GroupRef *ref = &self->groups.data[morsel];
    const Plan *plan = self->plan;
    FilesState *state = *arg;

    if (state == NULL) {
        state = scope_new(worker->scope, FilesState);
        state->scope = scope_open(worker->scope, "file scan");
        state->columns_count = plan->columns_count;
        state->from = scope_new_array(worker->scope, FileColumn, plan->columns_count + 1);
        state->columns = scope_new_array(worker->scope, Vector, plan->columns_count + 1);
        TRY(make_filter(worker, plan, state));
        *arg = state;
    }
    scope_reset(state->scope);
    scope_defer(state->scope, unpin_columns, state);
    state->told = self->to->extremes && tells_extremes(plan, ref) ? ref : NULL;
    state->told_left = 2;
    if (state->told)
        goto done;
    state->next_row = 0;
    state->deleted = NULL;
    state->rows_count = parquet_info(ref->from->file)->groups[ref->group].rows_count;
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        state->from[i].source = &ref->from->sources[i];
        state->from[i].type = plan->columns[i].type;
        state->from[i].cursor = NULL;
    }
    if (!peek_columns(state, plan, ref) || has_deletes(ref))
        TRY(open_columns(worker, state, plan, ref));
done:
    return st;
}

static void keep_rows(Worker *worker, Vector *v, const Kept *kept)
{
    Vector all = *v;

    vector_slice(v, worker->batch, &all, kept->rows, kept->count);
}

/* Integers and decimals are widened to the double precision of other files, which has fewer digits.
 */
static Status check_digits(Worker *worker, const Vector *stored, const Vector *widened,
                           uint32_t rows)
{
    Status st = OK;
    Vector back;

    if (stored->type.oid != OID_INT8 && stored->type.oid != OID_NUMERIC)
        return OK;
    TRY(cast_vector(worker->ctx, worker->batch, widened, rows, stored->type, true,
                    worker->query->env->io, &back));
    for (uint32_t row = 0; row < rows; row++) {
        Datum before = datum_from_vector(stored, row), after = datum_from_vector(&back, row);
        if (before.is_null || datum_compare(&before, &after) == 0)
            continue;
        error_raise(worker->ctx, E_NUMERIC_OUT_OF_RANGE,
                    "a value of type %s would lose digits as the double precision of other files",
                    type_format(worker->batch, stored->type));
        error_hint(worker->ctx, "Read the files one by one, and cast the column.");
        return E_NUMERIC_OUT_OF_RANGE;
    }
done:
    return st;
}

/* The column's next rows, or of these the kept ones. */
static Status read_column(Worker *worker, FilesState *state, uint32_t at, uint32_t rows,
                          const Kept *kept)
{
    Status st = OK;
    FileColumn *from = &state->from[at];
    Vector *out = &state->columns[at];

    if (from->source->kind == PARQUET_CONSTANT) {
        const Datum *value = &from->source->constant;
        vector_init_const(out, worker->batch, from->type, value->is_null ? NULL : value->bytes);
        goto done;
    }
    if (!from->chunk) {
        TRY(parquet_cursor_read(worker->ctx, from->cursor, rows, out));
        if (from->source->kind == PARQUET_RELABELED)
            out->type = from->type;
        if (from->source->kind == PARQUET_WIDENED) {
            Vector stored = *out;
            TRY(cast_vector(worker->ctx, worker->batch, &stored, rows, from->type, false,
                            worker->query->env->io, out));
            if (out->type.oid == OID_FLOAT8)
                TRY(check_digits(worker, &stored, out, rows));
        }
        if (kept->rows)
            keep_rows(worker, out, kept);
        goto done;
    }
    if (!from->buffer.values)
        chunk_buffer_init(&from->buffer, worker->scope, from->chunk->type, BATCH_ROWS_MAX);
    if (kept->rows)
        chunk_gather(from->chunk, kept->at, kept->count, &from->buffer, out);
    else
        chunk_read(from->chunk, state->next_row, rows, &from->buffer, out);
done:
    return st;
}

/* The next rows of the columns that are early, or of the others. */
static Status read_columns(Worker *worker, FilesState *state, bool early, uint32_t rows,
                           const Kept *kept)
{
    Status st = OK;

    for (uint32_t i = 0; i < state->columns_count; i++) {
        if (state->early[i] == early)
            TRY(read_column(worker, state, i, rows, kept));
    }
done:
    return st;
}

/* Leaves out rows without a match in one of the joins. */
static void apply_joins(Worker *worker, FilesState *state, const Batch *batch, Batch *left,
                        Kept *kept)
{
    uint32_t count;

    for (uint32_t i = 0; i < state->joins_count && left->rows_count; i++) {
        uint32_t *rows = scope_new_array(worker->batch, uint32_t, left->rows_count);
        if (!join_filter_select(&state->joins[i], left, rows, &count))
            continue;
        for (uint32_t row = 0; kept->rows && row < count; row++)
            rows[row] = kept->rows[rows[row]];
        kept->rows = rows;
        batch_slice(left, worker->batch, batch, rows, count);
    }
}

static void drop_deleted(Worker *worker, const FilesState *state, Kept *kept)
{
    uint32_t *rows = scope_new_array(worker->batch, uint32_t, kept->count + 1), count = 0;

    for (uint32_t i = 0; i < kept->count; i++) {
        rows[count] = kept->rows ? kept->rows[i] : i;
        count += !bitmap_get(state->deleted, state->next_row + rows[count]);
    }
    if (count < kept->count)
        *kept = (Kept){.count = count, .rows = rows};
}

static void skip_late(FilesState *state, uint32_t rows)
{
    for (uint32_t i = 0; i < state->columns_count; i++) {
        if (!state->early[i] && state->from[i].cursor)
            parquet_cursor_skip(state->from[i].cursor, rows);
    }
}

/* The rows that the early columns leave. */
static Status try_early(Worker *worker, const Plan *plan, FilesState *state, uint32_t rows,
                        Kept *out)
{
    Status st = OK;
    Batch batch = {rows, plan->columns_count, state->columns};
    Batch left = batch;

    *out = (Kept){.count = rows};
    if (state->filter == NULL && state->joins_count == 0 && state->deleted == NULL)
        goto done;
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (!state->early[i])
            vector_init_const(&state->columns[i], worker->batch, plan->columns[i].type, NULL);
    }
    if (state->filter)
        TRY(filter_run(worker, state->filter, &batch, &left, &out->rows));
    apply_joins(worker, state, &batch, &left, out);
    out->count = left.rows_count;
    if (state->deleted)
        drop_deleted(worker, state, out);
    if (out->count == 0) {
        skip_late(state, rows);
    } else if (out->rows) {
        out->at = scope_new_array(worker->batch, uint32_t, out->count);
        for (uint32_t i = 0; i < out->count; i++)
            out->at[i] = state->next_row + out->rows[i];
    }
done:
    return st;
}

static Status files_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    const Plan *plan = ((FilesSource *)source)->plan;
    FilesState *state = arg;
    const Kept all = {0};
    Kept kept = {0};

    if (state->told) {
        read_extremes(worker, plan, state, out);
        return OK;
    }
    while (kept.count == 0 && state->next_row < state->rows_count) {
        uint32_t rows = MIN(state->rows_count - state->next_row, (uint32_t)BATCH_ROWS_MAX);
        TRY(ctx_check_cancel(worker->ctx));
        scope_reset(worker->batch);
        TRY(read_columns(worker, state, true, rows, &all));
        TRY(try_early(worker, plan, state, rows, &kept));
        if (kept.count)
            TRY(read_columns(worker, state, false, rows, &kept));
        state->next_row += rows;
    }
    for (uint32_t i = 0; i < plan->columns_count && kept.rows; i++) {
        if (state->early[i])
            keep_rows(worker, &state->columns[i], &kept);
    }
    *out = (Batch){kept.count, plan->columns_count, state->columns};
done:
    return st;
}

static const SourceOps files_ops = {
    .name = "files", .prepare = files_prepare, .begin = files_begin, .next = files_next};

Status build_files(Query *query, const Plan *plan, Stage *to)
{
    FilesSource *self = scope_new(query->scope, FilesSource);

    self->source.ops = &files_ops;
    self->plan = plan;
    self->to = to;
    pipeline_add(query, &self->source, to);
    return OK;
}
