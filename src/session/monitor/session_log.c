// SPDX-License-Identifier: Apache-2.0
//
// Classifies statements as PostgreSQL's log_statement does. A waiting session cannot log, so the
// thread that watches its deadlines reports a long wait. See session_log.h.
#include "session/monitor/session_log.h"

#include "os/clock.h"
#include "session/session_int.h"
#include "sql/statement.h"

#include <stdio.h>

/* The choices of log_statement, in their order. */
typedef enum StatementClass { CLASS_NONE, CLASS_DDL, CLASS_MOD, CLASS_ALL } StatementClass;

static const bool is_ddl[AST_KIND_COUNT] = {
#define PLANNED(...)
#define DDL(kind, ...) [kind] = true,
#define UTILITY(...)
#define PROTOCOL(...)
#include "sql/statements.def"
};

static StatementClass class_of(const Session *session, const AstNode *ast)
{
    switch (ast->kind) {
    case AST_INSERT:
    case AST_UPDATE:
    case AST_DELETE:
    case AST_MERGE:
    case AST_TRUNCATE: return CLASS_MOD;
    case AST_COPY: return ((const AstCopy *)ast)->is_from ? CLASS_MOD : CLASS_ALL;
    case AST_ALTER_SYSTEM: return CLASS_DDL;
    case AST_PREPARE: return class_of(session, ((const AstPrepare *)ast)->statement);
    case AST_EXECUTE: {
        const Prepared *prepared = strmap_get(session->prepared, ((const AstExecute *)ast)->name);

        return prepared && prepared->statement &&
                       statement_is_planned(prepared->statement->body->kind)
                   ? class_of(session, prepared->statement->body)
                   : CLASS_ALL;
    }
    case AST_EXPLAIN: {
        const AstExplain *explain = (const AstExplain *)ast;

        return ast_option_find(&explain->options, "analyze") ? class_of(session, explain->statement)
                                                             : CLASS_ALL;
    }
    default: return is_ddl[ast->kind] ? CLASS_DDL : CLASS_ALL;
    }
}

static int64_t value_of(const Settings *settings, SettingId id)
{
    return setting_info(id)->kind == SETTING_BOOL ? settings_bool(settings, id)
                                                  : settings_int(settings, id);
}

static void follow(Settings *own, const Settings *before, const Settings *after, SettingId id)
{
    if (own && value_of(own, id) == value_of(before, id))
        settings_reset(own, after, id);
}

void session_log_follow_reload(Session *session)
{
    static const SettingId ids[] = {SETTING_LOG_MIN_DURATION_STATEMENT, SETTING_LOG_STATEMENT,
                                    SETTING_LOG_LOCK_WAITS};
    const Settings *before = session->settings_seen, *after = node_settings(session->node);

    if (LIKELY(before == after) || session->settings_before || session->savepoints)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        follow(session->settings, before, after, ids[i]);
        follow(session->settings_initial, before, after, ids[i]);
    }
    session->settings_seen = after;
    session->info.generation++;
}

void session_log_statement(Session *session, const AstNode *ast, Str text)
{
    const SessionSink *sink = &session->options.sink;
    const Request *request = &session->request;
    int64_t level = settings_int(session->settings, SETTING_LOG_STATEMENT);

    if (level == CLASS_NONE || sink->log == NULL || class_of(session, ast) > level)
        return;
    if (request->kind == REQUEST_QUERY) { /* the text may have other statements too */
        const AstStatement *own = (const AstStatement *)request->statements.items[request->at];

        text = str_make(text.ptr + own->start, own->length);
    }
    sink->log(sink->arg, "statement", text);
}

static void log_wait(const Session *session, const char *what, int64_t waited_ns, Str statement)
{
    char message[96];

    snprintf(message, sizeof message, "process %d %s for a lock after %.3f ms",
             (int)session->options.backend_pid, what, (double)waited_ns / 1e6);
    session->options.sink.log(session->options.sink.arg, message, statement);
}

void session_log_wait_begin(Session *session)
{
    if (!settings_bool(session->settings, SETTING_LOG_LOCK_WAITS) || !session->options.sink.log)
        return;
    atomic_store(&session->lock_began_ns, clock_mono_ns());
    atomic_store(&session->lock_report_ns, session_deadline_of(session, SETTING_DEADLOCK_TIMEOUT));
}

void session_log_wait_end(Session *session)
{
    int64_t began_ns = atomic_load_explicit(&session->lock_began_ns, memory_order_relaxed);

    if (LIKELY(began_ns == 0))
        return;
    bool was_reported = atomic_exchange(&session->lock_report_ns, 0) == 0;

    atomic_store(&session->lock_began_ns, 0);
    if (was_reported)
        log_wait(session, "stopped waiting", clock_mono_ns() - began_ns, session->request.run.text);
}

int64_t session_log_deadline_ns(const Session *session)
{
    int64_t report_ns = atomic_load(&session->lock_report_ns);

    return report_ns ? report_ns : INT64_MAX;
}

void session_log_overdue(Session *session, int64_t now_ns)
{
    int64_t began_ns = atomic_load(&session->lock_began_ns);
    int64_t report_ns = atomic_load(&session->lock_report_ns);

    if (began_ns && report_ns && report_ns <= now_ns &&
        atomic_compare_exchange_strong(&session->lock_report_ns, &report_ns, 0))
        log_wait(session, "still waiting", now_ns - began_ns, (Str){0});
}
