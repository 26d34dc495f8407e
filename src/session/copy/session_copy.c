// SPDX-License-Identifier: Apache-2.0
//
// COPY: into a table from the client or a file, out of a table or a query to the client or a file.
// This is the statement, with its locks and waits; the layer copy/ moves the rows. One thread.
#include "catalog/acl.h"
#include "copy/copy_in.h"
#include "copy/copy_out.h"
#include "copy/copy_target.h"
#include "session/audit/audit.h"
#include "session/open_query.h"
#include "session/route/delegation.h"
#include "session/session_int.h"
#include "sql/ident.h"
#include "txn/read_only.h"
#include "txn/undo.h"

#include <stdio.h>

#define FILE_PIECE_BYTES ((size_t)1 << 20)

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
    SqlType *params = NULL;
    uint32_t params_count = 0;

    TRY(sql_parse(&session->ctx, scope, text, &statements));
    TRY(session_plan(session, ((const AstStatement *)statements.items[0])->body, text, &params,
                     &params_count, out));
done:
    return st;
}

static void send_notice(void *session, const char *message)
{
    session_notice(session, NOTICE_NOTICE, "00000", "%s", message);
}

static Status open_copy_in(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    CopyIn *copy = scope_new(scope, CopyIn);
    const Snapshot *snapshot;
    uint32_t *column_at;
    BindEnv env;

    run->copy_in = copy;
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
    session_audit_access(session, copy->table->object.oid, AUDIT_WRITE);
    TxnVerdict verdict = TXN_GRANTED;
    if (!session_coordinates(session))
        TRY(txn_lock_table(&session->ctx, session->txn, copy->table->object.oid,
                           TABLE_ROW_EXCLUSIVE, false, &verdict));
    if (verdict != TXN_GRANTED) {
        st = STATUS_LOCK_WAIT;
        goto done;
    }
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
    TRY(txn_statement_begin(&session->ctx, session->txn, false, &snapshot));
    copy->has_statement = true;
    TRY(delegation_begin_copy(session, &copy->target, copy));
    session_exec_env(session, snapshot, NULL, 0, &copy->env);
    session_bind_env(session, &env, NULL, 0);
    TRY(copy_in_start(copy, &env));
done:
    return st;
}

void session_copy_free(Run *run)
{
    if (run->copy_in) {
        session_plan_free(&run->copy_in->target);
        ctx_free(&run->copy_in->late);
    }
    run->copy_in = NULL;
}

static RunAnswer end_copy_in(Session *session, Run *run, Status status)
{
    CopyIn *copy = run->copy_in;

    if (status == STATUS_LOCK_WAIT) {
        run->phase = copy->inserter ? RUN_COPY : RUN_PREPARE;
        if (copy->inserter == NULL)
            session_copy_free(run);
        return session_answer(session, status);
    }
    status = delegation_end_copy(session, run, status);
    if (status != OK) {
        if (copy->has_statement)
            txn_statement_finish(session->txn, status);
        session_copy_free(run);
        return session_answer(session, status);
    }
    txn_statement_end(session->txn);
    if (copy->screen)
        copy_screen_report(copy->screen);
    snprintf(run->tag, sizeof run->tag, "COPY %llu",
             (unsigned long long)inserter_rows(copy->inserter));
    session_copy_free(run);
    return RUN_OK;
}

static Status finish_rows(Session *session, CopyIn *copy)
{
    return inserter_finish(&session->ctx, copy->inserter);
}

static Status read_file(Session *session, CopyIn *copy, Str filename)
{
    Status st = OK;
    File *file = NULL;
    uint64_t offset = 0;
    size_t got = 1;
    char *piece = scope_alloc(copy->scope, FILE_PIECE_BYTES);

    TRY(file_open(&session->ctx, files_os(), str_to_c(copy->scope, filename),
                  FILE_READ | FILE_EXTERNAL, &file));
    while (got) {
        TRY(file_read_some(&session->ctx, file, piece, FILE_PIECE_BYTES, offset, &got));
        offset += got;
        if (got)
            copy_parser_feed(copy->parser, (Str){piece, got});
        else
            copy_parser_finish(copy->parser);
        /* A file is read on a pool thread: a lock is waited for right here. */
        for (st = copy_in_drain(copy); st == STATUS_LOCK_WAIT; st = copy_in_drain(copy)) {
            error_clear(&session->ctx);
            TRY(txn_wait_here(&session->ctx, session->txn,
                              session_deadline_of(session, SETTING_LOCK_TIMEOUT)));
        }
        TRY(st);
    }
    for (st = finish_rows(session, copy); st == STATUS_LOCK_WAIT; st = finish_rows(session, copy)) {
        error_clear(&session->ctx);
        TRY(txn_wait_here(&session->ctx, session->txn,
                          session_deadline_of(session, SETTING_LOCK_TIMEOUT)));
    }
done:
    if (file)
        file_close(file);
    return st;
}

/* STATUS_LOCK_WAIT when a table or row must be waited for: then all is done again. */
static Status run_locked(Session *session, Run *run, const PlannedStatement *plan,
                         const ExecSink *sink)
{
    Status st = OK;
    InternalStatement statement = {.plan = plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_OWN_STATEMENT_RETRIED,
                                   .audit = INTERNAL_AUDITED,
                                   .sink = sink};

    TRY(session_lock_tables(session, plan));
    TRY(session_run_internal(session, run->scope, &statement, &run->rows));
done:
    return st;
}

/* As INSERT … SELECT … FROM read_parquet(). */
static Status copy_from_parquet(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    PlannedStatement plan = {0};
    ExecSink sink = {0};
    const Table *table;
    uint32_t *column_at;
    uint32_t count;
    StrBuf text;

    strbuf_init(&text);
    if (ast->filename.ptr == NULL || ast->where)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM %s is not supported for Parquet",
             ast->where ? "with WHERE" : "STDIN");
    TRY(find_table(session, ast, &table));
    TRY(copy_find_columns(&session->ctx, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(&text, "INSERT INTO ");
    copy_append_table(session->catalog, &text, table);
    CopyTarget target = {session->catalog, table, column_at, count};
    TRY(copy_parquet_source(&session->ctx, scope, ast->filename, &target, &text));
    TRY(copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), &plan));
    TRY(copy_check_no_policies(&session->ctx, &plan));
    TRY(run_locked(session, run, &plan, &sink));
    snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)run->rows);
done:
    session_plan_free(&plan);
    strbuf_free(&text);
    return st;
}

static RunAnswer copy_from(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    CopyOptions options;

    TRY(session_txn_ensure(session));
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter_unplanned(session));
    if (txn_read_only(session->txn)) {
        const Table *table;
        TRY(find_table(session, ast, &table));
        if (!catalog_is_temp(session->catalog, &table->object) ||
            !txn_can_write_temporary(session->txn))
            FAIL(&session->ctx, E_READ_ONLY_TRANSACTION,
                 "cannot execute COPY FROM in a read-only transaction");
        txn_allow_temporary_writes(session->txn, true);
    }
    TRY(copy_options(&session->ctx, session->request.scope, &ast->options, true, &options));
    if (options.format == COPY_PARQUET)
        return session_answer(session, copy_from_parquet(session, run, ast));
    TRY(open_copy_in(session, run, ast));
    if (ast->filename.ptr) {
        st = read_file(session, run->copy_in, ast->filename);
        return end_copy_in(session, run, st);
    }
    if (sink->copy_in == NULL)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM STDIN is not possible here");
    TRY(sink->copy_in(sink->arg, &session->ctx, run->copy_in->options.format == COPY_BINARY,
                      run->copy_in->columns_count));
    run->phase = RUN_COPY;
    run->rows_sent = true; /* it cannot run again without its input */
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
    TRY(delegation_check_copied(session));
    if (copy->client_done)
        copy_parser_finish(copy->parser);
    TRY(copy_in_drain(copy));
    if (!copy->client_done)
        return RUN_COPY_IN;
    TRY(finish_rows(session, copy));
done:
    return end_copy_in(session, run, st);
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
    if (copy)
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

/* SELECT of the table's columns, or the statement that was given. */
static Status plan_copy_to(Session *session, Run *run, const AstCopy *ast, PlannedStatement *plan)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const Table *table;
    uint32_t *column_at;
    uint32_t count;
    SqlType *params = NULL;
    uint32_t params_count = 0;
    StrBuf text;

    strbuf_init(&text);
    if (ast->query) {
        TRY(session_plan(session, ast->query, run->text, &params, &params_count, plan));
        if (plan->result_columns_count == 0)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
        goto done;
    }
    TRY(find_table(session, ast, &table));
    TRY(copy_find_columns(&session->ctx, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(&text, "SELECT ");
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            strbuf_append_c(&text, ", ");
        sql_quote_identifier(&text, table->columns[column_at[i]].name);
    }
    strbuf_append_c(&text, copy_from_words(session->catalog, scope, table));
    copy_append_table(session->catalog, &text, table);
    TRY(copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), plan));
done:
    strbuf_free(&text);
    return st;
}

static Status open_target(Session *session, const AstCopy *ast, CopyOut *out)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    char *path;

    if (ast->filename.ptr == NULL) {
        if (out->options.format == COPY_PARQUET)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                 "COPY TO STDOUT is not supported for Parquet");
        if (sink->copy_out == NULL || sink->copy_row == NULL)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY TO STDOUT is not possible here");
        TRY(sink->copy_out(sink->arg, &session->ctx, out->options.format == COPY_BINARY,
                           out->columns_count));
        goto done;
    }
    path = str_to_c(session->request.scope, ast->filename);
    if (path[0] != '/')
        FAIL(&session->ctx, E_INVALID_NAME, "relative path not allowed for COPY to file");
    TRY(session_audit_create_file(session, path, &out->file));
done:
    return st;
}

static Status run_query(Session *session, Run *run, const PlannedStatement *plan, ExecSink sink)
{
    InternalStatement statement = {.plan = plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_OWN_STATEMENT,
                                   .audit = INTERNAL_AUDITED,
                                   .sink = &sink};

    return session_run_internal(session, run->scope, &statement, NULL);
}

typedef struct HeldRows {
    ResultStore *store;
    uint32_t columns_count;
} HeldRows;

static Status hold_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    const HeldRows *held = arg;

    return result_store_add(ctx, held->store, batch, held->columns_count);
}

/* A query that locks or changes rows may wait and run again, so it ends before the copy begins. */
static Status run_ahead(Session *session, Run *run, const PlannedStatement *plan, ResultStore **out)
{
    Status st = STATUS_RETRY;

    while (st == STATUS_RETRY) {
        HeldRows held = {session_result_store(session, run->scope), plan->result_columns_count};

        *out = held.store;
        error_clear(&session->ctx);
        TRY(ctx_check_cancel(&session->ctx));
        st = run_query(session, run, plan, (ExecSink){hold_batch, &held});
    }
done:
    return st;
}

static Status copy_held(Ctx *ctx, Scope *scope, ResultStore *held, CopyOut *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "held batch");
    Batch part;

    for (uint64_t at = 0; at < result_store_rows(held); at += part.rows_count) {
        scope_reset(scratch);
        TRY(result_store_read(ctx, scratch, held, at, &part));
        TRY(copy_out_batch(out, ctx, &part));
    }
done:
    scope_close(scratch);
    return st;
}

static Status begin_output(Session *session, Run *run, CopyOut *out)
{
    Status st = open_target(session, (const AstCopy *)run->ast, out);

    run->rows_sent = st == OK && out->file == NULL;
    return st == OK ? copy_out_begin(&session->ctx, session->request.scope, out) : st;
}

/* Its snapshot is settled before the client hears of the copy. */
static Status copy_as_coordinator(Session *session, Run *run, CopyOut *out,
                                  const PlannedStatement *plan)
{
    InternalStatement statement = {.plan = plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_SEES_GIVEN,
                                   .audit = INTERNAL_AUDITED,
                                   .sink = &(ExecSink){copy_out_batch, out}};
    const Snapshot *snapshot;
    ExecEnv env;
    Status st = txn_statement_begin(&session->ctx, session->txn, false, &snapshot);

    if (st != OK)
        return st;
    TRY(delegation_begin_copy(session, plan, NULL));
    TRY(begin_output(session, run, out));
    session_exec_env(session, snapshot, NULL, 0, &env);
    TRY(exec_run_internal(&session->ctx, run->scope, &env, &statement, NULL));
done:
    st = delegation_end(session, st);
    txn_statement_finish(session->txn, st);
    return st;
}

static Status copy_rows(Session *session, Run *run, CopyOut *out, const PlannedStatement *plan)
{
    Status st = OK;
    ResultStore *held = NULL;

    TRY(session_lock_tables(session, plan));
    if (plan->waits_in_place || (!plan->reads_only && !plan->runs_routines))
        TRY(run_ahead(session, run, plan, &held));
    TRY(begin_output(session, run, out));
    TRY(held ? copy_held(&session->ctx, run->scope, held, out)
             : run_query(session, run, plan, (ExecSink){copy_out_batch, out}));
done:
    return st;
}

static Status run_copy_to(Session *session, Run *run, CopyOut *out, const PlannedStatement *plan)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;

    TRY(delegation_admit_copy(session, plan, NULL));
    st = (session_coordinates(session) ? copy_as_coordinator : copy_rows)(session, run, out, plan);
    if (st == STATUS_RETRY)
        st = session_cannot_run_again(session);
    TRY(st);
    TRY(copy_out_end(&session->ctx, out));
    if (out->file == NULL && sink->copy_done)
        TRY(sink->copy_done(sink->arg, &session->ctx));
done:
    return st;
}

static RunAnswer copy_to(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    CopyOut out = {.io = &session->io,
                   .send = session->options.sink.copy_row,
                   .send_arg = session->options.sink.arg};
    PlannedStatement plan = {0};

    strbuf_init(&out.buffer);
    TRY(session_txn_ensure(session));
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter_unplanned(session));
    TRY(copy_options(&session->ctx, scope, &ast->options, false, &out.options));
    if (out.options.encoding == NULL)
        out.options.encoding = session->encoding;
    TRY(plan_copy_to(session, run, ast, &plan));
    out.plan = &plan;
    out.columns_count = plan.result_columns_count;
    TRY(run_copy_to(session, run, &out, &plan));
    snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)out.rows);
done:
    if (out.file)
        file_close(out.file);
    strbuf_free(&out.buffer);
    session_plan_free(&plan);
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
