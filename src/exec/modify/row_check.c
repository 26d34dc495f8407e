// SPDX-License-Identifier: Apache-2.0
//
// NOT NULL and CHECK over a batch of new rows, and the text of a row that fails. Of a batch the
// first row that breaks NOT NULL is reported, then the first that breaks a CHECK.
#include "catalog/acl.h"
#include "catalog/constraint/violation.h"
#include "exec/modify/modify_int.h"
#include "exec/modify/row_writer.h"
#include "exec/trigger/trigger.h"
#include "func/domain.h"
#include "sql/plan/partition.h"
#include "storage/format.h"
#include "storage/overflow/overflow.h"
#include "types/compare.h"
#include "types/decimal/scaled.h"

#define FIELD_BYTES_MAX 64

static void append_field(StrBuf *out, const Vector *v, uint32_t row, const TypeIoContext *io)
{
    StrBuf text;
    size_t len;

    if (v->phys == PHYS_STRING &&
        str_equal(strview_str(&vector_at(v, StrView, row)), OVERFLOW_PLACEHOLDER)) {
        strbuf_append_c(out, "...");
        return;
    }
    strbuf_init(&text);
    type_output(&text, v->type, v, row, io);
    len = text.len;
    if (len > FIELD_BYTES_MAX) {
        len = FIELD_BYTES_MAX;
        while (len > 0 && ((uint8_t)text.ptr[len] & 0xc0) == 0x80)
            len--;
    }
    strbuf_append(out, text.ptr, len);
    if (len < text.len)
        strbuf_append_c(out, "...");
    strbuf_free(&text);
}

void append_row_text(StrBuf *out, const Batch *rows, uint32_t columns_count, uint32_t row,
                     const TypeIoContext *io)
{
    strbuf_append_char(out, '(');
    for (uint32_t i = 0; i < columns_count; i++) {
        if (i > 0)
            strbuf_append_c(out, ", ");
        if (vector_is_null(&rows->columns[i], row))
            strbuf_append_c(out, "null");
        else
            append_field(out, &rows->columns[i], row, io);
    }
    strbuf_append_char(out, ')');
}

/* Whether the column's new value can only have come from the statement itself. */
static bool is_supplied(const ModifyPlan *plan, uint32_t at)
{
    const Column *column = &plan->table->columns[at];

    if (column->generated != GENERATED_NONE)
        return false;
    if (plan->kind == MODIFY_UPDATE)
        return plan->updated && plan->updated[at];
    return plan->kind == MODIFY_INSERT && plan->conflict == NULL && column->default_sql.len == 0;
}

/* For a role without SELECT on the table: only the values that it supplied. */
static void add_supplied_detail(RowWriter *writer, const Batch *rows, uint32_t row)
{
    const Table *table = writer->table;
    Vector *columns = scope_new_array(writer->worker->batch, Vector, table->columns_count + 1);
    Batch supplied = {.rows_count = rows->rows_count, .columns = columns};
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (!is_supplied(writer->plan, i))
            continue;
        strbuf_append_c(&text, text.len ? ", " : "(");
        strbuf_append_str(&text, table->columns[i].name);
        columns[supplied.columns_count++] = rows->columns[i];
    }
    strbuf_append_c(&text, ") = ");
    append_row_text(&text, &supplied, supplied.columns_count, row, writer->worker->query->env->io);
    if (supplied.columns_count)
        error_detail(writer->worker->ctx, "Failing row contains %s.", strbuf_c(&text));
    strbuf_free(&text);
}

static void add_row_detail(RowWriter *writer, const Batch *rows, uint32_t row)
{
    StrBuf text;

    if (!acl_session_may_read(writer->worker->query->env->catalog, &writer->table->object)) {
        add_supplied_detail(writer, rows, row);
        return;
    }
    strbuf_init(&text);
    append_row_text(&text, rows, writer->table->columns_count, row, writer->worker->query->env->io);
    error_detail(writer->worker->ctx, "Failing row contains %s.", strbuf_c(&text));
    strbuf_free(&text);
}

void row_writer_error_object(RowWriter *writer, const char *column, const char *constraint)
{
    violation_in_table(writer->worker->ctx, writer->worker->query->env->catalog,
                       &writer->table->object, column, constraint);
}

static const char *text_of(RowWriter *writer, Str name)
{
    return str_to_c(writer->worker->batch, name);
}

static Status raise_null(RowWriter *writer, const char *column, const Batch *rows, uint32_t row)
{
    Status st =
        error_raise(writer->worker->ctx, E_NOT_NULL_VIOLATION,
                    "null value in column \"%s\" of relation \"%s\" violates not-null constraint",
                    column, text_of(writer, writer->table->object.name));

    writer->failed_row = row + 1;
    row_writer_error_object(writer, column, NULL);
    add_row_detail(writer, rows, row);
    return st;
}

static Status check_not_null(RowWriter *writer, const Batch *rows)
{
    const Table *table = writer->table;
    uint32_t bad_row = UINT32_MAX, bad_column = 0;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Vector *v = &rows->columns[i];
        if (!table->columns[i].not_null || v->validity == NULL)
            continue;
        for (uint32_t row = 0; row < MIN(rows->rows_count, bad_row); row++) {
            if (vector_is_null(v, row)) {
                bad_row = row;
                bad_column = i;
            }
        }
    }
    if (bad_row == UINT32_MAX)
        return OK;
    return raise_null(writer, text_of(writer, table->columns[bad_column].name), rows, bad_row);
}

/* Nodes of the previous release would read a scaled NaN as a large number. */
static Status check_nans(RowWriter *writer, const Batch *rows)
{
    Ctx *ctx = writer->worker->ctx;
    Catalog *catalog = writer->worker->query->env->catalog;

    if (!catalog || storage_has_current_format(catalog_storage(catalog)))
        return OK;
    for (uint32_t i = 0; i < writer->table->columns_count; i++) {
        const Vector *v = &rows->columns[i];
        if (!type_is_scaled(v->type) || !scaled_has_nan(v, rows->rows_count))
            continue;
        error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "column \"%s\" cannot store NaN during an upgrade",
                    text_of(writer, writer->table->columns[i].name));
        error_hint(ctx, "Finalize the upgrade.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    return OK;
}

static bool is_moved_by_trigger(const RowWriter *writer)
{
    return writer->routed_by && writer->triggers && triggers_parent_changed_row(writer->triggers);
}

static Status raise_check(RowWriter *writer, const CheckExpr *check, const Batch *rows,
                          uint32_t row)
{
    Ctx *ctx = writer->worker->ctx;
    const char *relation = text_of(writer, writer->table->object.name);
    Status st;

    writer->failed_row = row + 1;
    if (check->not_null)
        return raise_null(writer, check->not_null, rows, row);
    if (check->domain)
        return domain_violation(ctx, check->domain, check->name);
    if (check->of_view) {
        st = error_raise(ctx, E_WITH_CHECK_OPTION_VIOLATION,
                         "new row violates check option for view \"%s\"", check->name);
        add_row_detail(writer, rows, row);
        return st;
    }
    if (check->of_partition && is_moved_by_trigger(writer))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "moving row to another partition during a BEFORE FOR EACH ROW trigger "
                           "is not supported");
    if (check->of_partition)
        st = error_raise(ctx, E_CHECK_VIOLATION,
                         "new row for relation \"%s\" violates partition constraint", relation);
    else
        st = error_raise(ctx, E_CHECK_VIOLATION,
                         "new row for relation \"%s\" violates check constraint \"%s\"", relation,
                         check->name);
    row_writer_error_object(writer, NULL, check->name);
    add_row_detail(writer, rows, row);
    return st;
}

/* The old row follows the new one. If it comes from another partition, it has the root's order. */
static bool keeps_value(const RowWriter *writer, const Batch *rows, uint32_t row, uint32_t column)
{
    uint32_t old_column = column;

    if (writer->routed_by && writer->routed_by->plan->kind != writer->plan->kind) {
        old_column = 0;
        while (writer->to_root[old_column] != column)
            old_column++;
    }
    Datum after = datum_from_vector(&rows->columns[column], row);
    Datum before =
        datum_from_vector(&rows->columns[writer->table->columns_count + old_column], row);

    return datum_is_identical(&after, &before);
}

typedef enum CheckKinds {
    GIVEN_DOMAIN_CHECKS = 1,
    GENERATED_DOMAIN_CHECKS = 2,
    DOMAIN_CHECKS = GIVEN_DOMAIN_CHECKS | GENERATED_DOMAIN_CHECKS,
    TABLE_CHECKS = 4,
    BOUND_CHECKS = 8
} CheckKinds;

typedef struct GeneratedSearch {
    const ModifyPlan *plan;
    bool found;
} GeneratedSearch;

static bool find_generated(void *arg, Expr *expr)
{
    GeneratedSearch *search = arg;
    const Table *table = search->plan->table;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < table->columns_count; i++)
        search->found |= search->plan->new_columns[i] == expr->column.id &&
                         table->columns[i].generated == GENERATED_STORED;
    return true;
}

void row_writer_find_generated_checks(RowWriter *writer)
{
    const ModifyPlan *plan = writer->plan;

    writer->reads_generated = scope_new_array(writer->worker->scope, bool, plan->checks_count + 1);
    for (uint32_t i = 0; i < plan->checks_count; i++) {
        GeneratedSearch search = {.plan = plan};

        if (plan->checks[i].domain)
            expr_walk(plan->checks[i].expr, find_generated, &search);
        writer->reads_generated[i] = search.found;
    }
}

static CheckKinds kind_of(const RowWriter *writer, uint32_t at)
{
    const CheckExpr *check = &writer->plan->checks[at];

    if (check->domain && writer->reads_generated && writer->reads_generated[at])
        return GENERATED_DOMAIN_CHECKS;
    if (check->domain)
        return GIVEN_DOMAIN_CHECKS;
    return check->of_partition ? BOUND_CHECKS : TABLE_CHECKS;
}

static Status run_checks(RowWriter *writer, const Batch *rows, PolicyStage stage, unsigned kinds)
{
    Status st = OK;
    bool has_old_rows = stage == POLICY_UPDATED_ROW || writer->plan->kind == MODIFY_UPDATE;
    const Vector *v;

    for (uint32_t i = 0; i < writer->plan->checks_count; i++) {
        const CheckExpr *check = &writer->plan->checks[i];
        if (!(kind_of(writer, i) & kinds) || check->policy || check->of_view)
            continue;
        TRY(eval_run(writer->worker, writer->checks[i], rows, &v));
        for (uint32_t row = 0; row < rows->rows_count; row++) {
            if (eval_bool_at(v, row) != 0)
                continue;
            if (!check->unassigned || !has_old_rows ||
                !keeps_value(writer, rows, row, check->unassigned - 1))
                TRY(raise_check(writer, check, rows, row));
        }
    }
done:
    return st;
}

static Status raise_policy(const RowWriter *writer, const CheckExpr *check)
{
    bool is_old = check->policy == POLICY_OLD_ROW;

    if (check->of_view)
        return error_raise(writer->worker->ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "conflicting row is not visible through view \"%s\"", check->name);
    return error_raise(writer->worker->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "%s row violates row-level security policy%s%s%s%s for table \"%s\"",
                       is_old && !writer->plan->conflict ? "target" : "new",
                       check->name ? " \"" : "", check->name ? check->name : "",
                       check->name ? "\"" : "", is_old ? " (USING expression)" : "",
                       writer->table->object.name.ptr);
}

/* MERGE checks its old rows before they are routed. Their keys follow them, and name the child. */
static bool concerns(const CheckExpr *check, const RowWriter *writer, const Batch *rows,
                     uint32_t row)
{
    const Table *table = writer->table;

    if (check->only_table && writer->plan->routing) {
        Str key = strview_str(&vector_at(&rows->columns[table->columns_count], StrView, row));
        const RoutingNode *child =
            u64map_get(writer->plan->routing->by_relation, partition_split_key(&key));

        table = child->table;
    }
    return check->only_table == OID_INVALID || check->only_table == table->object.oid;
}

Status row_writer_check_policies(RowWriter *writer, PolicyStage stage, const Batch *rows)
{
    Status st = OK;
    RowWriter *named = writer->routed_by ? writer->routed_by : writer;
    const ModifyPlan *plan = named->plan;
    const Vector *v;

    if (!plan->has_policies)
        return OK;
    Batch own = {rows->rows_count, named->table->columns_count, rows->columns};
    if (named != writer)
        own = rows_reorder(writer->worker->batch, &own, writer->to_root, own.columns_count, 1);
    for (uint32_t i = 0; i < plan->checks_count; i++) {
        if (plan->checks[i].policy != stage)
            continue;
        TRY(eval_run(writer->worker, named->checks[i], &own, &v));
        for (uint32_t row = 0; row < own.rows_count; row++) {
            if (eval_bool_at(v, row) != 1 && concerns(&plan->checks[i], writer, rows, row))
                return raise_policy(named, &plan->checks[i]);
        }
    }
done:
    return st;
}

/* ON CONFLICT DO UPDATE cannot move a row to another partition. `rows` holds one row. */
static Status check_stays(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    const Vector *v;

    for (uint32_t i = 0; i < writer->plan->checks_count; i++) {
        if (!writer->plan->checks[i].of_partition)
            continue;
        TRY(eval_run(writer->worker, writer->checks[i], rows, &v));
        if (eval_bool_at(v, 0) == 0) {
            st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification");
            error_detail(ctx, "The result tuple would appear in a different partition than the "
                              "original tuple.");
            break;
        }
    }
done:
    return st;
}

/* Domains check their values before there is a row. */
Status row_writer_check(RowWriter *writer, const Batch *rows, PolicyStage stage)
{
    Status st = OK;

    TRY(run_checks(writer, rows, stage, DOMAIN_CHECKS));
    if (writer->plan->conflict && stage == POLICY_UPDATED_ROW)
        TRY(check_stays(writer, rows));
    if (stage != POLICY_NONE)
        TRY(row_writer_check_policies(writer, stage, rows));
    TRY(check_not_null(writer, rows));
    TRY(check_nans(writer, rows));
    TRY(run_checks(writer, rows, stage, TABLE_CHECKS | BOUND_CHECKS));
done:
    return st;
}

Status row_writer_check_given(RowWriter *writer, const Batch *rows, PolicyStage stage)
{
    return run_checks(writer, rows, stage, GIVEN_DOMAIN_CHECKS);
}

Status row_writer_check_bound(RowWriter *writer, const Batch *rows)
{
    Status st = run_checks(writer, rows, POLICY_NONE, DOMAIN_CHECKS);

    return st == OK ? run_checks(writer, rows, POLICY_NONE, BOUND_CHECKS) : st;
}

Status row_writer_check_views(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    RowWriter *named = writer->routed_by ? writer->routed_by : writer;
    const ModifyPlan *plan = named->plan;
    const Vector *v;

    for (uint32_t i = 0; i < plan->checks_count; i++) {
        if (!plan->checks[i].of_view || plan->checks[i].policy)
            continue;
        Batch own = {rows->rows_count, named->table->columns_count, rows->columns};

        if (named != writer)
            own = rows_reorder(writer->worker->batch, &own, writer->to_root, own.columns_count, 1);
        TRY(eval_run(writer->worker, named->checks[i], &own, &v));
        for (uint32_t row = 0; row < own.rows_count; row++) {
            if (eval_bool_at(v, row) == 1 || !concerns(&plan->checks[i], writer, rows, row))
                continue;
            TRY(row_writer_check_claims(writer, false)); /* their errors come first */
            return raise_check(named, &plan->checks[i], &own, row);
        }
    }
done:
    return st;
}
