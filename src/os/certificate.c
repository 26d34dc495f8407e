// SPDX-License-Identifier: Apache-2.0
//
// The adapter to OpenSSL's X.509 functions. Names are added as values and never pass through the
// library's configuration syntax. See certificate.h.
#include "os/certificate.h"

#include "os/secret.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#define SERIAL_BITS        127
#define CLOCK_SKEW_SECONDS 3600L
#define HOST_BYTES_MAX     253
#define HOST_LETTERS       "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

typedef struct Identity {
    X509 *cert;
    EVP_PKEY *key;
} Identity;

static Status load_issuer(Ctx *ctx, const CertificateRequest *request, Identity *out)
{
    Status st = OK;
    BIO *cert = BIO_new_file(request->issuer_cert_file, "r");
    BIO *key = BIO_new_file(request->issuer_key_file, "r");

    out->cert = cert ? PEM_read_bio_X509(cert, NULL, NULL, NULL) : NULL;
    out->key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, "") : NULL;
    if (!out->cert || !out->key)
        FAIL(ctx, E_CONFIG_FILE, "could not load \"%s\"",
             out->cert ? request->issuer_key_file : request->issuer_cert_file);
    if (X509_check_private_key(out->cert, out->key) != 1 || X509_check_ca(out->cert) == 0)
        FAIL(ctx, E_CONFIG_FILE, "\"%s\" is not an authority with the key in \"%s\"",
             request->issuer_cert_file, request->issuer_key_file);
    if (X509_cmp_current_time(X509_get0_notAfter(out->cert)) <= 0)
        FAIL(ctx, E_CONFIG_FILE, "the authority \"%s\" has expired", request->issuer_cert_file);
done:
    BIO_free(cert);
    BIO_free(key);
    return st;
}

static bool add_host(GENERAL_NAMES *names, const char *host)
{
    ASN1_STRING *value = a2i_IPADDRESS(host);
    const char *rest = strncmp(host, "*.", 2) == 0 ? host + 2 : host;
    int type = value ? GEN_IPADD : GEN_DNS;

    if (!value && (!*rest || rest[strspn(rest, HOST_LETTERS)] || strlen(host) > HOST_BYTES_MAX))
        return false;
    if (!value) {
        value = ASN1_IA5STRING_new();
        ASSERT(value && ASN1_STRING_set(value, host, -1));
    }
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASSERT(name && "out of memory");
    GENERAL_NAME_set0_value(name, type, value);
    return sk_GENERAL_NAME_push(names, name) > 0;
}

static Status set_names(Ctx *ctx, const CertificateRequest *request, X509 *cert)
{
    Status st = OK;
    GENERAL_NAMES *names = GENERAL_NAMES_new();

    if (!X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), "CN", MBSTRING_UTF8,
                                    (const unsigned char *)request->common_name, -1, -1, 0))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a certificate's name has 1 to 64 characters");
    for (const char *const *host = request->hosts; host && *host; host++) {
        if (!add_host(names, *host))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is no host name or IP address", *host);
    }
    if (request->hosts && !X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, 0))
        FAIL(ctx, E_INTERNAL, "could not add the host names to the certificate");
done:
    GENERAL_NAMES_free(names);
    return st;
}

static bool add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool added = extension && X509_add_ext(cert, extension, -1);
    X509_EXTENSION_free(extension);
    return added;
}

static bool sign(const CertificateRequest *request, const Identity *own, const Identity *issuer)
{
    X509 *cert = own->cert;
    bool is_authority = issuer == own;
    BIGNUM *serial = BN_new();
    bool ok = serial && BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
              BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) &&
              X509_set_version(cert, X509_VERSION_3) && X509_set_pubkey(cert, own->key) &&
              X509_set_issuer_name(cert, X509_get_subject_name(issuer->cert)) &&
              X509_gmtime_adj(X509_getm_notBefore(cert), -CLOCK_SKEW_SECONDS) &&
              X509_time_adj_ex(X509_getm_notAfter(cert), request->days, 0, NULL);

    BN_free(serial);
    if (ok && ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(issuer->cert)) > 0)
        ok = X509_set1_notAfter(cert, X509_get0_notAfter(issuer->cert));
    return ok &&
           add_extension(cert, issuer->cert, NID_basic_constraints,
                         is_authority ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE") &&
           add_extension(cert, issuer->cert, NID_key_usage,
                         is_authority ? "critical,keyCertSign,cRLSign"
                                      : "critical,digitalSignature") &&
           add_extension(cert, issuer->cert, NID_subject_key_identifier, "hash") &&
           (is_authority ||
            (add_extension(cert, issuer->cert, NID_authority_key_identifier, "keyid,issuer") &&
             add_extension(cert, issuer->cert, NID_ext_key_usage,
                           request->serves ? "serverAuth,clientAuth" : "clientAuth"))) &&
           X509_sign(cert, issuer->key, EVP_sha256()) > 0;
}

static bool append_pem(const Identity *own, bool is_key, StrBuf *out)
{
    BIO *memory = BIO_new(BIO_s_mem());
    bool ok =
        memory && (is_key ? PEM_write_bio_PrivateKey(memory, own->key, NULL, NULL, 0, NULL, NULL)
                          : PEM_write_bio_X509(memory, own->cert));
    char *bytes = NULL;

    if (ok) {
        long count = BIO_get_mem_data(memory, &bytes);
        strbuf_append(out, bytes, (size_t)count);
    }
    BIO_free(memory);
    return ok;
}

Status certificate_make(Ctx *ctx, const CertificateRequest *request, StrBuf *cert, StrBuf *key)
{
    Status st = OK;
    Identity issuer = {0};

    secret_forbid_core_dumps();
    Identity own = {X509_new(), EVP_EC_gen("prime256v1")};
    if (!own.cert || !own.key)
        FAIL(ctx, E_INTERNAL, "could not generate a key");
    if (request->issuer_cert_file)
        TRY(load_issuer(ctx, request, &issuer));
    TRY(set_names(ctx, request, own.cert));
    if (!sign(request, &own, issuer.cert ? &issuer : &own) || !append_pem(&own, false, cert) ||
        !append_pem(&own, true, key))
        FAIL(ctx, E_INTERNAL, "could not sign the certificate");
done:
    X509_free(own.cert);
    X509_free(issuer.cert);
    EVP_PKEY_free(own.key);
    EVP_PKEY_free(issuer.key);
    ERR_clear_error();
    return st;
}
