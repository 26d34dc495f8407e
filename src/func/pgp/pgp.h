// SPDX-License-Identifier: Apache-2.0
//
// OpenPGP messages (RFC 4880) as pgcrypto makes and reads them: encrypted by a password, or for an
// RSA or Elgamal key. Signed ones are refused. Bad input raises E_EXTERNAL_ROUTINE with
// pgcrypto's text. Results lie in the scope of the Pgp, which one thread uses at a time.
#ifndef DBASPOT_FUNC_PGP_PGP_H
#define DBASPOT_FUNC_PGP_PGP_H

#include "base/array.h"
#include "base/str.h"

/* Algorithms have their numbers of the RFC. */
typedef struct PgpOptions {
    int32_t cipher, compression, compression_level;
    int32_t s2k_mode, s2k_count, s2k_digest, s2k_cipher; /* the last is 0 for `cipher` */
    int32_t converts_crlf, lacks_mdc, has_session_key, is_unicode;
} PgpOptions;

typedef struct Pgp {
    Ctx *ctx;
    Scope *scope;
    PgpOptions options;
    bool is_text; /* the plain data is text */
    Str password; /* of the message, or else of the secret key; absent: none */
    Str key;      /* a public or secret key; absent: the message has a password */
} Pgp;

/* Sets the defaults, and then what "name=value, ..." says. */
Status pgp_read_options(Pgp *self, Str text);
Status pgp_encrypt(Pgp *self, Str data, Str *out);
Status pgp_decrypt(Pgp *self, Str message, Str *out);
/* Of a key, or of the key that a message is for; else SYMKEY or ANYKEY. */
Status pgp_key_id(Pgp *self, Str data, Str *out);

typedef ARRAY(Str) PgpHeaders; /* names and values in turn */

Status pgp_armor(Pgp *self, Str data, const PgpHeaders *headers, Str *out);
/* `out` is NULL if only the headers are wanted. */
Status pgp_dearmor(Pgp *self, Str text, PgpHeaders *headers, Str *out);

#endif
