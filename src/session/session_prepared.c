// SPDX-License-Identifier: Apache-2.0
//
// Prepared statements and portals: Parse and PREPARE, Bind, EXECUTE. A statement is parsed and
// bound once; its plan is kept and made anew when an object it depends on changes (session_run.c).
// One thread at a time.
#include "session/session_text.h"

#include "base/memory.h"
#include "exec/demand/stream.h"
#include "session/audit/audit.h"
#include "session/route/cursors.h"
#include "session/run/lifecycle.h"
#include "sql/plan/result_columns.h"
#include "types/cast.h"

static Status revive(Session *session, Prepared *prepared);

Prepared *session_prepared_find(Session *session, Str name)
{
    Prepared *prepared = strmap_get(session->prepared, name);

    if (prepared)
        return prepared->twin.is_dormant && revive(session, prepared) != OK ? NULL : prepared;
    if (name.len == 0)
        error_raise(&session->ctx, E_INVALID_STATEMENT_NAME,
                    "unnamed prepared statement does not exist");
    else
        error_raise(&session->ctx, E_INVALID_STATEMENT_NAME,
                    "prepared statement \"%.*s\" does not exist", (int)name.len, name.ptr);
    return NULL;
}

Prepared *session_prepared_ref(Prepared *prepared)
{
    prepared->refs++;
    return prepared;
}

void session_prepared_unref(Prepared *prepared)
{
    if (prepared == NULL || --prepared->refs > 0)
        return;
    session_plan_free(&prepared->plan);
    scope_close(prepared->scope);
}

void session_portal_free(Portal *portal)
{
    if (portal == NULL)
        return;
    session_prepared_unref(portal->prepared);
    scope_close(portal->scope);
}

Status session_prepared_add(Session *session, Prepared *prepared)
{
    Prepared *old = strmap_get(session->prepared, prepared->name);

    if (old && prepared->name.len)
        return error_raise(&session->ctx, E_DUPLICATE_PREPARED,
                           "prepared statement \"%.*s\" already exists", (int)prepared->name.len,
                           prepared->name.ptr);
    session_close_statement(session, prepared->name);
    strmap_put(session->prepared, prepared->name, prepared);
    return OK;
}

/* Binds and plans a statement that has a plan; parameters left unknown become text. */
static Status find_domains(Session *session, Prepared *prepared)
{
    Status st = OK;
    Oid *domains = scope_new_array(prepared->scope, Oid, prepared->declared.count);
    const UserType *domain;
    SqlType type;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    env.text = prepared->text;
    for (uint32_t i = 0; i < prepared->declared.count; i++) {
        TRY(sql_bind_type(&session->ctx, prepared->scope, &env,
                          (const AstTypeName *)prepared->declared.items[i], &type, &domain));
        domains[i] = domain ? domain->object.oid : OID_INVALID;
    }
    prepared->domains = domains;
done:
    return st;
}

static Status plan_prepared(Session *session, Prepared *prepared)
{
    Status st = OK;
    AstKind kind = prepared->statement->body->kind;

    TRY(session_check_failed(session, prepared->statement->body));
    if (!statement_is_planned(kind))
        return session_describe_utility(session, prepared);
    catalog_refresh(session->catalog);
    if (prepared->declared.count && prepared->domains == NULL)
        TRY(find_domains(session, prepared));
    TRY(session_plan_prepared(session, prepared, &prepared->params, &prepared->params_count,
                              &prepared->plan));
    prepared->plan_epoch = session->plan_epoch;
    /* The types live with the plan: keep them when it is made anew. */
    SqlType *params = scope_new_array(prepared->scope, SqlType, MAX(prepared->params_count, 1));
    for (uint32_t i = 0; i < prepared->params_count; i++)
        params[i] = prepared->params[i];
    prepared->params = params;
done:
    return st;
}

Prepared *session_prepared_new(Session *session, Str name, Str text)
{
    Scope *scope = scope_open(session->scope, "prepared statement");
    Prepared *prepared = scope_new(scope, Prepared);

    prepared->refs = 1;
    prepared->scope = scope;
    prepared->name = str_copy(scope, name);
    prepared->text = str_copy(scope, text);
    prepared->made_us = session->info.statement_start_us;
    session_read_clock(session);
    prepared->io = session->io;
    return prepared;
}

/* The types given come first; others are found by binding. */
static Status prepare(Session *session, Prepared *prepared, const Oid *types, uint32_t count)
{
    Status st = OK;
    AstList statements;

    TRY(sql_parse_lazily(&session->ctx, prepared->scope, prepared->text, &statements));
    if (statements.count > 1)
        FAIL(&session->ctx, E_SYNTAX, "cannot insert multiple commands into a prepared statement");
    prepared->params = scope_new_array(prepared->scope, SqlType, MAX(count, 1));
    prepared->params_count = count;
    for (uint32_t i = 0; i < count; i++)
        prepared->params[i] = sql_type(types[i] ? types[i] : OID_UNKNOWN);
    if (statements.count == 1) {
        prepared->statement = (const AstStatement *)statements.items[0];
        TRY(plan_prepared(session, prepared));
    }
done:
    return st;
}

Status session_prepare_text(Session *session, Str name, Str text, const Oid *types, uint32_t count)
{
    Status st = OK;
    Prepared *prepared = session_prepared_new(session, name, text);

    session->has_start = session->txn == NULL;
    TRY(prepare(session, prepared, types, count));
    TRY(session_prepared_add(session, prepared));
    return OK;
done:
    session_prepared_unref(prepared);
    return st;
}

Status session_prepare_typed(Session *session, Str text, const Oid *types, uint32_t count,
                             Prepared **out)
{
    Status st = OK;
    Prepared *prepared = session_prepared_new(session, (Str){0}, text);

    error_clear(&session->ctx);
    TRY(type_check_utf8(&session->ctx, text));
    session_begin_preparing(session);
    st = prepare(session, prepared, types, count);
    session_end_preparing(session);
    TRY(st);
    *out = prepared;
    return OK;
done:
    session_audit_failure(session, text);
    session_prepared_unref(prepared);
    return st;
}

Status session_prepare_handle(Session *session, Str text, Prepared **out)
{
    Status st = session_prepare_typed(session, text, NULL, 0, out);

    if (st != OK)
        session_fail(session);
    return st;
}

const PlannedStatement *prepared_plan(const Prepared *prepared)
{
    return &prepared->plan;
}

const SqlType *prepared_params(const Prepared *prepared, uint32_t *count)
{
    *count = prepared->params_count;
    return prepared->params;
}

bool prepared_is_empty(const Prepared *prepared)
{
    return prepared->statement == NULL;
}

void session_close_statement(Session *session, Str name)
{
    if (name.len) /* also before one of that name is added */
        session->routing.twins_in_step = 0;
    session_prepared_unref(strmap_remove(session->prepared, name));
}

void session_close_portal(Session *session, Str name)
{
    Portal *portal = strmap_remove(session->portals, name);

    if (portal == session->unopened)
        session->unopened = NULL;
    session_portal_free(portal);
}

void session_close_portals(Session *session, bool all)
{
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->portals, &at, &name, &value)) {
        const Portal *portal = value;
        if (portal->cursor && portal->cursor->kept && !all)
            continue;
        session_close_portal(session, portal->name);
        at = 0;
    }
    session->request.run.portal = NULL;
}

static Status bind_value(Session *session, Portal *portal, uint32_t at, Str value, uint8_t format)
{
    Status st = OK;
    Datum *param = &portal->params[at];
    SqlType type = portal->prepared->params[at];

    if (value.ptr == NULL) {
        *param = datum_null(type);
        return OK;
    }
    value = str_copy(portal->scope, value);
    if (session->encoding)
        TRY(encoding_convert_value(&session->ctx, portal->scope,
                                   (Conversion){.encoding = session->encoding, .to_utf8 = true},
                                   format ? type.oid : OID_TEXT, &value));
    if (format) {
        TRY(type_receive(&session->ctx, portal->scope, type, value, &session->io, param));
    } else {
        TRY(type_check_utf8(&session->ctx, value));
        TRY(type_input(&session->ctx, portal->scope, type, value, &session->io, param));
    }
    return OK;
done:
    error_where(&session->ctx, "%s%.*s%s parameter $%u%s",
                portal->name.len ? "portal \"" : "unnamed portal", (int)portal->name.len,
                portal->name.ptr, portal->name.len ? "\"" : "", at + 1, format ? "" : " = '...'");
    return st;
}

Portal *session_portal_new(Session *session, Str name, Prepared *prepared)
{
    Scope *scope = scope_open(session->scope, "portal");
    Portal *portal = scope_new(scope, Portal);

    portal->scope = scope;
    portal->name = str_copy(scope, name);
    portal->prepared = session_prepared_ref(prepared);
    portal->params_count = prepared->params_count;
    portal->params = scope_new_array(scope, Datum, MAX(portal->params_count, 1));
    return portal;
}

void session_begin_input(Session *session)
{
    catalog_refresh(session->catalog);
    session_read_clock(session);
}

void session_start_bind(Session *session, Str name, Str statement, const Str *values,
                        const uint8_t *formats, uint32_t count)
{
    Status st = OK;
    Portal *portal = NULL;

    session->request.kind = REQUEST_BIND;
    session_begin_input(session);
    session->has_start = session->txn == NULL;
    error_clear(&session->ctx);
    Prepared *prepared = session_prepared_find(session, statement);
    if (prepared == NULL) {
        st = E_INVALID_STATEMENT_NAME;
        goto done;
    }
    if (count != prepared->params_count)
        FAIL(&session->ctx, E_PROTOCOL_VIOLATION,
             "bind message supplies %u parameters, but prepared statement \"%.*s\" requires %u",
             count, (int)statement.len, statement.ptr, prepared->params_count);
    if (prepared->statement)
        TRY(session_check_failed(session, prepared->statement->body));
    if (name.len && strmap_get(session->portals, name))
        FAIL(&session->ctx, E_DUPLICATE_CURSOR, "cursor \"%.*s\" already exists", (int)name.len,
             name.ptr);
    portal = session_portal_new(session, name, prepared);
    for (uint32_t i = 0; i < count; i++)
        TRY(bind_value(session, portal, i, values[i], formats[i]));
    session_close_portal(session, name);
    portal->savepoint = session->savepoints;
    strmap_put(session->portals, portal->name, portal);
    if (name.len && session->routing.delegates && !session->routing.context.is_leader)
        cursors_make_portable(portal);
    /* In a cluster, the unnamed portal is bound again on the node that executes it. */
    if (prepared->plan.plan && prepared->statement->body->kind == AST_SELECT &&
        (name.len || !session->routing.context.enabled))
        session->unopened = portal;
    return;
done:
    session_portal_free(portal);
    if (st != OK && prepared)
        session_audit_failure(session, prepared->text);
    if (st != OK)
        session_txn_fail(session);
}

Portal *session_portal_find(Session *session, Str name)
{
    Portal *portal = strmap_get(session->portals, name);

    if (portal == NULL)
        error_raise(&session->ctx, E_INVALID_CURSOR_NAME, "portal \"%.*s\" does not exist",
                    (int)name.len, name.ptr);
    return portal;
}

/* As in PostgreSQL, a failed transaction describes no rows. NULL stands for an error. */
static const PlannedStatement *describe(Session *session, const PlannedStatement *plan)
{
    if (plan && (plan->result_columns_count == 0 ||
                 session_check_failed(session, &(AstNode){.kind = AST_SELECT}) == OK))
        return plan;
    session_txn_fail(session);
    return NULL;
}

const PlannedStatement *session_describe_statement(Session *session, Str name)
{
    error_clear(&session->ctx);
    Prepared *prepared = route_find_prepared(session, name);

    /* One from another node cannot be planned now, and without a result it need not be. */
    if (session->block == BLOCK_FAILED && prepared && prepared->twin.is_dormant &&
        !prepared->twin.shape && statement_is_planned(prepared->statement->body->kind))
        prepared->plan =
            (PlannedStatement){.params = prepared->params, .params_count = prepared->params_count};
    else
        prepared = session_prepared_find(session, name);
    return describe(session, prepared ? &prepared->plan : NULL);
}

const PlannedStatement *session_describe_portal(Session *session, Str name)
{
    error_clear(&session->ctx);
    Portal *portal = session_portal_find(session, name);

    return describe(session, portal ? session_describe_named(session, portal->prepared) : NULL);
}

Str session_unopened_portal(const Session *session)
{
    return session->unopened ? session->unopened->name : (Str){0};
}

void session_start_open(Session *session)
{
    const Portal *portal = session->unopened;

    if (!exec_stream_fits(&portal->prepared->plan)) { /* what writes starts at its Execute */
        session->unopened = NULL;
        return;
    }
    session_start_execute(session, portal->name, 1);
    session->request.only_opens = true;
}

static AstNode *inner_statement(const AstNode *ast)
{
    return ast_is(ast, AST_PREPARE) ? ((const AstPrepare *)ast)->statement
                                    : ((const AstDeclareCursor *)ast)->query;
}

static Status parse_dormant(Session *session, Prepared *prepared)
{
    Status st = OK;
    AstList statements;

    if (!prepared->twin.is_dormant || prepared->statement)
        return OK;
    TRY(sql_parse_lazily(&session->ctx, prepared->scope, prepared->text, &statements));
    prepared->twin.is_dormant = prepared->twin.position < statements.count;
    if (!prepared->twin.is_dormant) /* an empty query */
        goto done;
    AstStatement *statement = (AstStatement *)statements.items[prepared->twin.position];
    if (prepared->from_sql && ast_is(statement->body, AST_PREPARE)) {
        prepared->declared = ((const AstPrepare *)statement->body)->types;
        statement->body = inner_statement(statement->body);
    }
    prepared->statement = statement;
done:
    return st;
}

Prepared *route_find_prepared(Session *session, Str name)
{
    Prepared *prepared = strmap_get(session->prepared, name);

    if (prepared == NULL || parse_dormant(session, prepared) == OK)
        return prepared;
    error_clear(&session->ctx);
    return NULL;
}

/* Plans a statement that was prepared on another node. */
static Status revive(Session *session, Prepared *prepared)
{
    Status st = OK;
    bool on_loop = session->request.on_loop;

    session->request.on_loop = false; /* a look-up cannot move to the pool */
    TRY(parse_dormant(session, prepared));
    prepared->twin.is_dormant = false; /* it may EXECUTE itself */
    if (prepared->statement)
        TRY(plan_prepared(session, prepared));
    if (prepared->twin.shape && prepared->twin.shape != result_columns_hash(&prepared->plan)) {
        session_plan_free(&prepared->plan);
        st = session_result_changed(session);
    }
done:
    session->request.on_loop = on_loop;
    prepared->twin.is_dormant = st != OK;
    return st;
}

/* The statement's position in its text. Only a query string can hold others before it. */
static uint32_t position_in_text(const Session *session, const Run *run)
{
    const Request *request = &session->request;

    return request->kind == REQUEST_QUERY && run->text.ptr == request->text.ptr ? request->at : 0;
}

/* A query string, which lives as long as any of the statements that were prepared by it. */
typedef struct SharedText {
    uint32_t refs;
    char bytes[];
} SharedText;

static void release_text(void *arg)
{
    SharedText *text = arg;

    if (--text->refs == 0)
        mem_free(text);
}

/* The request's text, for the lifetime of `scope`. */
static Str share_text(Request *request, Scope *scope)
{
    Str text = request->text;

    if (request->shared_text == NULL) {
        request->shared_text = mem_alloc(sizeof(SharedText) + text.len + 1);
        request->shared_text->refs = 1;
        memcpy(request->shared_text->bytes, text.ptr, text.len);
        request->shared_text->bytes[text.len] = '\0';
        scope_defer(request->scope, release_text, request->shared_text);
    }
    request->shared_text->refs++;
    scope_defer(scope, release_text, request->shared_text);
    return str_make(request->shared_text->bytes, text.len);
}

/* Parses the running statement again, into `scope`. */
static Status parse_again(Session *session, const Run *run, Scope *scope, AstStatement **out)
{
    Status st = OK;
    const Request *request = &session->request;
    AstList statements;

    if (position_in_text(session, run) > 0)
        return sql_parse_again(&session->ctx, scope, run->text,
                               (const AstStatement *)request->statements.items[request->at], out);
    TRY(sql_parse(&session->ctx, scope, run->text, &statements));
    ASSERT(statements.count > 0);
    *out = (AstStatement *)statements.items[0];
done:
    return st;
}

Status session_prepare_inner(Session *session, const Run *run, Str name, const SqlType *params,
                             uint32_t params_count, Prepared **out)
{
    Status st = OK;
    AstStatement *statement = NULL;
    bool follows_others = position_in_text(session, run) > 0;
    Prepared *prepared = session_prepared_new(session, name, follows_others ? STR("") : run->text);

    if (follows_others)
        prepared->text = share_text(&session->request, prepared->scope);
    TRY(parse_again(session, run, prepared->scope, &statement));
    ASSERT(statement->body->kind == run->ast->kind);
    AstStatement *inner = ast_new(prepared->scope, AST_STATEMENT, AstStatement, -1);
    *inner = *statement;
    inner->body = inner_statement(statement->body);
    prepared->statement = inner;
    if (ast_is(statement->body, AST_PREPARE))
        prepared->declared = ((const AstPrepare *)statement->body)->types;
    prepared->params = scope_new_array(prepared->scope, SqlType, MAX(params_count, 1));
    prepared->params_count = params_count;
    for (uint32_t i = 0; i < params_count; i++)
        prepared->params[i] = params[i];
    prepared->from_sql = true;
    prepared->twin.position = position_in_text(session, run);
    TRY(plan_prepared(session, prepared));
    *out = prepared;
    return OK;
done:
    session_prepared_unref(prepared);
    return st;
}

/* As in PostgreSQL, PREPARE in a transaction block locks the tables and fixes the snapshot. */
static Status hold_tables(Session *session, const PlannedStatement *plan)
{
    if (session->block != BLOCK_EXPLICIT || node_is_replica(session->node))
        return OK;
    Status st = session_txn_ensure(session);

    return st == OK ? lifecycle_hold_tables(session, plan) : st;
}

Status session_prepare_statement(Session *session, Run *run)
{
    Status st = OK;
    const AstPrepare *ast = (const AstPrepare *)run->ast;
    SqlType *types = scope_new_array(run->scope, SqlType, MAX(ast->types.count, 1));
    Prepared *prepared = NULL;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    env.text = run->text;
    for (uint32_t i = 0; i < ast->types.count; i++) {
        const UserType *domain;
        TRY(sql_bind_type(&session->ctx, run->scope, &env, (const AstTypeName *)ast->types.items[i],
                          &types[i], &domain));
        if (domain == NULL) /* PostgreSQL ignores a parameter's length or precision */
            types[i].typmod = -1;
    }
    if (strmap_get(session->prepared, ast->name))
        FAIL(&session->ctx, E_DUPLICATE_PREPARED, "prepared statement \"%.*s\" already exists",
             (int)ast->name.len, ast->name.ptr);
    TRY(session_prepare_inner(session, run, ast->name, types, ast->types.count, &prepared));
    st = hold_tables(session, &prepared->plan);
    if (st == OK)
        st = session_prepared_add(session, prepared);
    if (st != OK)
        session_prepared_unref(prepared);
done:
    return st;
}

/* Its constraints can call routines, so they need a frame. */
static Status check_domain(Session *session, Oid domain, Datum *value)
{
    NestedFrame frame = {0};
    Status st = nested_enter(session, &frame);

    if (st != OK)
        return st;
    st = nested_cast(session, session->request.scope,
                     (DeclaredType){.base = value->type, .domain = domain}, value);
    nested_leave(session);
    return st;
}

/* EXECUTE name (args): the arguments are evaluated once, then the prepared statement is run. */
Status session_execute_statement(Session *session, Run *run)
{
    Status st = OK;
    const AstExecute *ast = (const AstExecute *)run->ast;
    Prepared *prepared = session_prepared_find(session, ast->name);
    BindEnv env;
    ExecEnv exec;

    if (prepared == NULL)
        return E_INVALID_STATEMENT_NAME;
    if (ast->args.count != prepared->params_count) {
        error_raise(&session->ctx, E_SYNTAX,
                    "wrong number of parameters for prepared statement \"%.*s\"",
                    (int)ast->name.len, ast->name.ptr);
        error_detail(&session->ctx, "Expected %u parameters but got %u.", prepared->params_count,
                     ast->args.count);
        return E_SYNTAX;
    }
    /* Before an argument has had any effect. */
    for (uint32_t i = 0; prepared->domains && i < prepared->declared.count; i++) {
        if (prepared->domains[i] && session->request.on_loop)
            return STATUS_TO_POOL;
    }
    TRY(session_txn_ensure(session));
    Datum *params = scope_new_array(session->request.scope, Datum, MAX(ast->args.count, 1));
    session_bind_env(session, &env, NULL, 0);
    env.text = run->text;
    session_exec_env(session, NULL, NULL, 0, &exec);
    for (uint32_t i = 0; i < ast->args.count; i++) {
        Expr *expr;
        Vector value;
        TRY(sql_bind_expr(&session->ctx, session->request.scope, &env, ast->args.items[i], NULL,
                          prepared->params[i], &expr));
        TRY(exec_eval(&session->ctx, session->request.scope, expr, &exec, NULL, &value));
        params[i] = datum_from_vector(&value, 0);
        /* A literal numeric keeps its own scale when bound: the plan expects the declared form. */
        if (!type_equal(params[i].type, prepared->params[i]))
            TRY(cast_datum(&session->ctx, session->request.scope, &params[i], prepared->params[i],
                           false, &session->io, &params[i]));
        if (prepared->domains && i < prepared->declared.count && prepared->domains[i])
            TRY(check_domain(session, prepared->domains[i], &params[i]));
    }
    run->prepared = statement_is_planned(prepared->statement->body->kind) ? prepared : NULL;
    run->held = session_prepared_ref(prepared);
    run->ast = prepared->statement->body;
    run->text = prepared->text;
    run->params = params;
    run->params_count = ast->args.count;
done:
    return st;
}
