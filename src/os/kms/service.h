// SPDX-License-Identifier: Apache-2.0
//
// What kms.c needs from a key service, and the helpers that the services share. Private to this
// folder. Any thread.
#ifndef DBASPOT_OS_KMS_SERVICE_H
#define DBASPOT_OS_KMS_SERVICE_H

#include "os/cipher.h"
#include "os/web/http.h"

#define KEY_URI_OPTIONS_MAX      16
#define KEY_SERVICE_ATTEMPTS_MAX 5

/* SCHEME:PATH?NAME=VALUE&... */
typedef struct KeyUri {
    Scope *scope; /* of one operation */
    const char *text;
    Str scheme;
    Str path; /* still percent-encoded */
    uint32_t options_count;
    struct {
        const char *name;
        Str value; /* terminated */
    } options[KEY_URI_OPTIONS_MAX];
} KeyUri;

typedef struct KeyService {
    const char *scheme;
    uint8_t code;        /* in wrapped keys */
    const char *options; /* the allowed names, each between spaces */
    /* The ciphertext is in uri->scope. */
    Status (*encrypt)(Ctx *ctx, const KeyUri *uri, Str plaintext, Str *out);
    /* The plaintext is in uri->scope; the caller erases it. */
    Status (*decrypt)(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out);
    /* The same with a key that the URI named earlier, if it can move to another; may be NULL.
       STATUS_ENOUGH, without an error, if this URI cannot. */
    Status (*decrypt_former)(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out);
} KeyService;

extern const KeyService vault_service, aws_service, pkcs11_service;

Status key_uri_parse(Ctx *ctx, Scope *scope, Str text, KeyUri *out);
/* Adds the NAME=VALUE pairs of `pairs` to the options. */
Status key_uri_add_options(Ctx *ctx, KeyUri *uri, Str pairs, char separator);
/* `allowed` as in KeyService. */
Status key_uri_check_options(Ctx *ctx, const KeyUri *uri, const char *allowed);
/* NULL if it is absent. */
const char *key_uri_option(const KeyUri *uri, const char *name);
/* The same for a value that may hold any bytes; empty if it is absent. */
Str key_uri_bytes(const KeyUri *uri, const char *name);
Status key_uri_decode(Ctx *ctx, const KeyUri *uri, Str encoded, const char **out);
/* E_CONFIG_FILE. */
Status key_uri_invalid(Ctx *ctx, const KeyUri *uri, const char *reason);
/* True if `text` is not empty and has only letters, digits and characters of `others`. */
bool key_uri_is_word(const char *text, const char *others);

/* A token or PIN: the file's single line. It is erased when uri->scope closes. */
Status key_service_read_secret(Ctx *ctx, const KeyUri *uri, const char *path, const char **out);
/* An empty buffer that does not move while it is small, and is erased when uri->scope closes. */
StrBuf *key_service_buffer(const KeyUri *uri);
void key_service_append_base64(StrBuf *out, Str bytes);
/* Makes the call a POST of secrets with the URI's TLS options, and checks its address. */
Status key_service_prepare(Ctx *ctx, const KeyUri *uri, HttpCall *call);
/* The string `field` of a successful reply; else an outage if `is_transient`, or a refusal. */
Status key_service_result(Ctx *ctx, const KeyUri *uri, const HttpReply *reply, bool is_transient,
                          const char *field, Str *out);
Status key_service_decode_base64(Ctx *ctx, const KeyUri *uri, Str text, Str *out);

#endif
