// SPDX-License-Identifier: Apache-2.0
//
// Data work of DDL: looking for rows that break a constraint, building indexes, copying a table
// into a new relation. What is read is a snapshot taken after the table's lock was granted, with
// all own writes: older snapshots would miss rows committed since. One thread asks; queries may use
// workers.
#include "commands/materialized.h"

#include "base/memory.h"
#include "catalog/constraint/violation.h"
#include "catalog/fill_time.h"
#include "catalog/former_table.h"
#include "catalog/incremental/incremental.h"
#include "catalog/row_stamp.h"
#include "catalog/types/domain.h"
#include "commands/acl/privilege.h"
#include "commands/table/online.h"
#include "commands/table/vector_index.h"
#include "commands/template/template.h"
#include "exec/insert.h"
#include "exec/internal.h"
#include "func/index/opclass.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/plan/published.h"
#include "storage/write/load.h"
#include "txn/remote.h"
#include "types/cast.h"

// --- relations ----------------------------------------------------------------------------------

RelationId ddl_new_relation(Ddl *d)
{
    return catalog_new_relation_id(d->catalog);
}

// --- snapshots and queries ----------------------------------------------------------------------

static void unpin_snapshot(void *arg)
{
    Snapshot *snapshot = arg;

    snapshot_drop_loads(snapshot);
    storage_view_unpin(snapshot->view);
}

const Snapshot *ddl_fresh_snapshot(Ddl *d)
{
    Snapshot *snapshot = scope_new(d->scope, Snapshot);

    *snapshot = *d->env->exec.snapshot;
    txn_advance_snapshot(d->txn, snapshot);
    snapshot->view = storage_view_pin(d->env->storage);
    snapshot->own_mark = 0;
    snapshot_add_loads(snapshot);
    scope_defer(d->scope, unpin_snapshot, snapshot);
    return snapshot;
}

Status ddl_bind_query(Ddl *d, const AstNode *query, PlannedStatement *out)
{
    Status st = OK;
    uint64_t version;

    do {
        version = catalog_version(d->catalog);
        TRY(sql_bind(d->ctx, d->scope, d->bind, query, out));
        for (uint32_t i = 0; i < out->tables_count; i++)
            TRY(ddl_lock(d, out->tables[i], out->table_modes[i]));
    } while (version != catalog_version(d->catalog));
done:
    return st;
}

/* The binder offers only the system columns that `text` mentions. */
static Status plan_with_text(Ddl *d, const AstNode *query, Str text, PlannedStatement *out)
{
    BindEnv bind = *d->bind;

    bind.defines = true; /* the statement's own work: its privileges are checked by itself */
    bind.reads_rows = true;
    bind.text = text;
    bind.params_count = 0;
    bind.snapshot_ts = 0; /* it reads a fresh snapshot */
    Status st = sql_bind(d->ctx, d->scope, &bind, query, out);
    for (uint32_t i = 0; st == OK && i < out->tables_count; i++)
        st = ddl_check_permitted(d, catalog_by_oid(d->catalog, out->tables[i]));
    out->authorized = st == OK;
    return st == OK ? sql_optimise(d->ctx, d->scope, &bind, d->env->storage, out) : st;
}

static Status plan_stored_query(Ddl *d, const AstNode *query, PlannedStatement *out)
{
    return plan_with_text(d, query, (Str){0}, out);
}

typedef struct DdlQuery {
    PlannedStatement *plan;
    const Snapshot *snapshot; /* NULL: the statement's */
    InternalAudit audit;    /* a query that the user wrote is audited; checks and copies are not */
    ExecCounters *counters; /* may be NULL */
} DdlQuery;

static Status run_planned(Ddl *d, const DdlQuery *query, const ExecSink *sink, WriteFeed *feed)
{
    ExecEnv exec = d->env->exec;
    InternalStatement statement = {.plan = query->plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_SEES_GIVEN,
                                   .audit = query->audit,
                                   .params = exec.params,
                                   .params_count = exec.params_count,
                                   .sink = sink,
                                   .feed = feed,
                                   .counters = query->counters};

    if (query->snapshot)
        exec.snapshot = query->snapshot;
    return exec_run_internal(d->ctx, d->scope, &exec, &statement, NULL);
}

Status ddl_run_query(Ddl *d, const AstNode *query, const Snapshot *snapshot, const ExecSink *sink)
{
    Status st = OK;
    PlannedStatement statement;

    TRY(plan_stored_query(d, query, &statement));
    TRY(run_planned(d, &(DdlQuery){&statement, snapshot, INTERNAL_NOT_AUDITED, NULL}, sink, NULL));
done:
    return st;
}

/* The argument of ddl_copy_sink's sink. */
typedef struct Copying {
    Ddl *d;
    const Table *table;
    Scope *scratch;
    Inserter *inserter;
    WriteFeed feed;
    bool has_dropped_columns; /* the input has each column at its id */
} Copying;

static Status run_insert(Ddl *d, const DdlQuery *query, const ExecSink *sink, Copying *copying)
{
    Status st = OK;

    if (query->counters) {
        d->env->plan = query->plan->plan;
        query->counters->count = query->plan->nodes_count;
        query->counters->nodes = scope_new_array(d->scope, ExecCounter, query->counters->count + 1);
    }
    TRY(run_planned(d, query, sink, &copying->feed));
    TRY(inserter_end_load(d->ctx, copying->inserter));
done:
    return st;
}

/* DDL takes its snapshot before its locks. At READ COMMITTED a newer one is as good. */
static bool needs_newer_snapshot(const Ddl *d, const PlannedStatement *query)
{
    if (txn_isolation(d->txn) != ISOLATION_READ_COMMITTED)
        return false;
    for (uint32_t i = 0; i < query->tables_count; i++) {
        const Table *table = catalog_committed_table(d->catalog, query->tables[i]);

        if (table && object_changed_at(&table->object) > snapshot_time(d->env->exec.snapshot))
            return true;
    }
    return false;
}

Status ddl_run_insert(Ddl *d, PlannedStatement *query, const Snapshot *snapshot,
                      const ExecSink *sink)
{
    ExecCounters *counters = d->env->counts_plan ? &d->env->counters : NULL;
    Copying *copying = sink->arg;
    BindEnv bind = *d->bind;

    if (snapshot)
        bind.snapshot_ts = 0;
    else if (needs_newer_snapshot(d, query))
        return STATUS_RETRY;
    copying->feed.table = copying->table;
    copying->has_dropped_columns = query->result_columns_count > copying->table->columns_count;
    if (sql_optimise(d->ctx, d->scope, &bind, d->env->storage, query) != OK)
        return d->ctx->error.status;
    return run_insert(d, &(DdlQuery){query, snapshot, INTERNAL_AUDITED, counters}, sink, copying);
}

AstNode *ddl_ast_column(Ddl *d, Str name)
{
    AstColumnRef *ref = ast_new(d->scope, AST_COLUMN_REF, AstColumnRef, -1);

    ref->path.items = scope_new_array(d->scope, Str, 1);
    ref->path.items[0] = name;
    ref->path.count = 1;
    return &ref->node;
}

AstNode *ddl_ast_table(Ddl *d, const Object *table)
{
    AstTableRef *ref = ast_new(d->scope, AST_TABLE_REF, AstTableRef, -1);
    const Object *schema = catalog_by_oid(d->catalog, table->schema);

    ref->name.schema = schema->name;
    ref->name.name = table->name;
    ref->only = true;
    return &ref->node;
}

static AstNode *ast_int(Ddl *d, int32_t value)
{
    AstConst *node = ast_new(d->scope, AST_CONST, AstConst, -1);

    node->kind = AST_CONST_INT;
    node->integer = value;
    return &node->node;
}

static AstNode *ast_target(Ddl *d, AstNode *value)
{
    AstTarget *target = ast_new(d->scope, AST_TARGET, AstTarget, -1);

    target->value = value;
    return &target->node;
}

static AstSelect *ast_select(Ddl *d, const Object *table, AstNode **values, uint32_t count)
{
    AstSelect *select = ast_new(d->scope, AST_SELECT, AstSelect, -1);
    AstNode *from = ddl_ast_table(d, table);

    select->from = ast_list(d->scope, &from, 1);
    select->targets.items = scope_new_array(d->scope, AstNode *, count + 1);
    for (uint32_t i = 0; i < count; i++)
        select->targets.items[select->targets.count++] = ast_target(d, values[i]);
    return select;
}

// --- checks of rows -----------------------------------------------------------------------------

static Status note_row(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    if (batch->rows_count)
        *(bool *)arg = true;
    return OK;
}

Status ddl_any_row(Ddl *d, const Table *table, AstNode *condition, bool *out)
{
    AstNode *one = ast_int(d, 1);
    AstSelect *select = ast_select(d, &table->object, &one, 1);
    ExecSink sink = {note_row, out};
    bool was_stored = d->bind->stored;

    *out = false;
    select->where = condition;
    select->limit = one;
    d->bind->stored = true;
    Status st = ddl_run_query(d, &select->node, ddl_fresh_snapshot(d), &sink);
    d->bind->stored = was_stored;
    return st;
}

Status ddl_validate_check(Ddl *d, const Table *table, const CheckConstraint *check)
{
    Status st = OK;
    AstBoolExpr *negated = ast_new(d->scope, AST_BOOL_EXPR, AstBoolExpr, -1);
    AstNode *expr;
    bool found;

    TRY(sql_parse_expr(d->ctx, d->scope, check->expr_sql, &expr));
    negated->op = AST_NOT;
    negated->args = ast_list(d->scope, &expr, 1);
    TRY(ddl_any_row(d, table, &negated->node, &found));
    if (!found)
        return OK;
    st = error_raise(d->ctx, E_CHECK_VIOLATION,
                     "check constraint \"%.*s\" of relation \"%.*s\" is violated by some row",
                     STR_ARGS(check->name), STR_ARGS(table->object.name));
    violation_in_table(d->ctx, d->catalog, &table->object, NULL, str_to_c(d->scope, check->name));
done:
    return st;
}

/* A cast to the domain fails for the value that it does not allow. The condition around it holds
   for no row, and needs no operator of the type. */
Status ddl_validate_domain(Ddl *d, const Table *table, Oid domain)
{
    Status st = OK;
    const Object *object = domain ? catalog_by_oid(d->catalog, domain_without_array(domain)) : NULL;
    bool found;
    AstNode *expr;
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t i = 0; object && i < table->columns_count; i++) {
        if (table->columns[i].domain != domain)
            continue;
        strbuf_clear(&text);
        strbuf_append_c(&text, "pg_catalog.num_nulls(");
        sql_quote_identifier(&text, table->columns[i].name);
        strbuf_printf(&text, "::%.*s%s) < 0", STR_ARGS(ddl_qualified_name(d, object)),
                      domain_is_array(domain) ? "[]" : "");
        TRY(sql_parse_expr(d->ctx, d->scope, str_copy(d->scope, strbuf_str(&text)), &expr));
        TRY(ddl_any_row(d, table, expr, &found));
    }
done:
    strbuf_free(&text);
    return st;
}

Status ddl_contains_nulls(Ddl *d, const Table *table, Str column)
{
    Status st = error_raise(d->ctx, E_NOT_NULL_VIOLATION,
                            "column \"%.*s\" of relation \"%.*s\" contains null values",
                            STR_ARGS(column), STR_ARGS(table->object.name));

    violation_in_table(d->ctx, d->catalog, &table->object, str_to_c(d->scope, column), NULL);
    return st;
}

Status ddl_validate_not_null(Ddl *d, const Table *table, const Column *column)
{
    Status st = OK;
    bool is_row = type_is_row(column->type.oid), found;
    StrBuf text = {0};
    AstNode *test;

    /* IS NULL also holds for a composite value whose fields are all NULL. */
    strbuf_append_c(&text, is_row ? "pg_catalog.num_nulls(" : "");
    sql_quote_identifier(&text, column->name);
    strbuf_append_c(&text, is_row ? ") OPERATOR(pg_catalog.=) 1" : " IS NULL");
    TRY(sql_parse_expr(d->ctx, d->scope, str_copy(d->scope, strbuf_str(&text)), &test));
    TRY(ddl_any_row(d, table, test, &found));
    if (found)
        TRY(ddl_contains_nulls(d, table, column->name));
done:
    strbuf_free(&text);
    return st;
}

// --- indexes ------------------------------------------------------------------------------------

typedef struct IndexJob {
    Ddl *d;
    IndexBuild build;
    const Snapshot *snapshot;
} IndexJob;

static Status run_index_job(void *arg)
{
    Status st = OK;
    const IndexJob *job = arg;
    Ddl *d = job->d;
    ExecEnv exec = d->env->exec;
    IndexBuild build = job->build;
    const Table *table = build.table;
    const Index *index = build.index;

    build.exprs = scope_new_array(d->scope, Expr *, index->columns_count);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        /* A numeric key keeps the form that was derived when the index was created. */
        SqlType type =
            column->key.type.oid == OID_NUMERIC ? column->key.type : sql_type(OID_INVALID);
        if (column->column == UINT32_MAX)
            TRY(ddl_bind_stored(d, table, column->expr_sql, type, &build.exprs[i]));
    }
    if (index->predicate_sql.len)
        TRY(ddl_bind_stored(d, table, index->predicate_sql, sql_type(OID_BOOL), &build.predicate));
    exec.snapshot = job->snapshot;
    exec.counters = NULL;
    TRY(index_build(d->ctx, d->scope, &exec, &build));
done:
    return st;
}

Status ddl_run_as_owner(Ddl *d, const Object *object, Status (*fn)(void *arg), void *arg)
{
    if (object->owner == d->bind->role)
        return fn(arg);
    Oid caller = d->bind->role;

    d->bind->role = object->owner;
    Status st = d->env->hooks->run_as(d->bind->session->session, object->owner, fn, arg);

    d->bind->role = caller;
    return st;
}

Status ddl_run_index_build(Ddl *d, const IndexBuild *build, const Snapshot *snapshot)
{
    IndexJob job = {d, *build, snapshot};

    return ddl_run_as_owner(d, &build->table->object, run_index_job, &job);
}

Status ddl_build_index(Ddl *d, const Table *table, const Index *index)
{
    Status st = ddl_run_index_build(d, &(IndexBuild){.table = table, .index = index},
                                    ddl_fresh_snapshot(d));

    return st == OK ? vector_index_build(d->ctx, d->scope, d->env, table, index) : st;
}

Status ddl_check_index(Ddl *d, const Table *table, const Index *index)
{
    /* The key that orders the rows has no entries. */
    if (index->relation_id == table->relation_id)
        return OK;
    if (index_methods[index->method].nearest) /* nor has a vector index */
        return vector_index_build(d->ctx, d->scope, d->env, table, index);
    return ddl_run_index_build(d, &(IndexBuild){.table = table, .index = index, .check_only = true},
                               ddl_fresh_snapshot(d));
}

// --- copies -------------------------------------------------------------------------------------

static Vector stamps_of_xids(Scope *scope, const Vector *xids, uint32_t count)
{
    Vector stamps;

    vector_init_flat(&stamps, scope, row_stamp_column.type, count);
    for (uint32_t i = 0; i < count; i++)
        ((int32_t *)stamps.values)[i] = (int32_t)(uint32_t)vector_at(xids, int64_t, i);
    return stamps;
}

static Status copy_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    Copying *copying = arg;
    const Table *table = copying->table;
    Batch row = {.rows_count = batch->rows_count, .columns_count = table->columns_count};

    if (batch->rows_count == 0)
        return OK;
    TRY(ctx_check_cancel(ctx));
    scope_reset(copying->scratch);
    row.columns = scope_new_array(copying->scratch, Vector, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        uint32_t at = copying->has_dropped_columns ? table->columns[i].id : i;

        ASSERT(at < batch->columns_count);
        const Vector *in = &batch->columns[at];
        if (table->columns[i].id == ROW_STAMP_COLUMN_ID) {
            row.columns[i] = stamps_of_xids(copying->scratch, in, batch->rows_count);
        } else if (type_equal(in->type, table->columns[i].type)) {
            row.columns[i] = *in;
        } else {
            TRY(cast_vector(ctx, copying->scratch, in, batch->rows_count, table->columns[i].type,
                            false, copying->d->env->exec.io, &row.columns[i]));
        }
    }
    TRY(inserter_batch(ctx, copying->inserter, &row));
done:
    return st;
}

/* An INSERT's target without CHECKs and with the clustered key as its only index. */
static ModifyPlan *insert_target(Ddl *d, const Table *table)
{
    ModifyPlan *plan = scope_new(d->scope, ModifyPlan);
    Table *bare = scope_new(d->scope, Table);
    const Index **indexes = scope_new_array(d->scope, const Index *, 1);

    *bare = *table;
    bare->indexes = indexes;
    bare->indexes_count = 0;
    bare->foreign_keys_count = 0;
    bare->referrers_count = 0;
    bare->object.properties = (Str){0}; /* incremental views notice the new relation instead */
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->primary || table->key_columns_count == 0)
            continue;
        Index *key = scope_new(d->scope, Index);

        *key = *table->indexes[i];
        key->clustered = true; /* with order_by, its entries are built afterwards */
        indexes[bare->indexes_count++] = key;
    }
    plan->kind = MODIFY_INSERT;
    plan->table = bare;
    plan->new_columns = scope_new_array(d->scope, ColumnId, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        plan->new_columns[i] = i + 1;
    return plan;
}

Status ddl_copy_sink(Ddl *d, const Table *table, ExecSink *out)
{
    Status st = OK;
    Copying *copying = scope_new(d->scope, Copying);
    ExecEnv *exec = scope_new(d->scope, ExecEnv);
    ModifyPlan *target = insert_target(d, table);

    *exec = d->env->exec;
    exec->snapshot = ddl_fresh_snapshot(d);
    exec->counters = NULL;
    target->published = published_new(d->catalog, d->scope, table); /* CREATE TABLE AS */
    copying->d = d;
    copying->table = target->table;
    copying->scratch = scope_open(d->scope, "copied batch");
    TRY(inserter_open(d->ctx, d->scope, exec, target, &copying->inserter));
    inserter_set_feed(copying->inserter, &copying->feed);
    *out = (ExecSink){copy_batch, copying};
done:
    return st;
}

uint64_t ddl_copied_rows(const ExecSink *sink)
{
    return inserter_rows(((const Copying *)sink->arg)->inserter);
}

Status ddl_drop_table_relations(Ddl *d, const Table *table)
{
    Status st = OK;

    TRY(txn_drop_relation(d->ctx, d->txn, table->relation_id));
    if (incremental_state_relation(&table->object))
        TRY(txn_drop_relation(d->ctx, d->txn, incremental_state_relation(&table->object)));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            TRY(txn_drop_relation(d->ctx, d->txn, table->indexes[i]->relation_id));
    }
done:
    return st;
}

static AstSelect *select_columns(Ddl *d, const Table *table)
{
    AstNode **columns = scope_new_array(d->scope, AstNode *, table->columns_count + 1);

    for (uint32_t i = 0; i < table->columns_count; i++)
        columns[i] = ddl_ast_column(d, table->columns[i].name);
    return ast_select(d, &table->object, columns, table->columns_count);
}

Status ddl_copy_through(Ddl *d, const Table *from, const AstList *order, const ExecSink *filter,
                        const ExecSink *copy)
{
    Status st = OK;
    AstSelect *select = select_columns(d, from);
    PlannedStatement query;

    select->order = *order;
    Str last = from->columns_count ? from->columns[from->columns_count - 1].name : (Str){0};

    TRY(plan_with_text(d, &select->node, last, &query)); /* it may be xmin */
    TRY(run_insert(d, &(DdlQuery){&query, ddl_fresh_snapshot(d), INTERNAL_NOT_AUDITED, NULL},
                   filter, copy->arg));
done:
    return st;
}

Status ddl_copy_rows(Ddl *d, const Table *from, const ExecSink *filter, const ExecSink *copy)
{
    Status st = OK;
    PlannedStatement query;

    catalog_look_at(d->catalog, from->object.database);
    TRY(plan_stored_query(d, &select_columns(d, from)->node, &query));
    catalog_look_at(d->catalog, 0);
    TRY(run_insert(d, &(DdlQuery){&query, ddl_fresh_snapshot(d), INTERNAL_NOT_AUDITED, NULL},
                   filter, copy->arg));
done:
    return st;
}
