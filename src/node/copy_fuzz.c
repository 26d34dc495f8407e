// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as COPY's input, in every format, in pieces of any size. What it takes must come out in
// a form that it takes again, and then be the same. The first three bytes choose table, format and
// the size of the pieces.
#include "node/node.h"
#include "os/thread.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static const char *const types[] = {
    "text",        "int",      "bigint",  "numeric", "float8", "float4",       "bool",
    "date",        "time",     "uuid",    "bytea",   "text[]", "int[]",        "timestamp",
    "timestamptz", "interval", "char(3)", "varchar", "oid",    "numeric(5,2)",
};

static const char *const formats[] = {
    "FORMAT text",
    "FORMAT csv",
    "FORMAT binary",
    "FORMAT text, DELIMITER '|', NULL 'nil'",
    "FORMAT csv, DELIMITER ';', QUOTE '''', ESCAPE '\\', NULL 'nil'",
    "FORMAT csv, HEADER",
    "FORMAT text, HEADER",
};

typedef struct Client {
    Node *node;
    Session *session;
    Event woken;
    StrBuf out; /* of COPY TO STDOUT */
} Client;

static void wake(void *arg)
{
    event_set(arg);
}

/* In either direction. */
static Status copy_begins(void *arg UNUSED, Ctx *ctx UNUSED, int format UNUSED,
                          uint32_t columns UNUSED)
{
    return OK;
}

static Status copy_row(void *arg, Ctx *ctx UNUSED, Str data)
{
    strbuf_append_str(arg, data);
    return OK;
}

/* Until the request ends, or wants COPY data. */
static SessionStep steps(Client *client)
{
    SessionStep step;

    do {
        event_init(&client->woken);
        step = session_step(client->session, true);
        if (step == STEP_WAIT)
            event_wait(&client->woken);
    } while (step == STEP_WAIT || step == STEP_POOL);
    return step;
}

/* The request's status; its error is forgotten. */
static Status finish(Client *client)
{
    Status st = session_ctx(client->session)->error.status;

    error_clear(session_ctx(client->session));
    return st;
}

static void run(Client *client, const char *sql)
{
    session_start_query(client->session, str_from(sql));
    SessionStep step = steps(client);
    Status st = finish(client);
    ASSERT(step == STEP_DONE && st == OK);
}

static void open_client(Client *client)
{
    Settings *settings = settings_new();
    SessionOptions options = {.user = STR("postgres"), .database = STR("postgres")};
    Scope *scope = scope_open(NULL, "tables");
    Ctx ctx;

    ctx_init(&ctx);
    strbuf_init(&client->out);
    options.sink.arg = &client->out;
    options.sink.copy_in = options.sink.copy_out = copy_begins;
    options.sink.copy_row = copy_row;
    options.wake = wake;
    options.wake_arg = &client->woken;
    Status st = settings_set(&ctx, settings, SETTING_THREADS, STR("1"));
    ASSERT(st == OK);
    st = node_open(&ctx, &(NodeOptions){.settings = settings}, &client->node);
    ASSERT(st == OK);
    st = session_open(&ctx, client->node, &options, &client->session);
    ASSERT(st == OK);
    for (size_t i = 0; i < ARRAY_COUNT(types); i++)
        run(client, scope_printf(scope, "CREATE TABLE t%zu (a %s, b text)", i, types[i]));
    settings_free(settings);
    scope_close(scope);
    ctx_free(&ctx);
}

static Status copy_in(Client *client, const char *sql, Str data, size_t piece)
{
    session_start_query(client->session, str_from(sql));
    while (steps(client) == STEP_COPY_IN) {
        size_t bytes = MIN(piece, data.len);
        if (bytes)
            session_copy_data(client->session, (Str){data.ptr, bytes});
        else
            session_copy_done(client->session);
        if (bytes)
            data = (Str){data.ptr + bytes, data.len - bytes};
    }
    return finish(client);
}

static void copy_out(Client *client, const char *sql, StrBuf *out)
{
    strbuf_clear(&client->out);
    run(client, sql);
    strbuf_clear(out);
    strbuf_append_str(out, strbuf_str(&client->out));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static Client client;
    StrBuf first, second;

    if (client.node == NULL)
        open_client(&client);
    if (count < 3)
        return 0;
    Scope *scope = scope_open(NULL, "fuzz");
    size_t table = bytes[0] % ARRAY_COUNT(types);
    const char *format = formats[bytes[1] % ARRAY_COUNT(formats)];
    const char *from = scope_printf(scope, "COPY t%zu FROM STDIN (%s)", table, format);
    const char *to = scope_printf(scope, "COPY t%zu TO STDOUT (%s)", table, format);

    strbuf_init(&first);
    strbuf_init(&second);
    run(&client, "BEGIN");
    if (copy_in(&client, from, str_make((const char *)bytes + 3, count - 3), 1U + bytes[2]) == OK) {
        copy_out(&client, to, &first);
        run(&client, scope_printf(scope, "TRUNCATE t%zu", table));
        Status st = copy_in(&client, from, strbuf_str(&first), SIZE_MAX);
        ASSERT(st == OK && "COPY does not take what COPY gave");
        copy_out(&client, to, &second);
        ASSERT(str_equal(strbuf_str(&first), strbuf_str(&second)));
    }
    run(&client, "ROLLBACK");
    strbuf_free(&first);
    strbuf_free(&second);
    scope_close(scope);
    return 0;
}
