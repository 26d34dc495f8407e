// SPDX-License-Identifier: Apache-2.0
//
// System views: the catalog writes all rows, in the columns that the plan wants, when the pipeline
// is about to run.
#include "exec/eval/eval.h"

#include "catalog/system_views.h"
#include "exec/builders.h"

typedef struct VirtualSource {
    Source source;
    const Plan *plan;
    Batch *batches;
    uint32_t batches_count;
} VirtualSource;

/* Rows that the outermost query keeps: a subquery that runs for each outer row finds them here. */
typedef struct VirtualRows {
    struct VirtualRows *next;
    Scope *scope; /* its own: workers may not share one */
    const Plan *plan;
    const Datum *key; /* NULL: all rows */
    Batch *batches;
    uint32_t batches_count;
} VirtualRows;

typedef struct VirtualState {
    uint32_t next;
} VirtualState;

static Status write_rows(Ctx *ctx, Scope *scope, const ExecEnv *env, VirtualRows *out)
{
    const SystemViewScan scan = {.view = out->plan->virtual_table.view,
                                 .column_at = out->plan->virtual_table.column_at,
                                 .columns_count = out->plan->columns_count,
                                 .key = out->key,
                                 .key_at = out->plan->virtual_table.key_at};

    return system_view_batches(ctx, scope, env->catalog, &scan, &out->batches, &out->batches_count);
}

void virtual_rows_close(void *arg)
{
    Query *root = arg;

    while (root->virtual_rows) {
        VirtualRows *rows = root->virtual_rows;
        root->virtual_rows = rows->next;
        scope_close(rows->scope);
    }
}

/* REQUIRES(root->lock). */
static Status find_rows_locked(Query *query, Query *root, const Plan *plan, VirtualRows **out)
{
    for (VirtualRows *rows = root->virtual_rows; rows; rows = rows->next) {
        if (rows->plan == plan) {
            *out = rows;
            return OK;
        }
    }
    Scope *scope = scope_open(NULL, "system view");
    VirtualRows *rows = scope_new(scope, VirtualRows);
    *rows = (VirtualRows){.next = root->virtual_rows, .scope = scope, .plan = plan};
    Status st = write_rows(query->ctx, scope, query->env, rows);
    if (st != OK) {
        scope_close(scope);
        return st;
    }
    root->virtual_rows = *out = rows;
    return OK;
}

static Status virtual_prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    VirtualSource *self = (VirtualSource *)source;
    VirtualRows own = {.plan = self->plan}, *rows = &own;
    const Query *root = query;
    Eval *eval;
    Datum key;

    *morsels = 1;
    while (root->parent)
        root = root->parent;
    if (self->plan->virtual_table.key) {
        TRY(eval_compile(query->caller, self->plan->virtual_table.key, NULL, &eval));
        TRY(eval_datum(query->caller, eval, &key));
        if (key.is_null)
            goto done;
        own.key = &key;
    }
    if (root == query || own.key) {
        TRY(write_rows(query->ctx, query->scope, query->env, rows));
    } else {
        Query *shared = (Query *)root; /* what its lock guards may change */
        mutex_lock(&shared->lock);
        st = find_rows_locked(query, shared, self->plan, &rows);
        mutex_unlock(&shared->lock);
        TRY(st);
    }
    self->batches = rows->batches;
    self->batches_count = rows->batches_count;
done:
    return st;
}

static Status virtual_begin(Worker *worker, Source *source UNUSED, uint32_t morsel UNUSED,
                            void **out)
{
    *out = scope_new(worker->scope, VirtualState);
    return OK;
}

static Status virtual_next(Worker *worker UNUSED, Source *source, void *arg, Batch *out)
{
    VirtualSource *self = (VirtualSource *)source;
    VirtualState *state = arg;

    out->rows_count = 0;
    if (state->next < self->batches_count)
        *out = self->batches[state->next++];
    return OK;
}

static const SourceOps virtual_ops = {.name = "system view",
                                      .prepare = virtual_prepare,
                                      .begin = virtual_begin,
                                      .next = virtual_next};

Status build_virtual(Query *query, const Plan *plan, Stage *to)
{
    VirtualSource *self = scope_new(query->scope, VirtualSource);

    self->source.ops = &virtual_ops;
    self->source.cheap = true;
    self->plan = plan;
    pipeline_add(query, &self->source, to);
    return OK;
}
