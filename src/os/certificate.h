// SPDX-License-Identifier: Apache-2.0
//
// Makes X.509 certificates with fresh ECDSA prime256v1 keys: self-signed authorities, and the
// certificates that those sign. Any thread.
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

#endif
