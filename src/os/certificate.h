// SPDX-License-Identifier: Apache-2.0
//
// Makes X.509 certificates with fresh ECDSA prime256v1 keys: self-signed authorities, and the
// certificates and revocation lists that those sign. Any thread.
#ifndef DBASPOT_OS_CERTIFICATE_H
#define DBASPOT_OS_CERTIFICATE_H

#include "base/str.h"

typedef struct CertificateRequest {
    const char *common_name;
    const char *const *hosts; /* DNS names and IP addresses, ended by NULL; may be NULL */
    bool serves;              /* valid for servers too, not only for clients */
    int days;                 /* at most until the issuer expires */
    const char *issuer_cert_file, *issuer_key_file; /* NULL: it is an authority */
} CertificateRequest;

/* Appends both as PEM. E_INVALID_PARAMETER_VALUE for a bad name, E_CONFIG_FILE for a bad issuer. */
Status certificate_make(Ctx *ctx, const CertificateRequest *request, StrBuf *cert, StrBuf *key);

typedef struct Revocation {
    const char *issuer_cert_file, *issuer_key_file;
    const char *list_file;         /* the issuer's list so far; NULL: there is none */
    const char *const *cert_files; /* ended by NULL; those of other issuers are skipped */
} Revocation;

/* Appends the issuer's new revocation list as PEM. It is valid as long as the issuer. Sets
   listed[i] if it has cert_files[i]. E_CONFIG_FILE for a bad file. */
Status certificate_revoke(Ctx *ctx, const Revocation *revocation, bool *listed, StrBuf *list);

#endif
