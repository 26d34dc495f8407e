// SPDX-License-Identifier: Apache-2.0
//
// cypher_update: runs the steps of an updating query. Each step finishes for all rows before the
// next begins, so a clause sees the effects of all earlier clauses and of no later one. The rows
// between steps are held in memory, within work_mem.
#include "features/graph/graph_int.h"

#include "exec/graph/adjacency.h"
#include "func/datum_kernel.h"

/* Rows of `width` slots each, one after the other. */
typedef struct Rows {
    Scope *scope;
    Growing slots;
    uint32_t width;
    size_t count;
} Rows;

typedef struct Update {
    GraphRows result;
    Ctx *ctx;
    Scope *scope;
    GraphWriter *writer;
    Rows rows, next;
    size_t sent;
    StrBuf list;
} Update;

static Str *row_at(const Rows *rows, size_t at)
{
    return (Str *)rows->slots.data + at * rows->width;
}

/* Appends a row, whose first slots are the items of the list. */
static Status add_row(Update *u, Str list)
{
    Status st = OK;
    Rows *rows = &u->next;

    TRY(ctx_check_cancel(u->ctx));
    TRY(growing_reserve(u->ctx, rows->scope, &rows->slots,
                        ((rows->count + 1) * rows->width + 1) * sizeof(Str)));
    TRY(ag_keep(u->ctx, rows->scope, list, &list));
    Str *row = row_at(rows, rows->count++), items = ag_items(list);
    for (uint32_t i = 0; i < rows->width; i++) {
        if (!ag_next(&items, &row[i]))
            row[i] = AG_NULL_VALUE;
    }
done:
    return st;
}

static Status add_batch(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;

    for (uint32_t i = 0; i < batch->rows_count && st == OK; i++)
        st = add_row(arg, strview_str(&vector_at(batch->columns, StrView, i)));
    return st;
}

/* Adds the rows that the query gives for u->list. */
static Status add_query_rows(Update *u, const AstNode *query)
{
    NestedResult result = {.scope = scope_open(u->scope, "step"),
                           .sink = &(ExecSink){add_batch, u}};
    Status st = graph_writer_query(u->writer, query, strbuf_str(&u->list), &result);

    scope_close(result.scope);
    return st;
}

static Status read_step(Update *u, const GraphStep *step)
{
    strbuf_clear(&u->list);
    ag_open(&u->list, AG_LIST);
    for (size_t i = 0; i < u->rows.count; i++) {
        graph_writer_encode(u->writer, row_at(&u->rows, i), u->rows.width, &u->list);
        if (u->list.len > AG_BYTES_MAX)
            return error_raise(u->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                               "the rows after an updating clause exceed %zu MB",
                               AG_BYTES_MAX >> 20);
    }
    ag_close(&u->list, 0);
    return add_query_rows(u, step->query);
}

static Status write_step(Update *u, const GraphStep *step)
{
    Status st = OK;

    for (size_t i = 0; i < u->rows.count; i++) {
        size_t first = u->next.count;
        strbuf_clear(&u->list);
        graph_writer_encode(u->writer, row_at(&u->rows, i), u->rows.width, &u->list);
        if (step->kind == STEP_MERGE)
            TRY(add_query_rows(u, step->query));
        bool matched = u->next.count > first;
        if (!matched)
            TRY(add_row(u, strbuf_str(&u->list)));
        for (size_t k = first; k < u->next.count; k++)
            TRY(graph_writer_apply(u->writer, step, matched ? step->on_match : step->writes,
                                   row_at(&u->next, k)));
    }
    TRY(graph_writer_end_step(u->writer));
done:
    return st;
}

static void advance(Update *u, uint32_t width)
{
    scope_close(u->rows.scope);
    u->rows = u->next;
    u->next = (Rows){.scope = scope_open(u->scope, "rows"), .width = width};
}

static Status next_rows(GraphRows *rows, FuncCall *call, Batch *out, bool *finished)
{
    Status st = OK;
    Update *u = (Update *)rows;

    for (; u->sent < u->rows.count && out->rows_count < BATCH_ROWS_MAX; u->sent++) {
        strbuf_clear(&u->list);
        graph_writer_encode(u->writer, row_at(&u->rows, u->sent), u->rows.width, &u->list);
        TRY(kernel_put_text(call, out->columns, out->rows_count++, strbuf_str(&u->list)));
    }
    *finished = u->sent == u->rows.count;
done:
    return st;
}

Status graph_update(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    Scope *scope = call->state_scope;
    Update *u = scope_new(scope, Update);
    Graph *graph = scope_new(scope, Graph);
    CompiledCypher program;

    TRY(graph_open(session, scope, datum_str(&arg[0]), graph));
    TRY(cypher_compile(session_ctx(session), scope, graph,
                       arg[1].is_null ? STR("") : datum_str(&arg[1]),
                       &ast_new(scope, AST_CONST, AstConst, -1)->node, &program));
    if (program.select)
        FAIL(session_ctx(session), E_INVALID_PARAMETER_VALUE,
             "the query does not update the graph");
    scope_set_budget(scope, graph_memory(session));
    *u = (Update){{next_rows},
                  session_ctx(session),
                  scope,
                  graph_writer_new(session, scope, graph, arg[2]),
                  .next.scope = scope_open(scope, "rows")};
    strbuf_init_in(&u->list, scope);
    TRY(add_row(u, AG_EMPTY_LIST));
    for (uint32_t i = 0; i < program.steps.count; i++) {
        const GraphStep *step = &program.steps.data[i];
        advance(u, step->width);
        TRY((step->kind == STEP_READ ? read_step : write_step)(u, step));
    }
    advance(u, 0);
    call->state = program.columns.count ? u : NULL;
done:
    return st;
}
