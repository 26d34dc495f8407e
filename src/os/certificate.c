// SPDX-License-Identifier: Apache-2.0
//
// The adapter to OpenSSL's X.509 functions. Names are added as values and never pass through the
// library's configuration syntax. See certificate.h.
#include "os/certificate.h"

#include "os/secret.h"

#include <errno.h>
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

/* REQUIRES: errno is still that of opening the file, if `file` is NULL. */
static Status fail_load(Ctx *ctx, const char *path, const BIO *file, const char *expected)
{
    return error_raise(ctx, E_CONFIG_FILE, "could not load \"%s\": %s%s", path,
                       file ? "it is not " : strerror(errno), file ? expected : "");
}

static Status load_issuer(Ctx *ctx, const char *cert_file, const char *key_file, Identity *out)
{
    Status st = OK;
    BIO *cert = BIO_new_file(cert_file, "r"), *key = NULL;

    out->cert = cert ? PEM_read_bio_X509(cert, NULL, NULL, NULL) : NULL;
    if (!out->cert)
        TRY(fail_load(ctx, cert_file, cert, "a PEM certificate"));
    key = BIO_new_file(key_file, "r");
    out->key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, "") : NULL;
    if (!out->key)
        TRY(fail_load(ctx, key_file, key, "an unencrypted PEM private key"));
    if (X509_check_private_key(out->cert, out->key) != 1 || X509_check_ca(out->cert) == 0)
        FAIL(ctx, E_CONFIG_FILE, "\"%s\" is not an authority with the key in \"%s\"", cert_file,
             key_file);
    if (X509_cmp_current_time(X509_get0_notAfter(out->cert)) <= 0)
        FAIL(ctx, E_CONFIG_FILE, "the authority \"%s\" has expired", cert_file);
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
        TRY(load_issuer(ctx, request->issuer_cert_file, request->issuer_key_file, &issuer));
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

// --- revocation lists ---------------------------------------------------------------------------

static Status load_list(Ctx *ctx, const char *path, const Identity *issuer, X509_CRL **out)
{
    BIO *file = BIO_new_file(path, "r");

    *out = file ? PEM_read_bio_X509_CRL(file, NULL, NULL, NULL) : NULL;
    BIO_free(file);
    if (*out && X509_CRL_verify(*out, issuer->key) == 1)
        return OK;
    return error_raise(ctx, E_CONFIG_FILE, "\"%s\" is not a revocation list of its authority",
                       path);
}

static bool add_entry(X509_CRL *list, X509 *cert, ASN1_TIME *now)
{
    X509_REVOKED *entry = NULL;

    if (X509_CRL_get0_by_serial(list, &entry, X509_get0_serialNumber(cert)))
        return true;
    entry = X509_REVOKED_new();
    bool added = entry && X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(cert)) &&
                 X509_REVOKED_set_revocationDate(entry, now) && X509_CRL_add0_revoked(list, entry);
    if (!added)
        X509_REVOKED_free(entry);
    return added;
}

static Status list_certificate(Ctx *ctx, X509_CRL *list, const Identity *issuer, const char *path,
                               bool *listed)
{
    Status st = OK;
    BIO *file = BIO_new_file(path, "r");
    X509 *cert = file ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
    ASN1_TIME *now = NULL;

    if (!cert)
        TRY(fail_load(ctx, path, file, "a PEM certificate"));
    if (X509_verify(cert, issuer->key) != 1)
        goto done;
    if (X509_cmp(cert, issuer->cert) == 0)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is an authority; replace it instead", path);
    now = X509_gmtime_adj(NULL, 0);
    if (!now || !add_entry(list, cert, now))
        FAIL(ctx, E_INTERNAL, "could not add to the revocation list");
    *listed = true;
done:
    ASN1_TIME_free(now);
    X509_free(cert);
    BIO_free(file);
    return st;
}

/* RFC 5280 asks for a rising number, and for the key id that tells apart issuers of one name. */
static bool set_list_extensions(X509_CRL *list, const Identity *issuer)
{
    ASN1_INTEGER *old = X509_CRL_get_ext_d2i(list, NID_crl_number, NULL, NULL);
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    AUTHORITY_KEYID key = {.keyid = (ASN1_OCTET_STRING *)X509_get0_subject_key_id(issuer->cert)};
    uint64_t last = 0;
    bool ok = number && (!old || ASN1_INTEGER_get_uint64(&last, old)) &&
              ASN1_INTEGER_set_uint64(number, last + 1) &&
              X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, X509V3_ADD_REPLACE) == 1 &&
              (!key.keyid || X509_CRL_add1_ext_i2d(list, NID_authority_key_identifier, &key, 0,
                                                   X509V3_ADD_REPLACE) == 1);

    ASN1_INTEGER_free(old);
    ASN1_INTEGER_free(number);
    return ok;
}

static bool sign_list(X509_CRL *list, const Identity *issuer, StrBuf *out)
{
    ASN1_TIME *start = X509_gmtime_adj(NULL, -CLOCK_SKEW_SECONDS);
    BIO *memory = BIO_new(BIO_s_mem());
    char *bytes = NULL;
    bool ok = start && memory && X509_CRL_set_version(list, X509_CRL_VERSION_2) &&
              X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer->cert)) &&
              X509_CRL_set1_lastUpdate(list, start) &&
              X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(issuer->cert)) &&
              set_list_extensions(list, issuer) && X509_CRL_sort(list) &&
              X509_CRL_sign(list, issuer->key, EVP_sha256()) > 0 &&
              PEM_write_bio_X509_CRL(memory, list);

    if (ok) {
        long count = BIO_get_mem_data(memory, &bytes);
        strbuf_append(out, bytes, (size_t)count);
    }
    BIO_free(memory);
    ASN1_TIME_free(start);
    return ok;
}

Status certificate_revoke(Ctx *ctx, const Revocation *revocation, bool *listed, StrBuf *list)
{
    Status st = OK;
    Identity issuer = {0};
    X509_CRL *entries = NULL;

    secret_forbid_core_dumps();
    TRY(load_issuer(ctx, revocation->issuer_cert_file, revocation->issuer_key_file, &issuer));
    if (revocation->list_file)
        TRY(load_list(ctx, revocation->list_file, &issuer, &entries));
    else
        entries = X509_CRL_new();
    ASSERT(entries && "out of memory");
    for (size_t i = 0; revocation->cert_files[i]; i++)
        TRY(list_certificate(ctx, entries, &issuer, revocation->cert_files[i], &listed[i]));
    if (!sign_list(entries, &issuer, list))
        FAIL(ctx, E_INTERNAL, "could not sign the revocation list");
done:
    X509_CRL_free(entries);
    X509_free(issuer.cert);
    EVP_PKEY_free(issuer.key);
    ERR_clear_error();
    return st;
}
