// SPDX-License-Identifier: Apache-2.0
//
// TLS for a server, without sockets: bytes from the network go in, decrypted ones come out, and the
// other way round, so that an event loop never blocks. A TlsContext holds certificates and rules;
// it is shared by reference count, any thread. A Tls is one connection, one thread at a time.
#ifndef DBASPOT_OS_TLS_H
#define DBASPOT_OS_TLS_H

#include "base/settings.h"

typedef struct TlsContext TlsContext;
typedef struct Tls Tls;

typedef struct TlsOptions {
    const char *cert_file; /* PEM: the certificate, then its chain */
    const char *key_file;
    const char *ca_file;  /* who signs clients' certificates; NULL: clients have none */
    const char *crl_file; /* a revocation list of each authority; NULL: none is checked */
    bool allow_1_2;       /* else TLS 1.3 only */
    bool requires_peer;   /* the handshake fails without a client certificate */
} TlsOptions;

/* The longest of certificate digests (channel binding). */
#define TLS_BINDING_BYTES_MAX 64

/* E_CONFIG_FILE if a file is unreadable, broken, or a key that others may read. */
Status tls_context_new(Ctx *ctx, const TlsOptions *options, TlsContext **out);
/* For both ends of connections between nodes: TLS 1.3, and each end must prove itself, by the
 * pre-shared `secret` or, if that is empty, by a certificate of the authority in `options`. */
Status tls_peer_context_new(Ctx *ctx, const TlsOptions *options, Str secret, TlsContext **out);
/* New connections of `context` use `fresh`, whose reference it takes over. */
void tls_context_replace(TlsContext *context, TlsContext *fresh);
TlsContext *tls_context_ref(TlsContext *context);
void tls_context_unref(TlsContext *context);

typedef struct TlsSummary {
    const char *min_version;
    const char *peer_authentication; /* that is required: "certificate", "secret" or NULL */
    const char *subject;             /* of our certificate; NULL: there is none */
    int64_t expires_s;               /* since 1970 */
} TlsSummary;
TlsSummary tls_context_summary(TlsContext *context, Scope *scope);

/* libpq's options for an outgoing connection. A URL may name other files, but cannot weaken the
   mode or the version. */
typedef struct TlsClient {
    const char *mode, *min_version;
    const char *cert_file, *key_file, *ca_file, *crl_file;
} TlsClient;
static inline TlsClient tls_client_verifying(const char *ca_file)
{
    return (TlsClient){.mode = "verify-full", .min_version = "TLSv1.3", .ca_file = ca_file};
}
/* With this server's identity; all NULL unless ssl_mutual is on. */
TlsClient tls_client_from_settings(Scope *scope, const Settings *settings);

Tls *tls_new(TlsContext *context);
/* Agrees on ALPN's protocol "postgresql" if the client offers it; before the handshake. */
void tls_offer_postgresql(Tls *tls);
bool tls_agreed_on_postgresql(const Tls *tls);
/* The connecting end, of a peer context. A tls_receive without bytes starts its handshake. */
Tls *tls_connect(TlsContext *context);
void tls_free(Tls *tls);
/* Takes what came from the network. Appends what it says to `plain`, and what must be sent because
   of it (the handshake, an alert) to `sealed`. E_PROTOCOL_VIOLATION if the peer breaks the protocol
   or proves nothing: `sealed` is to be sent all the same. */
Status tls_receive(Ctx *ctx, Tls *tls, Str received, StrBuf *plain, StrBuf *sealed);
/* Encrypts; REQUIRES: tls_is_open. */
void tls_send(Tls *tls, Str plain, StrBuf *sealed);
/* For tests: the number of records after which the sending key is replaced. */
void tls_limit_records(Tls *tls, uint64_t records_max);
/* Says goodbye. */
void tls_end(Tls *tls, StrBuf *sealed);
/* The handshake is done. */
bool tls_is_open(const Tls *tls);
/* "TLSv1.3", "TLS_AES_256_GCM_SHA384". */
const char *tls_version(const Tls *tls);
const char *tls_cipher(const Tls *tls);
/* The client has shown a certificate, and an authority of ours signed it. */
bool tls_has_peer(const Tls *tls);
/* The common name of the client's verified certificate; empty if it gave none. */
Str tls_peer_name(const Tls *tls, Scope *scope);
/* The cipher's strength and the peer's verified certificate, as pg_stat_ssl shows them. */
#define TLS_PEER_TEXT_SIZE 64
typedef struct TlsPeer {
    int32_t bits;
    /* Empty without a certificate. Long names are cut, as in PostgreSQL; the serial is decimal. */
    char subject[TLS_PEER_TEXT_SIZE], serial[TLS_PEER_TEXT_SIZE], issuer[TLS_PEER_TEXT_SIZE];
} TlsPeer;
TlsPeer tls_peer(const Tls *tls);
/* The digest of the server's certificate that RFC 5929 calls tls-server-end-point; 0 bytes if its
   signature has none. */
size_t tls_binding(const TlsContext *context, uint8_t out[TLS_BINDING_BYTES_MAX]);

#endif
