// SPDX-License-Identifier: Apache-2.0
//
// One client, on a thread of its own. The gateway answers only the requests for encryption, which
// come before anything names a branch. It keeps the bytes that do name it, and hands them to the
// server once that is awake. It ends TLS itself only to say that there is no server. See
// gateway_int.h.
#include "gateway/gateway_int.h"

#include "gateway/hello.h"
#include "os/clock.h"
#include "os/socket.h"
#include "os/tls.h"
#include "server/wire.h"

#define HELLO_BYTES_MAX ((size_t)64 << 10)
#define HELLO_NS        (10000 * MS_NS)
#define LOOK_MS         200
#define ANSWER_MS       10000
#define REQUESTS_MAX    2

/* RFC 8446, section 6. */
enum { ALERT_INTERNAL_ERROR = 80, ALERT_UNRECOGNIZED_NAME = 112 };

typedef struct Client {
    Gateway *gateway;
    Scope *scope;
    int fd;
    int64_t deadline_ns;
    StrBuf in;          /* what the server is to get */
    bool asked_for_tls; /* and was told yes */
    bool speaks_tls, names_host, cancels;
    HelloWishes wishes;
} Client;

/* False: it has left, or has taken too long or too much. */
static bool receive(Client *self)
{
    while (self->in.len < HELLO_BYTES_MAX && clock_mono_ns() < self->deadline_ns &&
           !*self->gateway->options.stop) {
        size_t room = MIN(HELLO_BYTES_MAX - self->in.len, (size_t)STARTUP_BYTES_MAX);
        int64_t got = socket_receive(self->fd, strbuf_reserve(&self->in, room), room, LOOK_MS);

        self->in.len += (size_t)MAX(got, 0);
        if (got != 0)
            return got > 0;
    }
    return false;
}

static bool receive_at_least(Client *self, size_t bytes)
{
    while (self->in.len < bytes) {
        if (!receive(self))
            return false;
    }
    return true;
}

static void choose_by_label(Client *self, Str label)
{
    self->wishes.is_read_only = branch_name_has_readers_suffix(label);
    if (self->wishes.is_read_only)
        label.len -= strlen(READERS_SUFFIX);
    self->wishes.branch = str_to_c(self->scope, label);
}

static bool read_tls_hello(Client *self)
{
    const char *domain = self->gateway->options.domain;
    HelloResult result;
    Str name;

    self->speaks_tls = true;
    while ((result = hello_server_name(self->scope, strbuf_str(&self->in), &name)) ==
           HELLO_INCOMPLETE) {
        if (!receive(self))
            return false;
    }
    self->names_host = name.len > 0;
    name.len -= name.len && name.ptr[name.len - 1] == '.';
    size_t dot = name.len - strlen(domain) - 1;
    if (name.len > strlen(domain) && name.ptr[dot] == '.' &&
        str_equal_nocase(str_make(name.ptr + dot + 1, strlen(domain)), str_from(domain)))
        choose_by_label(self, str_make(name.ptr, dot));
    return result == HELLO_READ;
}

/* False: it is not a PostgreSQL client, or has gone. */
static bool read_hello(Client *self)
{
    bool offers_tls = self->gateway->options.offers_tls;

    for (int requests = 0; receive_at_least(self, 2 * sizeof(int32_t)); requests++) {
        if (self->asked_for_tls ||
            (offers_tls && requests == 0 && self->in.ptr[0] == TLS_HANDSHAKE))
            return read_tls_hello(self);
        WireReader header = {.rest = strbuf_str(&self->in)};
        size_t length = (uint32_t)wire_read_int32(&header);
        int32_t code = wire_read_int32(&header);
        if (length < 2 * sizeof(int32_t) || length > STARTUP_BYTES_MAX ||
            !receive_at_least(self, length))
            return false;
        if (code != REQUEST_SSL && code != REQUEST_GSSENC) {
            self->cancels = code == REQUEST_CANCEL;
            if (!self->cancels)
                self->wishes =
                    hello_startup_wishes(self->scope, str_make(self->in.ptr + 2 * sizeof code,
                                                               length - 2 * sizeof code));
            return self->cancels || code >> 16 == PROTOCOL_3_0 >> 16;
        }
        /* What came with the request was written by somebody in between. */
        self->asked_for_tls = code == REQUEST_SSL && offers_tls;
        if (requests == REQUESTS_MAX || self->in.len > length ||
            !gateway_send(self->fd, self->asked_for_tls ? STR("S") : STR("N")))
            return false;
        strbuf_clear(&self->in);
    }
    return false;
}

/* Makes the handshake, and answers the first bytes after it. Nothing of those is used. */
static void refuse_within_tls(Client *self, TlsContext *context, const Error *error)
{
    Tls *tls = tls_new(context);
    StrBuf plain = {0}, sealed = {0}, message = {0};
    Ctx ctx = {0};
    bool goes_on;

    tls_offer_postgresql(tls);
    self->deadline_ns = clock_mono_ns() + HELLO_NS;
    wire_error(&message, "FATAL", error);
    do {
        goes_on = tls_receive(&ctx, tls, strbuf_str(&self->in), &plain, &sealed) == OK;
        if (goes_on && plain.len) {
            tls_send(tls, strbuf_str(&message), &sealed);
            tls_end(tls, &sealed);
        }
        goes_on &= gateway_send(self->fd, strbuf_str(&sealed)) && plain.len == 0;
        strbuf_clear(&sealed);
        strbuf_clear(&self->in);
    } while (goes_on && receive(self));
    ctx_free(&ctx);
    strbuf_free(&message);
    strbuf_free(&sealed);
    strbuf_free(&plain);
    tls_free(tls);
}

/* It is read for each use, as by each server that starts, so a renewal needs no reload. */
static TlsContext *load_certificate(const Gateway *gateway)
{
    const GatewayOptions *options = &gateway->options;
    TlsOptions files = {.cert_file = options->cert_file,
                        .key_file = options->key_file,
                        .allow_1_2 = options->allows_tls_1_2};
    TlsContext *context = NULL;
    Ctx ctx = {0};

    if (files.cert_file && tls_context_new(&ctx, &files, &context) != OK) {
        gateway_say(gateway, "%s", ctx.error.message);
        context = NULL;
    }
    ctx_free(&ctx);
    return context;
}

/* Without a certificate, a TLS client can only be sent an alert. */
static void refuse(Client *self, const Error *error)
{
    TlsContext *context = self->speaks_tls ? load_certificate(self->gateway) : NULL;

    if (context) {
        refuse_within_tls(self, context, error);
        tls_context_unref(context);
        return;
    }
    StrBuf out = {0};
    char reason =
        error->status == E_UNDEFINED_OBJECT ? ALERT_UNRECOGNIZED_NAME : ALERT_INTERNAL_ERROR;
    const char alert[] = {0x15, 3, 3, 0, 2, 2 /* fatal */, reason};

    if (self->speaks_tls)
        strbuf_append(&out, alert, sizeof alert);
    else
        wire_error(&out, "FATAL", error);
    (void)gateway_send(self->fd, strbuf_str(&out));
    strbuf_free(&out);
}

void client_refuse_crowded(int fd)
{
    Ctx ctx = {0};

    error_raise(&ctx, E_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    refuse(&(Client){.fd = fd}, &ctx.error);
    ctx_free(&ctx);
}

static Status hand_over(Ctx *ctx, const Client *self, int server)
{
    StrBuf request = {0};
    char answer = 0;

    wire_put_int32(&request, 2 * sizeof(int32_t));
    wire_put_int32(&request, REQUEST_SSL);
    bool agrees = !self->asked_for_tls ||
                  (gateway_send(server, strbuf_str(&request)) &&
                   socket_receive(server, &answer, 1, ANSWER_MS) == 1 && answer == 'S');
    strbuf_free(&request);
    if (agrees && gateway_send(server, strbuf_str(&self->in)))
        return OK;
    if (answer == 'N')
        gateway_say(self->gateway,
                    "the gateway offers TLS, but the server of branch \"%s\" does not",
                    self->wishes.branch);
    return error_raise(ctx, E_CONNECTION_FAILURE,
                       "the server of branch \"%s\" has closed the connection",
                       self->wishes.branch);
}

/* With sslmode=prefer, libpq tries again without TLS, and so without its host name, after any
   refusal. That must neither send its password in the clear nor reach the default branch. */
static Status choose_branch(Ctx *ctx, Client *self)
{
    const GatewayOptions *options = &self->gateway->options;

    if (options->offers_tls && !self->speaks_tls && !options->allows_plaintext) {
        error_raise(ctx, E_INVALID_AUTHORIZATION, "this gateway accepts only TLS connections");
        error_hint(ctx, "If an attempt with TLS has just failed, its error or the gateway's log "
                        "has the reason.");
        return E_INVALID_AUTHORIZATION;
    }
    if (!self->wishes.branch && options->offers_tls && !self->speaks_tls) {
        error_raise(ctx, E_INVALID_AUTHORIZATION, "a connection without TLS must name its branch");
        error_hint(ctx, "Use sslmode=require, or the option \"-c branch=NAME\".");
        return E_INVALID_AUTHORIZATION;
    }
    if (!self->wishes.branch)
        self->wishes.branch = options->default_branch;
    if (self->wishes.branch)
        return OK;
    if (!self->speaks_tls || self->names_host)
        return gateway_find_only_branch(ctx, self->scope, self->gateway, &self->wishes.branch);
    error_raise(ctx, E_INVALID_AUTHORIZATION, "the TLS connection names no host, and so no branch");
    error_hint(ctx, "Connect to NAME.%s. Java sends no host name that has an underscore.",
               options->domain);
    return E_INVALID_AUTHORIZATION;
}

void client_serve(Gateway *gateway, int fd, const DialPeer *peer)
{
    static const KeepAlive keep_alive = {.idle_s = 300, .interval_s = 15, .count = 6};
    Client self = {.gateway = gateway,
                   .scope = scope_open(NULL, "client"),
                   .fd = fd,
                   .deadline_ns = clock_mono_ns() + HELLO_NS};
    Ctx ctx = {.cancel = gateway->options.stop};
    Route route = {.fd = -1};

    strbuf_init_in(&self.in, self.scope);
    socket_keep_alive(fd, &keep_alive);
    bool is_client = read_hello(&self);
    if (is_client && self.cancels) {
        targets_broadcast(gateway, peer, strbuf_str(&self.in));
    } else if (is_client && choose_branch(&ctx, &self) == OK &&
               targets_connect(&ctx, gateway, &self.wishes, peer, &route) == OK &&
               hand_over(&ctx, &self, route.fd) == OK) {
        socket_keep_alive(route.fd, &keep_alive);
        dial_relay(fd, route.fd, &gateway->cuts_clients);
    } else if (is_client) {
        refuse(&self, &ctx.error);
    }
    targets_disconnect(gateway, &route);
    ctx_free(&ctx);
    scope_close(self.scope);
}
