// SPDX-License-Identifier: Apache-2.0
//
// The source of a foreign table (foreign/foreign.h). A morsel is a file, or the one remote
// query.
// One thread at a time.
#include "exec/file_scan.h"

typedef struct ForeignParts {
    Source source;
    const Plan *plan;
    GlobMatches files;
    FileBounds bounds;
    RejectScan rejects;
} ForeignParts;

typedef struct PartState {
    Scope *scope;
    ForeignScan scan;
} PartState;

static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    ForeignParts *self = (ForeignParts *)source;
    const ForeignSource *foreign = self->plan->virtual_table.foreign;
    Status st = foreign->reader->reads_files
                    ? foreign_files(query->ctx, query->scope, foreign, &self->files)
                    : file_bounds_new(query, self->plan, &self->bounds);

    self->rejects = foreign->rejects;
    if (self->rejects.rejects)
        rejects_begin(&self->rejects);
    *morsels = MAX(self->files.count, 1);
    return st;
}

static Status begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    const ForeignParts *self = (const ForeignParts *)source;
    const VirtualPlan *table = &self->plan->virtual_table;
    PartState *state = *arg;

    if (state == NULL) {
        state = *arg = scope_new(worker->scope, PartState);
        state->scope = scope_open(worker->scope, "foreign scan");
    }
    scope_reset(state->scope);
    state->scan = (ForeignScan){.source = table->foreign,
                                .file = self->files.count ? &self->files.data[morsel] : NULL,
                                .rejects = self->rejects,
                                .bounds = self->bounds,
                                .io = *worker->query->env->io};
    return foreign_start(worker->ctx, state->scope, &state->scan, table->column_at,
                         self->plan->columns_count);
}

static Status next(Worker *worker, Source *source UNUSED, void *state, Batch *out)
{
    return foreign_read(worker->ctx, worker->batch, &((PartState *)state)->scan, out);
}

Status build_foreign(Query *query, const Plan *plan, Stage *to)
{
    static const SourceOps ops = {
        .name = "foreign", .prepare = prepare, .begin = begin, .next = next};
    ForeignParts *self = scope_new(query->scope, ForeignParts);

    self->source.ops = &ops;
    self->plan = plan;
    pipeline_add(query, &self->source, to);
    return OK;
}
