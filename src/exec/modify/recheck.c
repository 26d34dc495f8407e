// SPDX-License-Identifier: Apache-2.0
//
// See recheck.h. Expressions are compiled at the first changed row, which most statements never
// meet. Their subqueries read the statement's snapshot.
#include "exec/modify/recheck.h"

#include "catalog/class/class.h"
#include "catalog/row_stamp.h"
#include "sql/plan/partition.h"
#include "types/compare.h"

typedef struct LockedTable {
    const Table *table;
    bool is_partitioned;
    RowState state; /* of the row at hand */
    KeyPlace place;
    Str sent;     /* its newest version, if that came with the lock */
    Batch newest; /* the table's columns, the key and the stamp, if the row has changed */
} LockedTable;

struct Rechecker {
    Worker *worker;
    const Recheck *recheck;
    const Plan *input;
    LockedTable *tables;
    uint32_t count;
    Eval **values; /* by step */
};

Rechecker *rechecker_new(Worker *worker, const Recheck *recheck, const Plan *input,
                         const Table *const *tables, uint32_t count)
{
    Rechecker *self = scope_new(worker->scope, Rechecker);
    const Catalog *catalog = worker->query->env->catalog;

    *self = (Rechecker){.worker = worker,
                        .recheck = recheck,
                        .input = input,
                        .tables = scope_new_array(worker->scope, LockedTable, count),
                        .count = count};
    for (uint32_t i = 0; i < count; i++) {
        self->tables[i].table = tables[i];
        self->tables[i].is_partitioned =
            catalog && table_spans_relations(catalog, worker->scope, tables[i]->object.oid);
    }
    return self;
}

KeyPlace rechecker_place(const Rechecker *self, uint32_t table, Str key)
{
    const LockedTable *locked = &self->tables[table];
    RelationId relation =
        locked->is_partitioned ? partition_split_key(&key) : locked->table->relation_id;

    return (KeyPlace){relation, key};
}

Status rechecker_lock(Rechecker *self, uint32_t table, RowRequest *request, RowState *out)
{
    Worker *worker = self->worker;
    Status st = txn_lock_newest(worker->ctx, worker->batch, worker->query->env->txn, request, out);

    self->tables[table].state = st == OK ? *out : ROW_CURRENT;
    self->tables[table].place = request->place;
    self->tables[table].sent = request->newest;
    return st;
}

void rechecker_skip(Rechecker *self, uint32_t table)
{
    self->tables[table].state = ROW_CURRENT;
}

// --- the newest version -------------------------------------------------------------------------

/* The table, or the partition or child below it, that has this relation. */
static const Table *find_leaf(const Worker *worker, const Table *table, RelationId relation)
{
    const Catalog *catalog = worker->query->env->catalog;

    if (table->relation_id == relation)
        return table;
    ClassObjects all = catalog_parts(catalog, worker->batch, OBJECT_PARTITION, table->object.oid);
    Tables family = inheritance_family(catalog, worker->batch, table);
    const Table *found = NULL;

    for (uint32_t i = 0; i < family.count; i++) {
        if (family.data[i]->relation_id == relation)
            return family.data[i];
    }
    for (uint32_t i = 0; i < all.count && found == NULL; i++) {
        const Object *part = catalog_by_oid(catalog, ((const Partition *)all.data[i])->table);
        found = find_leaf(worker, (const Table *)part, relation);
    }
    return found;
}

static void add_key(Worker *worker, LockedTable *locked)
{
    uint32_t count = locked->table->columns_count;
    Vector *columns = scope_new_array(worker->batch, Vector, count + 2);
    StrBuf key = {0};

    if (locked->is_partitioned)
        strbuf_append(&key, &locked->place.relation, sizeof locked->place.relation);
    strbuf_append_str(&key, locked->place.key);
    Datum value = datum_string(OID_BYTEA, str_copy(worker->batch, strbuf_str(&key)));
    strbuf_free(&key);
    for (uint32_t i = 0; i < count; i++)
        columns[i] = locked->newest.columns[i];
    datum_to_vector(&value, worker->batch, &columns[count]);
    if (locked->newest.columns_count > count)
        columns[count + 1] = locked->newest.columns[count];
    locked->newest = (Batch){1, locked->newest.columns_count + 1, columns};
}

static Status read_newest(Worker *worker, LockedTable *locked)
{
    Status st = OK;
    const Table *table = locked->table, *leaf = find_leaf(worker, table, locked->place.relation);
    uint32_t *positions = scope_new_array(worker->batch, uint32_t, table->columns_count + 1);
    Snapshot snapshot;
    bool found = true;
    Str row = locked->sent;

    ASSERT(leaf != NULL);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        while (!str_equal(leaf->columns[positions[i]].name, table->columns[i].name))
            positions[i]++;
    }
    positions[table->columns_count] = leaf->columns_count;
    RowCodec *codec = row_codec_new(worker->batch, &leaf->relation, positions,
                                    table->columns_count + table_has_stamps(leaf));
    txn_newest_open(worker->query->env->txn, &snapshot);
    if (!row.ptr)
        TRY(table_get(worker->ctx, worker->batch, &snapshot, leaf->relation_id, locked->place.key,
                      &row, &found));
    if (!found) {
        locked->state = ROW_GONE;
        goto done;
    }
    row = str_copy(worker->batch, row);
    TRY(row_decode(worker->ctx, worker->batch, codec, &row, 1, &locked->newest));
    add_key(worker, locked);
done:
    txn_newest_close(&snapshot);
    return st;
}

// --- the steps ----------------------------------------------------------------------------------

typedef struct Run {
    Rechecker *self;
    Batch before, now;
    bool has_changes; /* in the columns that were looked at */
    bool matches;
} Run;

static bool has_changed(const Run *run, uint32_t slot)
{
    const Vector *before = &run->before.columns[slot], *now = &run->now.columns[slot];

    if (vector_is_null(before, 0) || vector_is_null(now, 0))
        return vector_is_null(before, 0) != vector_is_null(now, 0);
    Datum a = datum_from_vector(before, 0), b = datum_from_vector(now, 0);
    return !str_equal(datum_flat_bytes(&a), datum_flat_bytes(&b));
}

static bool note_changes(void *arg, Expr *expr)
{
    Run *run = arg;
    const Plan *input = run->self->input;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        run->has_changes |= has_changed(run, (uint32_t)expr->column.slot);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++) {
        for (uint32_t slot = 0; slot < input->columns_count; slot++) {
            if (input->columns[slot].id == expr->subquery.outer[i])
                run->has_changes |= has_changed(run, slot);
        }
    }
    return true;
}

/* A condition or a subquery whose inputs are as they were is not repeated: it may take locks. */
static bool needs_evaluation(Run *run, const RecheckStep *step)
{
    run->has_changes = step->is_rewritten || step->value->kind == EXPR_CONST ||
                       ((step->kind == RECHECK_ASSIGN || step->kind == RECHECK_MATCH) &&
                        !expr_has_subquery(step->value));
    expr_walk(step->value, note_changes, run);
    return run->has_changes;
}

static void set_null(Run *run, Vector *column)
{
    Datum null = datum_null(column->type);

    datum_to_vector(&null, run->self->worker->batch, column);
}

static void load_column(Run *run, const RecheckStep *step, Vector *column)
{
    const LockedTable *locked = &run->self->tables[step->table];

    if (locked->state == ROW_CHANGED)
        *column = locked->newest.columns[step->position];
    else if (locked->state == ROW_GONE)
        set_null(run, column);
}

/* The row's count becomes 0 if it is dropped. */
static Status run_step(Run *run, uint32_t at)
{
    Status st = OK;
    const RecheckStep *step = &run->self->recheck->steps.data[at];
    uint32_t slot = step->column ? (uint32_t)step->column->column.slot : 0;
    const Vector *value = NULL;

    ASSERT(slot < run->now.columns_count);
    if (step->value && needs_evaluation(run, step))
        TRY(eval_run(run->self->worker, run->self->values[at], &run->now, &value));
    switch (step->kind) {
    case RECHECK_LOAD: load_column(run, step, &run->now.columns[slot]); break;
    case RECHECK_ASSIGN:
        if (value)
            run->now.columns[slot] = *value;
        break;
    case RECHECK_TEST: run->now.rows_count = !value || eval_bool_at(value, 0) == 1; break;
    case RECHECK_KEEP: run->now.rows_count = !has_changed(run, slot); break;
    case RECHECK_MATCH: run->matches = !value || eval_bool_at(value, 0) == 1; break;
    case RECHECK_NULLIFY:
        if (!run->matches)
            set_null(run, &run->now.columns[slot]);
        break;
    }
done:
    return st;
}

static Status compile(Rechecker *self)
{
    Status st = OK;
    Visible visible = visible_of(self->input);

    self->values = scope_new_array(self->worker->scope, Eval *, self->recheck->steps.count + 1);
    for (uint32_t i = 0; i < self->recheck->steps.count; i++) {
        const Expr *value = self->recheck->steps.data[i].value;
        if (value)
            TRY(eval_compile(self->worker, value, &visible, &self->values[i]));
    }
done:
    return st;
}

Status rechecker_run(Rechecker *self, const Batch *in, uint32_t row, bool keeps_gone, Batch *out)
{
    Status st = OK;
    Scope *scope = self->worker->batch;
    Run run = {.self = self};

    out->rows_count = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->tables[i].state == ROW_CHANGED)
            TRY(read_newest(self->worker, &self->tables[i]));
        if (self->tables[i].state == ROW_GONE && !keeps_gone)
            return OK;
    }
    if (self->values == NULL)
        TRY(compile(self));
    batch_range(&run.before, scope, in, row, 1);
    run.now = (Batch){1, in->columns_count, scope_new_array(scope, Vector, in->columns_count)};
    memcpy(run.now.columns, run.before.columns, in->columns_count * sizeof(Vector));
    for (uint32_t i = 0; i < self->recheck->steps.count && run.now.rows_count; i++)
        TRY(run_step(&run, i));
    *out = run.now;
done:
    return st;
}
