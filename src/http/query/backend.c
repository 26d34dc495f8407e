// SPDX-License-Identifier: Apache-2.0
//
// Start-up, authentication and pooling. Any catalog change or reload empties the pool, so a pooled
// session never outlives the rules that admitted it. See backend.h.
#include "http/query/backend.h"

#include "base/memory.h"
#include "http/auth/throttle.h"
#include "http/query/admission.h"
#include "http/text.h"
#include "os/crypto.h"
#include "session/gateway/gateway.h"

#include <stdio.h>

#define PROTOCOL_3_0     196608
/* Shorter than DROP DATABASE waits for other sessions. */
#define IDLE_MS          1000
#define IDLE_MAX         64
#define CACHED_BYTES_MAX 4096
#define INPUT_BYTES_KEPT ((size_t)256 << 10)

static void put_key(StrBuf *key, const Access *access)
{
    strbuf_append_char(key, (char)access->is_shared);
    wire_put_text(key, access->is_shared ? access->user : access->token);
    wire_put_text(key, access->database);
    wire_put_text(key, access->consistency);
    strbuf_append_char(key, (char)access->is_read_only);
    if (access->is_shared) /* each subscriber passed the access rules with its "hello" */
        return;
    wire_put_string(key, access->peer->host);
    wire_put_string(key, access->peer->certificate_name);
    wire_put_string(key, access->peer->origin.tls_peer.serial);
    wire_put_string(key, access->peer->origin.tls_peer.issuer);
    strbuf_append_char(key, (char)access->peer->has_certificate);
}

static Status log_in(Ctx *ctx, Query *query)
{
    Status st = OK;
    Access *access = &query->access;

    TRY(throttle_login(ctx, query->loop, access->peer->host, access->user));
    st = token_issue(ctx, query->scope, query->loop, access->user, access->password,
                     access->database, &access->token);
    if (st != OK)
        throttle_note_failed_login(query->loop, access->peer->host, access->user);
done:
    return st;
}

static Status authenticate(Ctx *ctx, InnerClient *client, HbaRule rule)
{
    Status st = OK;
    Backend *backend = OWNER_OF(client, Backend, client);
    const Access *access = &backend->query->access;

    if (((rule.client_cert || rule.verify_ca) && !access->peer->has_certificate) ||
        (rule.client_cert && !str_is(access->user, access->peer->certificate_name)))
        FAIL(ctx, E_INVALID_AUTHORIZATION, "connection requires a valid client certificate");
    if (access->token.len == 0)
        TRY(log_in(ctx, backend->query));
    TRY(token_verify(ctx, backend->loop, access->token, &backend->lease)); /* HTTP-2 */
    put_key(&backend->key, access);
done:
    return st;
}

static void wake(InnerClient *client)
{
    Backend *backend = OWNER_OF(client, Backend, client);
    Query *query = backend->query;

    if (query && query->encoder.rows_count == 0)
        http_schedule_first(backend->loop, &query->task);
    else /* a long result takes turns with other clients */
        http_schedule(backend->loop, query ? &query->task : &backend->task);
}

static void discard_output(HttpTask *task)
{
    Backend *backend = OWNER_OF(task, Backend, task);

    if (backend->query == NULL)
        inner_consume(&backend->client);
}

static void put_option(StrBuf *out, const char *name, Str value)
{
    if (value.len == 0)
        return;
    wire_put_string(out, name);
    wire_put_text(out, value);
}

static void put_startup(StrBuf *out, const Access *access, Str database)
{
    StrBuf options = {0};

    put_option(&options, "user", access->user);
    put_option(&options, "database", database);
    put_option(&options, "application_name", STR("http"));
    put_option(&options, "client_encoding", STR("UTF8"));
    put_option(&options, "dbaspot.consistency", access->consistency);
    put_option(&options, "default_transaction_read_only",
               access->is_read_only ? STR("on") : STR(""));
    strbuf_append_char(&options, '\0');
    wire_put_int32(out, (int32_t)(options.len + 2 * sizeof(int32_t)));
    wire_put_int32(out, PROTOCOL_3_0);
    strbuf_append_str(out, strbuf_str(&options));
    strbuf_free(&options);
}

Status backend_open(Ctx *ctx, Query *query)
{
    Status st = OK;
    Access *access = &query->access;
    Token token = {.user = access->user};

    if (access->token.len)
        TRY(token_identify(ctx, query->scope, query->loop, access->token, &token));
    access->user = token.user;
    if (query->loop->base->stopping)
        FAIL(ctx, E_CANNOT_CONNECT_NOW, "the database system is shutting down");
    Backend *backend = query->backend = mem_alloc_zero(sizeof *backend);
    backend->loop = query->loop;
    backend->query = query;
    backend->task.run = discard_output;
    snprintf(backend->lease.role, sizeof backend->lease.role, "%.*s", (int)token.user.len,
             token.user.ptr);
    backend->client =
        (InnerClient){.origin = access->peer->origin, .authenticate = authenticate, .wake = wake};
    backend->client.request =
        (RequestOrigin){.protocol = STR("http"),
                        .tls_identity = str_from(access->peer->certificate_name),
                        .claims = access->is_shared ? STR("") : token.provider_claims,
                        .is_shared = access->is_shared};
    inner_connect(query->loop->base, &backend->client);
    put_startup(&backend->client.conn->in, access,
                access->database.len ? access->database : token.database);
    inner_send(&backend->client);
done:
    return st;
}

static uint32_t cached_count(const Backend *backend)
{
    return (uint32_t)MIN(backend->prepared_count, (uint64_t)CACHED_STATEMENTS_MAX);
}

static const char *cache_statement(Backend *backend, Str sql, StrBuf *out)
{
    unsigned slot = backend->prepared_count++ % CACHED_STATEMENTS_MAX;
    CachedStatement *statement = &backend->statements[slot];

    if (statement->name[0]) {
        size_t start = wire_begin(out, 'C');
        strbuf_append_char(out, 'S');
        wire_put_string(out, statement->name);
        wire_end(out, start);
    }
    snprintf(statement->name, sizeof statement->name, "http%u", slot);
    strbuf_clear(&statement->sql);
    strbuf_append_str(&statement->sql, sql);
    return statement->name;
}

const char *backend_prepare(Backend *backend, Str sql, bool caches)
{
    StrBuf *out = &backend->client.conn->in;

    for (uint32_t i = 0; caches && i < cached_count(backend); i++) {
        if (str_equal(strbuf_str(&backend->statements[i].sql), sql))
            return backend->statements[i].name;
    }
    const char *name =
        caches && sql.len <= CACHED_BYTES_MAX ? cache_statement(backend, sql, out) : "";
    size_t start = wire_begin(out, 'P');
    wire_put_string(out, name);
    wire_put_text(out, sql);
    wire_put_int16(out, 0);
    wire_end(out, start);
    return name;
}

// --- the pool -----------------------------------------------------------------------------------

static void leave_pool(Backend *backend)
{
    if (backend->is_pooled)
        TAILQ_REMOVE(&backend->loop->idle_backends, backend, link);
    backend->loop->idle_count -= backend->is_pooled;
    backend->is_pooled = false;
}

void backend_close(Backend *backend)
{
    backend->query = NULL;
    inner_close(&backend->client);
    leave_pool(backend);
    http_unschedule(backend->loop, &backend->task);
    for (uint32_t i = 0; i < cached_count(backend); i++)
        strbuf_free(&backend->statements[i].sql);
    strbuf_free(&backend->key);
    mem_free(backend);
}

static bool is_usable(const Backend *backend)
{
    const Conn *conn = backend->client.conn;

    return conn && conn->phase == CONN_IDLE && conn->session && !conn->wants_close &&
           !conn->is_sending && !atomic_load(&conn->is_terminated) &&
           conn->config == backend->loop->config && !backend->loop->base->stopping;
}

/* An idle session must not be the reason that another is refused. */
static bool is_scarce(const Backend *backend)
{
    const SessionIdentity *identity = &backend->client.conn->identity;

    return identity->role_limit >= 0 || identity->database_limit >= 0 ||
           admission_is_scarce(backend->loop);
}

void backend_release(Backend *backend)
{
    HttpLoop *loop = backend->loop;
    const Conn *conn = backend->client.conn;

    if (!is_usable(backend) || is_scarce(backend) || conn->in.cap > INPUT_BYTES_KEPT ||
        !session_recycle(conn->session, cached_count(backend))) { /* HTTP-4 */
        backend_close(backend);
        return;
    }
    backend->is_pooled = backend->is_reused = true;
    backend->idle_ms = http_now_ms(loop);
    TAILQ_INSERT_HEAD(&loop->idle_backends, backend, link);
    if (++loop->idle_count > IDLE_MAX)
        backend_close(TAILQ_LAST(&loop->idle_backends, BackendList));
}

bool backend_take_idle(Query *query)
{
    StrBuf *key = http_buffer(query->scope);

    put_key(key, &query->access);
    EACH_SAFELY(Backend, backend, &query->loop->idle_backends) {
        if (backend->key.len != key->len || !crypto_equal(backend->key.ptr, key->ptr, key->len))
            continue;
        leave_pool(backend);
        if (is_usable(backend) && token_lease_holds(query->loop, &backend->lease)) { /* HTTP-2 */
            query->backend = backend;
            backend->query = query;
            return true;
        }
        backend_close(backend);
    }
    return false;
}

void backend_expire_idle(HttpLoop *loop)
{
    EACH_SAFELY(Backend, backend, &loop->idle_backends) {
        if (http_now_ms(loop) - backend->idle_ms > IDLE_MS || !is_usable(backend) ||
            is_scarce(backend))
            backend_close(backend);
    }
}
