// SPDX-License-Identifier: Apache-2.0
//
// OpenSSL over memory buffers: the adapter that includes its TLS headers. Errors of the library
// become ours; nothing of it is left in the thread's error queue. See tls.h.
#include "os/tls.h"

#include "base/memory.h"
#include "os/crypto.h"
#include "os/keys.h"
#include "os/thread.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES    ((size_t)16 << 10) /* a record's most */
#define PSK_IDENTITY   "dbaspot cluster"
#define PSK_ITERATIONS 20000u

/* RFC 8446, section 5.5, allows an AES-GCM key 2^24.5 full records. Builds for tests replace keys
   early, so that every kind of connection does it there. */
#ifdef NDEBUG
#define RECORDS_PER_KEY (UINT64_C(1) << 23)
#else
#define RECORDS_PER_KEY UINT64_C(500)
#endif

struct TlsContext {
    _Atomic uint32_t refs;
    SSL_CTX *ssl;
    uint8_t binding[TLS_BINDING_BYTES_MAX];
    size_t binding_bytes;
    uint8_t psk[SHA256_BYTES];
    TlsContext *replacement; /* guarded by replacement_mutex */
};

struct Tls {
    TlsContext *context;
    SSL *ssl;
    /* The caller's buffers, while the library runs. */
    Str received;
    StrBuf *sealed;
    bool offers_postgresql;
    bool is_open; /* the library is asked only after reads that may have changed it */
    uint64_t records_count, records_max; /* sent under the current key */
};

static_assert(EVP_MAX_MD_SIZE <= TLS_BINDING_BYTES_MAX, "a digest fits");

static const unsigned char postgresql_protocol[] = "\012postgresql";

static Mutex replacement_mutex = MUTEX_INIT;

/* What the library says; its queue is empty then. */
static const char *reason(void)
{
    unsigned long first = ERR_peek_error(), code = ERR_peek_last_error();
    const char *text = code ? ERR_reason_error_string(code) : NULL;

    /* The last error may only name the part of the library that failed. The first has the cause. */
    if (ERR_SYSTEM_ERROR(first))
        text = strerror(ERR_GET_REASON(first));
    else if (ERR_GET_REASON(code) == ERR_R_PEM_LIB ||
             (ERR_GET_LIB(code) == ERR_LIB_X509 && ERR_GET_REASON(code) == X509_R_NO_CRL_FOUND))
        text = "not valid PEM data of the expected kind";
    ERR_clear_error();
    return text ? text : "unknown error";
}

// --- certificates -------------------------------------------------------------------------------

/* Others must not read it: PostgreSQL's rule (root's key may be read by the server's group). */
static Status check_key_file(Ctx *ctx, const char *path)
{
    struct stat status;

    if (stat(path, &status) != 0)
        return error_raise(ctx, E_CONFIG_FILE, "could not access private key file \"%s\"", path);
    if (!S_ISREG(status.st_mode))
        return error_raise(ctx, E_CONFIG_FILE, "private key file \"%s\" is not a regular file",
                           path);
    if (!key_file_is_exposed(path))
        return OK;
    error_raise(ctx, E_CONFIG_FILE, "private key file \"%s\" has group or world access", path);
    error_detail(ctx, "File must have permissions u=rw (0600) or less if owned by the database "
                      "user, or permissions u=rw,g=r (0640) or less if owned by root.");
    return E_CONFIG_FILE;
}

/* As in PostgreSQL, each authority of a chain must then have a current list. */
static Status load_revocations(Ctx *ctx, SSL_CTX *ssl, const char *path)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ssl);
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());

    if (lookup == NULL || X509_load_crl_file(lookup, path, X509_FILETYPE_PEM) <= 0)
        return error_raise(ctx, E_CONFIG_FILE,
                           "could not load SSL certificate revocation list file \"%s\": %s", path,
                           reason());
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    return OK;
}

static Status load_files(Ctx *ctx, SSL_CTX *ssl, const TlsOptions *options)
{
    Status st = OK;

    if (SSL_CTX_use_certificate_chain_file(ssl, options->cert_file) != 1)
        FAIL(ctx, E_CONFIG_FILE, "could not load server certificate file \"%s\": %s",
             options->cert_file, reason());
    TRY(check_key_file(ctx, options->key_file));
    if (SSL_CTX_use_PrivateKey_file(ssl, options->key_file, SSL_FILETYPE_PEM) != 1)
        FAIL(ctx, E_CONFIG_FILE, "could not load private key file \"%s\": %s", options->key_file,
             reason());
    if (SSL_CTX_check_private_key(ssl) != 1)
        FAIL(ctx, E_CONFIG_FILE, "check of private key failed: %s", reason());
    if (options->ca_file) {
        STACK_OF(X509_NAME) *names = SSL_load_client_CA_file(options->ca_file);
        if (names == NULL || SSL_CTX_load_verify_locations(ssl, options->ca_file, NULL) != 1)
            FAIL(ctx, E_CONFIG_FILE, "could not load root certificate file \"%s\": %s",
                 options->ca_file, reason());
        SSL_CTX_set_client_CA_list(ssl, names);
        SSL_CTX_set_verify(ssl,
                           SSL_VERIFY_PEER | SSL_VERIFY_CLIENT_ONCE |
                               (options->requires_peer ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                           NULL);
    }
    if (options->crl_file)
        TRY(load_revocations(ctx, ssl, options->crl_file));
done:
    return st;
}

/* RFC 5929: the digest of the certificate's signature, but SHA-256 instead of MD5 and SHA-1. */
static void fill_binding(TlsContext *context)
{
    const X509 *cert = SSL_CTX_get0_certificate(context->ssl);
    int digest = NID_undef;
    unsigned int bytes = 0;

    if (!OBJ_find_sigid_algs(X509_get_signature_nid(cert), &digest, NULL) || digest == NID_undef)
        return;
    if (digest == NID_md5 || digest == NID_sha1)
        digest = NID_sha256;
    const EVP_MD *algorithm = EVP_get_digestbynid(digest);
    if (algorithm && X509_digest(cert, algorithm, context->binding, &bytes) == 1)
        context->binding_bytes = bytes;
    ERR_clear_error();
}

static unsigned int server_psk(SSL *ssl, const char *identity UNUSED, unsigned char *psk,
                               unsigned int psk_max)
{
    const TlsContext *context = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));

    ASSERT(psk_max >= sizeof context->psk);
    memcpy(psk, context->psk, sizeof context->psk);
    return sizeof context->psk;
}

static unsigned int client_psk(SSL *ssl, const char *hint, char *identity,
                               unsigned int identity_max, unsigned char *psk, unsigned int psk_max)
{
    ASSERT(identity_max >= sizeof PSK_IDENTITY);
    memcpy(identity, PSK_IDENTITY, sizeof PSK_IDENTITY);
    return server_psk(ssl, hint, psk, psk_max);
}

static Status use_secret(Ctx *ctx, TlsContext *context, Str secret)
{
    SSL_CTX_set_app_data(context->ssl, context);
    SSL_CTX_set_psk_server_callback(context->ssl, server_psk);
    SSL_CTX_set_psk_client_callback(context->ssl, client_psk);
    SSL_CTX_set_ciphersuites(context->ssl, "TLS_AES_128_GCM_SHA256"); /* these keys imply SHA-256 */
    return crypto_pbkdf2_sha256(ctx, secret, STR(PSK_IDENTITY), PSK_ITERATIONS, context->psk);
}

static int select_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_bytes,
                           const unsigned char *offered, unsigned int offered_bytes,
                           void *arg UNUSED)
{
    const Tls *tls = SSL_get_app_data(ssl);

    if (!tls->offers_postgresql ||
        SSL_select_next_proto((unsigned char **)out, out_bytes, postgresql_protocol,
                              sizeof postgresql_protocol - 1, offered,
                              offered_bytes) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_NOACK;
    return SSL_TLSEXT_ERR_OK;
}

static Status context_new(Ctx *ctx, const TlsOptions *options, Str secret, TlsContext **out)
{
    Status st = OK;
    TlsContext *context = mem_alloc_zero(sizeof *context);

    atomic_init(&context->refs, 1);
    context->ssl = SSL_CTX_new(TLS_method());
    if (context->ssl == NULL)
        FAIL(ctx, E_INTERNAL, "could not create SSL context: %s", reason());
    SSL_CTX_set_min_proto_version(context->ssl,
                                  options->allow_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_options(context->ssl, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION |
                                          SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_num_tickets(context->ssl, 0);
    SSL_CTX_set_alpn_select_cb(context->ssl, select_protocol, NULL);
    SSL_CTX_set_session_cache_mode(context->ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context->ssl, SSL_MODE_RELEASE_BUFFERS); /* most connections are idle */
    if (secret.len) {
        TRY(use_secret(ctx, context, secret));
    } else {
        TRY(load_files(ctx, context->ssl, options));
        fill_binding(context);
    }
    *out = context;
done:
    if (st != OK)
        tls_context_unref(context);
    return st;
}

Status tls_context_new(Ctx *ctx, const TlsOptions *options, TlsContext **out)
{
    return context_new(ctx, options, (Str){0}, out);
}

Status tls_peer_context_new(Ctx *ctx, const TlsOptions *options, Str secret, TlsContext **out)
{
    Status st = OK;

    ASSERT(!options->allow_1_2 && (secret.len || options->ca_file));
    TRY(context_new(ctx, options, secret, out));
    SSL_CTX_clear_mode((*out)->ssl, SSL_MODE_RELEASE_BUFFERS); /* these are few, and busy */
    if (secret.len == 0)
        SSL_CTX_set_verify((*out)->ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
done:
    return st;
}

TlsContext *tls_context_ref(TlsContext *context)
{
    if (context)
        atomic_fetch_add(&context->refs, 1);
    return context;
}

void tls_context_unref(TlsContext *context)
{
    if (context == NULL || atomic_fetch_sub(&context->refs, 1) != 1)
        return;
    tls_context_unref(context->replacement);
    SSL_CTX_free(context->ssl);
    OPENSSL_cleanse(context->psk, sizeof context->psk);
    mem_free(context);
}

void tls_context_replace(TlsContext *context, TlsContext *fresh)
{
    mutex_lock(&replacement_mutex);
    TlsContext *old = context->replacement;
    context->replacement = fresh;
    mutex_unlock(&replacement_mutex);
    tls_context_unref(old);
}

static TlsContext *ref_current(TlsContext *context)
{
    mutex_lock(&replacement_mutex);
    TlsContext *current = tls_context_ref(context->replacement ? context->replacement : context);
    mutex_unlock(&replacement_mutex);
    return current;
}

TlsSummary tls_context_summary(TlsContext *context, Scope *scope)
{
    TlsContext *current = ref_current(context);
    const X509 *cert = SSL_CTX_get0_certificate(current->ssl);
    bool is_mutual = SSL_CTX_get_verify_mode(current->ssl) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    bool allows_1_2 = SSL_CTX_get_min_proto_version(current->ssl) == TLS1_2_VERSION;
    TlsSummary summary = {.min_version = allows_1_2 ? "TLSv1.2" : "TLSv1.3",
                          .peer_authentication = !cert       ? "secret"
                                                 : is_mutual ? "certificate"
                                                             : NULL};
    struct tm expiry;
    char subject[256];

    if (cert && X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject))
        summary.subject = scope_strdup(scope, subject);
    if (cert && ASN1_TIME_to_tm(X509_get0_notAfter(cert), &expiry))
        summary.expires_s = timegm(&expiry);
    tls_context_unref(current);
    return summary;
}

TlsClient tls_client_from_settings(Scope *scope, const Settings *settings)
{
    if (!settings_bool(settings, SETTING_SSL_MUTUAL))
        return (TlsClient){0};
    TlsClient client =
        tls_client_verifying(str_to_c(scope, settings_string(settings, SETTING_SSL_CA_FILE)));
    client.cert_file = str_to_c(scope, settings_string(settings, SETTING_SSL_CERT_FILE));
    client.key_file = str_to_c(scope, settings_string(settings, SETTING_SSL_KEY_FILE));
    client.crl_file = str_to_c(scope, settings_string(settings, SETTING_SSL_CRL_FILE));
    return client;
}

size_t tls_binding(const TlsContext *context, uint8_t out[TLS_BINDING_BYTES_MAX])
{
    memcpy(out, context->binding, context->binding_bytes);
    return context->binding_bytes;
}

// --- connections --------------------------------------------------------------------------------

static int read_received(BIO *bio, char *out, size_t bytes_max, size_t *bytes)
{
    Str *received = &((Tls *)BIO_get_data(bio))->received;

    *bytes = MIN(bytes_max, received->len);
    if (*bytes == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    BIO_clear_retry_flags(bio);
    memcpy(out, received->ptr, *bytes);
    *received = (Str){received->ptr + *bytes, received->len - *bytes};
    return 1;
}

static int write_sealed(BIO *bio, const char *bytes, size_t count, size_t *written)
{
    strbuf_append(((Tls *)BIO_get_data(bio))->sealed, bytes, count);
    *written = count;
    return 1;
}

static long control_buffers(BIO *bio UNUSED, int command, long number UNUSED, void *arg UNUSED)
{
    return command == BIO_CTRL_FLUSH;
}

/* The library's own memory buffers would cost a copy and several calls for each record. */
static BIO_METHOD *buffers_method;

static void make_buffers_method(void)
{
    buffers_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers");
    ASSERT(buffers_method && "memory for a TLS connection");
    BIO_meth_set_read_ex(buffers_method, read_received);
    BIO_meth_set_write_ex(buffers_method, write_sealed);
    BIO_meth_set_ctrl(buffers_method, control_buffers);
}

Tls *tls_new(TlsContext *context)
{
    static Once once = ONCE_INIT;
    Tls *tls = mem_alloc_zero(sizeof *tls);

    once_run(&once, make_buffers_method);
    BIO *buffers = BIO_new(buffers_method);
    tls->context = ref_current(context);
    tls->records_max = RECORDS_PER_KEY;
    tls->ssl = SSL_new(tls->context->ssl);
    ASSERT(tls->ssl && buffers && "memory for a TLS connection");
    BIO_set_data(buffers, tls);
    BIO_set_init(buffers, 1);
    SSL_set_bio(tls->ssl, buffers, buffers);
    SSL_set_read_ahead(tls->ssl, 1);
    SSL_set_app_data(tls->ssl, tls);
    SSL_set_accept_state(tls->ssl);
    return tls;
}

void tls_offer_postgresql(Tls *tls)
{
    tls->offers_postgresql = true;
}

bool tls_agreed_on_postgresql(const Tls *tls)
{
    const unsigned char *name;
    unsigned int bytes;

    SSL_get0_alpn_selected(tls->ssl, &name, &bytes);
    return bytes > 0;
}

Tls *tls_connect(TlsContext *context)
{
    Tls *tls = tls_new(context);

    /* With a secret no authority is trusted, so a peer that offers a certificate instead fails. */
    SSL_set_verify(tls->ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_connect_state(tls->ssl);
    return tls;
}

void tls_free(Tls *tls)
{
    if (tls == NULL)
        return;
    SSL_free(tls->ssl);
    tls_context_unref(tls->context);
    mem_free(tls);
}

/* Nothing is wrong: more bytes must come. */
static bool wants_more(const Tls *tls, int result)
{
    int error = SSL_get_error(tls->ssl, result);
    return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN;
}

/* With the cause if the peer's certificate was refused, such as "certificate revoked". */
static Status fail_connection(Ctx *ctx, const Tls *tls)
{
    long verdict = SSL_get_verify_result(tls->ssl);
    bool is_accepting = !SSL_is_init_finished(tls->ssl) && SSL_is_server(tls->ssl);

    return error_raise(ctx, E_PROTOCOL_VIOLATION, "%s: %s%s%s",
                       is_accepting ? "could not accept SSL connection" : "SSL error", reason(),
                       verdict == X509_V_OK ? "" : ": ",
                       verdict == X509_V_OK ? "" : X509_verify_cert_error_string(verdict));
}

/* Saves the read that would only find that out. */
static bool is_drained(const Tls *tls)
{
    return tls->received.len == 0 && !SSL_has_pending(tls->ssl);
}

/* Clearing the thread's queue takes much longer than looking at it. */
static void forget_errors(void)
{
    if (ERR_peek_error())
        ERR_clear_error();
}

Status tls_receive(Ctx *ctx, Tls *tls, Str received, StrBuf *plain, StrBuf *sealed)
{
    Status st = OK;
    int got;

    bool was_open = tls_is_open(tls);

    if (!was_open)
        forget_errors();
    tls->received = received;
    tls->sealed = sealed;
    do { /* the first reads do the handshake */
        got = SSL_read(tls->ssl, strbuf_reserve(plain, PIECE_BYTES), (int)PIECE_BYTES);
        if (got > 0)
            plain->len += (size_t)got;
    } while (got > 0 && !is_drained(tls));
    if (got <= 0 || !was_open)
        tls->is_open = SSL_is_init_finished(tls->ssl);
    /* A failed handshake also wants to read. */
    if (got <= 0 && !(tls_is_open(tls) && SSL_want_read(tls->ssl)) && !wants_more(tls, got))
        st = fail_connection(ctx, tls);
    tls->received = (Str){0}; /* what follows the end of the connection */
    if (got <= 0 || !was_open)
        forget_errors();
    return st;
}

/* A write must follow at once: until then, the library counts the connection as not established.
   The peer changes its own key in the same way. TLS 1.2 has no key updates. */
static void replace_worn_key(Tls *tls)
{
    if (tls->records_count < tls->records_max || SSL_version(tls->ssl) < TLS1_3_VERSION)
        return;
    if (SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1)
        tls->records_count = 0;
}

void tls_limit_records(Tls *tls, uint64_t records_max)
{
    tls->records_max = records_max;
}

void tls_send(Tls *tls, Str plain, StrBuf *sealed)
{
    ASSERT(tls_is_open(tls));
    tls->sealed = sealed;
    while (plain.len) {
        int piece = (int)MIN(plain.len, PIECE_BYTES);
        replace_worn_key(tls);
        int sent = SSL_write(tls->ssl, plain.ptr, piece);
        if (sent <= 0)
            break; /* the peer has ended the connection: nobody will read it */
        plain = (Str){plain.ptr + sent, plain.len - (size_t)sent};
        tls->records_count++;
    }
    if (plain.len)
        forget_errors();
}

void tls_end(Tls *tls, StrBuf *sealed)
{
    tls->sealed = sealed;
    if (tls_is_open(tls))
        SSL_shutdown(tls->ssl);
    ERR_clear_error();
}

bool tls_is_open(const Tls *tls)
{
    return tls->is_open;
}

const char *tls_version(const Tls *tls)
{
    return SSL_get_version(tls->ssl);
}

const char *tls_cipher(const Tls *tls)
{
    return SSL_get_cipher(tls->ssl);
}

bool tls_has_peer(const Tls *tls)
{
    return SSL_get0_peer_certificate(tls->ssl) && SSL_get_verify_result(tls->ssl) == X509_V_OK;
}

Str tls_peer_name(const Tls *tls, Scope *scope)
{
    X509 *cert = SSL_get0_peer_certificate(tls->ssl);
    unsigned char *text = NULL;
    Str name = {0};

    if (!tls_has_peer(tls))
        return name;
    X509_NAME *subject = X509_get_subject_name(cert);
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0)
        return name;
    int length =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    /* A name with a NUL in it would be read as another one. */
    if (length > 0 && memchr(text, 0, (size_t)length) == NULL)
        name = str_copy(scope, (Str){(const char *)text, (size_t)length});
    OPENSSL_free(text);
    return name;
}

/* "/O=Example/CN=alice", with the escapes of RFC 2253, cut at a character's boundary. */
static void print_name(const X509_NAME *name, char out[TLS_PEER_TEXT_SIZE])
{
    BIO *memory = BIO_new(BIO_s_mem());
    char *text = NULL;

    ASSERT(memory && "memory for a certificate's name");
    for (int i = 0; i < X509_NAME_entry_count(name); i++) {
        const X509_NAME_ENTRY *entry = X509_NAME_get_entry(name, i);
        BIO_printf(memory, "/%s=", OBJ_nid2sn(OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry))));
        ASN1_STRING_print_ex(memory, X509_NAME_ENTRY_get_data(entry),
                             ASN1_STRFLGS_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
    }
    size_t whole = (size_t)BIO_get_mem_data(memory, &text);
    size_t length = MIN(whole, (size_t)TLS_PEER_TEXT_SIZE - 1);
    while (length && length < whole && (text[length] & 0xC0) == 0x80)
        length--;
    if (length)
        memcpy(out, text, length);
    out[length] = '\0';
    BIO_free(memory);
}

TlsPeer tls_peer(const Tls *tls)
{
    const X509 *cert = SSL_get0_peer_certificate(tls->ssl);
    TlsPeer peer = {.bits = SSL_get_cipher_bits(tls->ssl, NULL)};

    if (!tls_has_peer(tls))
        return peer;
    print_name(X509_get_subject_name(cert), peer.subject);
    print_name(X509_get_issuer_name(cert), peer.issuer);
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get0_serialNumber(cert), NULL);
    char *digits = serial ? BN_bn2dec(serial) : NULL;
    if (digits && strlen(digits) < sizeof peer.serial) /* RFC 5280 allows 20 bytes: 49 digits */
        memcpy(peer.serial, digits, strlen(digits) + 1);
    OPENSSL_free(digits);
    BN_free(serial);
    ERR_clear_error();
    return peer;
}
