// SPDX-License-Identifier: Apache-2.0
//
// Interactive transactions. Each keeps a backend on the loop that began it, and its id names that
// loop; a request that arrives elsewhere takes its connection there. See api.h.
#include "base/memory.h"
#include "http/api/api.h"
#include "http/query/backend.h"
#include "http/text.h"
#include "os/crypto.h"
#include "os/random.h"

typedef struct HttpTransaction {
    TAILQ_ENTRY(HttpTransaction) link;
    char *id, *token;
    Backend *backend; /* NULL while a call has it */
    int64_t idle_ms;
} HttpTransaction;

static void forget(HttpLoop *loop, HttpTransaction *transaction)
{
    if (transaction->backend)
        backend_release(transaction->backend);
    TAILQ_REMOVE(&loop->transactions, transaction, link);
    mem_free(transaction->id);
    mem_free(transaction->token);
    mem_free(transaction);
}

/* A call that is abandoned takes its transaction with it. */
static void forget_if_held(void *arg)
{
    ApiCall *call = arg;

    if (call->state)
        forget(call->query.loop, call->state);
}

static void take_back(ApiCall *call)
{
    HttpTransaction *transaction = call->state;
    Backend *backend = transaction->backend = call->query.backend;

    call->state = call->query.backend = NULL;
    transaction->idle_ms = http_now_ms(call->query.loop);
    if (backend == NULL || backend->status == 'I')
        forget(call->query.loop, transaction);
    else
        http_schedule(backend->loop, &backend->task);
}

static void run_in(ApiCall *call, HttpTransaction *transaction, void (*finish)(ApiCall *call))
{
    call->state = transaction;
    call->finish = finish;
    call->query.keeps_backend = true;
    call->query.backend = transaction->backend;
    transaction->backend = NULL;
    scope_defer(call->query.scope, forget_if_held, call);
    api_run(call);
}

static void finish_begin(ApiCall *call)
{
    strbuf_printf(api_replace_output(call), "{\"id\":\"%s\"}\n",
                  ((HttpTransaction *)call->state)->id);
    take_back(call);
}

Status api_begin(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Query *query = &call->query;
    char nonce[16];
    Fields fields;

    TRY(api_read_body(ctx, call, 0, WITH_SESSION | WITH(ISOLATION) | WITH(READ_ONLY), &fields));
    TRY(random_entropy(ctx, nonce, sizeof nonce));
    const char *level = fields.text[FIELD_ISOLATION].ptr;
    query_add(query, str_from(level ? scope_printf(query->scope, "BEGIN ISOLATION LEVEL %s", level)
                                    : "BEGIN"));
    HttpTransaction *transaction = mem_alloc_zero(sizeof *transaction);
    transaction->id = mem_printf("%td-%s", query->loop - query->loop->http->loops,
                                 http_hex(query->scope, str_make(nonce, sizeof nonce)));
    transaction->token = mem_strdup(str_to_c(query->scope, query->access.token));
    TAILQ_INSERT_HEAD(&query->loop->transactions, transaction, link);
    call->status = 201;
    run_in(call, transaction, finish_begin);
done:
    return st;
}

/* NULL: the request has been answered, or moves to another loop. */
static HttpTransaction *find(ApiCall *call)
{
    HttpLoop *loop = call->query.loop;
    Str id = call->segment, token = call->query.access.token;
    int64_t owner;

    if (http_parse_count(http_split(&id, '-'), &owner) && owner < loop->base->server->loops_count &&
        &loop->http->loops[owner] != loop) {
        call->connection->destination = &loop->http->loops[owner];
        return NULL;
    }
    EACH_SAFELY(HttpTransaction, transaction, &loop->transactions) {
        if (str_is(call->segment, transaction->id) && strlen(transaction->token) == token.len &&
            crypto_equal(transaction->token, token.ptr, token.len) &&
            (!transaction->backend || transaction->backend->client.conn))
            return transaction;
    }
    http_refuse(call->connection, 404, E_NO_ACTIVE_TRANSACTION,
                "no such transaction: it has ended, or belongs to another node or token");
    return NULL;
}

/* `sql` NULL: the statement is in the body. */
static Status resume(Ctx *ctx, ApiCall *call, const char *sql, void (*finish)(ApiCall *call))
{
    Status st = OK;
    HttpTransaction *transaction = find(call);

    if (transaction == NULL)
        return OK;
    if (transaction->backend == NULL)
        FAIL(ctx, E_OBJECT_IN_USE, "the transaction is running another request");
    TokenLease lease = transaction->backend->lease; /* a renewal must not reach the pool */
    st = token_verify(ctx, call->query.loop, call->query.access.token, &lease); /* HTTP-2 */
    if (st != OK) {
        forget(call->query.loop, transaction);
        return st;
    }
    if (sql)
        query_add(&call->query, str_from(sql));
    else
        TRY(api_read_statement(ctx, call, 0));
    run_in(call, transaction, finish);
done:
    return st;
}

Status api_continue(Ctx *ctx, ApiCall *call)
{
    return resume(ctx, call, NULL, take_back);
}

static void finish_commit(ApiCall *call)
{
    Query *query = &call->query;

    if (query->failure == NULL && !str_is(str_from(query->encoder.command), "COMMIT"))
        query->failure = failure_new(query->scope, E_IN_FAILED_TRANSACTION,
                                     "the transaction had failed, and was rolled back");
    take_back(call);
}

Status api_commit(Ctx *ctx, ApiCall *call)
{
    return resume(ctx, call, "COMMIT", finish_commit);
}

Status api_rollback(Ctx *ctx, ApiCall *call)
{
    return resume(ctx, call, "ROLLBACK", take_back);
}

void api_expire_transactions(HttpLoop *loop)
{
    int64_t oldest_ms = http_now_ms(loop) - http_setting(loop, SETTING_HTTP_TIMEOUT);

    EACH_SAFELY(HttpTransaction, transaction, &loop->transactions) {
        if (transaction->backend && (transaction->idle_ms < oldest_ms || loop->base->stopping ||
                                     !transaction->backend->client.conn))
            forget(loop, transaction);
    }
}
