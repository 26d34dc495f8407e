// SPDX-License-Identifier: Apache-2.0
//
// COPY: into a table from the client or a file, out of a table or a query to the client or a file.
// This is the statement, with its plans and waits; the layer copy/ moves the rows. One thread.
#include "catalog/acl.h"
#include "commands/introspect/system_name.h"
#include "copy/copy_file.h"
#include "copy/copy_in.h"
#include "copy/copy_partitions.h"
#include "copy/copy_target.h"
#include "copy/copy_upload.h"
#include "foreign/foreign.h"
#include "session/audit/audit.h"
#include "session/open_query.h"
#include "session/route/delegation.h"
#include "session/run/lifecycle.h"
#include "session/session_int.h"
#include "sql/ident.h"

#include <stdio.h>

static Status find_table(Session *session, const AstCopy *ast, const Table **out)
{
    return copy_find_table(&session->ctx, session->request.scope, session->catalog,
                           session_find_relation(session, &ast->table->name), ast, out);
}

/* Plans a statement that COPY has made up from the table's qualified name. */
static Status copy_plan_text(Session *session, Scope *scope, Str text, PlannedStatement *out)
{
    Status st = OK;
    AstList statements;

    TRY(sql_parse(&session->ctx, scope, text, &statements));
    TRY(session_plan_for_copy(session, ((const AstStatement *)statements.items[0])->body, text,
                              out));
done:
    return st;
}

static void send_notice(void *session, const char *message)
{
    session_notice(session, NOTICE_NOTICE, "00000", "%s", message);
}

static Status plan_copy_in(Lifecycle *self, bool is_stale UNUSED)
{
    Status st = OK;
    Session *session = self->session;
    Run *run = self->run;
    const AstCopy *ast = (const AstCopy *)run->ast;
    Scope *scope = session->request.scope;
    CopyIn *copy = scope_new(scope, CopyIn);
    uint32_t *column_at;
    BindEnv env;

    session_copy_free(run);
    run->copy_in = copy;
    self->plan = &copy->target;
    ctx_init(&copy->late);
    copy->ctx = &session->ctx;
    copy->txn = session->txn;
    copy->io = &session->io;
    copy->notices = (CopyNotices){session, send_notice};
    copy->scope = scope;
    copy->batch_scope = scope_open(scope, "copy batch");
    TRY(copy_options(&session->ctx, scope, &ast->options, true, &copy->options));
    if (copy->options.encoding == NULL)
        copy->options.encoding = session->encoding;
    TRY(find_table(session, ast, &copy->table));
    TRY(copy_find_columns(&session->ctx, scope, copy->table, &ast->columns, &column_at,
                          &copy->columns_count));
    copy->column_at = column_at;
    Str insert = copy_insert_text(session->catalog, scope, copy->table, column_at,
                                  copy->columns_count, copy->options.default_marker.ptr != NULL);
    TRY(copy_plan_text(session, scope, insert, &copy->target));
    TRY(copy_check_no_policies(&session->ctx, &copy->target));
    session_bind_env(session, &env, NULL, 0);
    TRY(copy_in_bind_defaults(copy, &env));
    if (ast->where) {
        session_bind_env(session, &env, NULL, 0);
        env.text = run->text;
        env.filters_input = true;
        TRY(sql_bind_expr(&session->ctx, scope, &env, ast->where, copy->table, sql_type(OID_BOOL),
                          &copy->where));
        TRY(copy_check_filter(&session->ctx, copy->table, copy->where));
    }
    TRY(delegation_admit_copy(session, &copy->target, copy));
done:
    return st;
}

/* Until the client has been asked for its rows. */
static bool rewind_copy_in(Lifecycle *self)
{
    return self->run->copy_in->inserter == NULL;
}

static Status open_copy_in(Session *session, Run *run)
{
    static const LifecycleOps ops = {.plan = plan_copy_in, .rewind = rewind_copy_in};
    Status st = OK;
    Lifecycle *steps = scope_new(session->request.scope, Lifecycle);
    BindEnv env;

    *steps = (Lifecycle){
        .session = session, .path = PATH_COPY_FROM, .ast = run->ast, .run = run, .ops = &ops};
    run->copy_steps = steps;
    TRY(lifecycle_admit(steps));
    TRY(lifecycle_begin(steps));
    session_exec_env(session, steps->snapshot, NULL, 0, &run->copy_in->env);
    session_bind_env(session, &env, NULL, 0);
    TRY(copy_in_start(run->copy_in, &env));
done:
    return st;
}

void session_copy_free(Run *run)
{
    if (run->copy_in) {
        session_plan_free(&run->copy_in->target);
        ctx_free(&run->copy_in->late);
        copy_upload_discard(run->copy_in->upload);
    }
    run->copy_in = NULL;
}

static RunAnswer end_copy_in(Session *session, Run *run, Status status)
{
    CopyIn *copy = run->copy_in;

    ASSERT(status != STATUS_LOCK_WAIT || !copy->inserter);
    if (run->copy_steps->phase == PHASE_BEGUN)
        status = lifecycle_end(run->copy_steps, status);
    if (status == STATUS_RETRY) /* before it has read any input */
        status = lifecycle_refuse_retry(session);
    delegation_end_copy(session, run, status);
    if (status != OK) {
        session_copy_free(run);
        return session_answer(session, status);
    }
    if (copy->screen)
        copy_screen_report(copy->screen);
    snprintf(run->tag, sizeof run->tag, "COPY %llu",
             (unsigned long long)inserter_rows(copy->inserter));
    session_copy_free(run);
    return RUN_OK;
}

/* Inserts the records that have come. It waits for locks in place, because neither a bulk load nor
   the checks at the statement's end can be repeated. */
static Status insert_rows(Session *session, CopyIn *copy, bool is_last)
{
    Status st = OK;

    session->nested.waiter.in_place++;
    if (is_last)
        copy_parser_finish(copy->parser);
    TRY(copy_in_drain(copy));
    if (is_last)
        TRY(inserter_finish(&session->ctx, copy->inserter));
done:
    session->nested.waiter.in_place--;
    return st;
}

static Status read_file(Session *session, CopyIn *copy, Str filename)
{
    Status st = OK;
    Scope *scope = scope_open(copy->scope, "copy file");
    CopyFile *file;
    Str piece;

    TRY(copy_file_open(&session->ctx, scope, filename, &file));
    do {
        TRY(copy_file_read(&session->ctx, file, &piece));
        if (piece.len)
            copy_parser_feed(copy->parser, piece);
        TRY(insert_rows(session, copy, piece.len == 0));
    } while (piece.len);
done:
    scope_close(scope);
    return st;
}

/* As INSERT … SELECT … FROM read_parquet(). */
static Status plan_parquet(Lifecycle *self, bool is_stale UNUSED)
{
    Status st = OK;
    Session *session = self->session;
    const AstCopy *ast = (const AstCopy *)self->ast;
    Scope *scope = session->request.scope;
    PlannedStatement *plan = self->arg;
    const Table *table;
    uint32_t *column_at;
    uint32_t count;
    StrBuf text;

    strbuf_init(&text);
    session_plan_free(plan);
    self->plan = plan;
    TRY(find_table(session, ast, &table));
    TRY(copy_find_columns(&session->ctx, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(&text, "INSERT INTO ");
    copy_append_table(session->catalog, &text, table);
    File *upload = ast->filename.ptr ? NULL : copy_upload_file(self->run->copy_in->upload);
    CopyTarget target = {session->catalog, table, column_at, count, upload};
    TRY(copy_parquet_source(&session->ctx, scope, upload ? str_from(upload->path) : ast->filename,
                            &target, &text));
    ForeignSession *readers = foreign_session(session_info(session));
    readers->upload = upload;
    st = copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), plan);
    readers->upload = NULL;
    TRY(st);
    TRY(copy_check_no_policies(&session->ctx, plan));
    TRY(delegation_admit_copy(session, plan, NULL));
done:
    strbuf_free(&text);
    return st;
}

static Status run_plan(const Lifecycle *self, ExecSink sink, uint64_t *rows_affected)
{
    Session *session = self->session;
    ExecEnv env;

    session_exec_env(session, self->snapshot, NULL, 0, &env);
    return exec_run(&session->ctx, self->run->scope, self->plan, &env, &sink, rows_affected);
}

static Status load_parquet(Lifecycle *self)
{
    return run_plan(self, (ExecSink){0}, &self->run->rows);
}

static Status copy_from_parquet(Session *session, Run *run)
{
    static const LifecycleOps ops = {
        .plan = plan_parquet, .execute = load_parquet, .rewind = lifecycle_rewind_nothing};
    PlannedStatement plan = {0};
    Status st = lifecycle_run(&(Lifecycle){.session = session,
                                           .path = PATH_COPY_FROM,
                                           .ast = run->ast,
                                           .run = run,
                                           .ops = &ops,
                                           .arg = &plan});

    if (st == OK)
        snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)run->rows);
    session_plan_free(&plan);
    return st;
}

/* The real plan needs the file. This one has its privileges, its locks and its place in a cluster.
 */
static Status plan_upload(Lifecycle *self, bool is_stale UNUSED)
{
    Status st = OK;
    Session *session = self->session;
    const AstCopy *ast = (const AstCopy *)self->ast;
    CopyIn *copy = self->run->copy_in;
    uint32_t *column_at;

    session_plan_free(&copy->target);
    self->plan = &copy->target;
    TRY(find_table(session, ast, &copy->table));
    TRY(copy_find_columns(&session->ctx, copy->scope, copy->table, &ast->columns, &column_at,
                          &copy->columns_count));
    Str insert = copy_insert_text(session->catalog, copy->scope, copy->table, column_at,
                                  copy->columns_count, false);
    TRY(copy_plan_text(session, copy->scope, insert, &copy->target));
    TRY(copy_check_no_policies(&session->ctx, &copy->target));
    copy->target.reads_outside = true;
    TRY(delegation_admit_copy(session, &copy->target, NULL));
done:
    return st;
}

static Status ask_for_input(Session *session, Run *run, bool is_binary)
{
    const SessionSink *sink = &session->options.sink;

    if (sink->copy_in == NULL)
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                           "COPY FROM STDIN is not possible here");
    Status st = sink->copy_in(sink->arg, &session->ctx, is_binary, run->copy_in->columns_count);
    if (st == OK) {
        run->phase = RUN_COPY;
        run->rows_sent = true; /* it cannot run again without its input */
    }
    return st;
}

static RunAnswer begin_upload(Session *session, Run *run)
{
    static const LifecycleOps ops = {.plan = plan_upload};
    Status st = OK;
    Scope *scope = session->request.scope;
    CopyIn *copy = run->copy_in = scope_new(scope, CopyIn);

    ctx_init(&copy->late);
    copy->scope = scope;
    copy->upload = copy_upload_new(scope, session_temp_place(session));
    TRY(lifecycle_admit(&(Lifecycle){
        .session = session, .path = PATH_COPY_FROM, .ast = run->ast, .run = run, .ops = &ops}));
    TRY(ask_for_input(session, run, true));
    return RUN_COPY_IN;
done:
    session_copy_free(run);
    return session_answer(session, st);
}

/* After a wait for a lock, it is called again with the same upload. */
static RunAnswer continue_upload(Session *session, Run *run)
{
    CopyIn *copy = run->copy_in;
    Status st = copy_upload_store(&session->ctx, copy->upload);

    if (st == OK && !copy->client_done)
        return RUN_COPY_IN;
    if (st == OK)
        st = copy_from_parquet(session, run);
    if (st != STATUS_LOCK_WAIT)
        session_copy_free(run);
    return session_answer(session, st);
}

static RunAnswer copy_from(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    CopyOptions options;

    TRY(session_txn_ensure(session));
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter_unplanned(session));
    TRY(copy_options(&session->ctx, session->request.scope, &ast->options, true, &options));
    if (options.format == COPY_PARQUET && ast->where)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "COPY FROM with WHERE is not supported for Parquet");
    if (options.format == COPY_PARQUET)
        return ast->filename.ptr ? session_answer(session, copy_from_parquet(session, run))
                                 : begin_upload(session, run);
    TRY(open_copy_in(session, run));
    if (ast->filename.ptr) {
        st = read_file(session, run->copy_in, ast->filename);
        return end_copy_in(session, run, st);
    }
    TRY(ask_for_input(session, run, options.format == COPY_BINARY));
    return RUN_COPY_IN;
done:
    if (run->copy_in)
        return end_copy_in(session, run, st);
    return session_answer(session, st);
}

RunAnswer session_copy_continue(Session *session, Run *run)
{
    Status st = OK;
    CopyIn *copy = run->copy_in;

    if (copy->fail_reason.ptr)
        FAIL(&session->ctx, E_QUERY_CANCELED, "COPY from stdin failed: %.*s",
             (int)copy->fail_reason.len, copy->fail_reason.ptr);
    if (copy->upload)
        return continue_upload(session, run);
    TRY(delegation_check_copied(session));
    TRY(insert_rows(session, copy, copy->client_done));
    if (!copy->client_done)
        return RUN_COPY_IN;
done:
    return copy->upload ? session_answer(session, st) : end_copy_in(session, run, st);
}

static CopyIn *current_copy(Session *session)
{
    return session->request.running ? session->request.run.copy_in : NULL;
}

void session_copy_data(Session *session, Str data)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'd', data);
    CopyIn *copy = current_copy(session);
    if (copy && copy->upload)
        copy_upload_add(copy->upload, data);
    else if (copy)
        copy_parser_feed(copy->parser, data);
    if (copy && session->routing.keeps_copied)
        strbuf_append_str(&session->routing.copied, data);
}

void session_copy_batch(Session *session, const Batch *rows)
{
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->given = rows;
}

void session_copy_done(Session *session)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'c', STR(""));
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->client_done = true;
}

void session_copy_fail(Session *session, Str reason)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'f', reason);
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->fail_reason = str_copy(copy->scope, reason);
}

static Status select_from_table(Session *session, const AstCopy *ast, StrBuf *text)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const Table *table;
    uint32_t *column_at;
    uint32_t count;

    TRY(find_table(session, ast, &table));
    TRY(copy_find_columns(&session->ctx, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(text, "SELECT ");
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            strbuf_append_c(text, ", ");
        sql_quote_identifier(text, table->columns[column_at[i]].name);
    }
    strbuf_append_c(text, copy_from_words(session->catalog, scope, table));
    copy_append_table(session->catalog, text, table);
done:
    return st;
}

static Status select_from_catalog(Session *session, const AstCopy *ast, const SystemView *view,
                                  StrBuf *text)
{
    if (!system_view_is_table(view)) {
        error_raise(&session->ctx, E_WRONG_OBJECT_TYPE, "cannot copy from view \"%s\"", view->name);
        error_hint(&session->ctx, "Try the COPY (SELECT ...) TO variant.");
        return E_WRONG_OBJECT_TYPE;
    }
    strbuf_append_c(text, ast->columns.count ? "SELECT " : "SELECT *");
    for (uint32_t i = 0; i < ast->columns.count; i++) {
        if (i)
            strbuf_append_c(text, ", ");
        sql_quote_identifier(text, ast->columns.items[i]);
    }
    strbuf_printf(text, " FROM %s.%s", view->schema, view->name);
    return OK;
}

/* SELECT of the table's columns, or the statement that was given. */
static Status plan_copy_to(Session *session, Run *run, const AstCopy *ast, PlannedStatement *plan)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    SqlType *params = NULL;
    uint32_t params_count = 0;
    BindEnv env;
    StrBuf text;

    strbuf_init(&text);
    if (ast->query) {
        TRY(session_plan(session, ast->query, run->text, &params, &params_count, plan));
        if (!plan->returns_rows)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
        goto done;
    }
    session_bind_env(session, &env, NULL, 0);
    const SystemView *catalog = system_name_resolve(&env, &ast->table->name);
    TRY(catalog ? select_from_catalog(session, ast, catalog, &text)
                : select_from_table(session, ast, &text));
    TRY(copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), plan));
done:
    strbuf_free(&text);
    return st;
}

typedef struct CopyTo {
    Scope *scope;
    CopyOut out;
    CopyPartitions *partitions; /* NULL: the rows go to `out` */
    PlannedStatement plan;
    ResultStore *held; /* may be NULL */
    bool has_begun;    /* the client or the file has the header */
} CopyTo;

static Status open_client(Session *session, const CopyOut *out)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    CopyFormat format = out->options.format;

    if (out->options.partition_by.count)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "COPY PARTITION_BY needs a directory, not STDOUT");
    if (sink->copy_out == NULL || sink->copy_row == NULL)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY TO STDOUT is not possible here");
    TRY(sink->copy_out(sink->arg, &session->ctx, format == COPY_BINARY || format == COPY_PARQUET,
                       format == COPY_JSON ? 1 : out->columns_count));
done:
    return st;
}

static Status open_path(Session *session, CopyTo *copy)
{
    const char *path = str_to_c(copy->scope, copy->out.path);

    if (path[0] != '/')
        return error_raise(&session->ctx, E_INVALID_NAME,
                           "relative path not allowed for COPY to file");
    if (copy->out.options.partition_by.count == 0)
        return session_audit_create_file(session, path, &copy->out.file);
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/')
        length--;
    CopyDirectory directory = {scope_strndup(copy->scope, path, length), session_work_mem(session),
                               session_audit_check_path, session};
    return copy_partitions_begin(&session->ctx, copy->scope, &copy->out, directory,
                                 &copy->partitions);
}

static Status write_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    CopyTo *copy = arg;

    return copy->partitions ? copy_partitions_add(ctx, copy->partitions, batch)
                            : copy_out_batch(&copy->out, ctx, batch);
}

static Status hold_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    const CopyTo *copy = arg;

    return result_store_add(ctx, copy->held, batch, copy->plan.result_columns_count);
}

static Status copy_held(Ctx *ctx, Scope *scope, CopyTo *copy)
{
    Status st = OK;
    ResultStore *held = copy->held;
    Scope *scratch = scope_open(scope, "held batch");
    Batch part;

    for (uint64_t at = 0; at < result_store_rows(held); at += part.rows_count) {
        scope_reset(scratch);
        TRY(result_store_read(ctx, scratch, held, at, &part));
        TRY(write_batch(copy, ctx, &part));
    }
done:
    scope_close(scratch);
    return st;
}

static Status begin_output(const Lifecycle *self)
{
    Session *session = self->session;
    CopyTo *copy = self->arg;
    bool is_to_client = copy->out.path.ptr == NULL;
    Status st = is_to_client ? open_client(session, &copy->out) : open_path(session, copy);

    copy->has_begun = true;
    self->run->rows_sent = st == OK && is_to_client;
    return st == OK && !copy->partitions ? copy_out_begin(&session->ctx, copy->scope, &copy->out)
                                         : st;
}

static Status plan_output(Lifecycle *self, bool is_stale UNUSED)
{
    Status st = OK;
    CopyTo *copy = self->arg;

    session_plan_free(&copy->plan);
    TRY(plan_copy_to(self->session, self->run, (const AstCopy *)self->run->ast, &copy->plan));
    self->plan = &copy->plan;
    copy_out_describe(copy->scope, &copy->out, &copy->plan);
    TRY(delegation_admit_copy(self->session, &copy->plan, NULL));
done:
    return st;
}

static Status execute_output(Lifecycle *self)
{
    CopyTo *copy = self->arg;
    const PlannedStatement *plan = self->plan;

    /* A query that locks or changes rows may wait and run again, so it ends before the copy begins.
     */
    if (plan->waits_in_place || (!plan->reads_only && !plan->runs_routines)) {
        copy->held = session_result_store(self->session, self->run->scope);
        return run_plan(self, (ExecSink){hold_batch, copy}, NULL);
    }
    Status st = begin_output(self);

    return st == OK ? run_plan(self, (ExecSink){write_batch, copy}, NULL) : st;
}

static Status deliver_output(Lifecycle *self)
{
    Status st = OK;
    Ctx *ctx = &self->session->ctx;
    const SessionSink *sink = &self->session->options.sink;
    CopyTo *copy = self->arg;

    if (copy->held) {
        TRY(begin_output(self));
        TRY(copy_held(ctx, self->run->scope, copy));
    }
    TRY(copy->partitions ? copy_partitions_end(ctx, copy->partitions)
                         : copy_out_end(ctx, &copy->out));
    if (copy->out.path.ptr == NULL && sink->copy_done)
        TRY(sink->copy_done(sink->arg, ctx));
done:
    return st;
}

static bool rewind_output(Lifecycle *self)
{
    CopyTo *copy = self->arg;

    copy->held = NULL;
    return !copy->has_begun;
}

static RunAnswer copy_to(Session *session, Run *run, const AstCopy *ast)
{
    static const LifecycleOps ops = {plan_output, execute_output, deliver_output, rewind_output};
    Status st = OK;
    CopyTo copy = {.scope = scope_open(session->request.scope, "copy to"),
                   .out = {.io = &session->io,
                           .path = ast->filename,
                           .send = session->options.sink.copy_row,
                           .send_arg = session->options.sink.arg}};
    CopyOut *out = &copy.out;

    strbuf_init(&out->buffer);
    TRY(session_txn_ensure(session));
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter_unplanned(session));
    TRY(copy_options(&session->ctx, session->request.scope, &ast->options, false, &out->options));
    if (out->options.encoding == NULL)
        out->options.encoding = session->encoding;
    TRY(lifecycle_run(&(Lifecycle){.session = session,
                                   .path = PATH_COPY_TO,
                                   .ast = ast->query ? ast->query : run->ast,
                                   .run = run,
                                   .ops = &ops,
                                   .arg = &copy}));
    snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)out->rows);
done:
    scope_close(copy.scope);
    if (out->file)
        file_close(out->file);
    strbuf_free(&out->buffer);
    session_plan_free(&copy.plan);
    return session_answer(session, st);
}

/* The server's files are the operator's. */
static Status check_file(Session *session, bool is_from)
{
    if (acl_has_role(session->catalog, session->role,
                     is_from ? ROLE_READ_SERVER_FILES : ROLE_WRITE_SERVER_FILES))
        return OK;
    error_raise(
        &session->ctx, E_INSUFFICIENT_PRIVILEGE,
        "must be superuser or have privileges of the pg_%s_server_files role to COPY %s a file",
        is_from ? "read" : "write", is_from ? "from" : "to");
    error_hint(&session->ctx, "Anyone can COPY to stdout or from stdin. psql's \\copy command also "
                              "works for anyone.");
    return E_INSUFFICIENT_PRIVILEGE;
}

RunAnswer session_copy(Session *session, Run *run)
{
    const AstCopy *ast = (const AstCopy *)run->ast;

    if (ast->filename.ptr && check_file(session, ast->is_from) != OK)
        return session_answer(session, E_INSUFFICIENT_PRIVILEGE);
    if (ast->is_program)
        return session_answer(session, error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                                                   "COPY %s PROGRAM is not supported",
                                                   ast->is_from ? "FROM" : "TO"));
    return ast->is_from ? copy_from(session, run, ast) : copy_to(session, run, ast);
}
