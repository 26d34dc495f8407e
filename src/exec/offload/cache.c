// SPDX-License-Identifier: Apache-2.0
//
// The columns that stay on the device, most recently used first. A column is identified by its
// table's version and its expression, so a commit needs no invalidation (OFFLOAD-3). See chunk.h.
#include "exec/offload/chunk.h"

#define CACHED_COLUMNS_MAX 1024

static struct {
    Mutex mutex; /* guards the list, and `holders` and `is_listed` of its columns */
    CachedColumn *first;
} cache = {.mutex = MUTEX_INIT};

void cache_drop_chunks(CachedColumn *column)
{
    for (uint32_t i = 0; i < column->chunks.count; i++)
        chunk_free(&column->chunks.data[i]);
    column->chunks.count = 0;
}

static void destroy(CachedColumn *column)
{
    cache_drop_chunks(column);
    scope_close(column->scope);
}

/* REQUIRES(cache.mutex); nobody holds the column. */
static void unlink_at(CachedColumn **link)
{
    CachedColumn *column = *link;

    *link = column->next;
    destroy(column);
}

/* Evicts the oldest unused column, if more than `count` are cached. */
static bool evict_beyond(uint32_t count)
{
    CachedColumn **oldest = NULL;
    uint32_t seen = 0;

    mutex_lock(&cache.mutex);
    for (CachedColumn **link = &cache.first; *link; link = &(*link)->next, seen++)
        oldest = (*link)->holders == 0 ? link : oldest;
    bool evicts = oldest && seen > count;
    if (evicts)
        unlink_at(oldest);
    mutex_unlock(&cache.mutex);
    return evicts;
}

Status cache_reserve(Ctx *ctx, GpuDevice *device, size_t bytes)
{
    while (!gpu_reserve(device, bytes)) {
        if (bytes > device->budget_bytes || !evict_beyond(0))
            return error_raise(ctx, E_OUT_OF_MEMORY, "the device's memory is exhausted");
    }
    return OK;
}

Status cache_buffer_new(Ctx *ctx, GpuDevice *device, size_t bytes, GpuBuffer *out)
{
    Status st = cache_reserve(ctx, device, bytes);

    return st == OK ? gpu_buffer_new(ctx, device, bytes, out) : st;
}

// --- keys ---------------------------------------------------------------------------------------

typedef struct Naming {
    Scope *scope;
    const Plan *scan;
    const Datum *params;
    bool is_stable;
} Naming;

/* Makes a node independent of the statement and its memory. */
static Expr *name_node(void *arg, Expr *expr)
{
    Naming *n = arg;

    if (expr->kind == EXPR_PARAM && n->params)
        expr = expr_const(n->scope, &n->params[expr->param.at]);
    if (expr->kind == EXPR_CONST)
        expr->constant = datum_copy(n->scope, &expr->constant);
    if (expr->kind == EXPR_FUNC || expr->kind == EXPR_ANY || expr->kind == EXPR_NULLIF)
        n->is_stable &= !expr->func.info->is_routine && !expr->func.info->extension;
    n->is_stable &=
        expr->kind != EXPR_PARAM && expr->kind != EXPR_SUBQUERY && !type_is_user(expr->type.oid);
    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < n->scan->columns_count; i++) {
        if (n->scan->columns[i].id != expr->column.id)
            continue;
        const RowColumn *stored =
            &relation_schema(&n->scan->scan.table->relation)->columns[n->scan->scan.column_at[i]];
        /* A rolled back ADD COLUMN frees its id for another default. */
        n->is_stable &=
            !stored->is_unread && (stored->missing.is_null || stored->missing.type.oid == 0);
        return expr_column(n->scope, stored->column_id + 1, expr->type, NULL);
    }
    return expr;
}

static void let_go(void *arg)
{
    CachedColumn *column = arg;

    mutex_lock(&cache.mutex);
    bool is_last = --column->holders == 0 && !column->is_listed;
    mutex_unlock(&cache.mutex);
    if (is_last)
        destroy(column);
}

/* Also drops the table's older versions. REQUIRES(cache.mutex). */
static CachedColumn *take_equal(const CachedColumn *wanted)
{
    for (CachedColumn **link = &cache.first; *link;) {
        CachedColumn *column = *link;
        bool is_same_table = column->version.storage == wanted->version.storage &&
                             column->version.relation == wanted->version.relation;

        if (is_same_table && column->version.ts < wanted->version.ts && column->holders == 0) {
            unlink_at(link);
        } else if (is_same_table && column->version.ts == wanted->version.ts &&
                   column->form == wanted->form && expr_equal(column->expr, wanted->expr)) {
            *link = column->next;
            column->next = cache.first;
            column->holders++;
            return cache.first = column;
        } else {
            link = &column->next;
        }
    }
    return NULL;
}

CachedColumn *cache_column(Scope *scope, const Plan *scan, TableVersion version,
                           const FusedColumn *column, const Datum *params)
{
    Naming naming = {scope_open(NULL, "cached column"), scan, params, column->dictionary == 0};
    CachedColumn *self = scope_new(naming.scope, CachedColumn), *found = NULL;

    *self = (CachedColumn){
        .scope = naming.scope, .holders = 1, .version = version, .form = column->form};
    self->expr = expr_rewrite(naming.scope, column->expr, name_node, &naming);
    naming.is_stable = naming.is_stable && expr_is_immutable(self->expr);
    if (naming.is_stable) {
        mutex_lock(&cache.mutex);
        found = take_equal(self);
        mutex_unlock(&cache.mutex);
    }
    if (found || !naming.is_stable) {
        destroy(self);
        self = found;
    }
    if (self)
        scope_defer(scope, let_go, self);
    return self;
}

void cache_publish(CachedColumn *column)
{
    mutex_lock(&cache.mutex);
    column->is_listed = true;
    column->next = cache.first;
    cache.first = column;
    mutex_unlock(&cache.mutex);
    evict_beyond(CACHED_COLUMNS_MAX);
}
