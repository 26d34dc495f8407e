// SPDX-License-Identifier: Apache-2.0
//
// /v1/sql runs one statement, and /v1/batch several in one implicit transaction.
// See api.h.
#include "http/api/api.h"

/* A pipeline of short statements holds its event loop. */
#define STATEMENTS_MAX 1000

Status api_sql(Ctx *ctx, ApiCall *call)
{
    Status st = api_read_statement(ctx, call, WITH_SESSION | WITH(READ_ONLY));

    if (st == OK)
        api_run(call);
    return st;
}

static Status add_statements(Ctx *ctx, Query *query, JsonValue array)
{
    Status st = OK;
    uint32_t count = json_count(array);
    JsonWalk walk;

    if (count == 0 || count > STATEMENTS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a batch has 1 to %d statements", STATEMENTS_MAX);
    for (json_walk(&walk, array); count > 0; count--) {
        JsonValue statement;
        Fields fields;
        bool more;

        TRY(json_next(ctx, &walk, NULL, &statement, &more));
        TRY(fields_read(ctx, query->scope, statement, &fields));
        TRY(fields_expect(ctx, &fields, WITH(SQL), WITH(PARAMS)));
        TRY(fields_add_statement(ctx, &fields, query));
    }
done:
    return st;
}

Status api_batch(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    uint32_t options = WITH_SESSION | WITH(READ_ONLY) | WITH(SHAPE) | WITH(VALUES) | WITH(MAX_ROWS);
    Query *query = &call->query;
    Fields fields;

    TRY(api_read_body(ctx, call, 0, options | WITH(STATEMENTS) | WITH(SCRIPT), &fields));
    query->is_script = fields.present & WITH(SCRIPT);
    query->encoder.format = RESULT_BATCH;
    TRY(fields_expect(ctx, &fields, query->is_script ? WITH(SCRIPT) : WITH(STATEMENTS), options));
    if (query->is_script)
        query_add(query, fields.text[FIELD_SCRIPT]);
    else
        TRY(add_statements(ctx, query, json_value(fields.text[FIELD_STATEMENTS], false)));
    api_run(call);
done:
    return st;
}
