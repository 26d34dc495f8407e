// SPDX-License-Identifier: Apache-2.0
//
// The engine in this process as a Target: one node, one session, stepped on the shell's thread.
// Values are made text by the functions that the server uses too. A directory in the format of
// an earlier release is only read, until a statement needs more.
#include "cli/shell/target/target.h"

#include "base/memory.h"
#include "cli/cli.h"
#include "node/node.h"
#include "os/file.h"
#include "os/thread.h"
#include "sql/parse/parse.h"
#include "storage/export/role.h"

typedef struct Engine {
    Target target;
    Node *node;
    Session *session;
    Settings *settings;
    Event woken;            /* set by the session's wake; taken down before each step */
    const TargetSink *sink; /* while a text runs */
    Scope *scope;           /* of a result */
    TypeOutput *outputs;    /* a column's */
    StrBuf text;            /* of one row */
    Str *values;
    bool is_reading_old; /* the directory still has its older format */
    StrBuf settings_sql; /* the SET statements of that time */
} Engine;

static void wake(void *arg)
{
    event_set(&((Engine *)arg)->woken);
}

static Status take_columns(void *arg, Ctx *ctx UNUSED, const PlannedStatement *statement)
{
    Engine *engine = arg;
    uint32_t count = statement->result_columns_count;

    scope_reset(engine->scope);
    TargetColumn *columns = scope_new_array(engine->scope, TargetColumn, count + 1);
    engine->values = scope_new_array(engine->scope, Str, count + 1);
    engine->outputs = scope_new_array(engine->scope, TypeOutput, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const PlanColumn *column = &statement->result_columns[i];
        columns[i] = (TargetColumn){column->name, column->type.oid, column->type.typmod};
        engine->outputs[i] = type_output_function(column->type);
    }
    engine->sink->columns(engine->sink->arg, columns, count);
    return OK;
}

/* Texts lie one after the other in a buffer that may move, so pointers are made at the end. */
static void take_row(Engine *engine, const Batch *batch, uint32_t row, uint32_t columns_count)
{
    const TypeIoContext *io = session_io(engine->session);
    size_t at = 0;

    strbuf_clear(&engine->text);
    for (uint32_t i = 0; i < columns_count; i++) {
        const Vector *v = &batch->columns[i];
        size_t before = engine->text.len;
        bool is_null = vector_is_null(v, row);
        if (!is_null)
            engine->outputs[i](&engine->text, v->type, v, row, io);
        engine->values[i] = (Str){is_null ? NULL : "", engine->text.len - before};
    }
    strbuf_reserve(&engine->text, 1);
    for (uint32_t i = 0; i < columns_count; i++) {
        if (engine->values[i].ptr)
            engine->values[i].ptr = engine->text.ptr + at;
        at += engine->values[i].len;
    }
    engine->sink->row(engine->sink->arg, engine->values);
}

static Status take_batch(void *arg, Ctx *ctx, const Batch *batch, uint32_t columns_count)
{
    Status st = OK;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        take_row(arg, batch, row, columns_count);
        TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

static Status take_tag(void *arg, Ctx *ctx UNUSED, const char *tag)
{
    Engine *engine = arg;

    engine->sink->complete(engine->sink->arg, tag);
    return OK;
}

static Status take_empty(void *arg, Ctx *ctx)
{
    return take_tag(arg, ctx, "");
}

static Status take_copy_row(void *arg, Ctx *ctx UNUSED, Str data)
{
    Engine *engine = arg;

    engine->sink->copy_out(engine->sink->arg, data);
    return OK;
}

/* The session steps with STEP_COPY_IN, or hands over rows: nothing to get ready. */
static Status begin_copy(void *arg UNUSED, Ctx *ctx UNUSED, int format UNUSED,
                         uint32_t columns_count UNUSED)
{
    return OK;
}

static void take_notice(void *arg, NoticeLevel level, const char *sqlstate, const char *message,
                        const char *detail, const char *hint)
{
    static const char *const names[] = {"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"};
    Engine *engine = arg;
    TargetNotice notice = {names[level], sqlstate, message, detail, hint, NULL};

    if (engine->target.notice)
        engine->target.notice(engine->target.notice_arg, &notice);
}

static Status connect_session(Ctx *ctx, Target *target, const TargetAddress *address)
{
    Engine *engine = (Engine *)target;
    const char *database = address->database ? address->database : target->database;
    const char *user = address->user ? address->user : target->user;
    Session *session = NULL;
    Status st = OK;
    SessionOptions options = {
        .user = str_from(user),
        .database = str_from(database),
        .application_name = STR("dbaspot shell"),
        .sink = {.arg = engine,
                 .columns = take_columns,
                 .batch = take_batch,
                 .complete = take_tag,
                 .empty_query = take_empty,
                 .notice = take_notice,
                 .copy_in = begin_copy,
                 .copy_out = begin_copy,
                 .copy_row = take_copy_row},
        .keeps_time = true,
        .wake = wake,
        .wake_arg = engine,
    };

    if (!engine->node)
        FAIL(ctx, E_CONNECTION_FAILURE, "the database is no longer open");
    TRY(session_open(ctx, engine->node, &options, &session));
    if (engine->session)
        session_close(engine->session);
    engine->session = session;
    target_set_string(&target->database, database);
    target_set_string(&target->user, user);
done:
    return st;
}

/* One piece of COPY data from the sink to the session. */
static void feed(Engine *engine)
{
    Ctx ctx;
    Str data = {0};

    ctx_init(&ctx);
    if (engine->sink->copy_in(engine->sink->arg, &ctx, &data) != OK)
        session_copy_fail(engine->session, str_from(ctx.error.message));
    else if (data.len)
        session_copy_data(engine->session, data);
    else
        session_copy_done(engine->session);
    ctx_free(&ctx);
}

/* Steps the request to its end and takes over its error. */
static Status finish(Ctx *ctx, Engine *engine)
{
    Ctx *from = session_ctx(engine->session);
    SessionStep step;

    do {
        event_init(&engine->woken);
        step = session_step(engine->session, true);
        if (step == STEP_WAIT)
            event_wait(&engine->woken);
        else if (step == STEP_COPY_IN)
            feed(engine);
    } while (step != STEP_DONE);
    if (from->error.status == OK)
        return OK;
    memcpy(engine->target.sqlstate, error_code(&from->error), sizeof engine->target.sqlstate);
    error_adopt(ctx, from);
    return ctx->error.status;
}

static Status run_text(Ctx *ctx, Engine *engine, Str sql, const TargetSink *sink)
{
    engine->sink = sink;
    session_start_query(engine->session, sql);
    return finish(ctx, engine);
}

// --- directories of earlier releases ------------------------------------------------------------

static Status open_node(Ctx *ctx, Engine *engine, bool only_reads)
{
    const char *dir = engine->target.place;
    NodeOptions options = {.dir = strcmp(dir, ":memory:") == 0 ? NULL : dir,
                           .settings = engine->settings,
                           .read_only = only_reads,
                           .replica = only_reads,
                           .embedded = true};

    return node_open(ctx, &options, &engine->node);
}

/* A directory that has a role is known to have today's format. Opening it for writing reports the
   errors of this attempt. */
static void try_reading_old(Engine *engine)
{
    DirectoryRole role;
    bool has_data = false;
    Ctx ctx = {0};

    if (files_exists(&ctx, files_os(), scope_printf(engine->scope, "%s/wos", engine->target.place),
                     &has_data) == OK &&
        has_data && role_read(&ctx, engine->scope, engine->target.place, &role) == OK &&
        !role.is_stored && open_node(&ctx, engine, true) == OK)
        engine->is_reading_old = storage_had_older_format(node_storage(engine->node));
    if (!engine->is_reading_old) {
        node_close_fast(engine->node);
        engine->node = NULL;
    }
    ctx_free(&ctx);
}

static void ignore_tag(void *arg UNUSED, const char *tag UNUSED)
{
}

/* If the directory cannot be opened for writing, the shell goes on reading it. */
static Status upgrade(Ctx *ctx, Engine *engine)
{
    Session *reader = engine->session;
    Ctx failure = {0};

    engine->session = NULL;
    session_close(reader);
    node_close_fast(engine->node);
    engine->node = NULL;
    engine->is_reading_old = open_node(&failure, engine, false) != OK;
    Status st = engine->is_reading_old ? open_node(ctx, engine, true) : OK;
    if (st == OK)
        st = connect_session(ctx, &engine->target, &(TargetAddress){0});
    if (st == OK && engine->settings_sql.len)
        st = run_text(ctx, engine, strbuf_str(&engine->settings_sql),
                      &(TargetSink){.complete = ignore_tag});
    error_adopt(ctx, &failure);
    return st == OK ? ctx->error.status : st;
}

/* The kind of the text's only statement, and AST_SELECT for several queries or a syntax error.
   Anything else gives AST_STATEMENT. */
static AstKind kind_of(Scope *scope, Str sql)
{
    AstList list = {0};
    Ctx ctx = {0};

    if (sql_parse(&ctx, scope, sql, &list) != OK)
        list.count = 0;
    ctx_free(&ctx);
    for (uint32_t i = 0; i < list.count; i++) {
        AstKind kind = ((const AstStatement *)list.items[i])->body->kind;

        if (kind != AST_SELECT)
            return list.count == 1 ? kind : AST_STATEMENT;
    }
    return AST_SELECT;
}

static Status run(Ctx *ctx, Target *target, Str sql, const TargetSink *sink)
{
    Engine *engine = (Engine *)target;

    if (!engine->session)
        return error_raise(ctx, E_CONNECTION_FAILURE, "the database is no longer open");
    if (!engine->is_reading_old)
        return run_text(ctx, engine, sql, sink);
    AstKind kind = kind_of(engine->scope, sql);
    if (kind == AST_SELECT || kind == AST_SHOW || kind == AST_EXPLAIN || kind == AST_SET) {
        Status st = run_text(ctx, engine, sql, sink);

        if (st == OK && kind == AST_SET)
            strbuf_printf(&engine->settings_sql, "%.*s\n;", (int)sql.len, sql.ptr);
        if (st != E_READ_ONLY_TRANSACTION)
            return st;
        error_clear(ctx);
    }
    Status st = upgrade(ctx, engine);
    return st == OK ? run_text(ctx, engine, sql, sink) : st;
}

// --- the other entry points ---------------------------------------------------------------------

static Status describe(Ctx *ctx, Target *target, Str sql, const TargetSink *sink)
{
    Engine *engine = (Engine *)target;
    const PlannedStatement *statement = NULL;

    if (!engine->session)
        return error_raise(ctx, E_CONNECTION_FAILURE, "the database is no longer open");
    engine->sink = sink;
    session_start_parse(engine->session, (Str){0}, sql, NULL, 0);
    Status st = finish(ctx, engine);
    if (st == OK)
        statement = session_describe_statement(engine->session, (Str){0});
    if (statement && statement->result_columns_count)
        st = take_columns(engine, ctx, statement);
    session_start_sync(engine->session);
    Status synced = finish(ctx, engine);
    return st == OK ? synced : st;
}

static void cancel(Target *target)
{
    Session *session = ((Engine *)target)->session;

    if (session)
        session_cancel(session, CANCEL_USER);
}

static double progress(Target *target)
{
    Session *session = ((const Engine *)target)->session;

    return session ? session_progress(session) : -1;
}

static char transaction(const Target *target)
{
    const Session *session = ((const Engine *)target)->session;

    return session ? session_transaction_status(session) : 'I';
}

/* It does not leave the process. */
static Status hide_password(Ctx *ctx UNUSED, Target *target UNUSED, const char *user UNUSED,
                            Str password, StrBuf *out)
{
    strbuf_append_str(out, password);
    return OK;
}

static void close_engine(Target *target)
{
    Engine *engine = (Engine *)target;

    if (engine->session)
        session_close(engine->session);
    if (engine->node)
        node_close(engine->node);
    settings_free(engine->settings);
    strbuf_free(&engine->text);
    strbuf_free(&engine->settings_sql);
    scope_close(engine->scope);
    mem_free(engine);
}

Status target_open_engine(Ctx *ctx, const char *dir, const TargetAddress *address, Target **out)
{
    static const TargetKind kind = {connect_session, run,         describe,      cancel,
                                    progress,        transaction, hide_password, close_engine};
    Status st = OK;
    Engine *engine = mem_alloc_zero(sizeof *engine);
    int arguments_count = 1; /* none: settings of the environment alone */

    engine->target.kind = &kind;
    engine->target.is_superuser = true;
    engine->settings = settings_new();
    engine->scope = scope_open(NULL, "result");
    event_init(&engine->woken);
    strbuf_init(&engine->text);
    target_set_string(&engine->target.database, "postgres");
    target_set_string(&engine->target.user, "postgres");
    target_set_string(&engine->target.host, "");
    target_set_string(&engine->target.port, "");
    target_set_string(&engine->target.place, dir);
    target_set_string(&engine->target.server, "dbaspot " DBASPOT_VERSION);
    TRY(cli_settings(ctx, engine->settings, NULL, &arguments_count, (char *[]){"shell", NULL}));
    try_reading_old(engine);
    if (!engine->node)
        TRY(open_node(ctx, engine, false));
    TRY(connect_session(ctx, &engine->target, address));
    *out = &engine->target;
done:
    if (st == E_LOCK_FILE_EXISTS)
        error_hint(ctx, "If a server has it open, connect to that: dbaspot shell "
                        "postgresql://USER@HOST:PORT/DATABASE");
    if (st != OK)
        target_close(&engine->target);
    return st;
}
