// SPDX-License-Identifier: Apache-2.0
//
// Who is there: the rule that a connection meets, and the exchange it asks for. PostgreSQL 15,
// chapters 21 and 55.3. What the client hears tells nothing about users and passwords; the log
// does. Loop's thread.
#include "os/ldap/ldap.h"
#include "os/random.h"
#include "os/socket.h"
#include "server/conn.h"
#include "server/inner/inner.h"
#include "server/log.h"
#include "server/login/login.h"
#include "server/login/rules.h"
#include "server/scram.h"

#define AUTH_CLEARTEXT     3
#define AUTH_MD5           5
#define AUTH_SASL          10
#define AUTH_SASL_CONTINUE 11
#define AUTH_SASL_FINAL    12

struct Auth {
    Scope *scope;
    Str user;
    HbaRule rule;
    Scram scram;
    bool has_begun;         /* the first message has been answered */
    const char *log_detail; /* why nobody gets in, whatever the proof; NULL: he may */
    Str md5_answer;         /* that the client must give; absent: it was not asked for one */
    /* Of LDAP: a thread of libuv's pool has these until `work` is done. */
    uv_work_t work;
    Str password;
    Ctx directory;
};

void conn_auth_free(Conn *conn)
{
    if (conn->auth) {
        ctx_free(&conn->auth->directory);
        scope_close(conn->auth->scope);
    }
    conn->auth = NULL;
}

static void send_request(Conn *conn, int32_t code, Str data)
{
    size_t start = wire_begin(&conn->out, 'R');

    wire_put_int32(&conn->out, code);
    strbuf_append_str(&conn->out, data);
    wire_end(&conn->out, start);
}

// --- the rule -----------------------------------------------------------------------------------

typedef struct Asker {
    Node *node;
    Str user;
} Asker;

static bool is_member(void *arg, Str role)
{
    const Asker *asker = arg;
    return node_is_member(asker->node, asker->user, role);
}

static bool is_encrypted(const Conn *conn)
{
    return conn->tls || (conn->inner && conn->inner->origin.tls_version);
}

/* A gateway's own socket says nothing about its client, and HTTP always needs a password. */
static bool is_owner(const Conn *conn)
{
    uv_os_fd_t fd;

    if (conn->far_client.sin6_family)
        return conn->is_far_owner;
    return !conn->inner && uv_fileno((const uv_handle_t *)&conn->stream, &fd) == 0 &&
           socket_peer_is_own_account(fd);
}

static bool has_password(const Conn *conn, const Auth *auth)
{
    Login login;

    node_find_login(conn->loop->server->node, auth->scope, auth->user, &login);
    return login.password.len > 0;
}

static Status find_rule(Ctx *ctx, Conn *conn, Auth *auth, Str database)
{
    struct sockaddr_storage storage;
    const struct sockaddr *address = (const struct sockaddr *)&storage;
    int length = sizeof storage;
    Asker asker = {conn->loop->server->node, auth->user};

    if (conn->is_pipe)
        address = NULL;
    else if (conn->far_client.sin6_family)
        address = (const struct sockaddr *)&conn->far_client;
    else if (conn->inner)
        address = (const struct sockaddr *)&conn->inner->origin.address;
    else if (uv_tcp_getpeername(&conn->tcp, (struct sockaddr *)&storage, &length) != 0)
        return OK; /* it has gone, and meets no rule */
    HbaClient client = {.address = address,
                        .encrypted = is_encrypted(conn),
                        .replication = conn->is_replication,
                        .database = database,
                        .user = auth->user,
                        .is_member = is_member,
                        .arg = &asker};
    Status st = rules_find(ctx, auth->scope, conn->config, asker.node, &client, &auth->rule);

    if (auth->rule.method == HBA_OWNER && (has_password(conn, auth) || !is_owner(conn)))
        auth->rule.method = HBA_SCRAM;
    return st;
}

static Status refuse(Ctx *ctx, const Conn *conn, HbaMethod method, Str user, Str database)
{
    return error_raise(
        ctx, E_INVALID_AUTHORIZATION,
        method == HBA_REJECT
            ? "pg_hba.conf rejects connection for host \"%s\", user \"%.*s\", database \"%.*s\", %s"
            : "no pg_hba.conf entry for host \"%s\", user \"%.*s\", database \"%.*s\", %s",
        conn->is_pipe ? "[local]" : conn->client, (int)user.len, user.ptr, (int)database.len,
        database.ptr, is_encrypted(conn) ? "SSL encryption" : "no encryption");
}

static Status check_certificate(Ctx *ctx, const Conn *conn, const Auth *auth)
{
    Str name = tls_peer_name(conn->tls, auth->scope);

    if (!tls_has_peer(conn->tls))
        return error_raise(ctx, E_INVALID_AUTHORIZATION,
                           "connection requires a valid client certificate");
    if (auth->rule.client_cert && !str_equal(name, auth->user))
        return error_raise(ctx, E_INVALID_AUTHORIZATION,
                           "certificate authentication failed for user \"%.*s\"",
                           (int)auth->user.len, auth->user.ptr);
    return OK;
}

static Status check_peer(Ctx *ctx, const Conn *conn, const Auth *auth)
{
    uv_os_fd_t fd;
    Str name = {0};

    if (uv_fileno((const uv_handle_t *)&conn->stream, &fd) == 0)
        name = socket_peer_user(fd, auth->scope);
    if (name.len && str_equal(name, auth->user))
        return OK;
    return error_raise(ctx, E_INVALID_AUTHORIZATION, "Peer authentication failed for user \"%.*s\"",
                       (int)auth->user.len, auth->user.ptr);
}

// --- passwords ----------------------------------------------------------------------------------

/* A user that does not exist has a salt too, and the same one at each try. */
static Status make_up(Ctx *ctx, const Conn *conn, Auth *auth)
{
    Status st = OK;
    uint8_t digest[SHA256_BYTES];
    Server *server = conn->loop->server;

    TRY(crypto_hmac_sha256(ctx, (Str){server->mock_key, sizeof server->mock_key}, auth->user,
                           digest));
    auth->scram.doomed = true;
    auth->scram.secret = (ScramSecret){
        .iterations = SCRAM_ITERATIONS,
        .salt = str_copy(auth->scope, (Str){(const char *)digest, SCRAM_SALT_BYTES}),
    };
done:
    return st;
}

static Status begin_scram(Ctx *ctx, Conn *conn, Auth *auth, Login login)
{
    Status st = OK;
    uint8_t binding[TLS_BINDING_BYTES_MAX];
    StrBuf mechanisms;

    auth->scram.scope = auth->scope;
    if (!login.exists)
        auth->log_detail = "The role does not exist.";
    else if (password_is_md5(login.password) && auth->rule.method != HBA_MD5)
        auth->log_detail = "The role has an MD5 password, which needs a rule with the method md5.";
    else if (login.expired)
        auth->log_detail = "The role's password has expired.";
    else if (!password_parse(auth->scope, login.password, &auth->scram.secret))
        auth->log_detail = "The role has no password.";
    if (auth->log_detail)
        TRY(make_up(ctx, conn, auth));
    strbuf_init(&mechanisms);
    if (conn->tls) {
        size_t bytes = tls_binding(conn->config->tls, binding);
        auth->scram.binding = str_copy(auth->scope, (Str){(const char *)binding, bytes});
    }
    if (auth->scram.binding.len)
        strbuf_append(&mechanisms, SCRAM_PLUS_NAME, sizeof SCRAM_PLUS_NAME);
    strbuf_append(&mechanisms, SCRAM_NAME, sizeof SCRAM_NAME);
    strbuf_append_char(&mechanisms, '\0');
    send_request(conn, AUTH_SASL, strbuf_str(&mechanisms));
    strbuf_free(&mechanisms);
done:
    return st;
}

static Status begin_password(Ctx *ctx, Conn *conn, Auth *auth)
{
    Status st = OK;
    char salt[PASSWORD_MD5_SALT_BYTES];
    Login login;

    node_find_login(conn->loop->server->node, auth->scope, auth->user, &login);
    if (auth->rule.method != HBA_MD5 || !password_is_md5(login.password) || login.expired)
        return begin_scram(ctx, conn, auth, login);
    TRY(random_entropy(ctx, salt, sizeof salt));
    TRY(password_md5_answer(ctx, auth->scope, login.password, salt, &auth->md5_answer));
    send_request(conn, AUTH_MD5, str_make(salt, sizeof salt));
done:
    return st;
}

static Status reject(Ctx *ctx, const Conn *conn, const Auth *auth, const char *why)
{
    const char *kind = auth->rule.method == HBA_LDAP ? "LDAP" : "password";

    conn_log(conn,
             &(LogRecord){.level = LOG_LEVEL_LOG,
                          .message = scope_printf(auth->scope, "%s authentication failed", kind),
                          .detail = why ? why : "The password does not match.",
                          .user = auth->user});
    return error_raise(
        ctx, auth->rule.method == HBA_LDAP ? E_INVALID_AUTHORIZATION : E_INVALID_PASSWORD,
        "%s authentication failed for user \"%.*s\"", kind, (int)auth->user.len, auth->user.ptr);
}

static Status read_password(Ctx *ctx, Str payload, Str *out)
{
    WireReader reader = {.rest = payload};

    *out = wire_read_string(&reader);
    if (reader.bad || reader.rest.len)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "invalid password packet size");
    return OK;
}

static Status take_md5(Ctx *ctx, const Conn *conn, const Auth *auth, Str payload)
{
    Str answer;
    Status st = read_password(ctx, payload, &answer);

    if (st == OK && (answer.len != auth->md5_answer.len ||
                     !crypto_equal(answer.ptr, auth->md5_answer.ptr, answer.len)))
        return reject(ctx, conn, auth, NULL);
    return st;
}

static Status take_first(Ctx *ctx, Conn *conn, Auth *auth, Str payload)
{
    Status st = OK;
    WireReader reader = {.rest = payload};
    Str mechanism = wire_read_string(&reader);
    int32_t length = wire_read_int32(&reader);
    Str answer;

    if (length == -1) /* no initial response: nothing that we offer begins so */
        length = 0;
    Str message = wire_read_bytes(&reader, (uint32_t)length);
    if (reader.bad || reader.rest.len)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "invalid message format");
    TRY(scram_begin(ctx, &auth->scram, mechanism, message, &answer));
    auth->has_begun = true;
    send_request(conn, AUTH_SASL_CONTINUE, answer);
done:
    return st;
}

static Status take_last(Ctx *ctx, Conn *conn, Auth *auth, Str payload)
{
    Status st = OK;
    bool proved = false;
    Str answer;

    TRY(scram_finish(ctx, &auth->scram, payload, &answer, &proved));
    if (proved) {
        send_request(conn, AUTH_SASL_FINAL, answer);
        return OK;
    }
    st = reject(ctx, conn, auth, auth->log_detail);
done:
    return st;
}

// --- LDAP ---------------------------------------------------------------------------------------

static void ask_directory(uv_work_t *work)
{
    Auth *auth = ((Conn *)work->data)->auth;
    Status st = ldap_check_password(&auth->directory, auth->rule.ldap, auth->user, auth->password);

    ASSERT(st == auth->directory.error.status);
}

static void take_directory_answer(uv_work_t *work, int status UNUSED)
{
    Conn *conn = work->data;
    const Error *refusal = &conn->auth->directory.error;
    Ctx ctx;

    ctx_init(&ctx);
    if (!conn->is_closing && !conn->wants_close) {
        Status st = refusal->status == OK ? OK : reject(&ctx, conn, conn->auth, refusal->message);

        ASSERT(st == ctx.error.status);
        conn_finish_auth(&ctx, conn);
        if (!conn->is_closing)
            conn_continue(conn);
    }
    ctx_free(&ctx);
    conn_release(conn);
}

static Status take_cleartext(Ctx *ctx, Conn *conn, Auth *auth, Str payload)
{
    Status st = OK;
    Str password;

    if (auth->has_begun)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "unexpected message during LDAP authentication");
    TRY(read_password(ctx, payload, &password));
    auth->has_begun = true;
    auth->password = str_copy(auth->scope, password);
    auth->work.data = conn;
    conn_hold(conn);
    int failed = uv_queue_work(&conn->loop->uv, &auth->work, ask_directory, take_directory_answer);

    ASSERT(!failed);
done:
    return st;
}

// --- doors --------------------------------------------------------------------------------------

Status conn_auth_begin(Ctx *ctx, Conn *conn, Str user, Str database, bool *done)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "authentication");
    Auth *auth = scope_new(scope, Auth);

    conn->auth = auth;
    auth->scope = scope;
    ctx_init(&auth->directory);
    auth->user = str_copy(scope, user);
    TRY(find_rule(ctx, conn, auth, database));
    HbaMethod method = auth->rule.method;
    bool needs_password = method == HBA_SCRAM || method == HBA_MD5;

    *done = (!needs_password && method != HBA_LDAP) || conn->inner;
    if (!conn->is_pipe && !is_encrypted(conn) &&
        settings_bool(conn->config->settings, SETTING_SSL_MUTUAL))
        FAIL(ctx, E_INVALID_AUTHORIZATION, "this server requires TLS with a client certificate");
    if (method == HBA_NONE || method == HBA_REJECT)
        TRY(refuse(ctx, conn, method, user, database));
    if (conn->inner && method == HBA_LDAP) /* a stored password must not replace the directory's */
        FAIL(ctx, E_INVALID_AUTHORIZATION, "LDAP authentication is not available over HTTP");
    if (conn->inner)
        return conn->inner->authenticate(ctx, conn->inner, auth->rule);
    if (auth->rule.client_cert || auth->rule.verify_ca)
        TRY(check_certificate(ctx, conn, auth));
    if (method == HBA_PEER)
        TRY(check_peer(ctx, conn, auth));
    if (needs_password)
        TRY(begin_password(ctx, conn, auth));
    if (method == HBA_LDAP)
        send_request(conn, AUTH_CLEARTEXT, STR(""));
done:
    return st;
}

Status conn_auth_message(Ctx *ctx, Conn *conn, char type, Str payload, bool *done)
{
    Auth *auth = conn->auth;

    *done = auth->rule.method != HBA_LDAP && (auth->has_begun || auth->md5_answer.len);
    if (type != 'p')
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "expected SASL response, got message type %d",
                           type);
    if (auth->rule.method == HBA_LDAP)
        return take_cleartext(ctx, conn, auth, payload);
    if (auth->md5_answer.len)
        return take_md5(ctx, conn, auth, payload);
    return auth->has_begun ? take_last(ctx, conn, auth, payload)
                           : take_first(ctx, conn, auth, payload);
}

const char *conn_auth_method(const Conn *conn)
{
    if (conn->inner)
        return "http";
    if (conn->auth && conn->auth->rule.method == HBA_MD5 && conn->auth->md5_answer.len == 0)
        return hba_method_name(HBA_SCRAM);
    return conn->auth ? hba_method_name(conn->auth->rule.method) : "";
}

bool conn_is_authenticated(const Conn *conn)
{
    return !conn->inner && conn->auth && conn->auth->rule.method != HBA_TRUST &&
           conn->auth->rule.method != HBA_OWNER;
}
