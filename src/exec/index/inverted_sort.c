// SPDX-License-Identifier: Apache-2.0
//
// A block's rows are neighbours within one part of the table, so the blocks of a term do not
// overlap, and their order is that of their entries. See inverted_sort.h.
#include "exec/index/inverted_sort.h"

#include "exec/index/inverted.h"
#include "exec/index/term_groups.h"
#include "sql/plan/traits.h"

#define PARTS_PER_WORKER 4
/* With less memory, a worker finds few rows for each term, and spills far more for each entry. */
#define WORKER_BYTES_MIN ((size_t)16 << 20)
/* A batch of entries ends when its keys take more. */
#define BATCH_BYTES      ((size_t)256 << 10)

typedef struct Extractor {
    IndexRows rows;
    TermGroups *groups;
    Scope *terms; /* of one row */
} Extractor;

struct InvertedSort {
    Query *query;
    const IndexBuild *spec;
    KeyRange *parts;
    uint32_t parts_count;
    _Atomic uint32_t next_part;
    Extractor *extractors[QUERY_WORKERS_MAX]; /* by worker; NULL: it got no part */
    uint64_t entries_count;
    /* The sorted blocks: in memory, or from files. */
    const TupleLayout *layout;
    SortEntry *blocks;
    uint64_t blocks_count, next_block;
    RunMerge *merge;
    /* The block that is being read. */
    Str rest;
    StrBuf key; /* of its last entry */
    size_t term_bytes;
    /* The batch. */
    StrBuf bytes;
    Str keys[BATCH_ROWS_MAX], values[BATCH_ROWS_MAX];
};

// --- extracting ---------------------------------------------------------------------------------

static Status group_row(Extractor *self, uint32_t row)
{
    Status st = OK;
    Worker *worker = self->rows.writer.worker;
    const IndexWriter *index = &self->rows.index;
    FuncCall call = inverted_call(worker->ctx, self->terms, worker->query->env);

    TRY(term_groups_add_row(self->groups, byte_list_at(&self->rows.keys, row)));
    for (uint32_t column = 0; column < index->index->columns_count; column++) {
        Datum value = datum_from_vector(index->values[column], row);
        Terms terms = {0};

        if (!value.is_null)
            TRY(index->terms[column]->extract(&call, &value, &terms));
        TRY(term_groups_add_terms(self->groups, column, &terms));
    }
done:
    scope_reset(self->terms);
    return st;
}

static Status group_batch(void *arg, const Batch *scanned)
{
    Status st = OK;
    Extractor *self = arg;
    Batch rows = index_rows_take(&self->rows, scanned);

    TRY(index_evaluate(&self->rows.writer, &self->rows.index, &rows));
    for (uint32_t row = 0; row < rows.rows_count; row++) {
        if (self->rows.index.present[row])
            TRY(group_row(self, row));
    }
done:
    return st;
}

static Status extract_parts(Worker *worker, void *arg)
{
    Status st = OK;
    InvertedSort *sort = arg;
    uint32_t part = atomic_fetch_add(&sort->next_part, 1);

    if (part >= sort->parts_count)
        return OK;
    Extractor *self = sort->extractors[worker->id] = scope_new(worker->scope, Extractor);
    self->groups = term_groups_new(worker);
    self->terms = scope_open(worker->scope, "terms");
    TRY(index_rows_init(worker, sort->spec, &self->rows));
    for (; part < sort->parts_count; part = atomic_fetch_add(&sort->next_part, 1)) {
        TRY(index_rows_scan(&self->rows, sort->parts[part], group_batch, self));
        TRY(term_groups_flush(self->groups));
    }
done:
    return st;
}

static bool needs_one_thread(Expr *expr)
{
    PlanTraits traits = expr ? expr_traits(expr) : (PlanTraits){0};

    return traits.needs_session_thread || traits.has_routine;
}

static uint32_t count_workers(const Query *query, const IndexBuild *spec)
{
    bool is_serial =
        relation_is_sharded(spec->table->relation_id) || needs_one_thread(spec->predicate);

    for (uint32_t i = 0; spec->exprs && i < spec->index->columns_count; i++)
        is_serial |= needs_one_thread(spec->exprs[i]);
    size_t affordable = MAX(query->env->work_mem / WORKER_BYTES_MIN, (size_t)2);

    return is_serial ? 1 : (uint32_t)MIN(affordable, (size_t)query->workers_max);
}

// --- merging ------------------------------------------------------------------------------------

static Status open_merge(InvertedSort *self)
{
    Status st = OK;
    Query *query = self->query;
    Sorter *sorters[QUERY_WORKERS_MAX];
    ARRAY(SpillFile *) runs = {0};
    uint32_t count = 0;
    bool has_spilled = false;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        if (!self->extractors[i])
            continue;
        sorters[count] = term_groups_sorter(self->extractors[i]->groups);
        self->layout = &sorters[count]->layout;
        self->entries_count += term_groups_entries_count(self->extractors[i]->groups);
        has_spilled |= sorters[count++]->runs.count > 0;
    }
    if (!has_spilled)
        return sorters_sort(query, query->scope, (Sorters){sorters, count}, SORT_WANTS_ALL,
                            &self->blocks, &self->blocks_count);
    for (uint32_t i = 0; i < count; i++) {
        TRY(sorter_spill(query->caller, sorters[i]));
        for (uint32_t k = 0; k < sorters[i]->runs.count; k++)
            array_push(query->scope, &runs, sorters[i]->runs.data[k]);
    }
    TRY(run_merge_open(query->ctx, query->scope, &sorters[0]->order, runs.data, runs.count,
                       &self->merge));
done:
    return st;
}

Status inverted_sort_run(Query *query, const IndexBuild *spec, InvertedSort **out)
{
    Status st = OK;
    InvertedSort *self = *out = scope_new(query->scope, InvertedSort);
    uint32_t workers = count_workers(query, spec);

    query->workers_max = workers; /* they share the memory */
    self->query = query;
    self->spec = spec;
    self->parts = scope_new(query->scope, KeyRange);
    self->parts_count = 1;
    strbuf_init_in(&self->key, query->scope);
    strbuf_init_in(&self->bytes, query->scope);
    if (workers > 1)
        TRY(table_split(query->ctx, query->scope, query->env->snapshot, &spec->table->relation,
                        (KeyRange){0}, workers * PARTS_PER_WORKER, &self->parts,
                        &self->parts_count));
    TRY(query_parallel(query, MIN(workers, self->parts_count), extract_parts, self));
    TRY(open_merge(self));
done:
    return st;
}

uint64_t inverted_sort_count(const InvertedSort *sort)
{
    return sort->entries_count;
}

static Str block_field(const InvertedSort *self, Tuple block, uint32_t field)
{
    return strview_str((const StrView *)(block + self->layout->fields[field].offset));
}

/* `rest` stays empty at the end. */
static Status next_block(InvertedSort *self)
{
    Status st = OK;
    uint32_t count = self->next_block < self->blocks_count;
    Tuple block = count ? self->blocks[self->next_block++].tuple : NULL;

    if (self->merge)
        TRY(run_merge_next(self->query->ctx, self->merge, &block, 1, &count));
    if (count == 0)
        goto done;
    Str term = block_field(self, block, BLOCK_TERM);
    strbuf_clear(&self->key);
    inverted_append_term(&self->key, str_make(term.ptr, 1), str_make(term.ptr + 1, term.len - 1));
    self->term_bytes = self->key.len;
    self->rest = block_field(self, block, BLOCK_KEYS);
done:
    return st;
}

Status inverted_sort_next(InvertedSort *sort, EntryBatch *out)
{
    Status st = OK;
    uint32_t count = 0;

    strbuf_clear(&sort->bytes);
    TRY(ctx_check_cancel(sort->query->ctx));
    for (; count < BATCH_ROWS_MAX && sort->bytes.len < BATCH_BYTES; count++) {
        size_t shared;

        if (sort->rest.len == 0)
            TRY(next_block(sort));
        if (sort->rest.len == 0)
            break;
        Str suffix = block_next_key(&sort->rest, &shared);
        sort->key.len = sort->term_bytes + shared;
        strbuf_append_str(&sort->key, suffix);
        strbuf_append_str(&sort->bytes, strbuf_str(&sort->key));
        sort->keys[count].len = sort->key.len;
        sort->values[count].len = sort->key.len - sort->term_bytes;
    }
    const char *at = sort->bytes.ptr; /* which may have moved until now */
    for (uint32_t i = 0; i < count; i++) {
        sort->keys[i].ptr = at;
        at += sort->keys[i].len;
        sort->values[i].ptr = at - sort->values[i].len;
    }
    *out = (EntryBatch){sort->keys, sort->values, count};
done:
    return st;
}
