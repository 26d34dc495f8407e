// SPDX-License-Identifier: Apache-2.0
//
// OpenSSL over its own connecting socket, with a timeout on each transfer.
// See tls_sender.h.
#include "os/tls_sender.h"

#include "os/bundle.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>

#define TIMEOUT_S 30

struct TlsSender {
    const char *address;
    SSL_CTX *context;
    SSL *ssl;
};

static void free_sender(void *arg)
{
    TlsSender *sender = arg;

    SSL_free(sender->ssl);
    SSL_CTX_free(sender->context);
}

static Status failure(Ctx *ctx, const TlsSender *sender, const char *action)
{
    long verdict = sender->ssl ? SSL_get_verify_result(sender->ssl) : X509_V_OK;
    unsigned long code = ERR_peek_error();
    const char *reason = verdict != X509_V_OK     ? X509_verify_cert_error_string(verdict)
                         : ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code))
                         : code                   ? ERR_reason_error_string(code)
                                                  : strerror(errno);

    ERR_clear_error();
    return error_raise(ctx, E_IO, "could not %s %s: %s", action, sender->address,
                       reason ? reason : "unknown error");
}

static bool load_files(SSL_CTX *context, const TlsOptions *options)
{
    const char *ca_file = options->ca_file ? options->ca_file : bundle_authorities();

    if ((ca_file ? SSL_CTX_load_verify_locations(context, ca_file, NULL)
                 : SSL_CTX_set_default_verify_paths(context)) != 1)
        return false;
    return !options->cert_file ||
           (SSL_CTX_use_certificate_chain_file(context, options->cert_file) == 1 &&
            SSL_CTX_use_PrivateKey_file(context, options->key_file, SSL_FILETYPE_PEM) == 1);
}

static bool expect_host(SSL *ssl, Scope *scope, const char *host)
{
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1 ||
           (SSL_set1_host(ssl, host) == 1 &&
            SSL_set_tlsext_host_name(ssl, scope_strdup(scope, host)) == 1);
}

Status tls_sender_connect(Ctx *ctx, Scope *scope, const char *address, const TlsOptions *options,
                          TlsSender **out)
{
    TlsSender *sender = *out = scope_new(scope, TlsSender);
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};

    scope_defer(scope, free_sender, sender);
    sender->address = scope_strdup(scope, address);
    sender->context = SSL_CTX_new(TLS_client_method());
    if (!sender->context || !load_files(sender->context, options))
        return failure(ctx, sender, "load the certificates for");
    SSL_CTX_set_min_proto_version(sender->context,
                                  options->allow_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_verify(sender->context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_options(sender->context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    sender->ssl = SSL_new(sender->context);
    BIO *link = sender->ssl ? BIO_new_connect(address) : NULL;
    if (link)
        SSL_set_bio(sender->ssl, link, link);
    if (!link || BIO_do_connect(link) != 1 ||
        !expect_host(sender->ssl, scope, BIO_get_conn_hostname(link)))
        return failure(ctx, sender, "connect to");
    int fd = (int)BIO_get_fd(link, NULL);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    ERR_clear_error();
    return SSL_connect(sender->ssl) == 1 ? OK : failure(ctx, sender, "establish TLS with");
}

Status tls_sender_write(Ctx *ctx, TlsSender *sender, Str bytes)
{
    size_t written;

    return bytes.len == 0 || SSL_write_ex(sender->ssl, bytes.ptr, bytes.len, &written) == 1
               ? OK
               : failure(ctx, sender, "send to");
}

Status tls_sender_finish(Ctx *ctx, TlsSender *sender)
{
    char ignored[256];

    if (SSL_shutdown(sender->ssl) < 0)
        return failure(ctx, sender, "send to");
    int got = SSL_read(sender->ssl, ignored, sizeof ignored);
    return SSL_get_error(sender->ssl, got) == SSL_ERROR_ZERO_RETURN
               ? OK
               : failure(ctx, sender, "confirm the delivery to");
}
