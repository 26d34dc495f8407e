// SPDX-License-Identifier: Apache-2.0
//
// Results that are kept whole, as text: dbaspot_query. Rows are kept in blocks of equal size, so
// that a value is found by arithmetic; the text of a batch lies in one piece. Memory is charged to
// the result's scope, whose budget is dbaspot.result_memory. A finished result is never changed.
#include "capi/capi_int.h"

#define BLOCK_ROWS 128

typedef struct Value {
    const char *text; /* NULL: SQL NULL */
    size_t length;
} Value;

typedef struct ResultColumn {
    char *name;
    Oid type;
} ResultColumn;

struct dbaspot_result {
    Scope *scope;
    uint32_t columns_count;
    ResultColumn *columns;
    ARRAY(Value *) blocks; /* BLOCK_ROWS rows each, row by row */
    uint64_t rows_count;
    char *tag;
};

dbaspot_result *result_new(const Session *session)
{
    Scope *scope = scope_open(NULL, "result");
    dbaspot_result *result = scope_new(scope, dbaspot_result);

    scope_set_budget(scope, (size_t)settings_int(session_settings(session), SETTING_RESULT_MEMORY));
    result->scope = scope;
    result->tag = scope_strdup(scope, "");
    return result;
}

void dbaspot_result_free(dbaspot_result *result)
{
    if (result)
        scope_close(result->scope);
}

/* Each statement of a text begins a result; the last one is kept. */
Status result_take_columns(dbaspot_conn *conn, const PlannedStatement *statement)
{
    dbaspot_result *result = result_new(conn->session);

    dbaspot_result_free(conn->result);
    conn->result = result;
    result->columns_count = statement->result_columns_count;
    result->columns = scope_new_array(result->scope, ResultColumn, result->columns_count + 1);
    for (uint32_t i = 0; i < result->columns_count; i++)
        result->columns[i] =
            (ResultColumn){scope_strdup(result->scope, statement->result_columns[i].name),
                           statement->result_columns[i].type.oid};
    return OK;
}

/* Where the next row goes. */
static Status next_row(dbaspot_result *result, Ctx *ctx, Value **out)
{
    Status st = OK;
    uint64_t at = result->rows_count % BLOCK_ROWS;

    if (at == 0) {
        void *block;
        size_t bytes = sizeof(Value) * BLOCK_ROWS * MAX(result->columns_count, 1);
        TRY(scope_alloc_data(ctx, result->scope, bytes, &block));
        array_push(result->scope, &result->blocks, block);
    }
    *out = array_last(&result->blocks) + at * result->columns_count;
    result->rows_count++;
done:
    return st;
}

/* Texts are gathered with their offsets; pointers come when the batch's piece is made. */
static Status take_rows(dbaspot_result *result, Ctx *ctx, const Batch *batch, StrBuf *text,
                        const TypeIoContext *io)
{
    Status st = OK;
    uint64_t first = result->rows_count;
    void *piece;
    Value *row;

    for (uint32_t at = 0; at < batch->rows_count; at++) {
        TRY(next_row(result, ctx, &row));
        for (uint32_t i = 0; i < result->columns_count; i++) {
            const Vector *v = &batch->columns[i];
            size_t begin = text->len;
            row[i] = (Value){0};
            if (vector_is_null(v, at))
                continue;
            type_output(text, v->type, v, at, io);
            row[i] = (Value){"", text->len - begin};
            strbuf_append_char(text, '\0');
        }
    }
    TRY(scope_alloc_data(ctx, result->scope, text->len, &piece));
    if (text->len)
        memcpy(piece, text->ptr, text->len);
    for (uint64_t at = first; at < result->rows_count; at++) {
        row = result->blocks.data[at / BLOCK_ROWS] + at % BLOCK_ROWS * result->columns_count;
        for (uint32_t i = 0; i < result->columns_count; i++) {
            if (row[i].text == NULL)
                continue;
            row[i].text = piece;
            piece = (char *)piece + row[i].length + 1;
        }
    }
done:
    return st;
}

Status result_take_rows(dbaspot_conn *conn, Ctx *ctx, const Batch *batch, uint32_t columns_count)
{
    dbaspot_result *result = conn->result;
    StrBuf text;

    ASSERT(columns_count == result->columns_count);
    strbuf_init(&text);
    Status st = take_rows(result, ctx, batch, &text, session_io(conn->session));
    strbuf_free(&text);
    if (st == E_OUT_OF_MEMORY)
        error_hint(ctx, "Read the rows one by one (dbaspot_step), or raise dbaspot.result_memory.");
    return st;
}

void result_take_tag(dbaspot_conn *conn, const char *tag)
{
    if (conn->result == NULL || conn->result->tag[0]) {
        dbaspot_result_free(conn->result);
        conn->result = result_new(conn->session);
    }
    conn->result->tag = scope_strdup(conn->result->scope, tag);
}

int dbaspot_query(dbaspot_conn *conn, const char *sql, dbaspot_result **out)
{
    if (out)
        *out = NULL;
    conn_enter(conn);
    session_start_query(conn->session, str_from(sql));
    conn_run(conn);
    dbaspot_result *result = conn->result;
    conn->result = NULL;
    if (session_ctx(conn->session)->error.status != OK || out == NULL)
        dbaspot_result_free(result);
    else
        *out = result ? result : result_new(conn->session);
    return conn_leave(conn);
}

uint64_t dbaspot_rows(const dbaspot_result *result)
{
    return result->rows_count;
}

uint32_t dbaspot_columns(const dbaspot_result *result)
{
    return result->columns_count;
}

const char *dbaspot_column_name(const dbaspot_result *result, uint32_t column)
{
    return column < result->columns_count ? result->columns[column].name : NULL;
}

uint32_t dbaspot_column_type(const dbaspot_result *result, uint32_t column)
{
    return column < result->columns_count ? result->columns[column].type : 0;
}

/* NULL where there is no such row or column, as for SQL NULL. */
static const Value *value_at(const dbaspot_result *result, uint64_t row, uint32_t column)
{
    static const Value none;

    if (row >= result->rows_count || column >= result->columns_count)
        return &none;
    return result->blocks.data[row / BLOCK_ROWS] + row % BLOCK_ROWS * result->columns_count +
           column;
}

const char *dbaspot_value(const dbaspot_result *result, uint64_t row, uint32_t column)
{
    return value_at(result, row, column)->text;
}

size_t dbaspot_value_length(const dbaspot_result *result, uint64_t row, uint32_t column)
{
    return value_at(result, row, column)->length;
}

const char *dbaspot_tag(const dbaspot_result *result)
{
    return result->tag;
}
