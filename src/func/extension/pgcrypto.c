// SPDX-License-Identifier: Apache-2.0
//
// pgcrypto's digests, password hashes and random bytes. Password hashes come from libxcrypt, which
// is loaded on first use.
#include "func/datum_kernel.h"
#include "os/crypto.h"
#include "os/helper/helper.h"
#include "os/host.h"
#include "os/random.h"
#include "os/thread.h"

#include <stdlib.h>

#define LIBRARY            "libcrypt.so.1"
#define CRYPT_DATA_BYTES   32768
#define RANDOM_BYTES_MAX   1024
/* A hash goes on after a cancel, and at this cost it takes seconds. */
#define BCRYPT_COST_MAX    16
/* Up to this cost it takes some milliseconds, and is not worth a thread. */
#define BCRYPT_COST_QUICK  8
#define PASSWORD_BYTES_MAX 511
#define HASH_BYTES_MAX     383

static char *(*crypt_hash)(const char *password, const char *setting, void *data, int bytes);
static char *(*crypt_salt)(const char *prefix, unsigned long count, const char *entropy,
                           int entropy_bytes, char *out, int out_bytes);

static void load_library(void)
{
    /* libxcrypt has the second name where it does not replace glibc's own libcrypt. */
    static const char *const names[] = {LIBRARY, "libcrypt.so.2"};

    for (size_t i = 0; crypt_hash == NULL && i < ARRAY_COUNT(names); i++)
        if (host_load_function(names[i], "crypt_gensalt_rn", &crypt_salt))
            host_load_function(names[i], "crypt_rn", &crypt_hash);
}

static Status need_library(Ctx *ctx)
{
    static Once once = ONCE_INIT;

    once_run(&once, load_library);
    if (crypt_hash)
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "password hashes need " LIBRARY ", which could not be loaded");
}

static const char *text_of(FuncCall *call, const Datum *arg)
{
    return str_to_c(call->scope, strview_str(&arg->string));
}

/* digest(data, type) and hmac(data, key, type) */
DATUM_KERNEL(func_digest)
{
    StrBuf *digest = kernel_buffer(call);
    Str key = strview_str(&arg[1].string);
    Status st = crypto_named_digest(call->ctx, text_of(call, &arg[call->args_count - 1]),
                                    call->args_count == 3 ? &key : NULL,
                                    strview_str(&arg[0].string), digest);

    return st == OK ? kernel_return(strbuf_str(digest), out) : st;
}

DATUM_KERNEL(func_gen_random_bytes)
{
    char *bytes = scope_alloc(call->scope, RANDOM_BYTES_MAX);

    if (arg[0].int32 < 1 || arg[0].int32 > RANDOM_BYTES_MAX)
        return error_raise(call->ctx, E_EXTERNAL_ROUTINE, "Length not in range");
    Status st = random_entropy(call->ctx, bytes, (size_t)arg[0].int32);
    return st == OK ? kernel_return(str_make(bytes, (size_t)arg[0].int32), out) : st;
}

typedef struct PasswordHash {
    char password[PASSWORD_BYTES_MAX + 1], setting[HASH_BYTES_MAX + 1];
    char hash[HASH_BYTES_MAX + 1]; /* empty: it failed */
    char work[CRYPT_DATA_BYTES];
} PasswordHash;

static void hash_password(void *data)
{
    PasswordHash *self = data;
    const char *hash = crypt_hash(self->password, self->setting, self->work, CRYPT_DATA_BYTES);

    if (hash)
        memcpy(self->hash, hash, MIN(strlen(hash), HASH_BYTES_MAX));
}

DATUM_KERNEL(func_crypt)
{
    Status st = OK;
    const char *setting = text_of(call, &arg[1]);
    Str password = strview_str(&arg[0].string);
    bool is_bcrypt = strlen(setting) > 4 && strncmp(setting, "$2", 2) == 0;
    long cost = is_bcrypt ? strtol(setting + 4, NULL, 10) : 0;
    PasswordHash *job = scope_new(call->scope, PasswordHash);

    TRY(need_library(call->ctx));
    TRY(ctx_charge(call->ctx, UINT32_MAX)); /* too slow for constant folding on an event loop */
    if (cost > BCRYPT_COST_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "the cost of a bcrypt hash can be at most %d",
             BCRYPT_COST_MAX);
    if (password.len <= PASSWORD_BYTES_MAX &&
        (is_bcrypt || *setting != '$' || strncmp(setting, "$1$", 3) == 0)) {
        memcpy(job->password, password.ptr, password.len);
        memcpy(job->setting, setting, MIN(strlen(setting), HASH_BYTES_MAX));
        if (cost > BCRYPT_COST_QUICK || *setting == '_') /* extended DES has a number of rounds */
            TRY(helper_run(call->ctx, hash_password, job, sizeof *job));
        else
            hash_password(job);
    }
    if (job->hash[0] == '\0')
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
             "invalid salt, or a password of more than 511 bytes");
    TRY(kernel_return(str_from(job->hash), out));
done:
    return st;
}

DATUM_KERNEL(func_gen_salt)
{
    static const struct {
        const char *name, *prefix;
        int32_t rounds, rounds_min, rounds_max;
    } kinds[] = {{"bf", "$2a$", 6, 4, 31},
                 {"md5", "$1$", 0, 0, 0},
                 {"xdes", "_", 725, 1, 16777215},
                 {"des", "", 0, 0, 0}};
    Status st = OK;
    char entropy[16], salt[64];
    size_t at = 0;

    while (at < ARRAY_COUNT(kinds) &&
           !str_equal_nocase(strview_str(&arg[0].string), str_from(kinds[at].name)))
        at++;
    if (at == ARRAY_COUNT(kinds))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "gen_salt: Unknown salt algorithm");
    int32_t rounds = call->args_count > 1 && arg[1].int32 ? arg[1].int32 : kinds[at].rounds;
    TRY(need_library(call->ctx));
    TRY(random_entropy(call->ctx, entropy, sizeof entropy));
    if (!crypt_salt(kinds[at].prefix, 0, entropy, sizeof entropy, salt, sizeof salt))
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "gen_salt: this system's libxcrypt lacks %s",
             kinds[at].name);
    if (rounds < kinds[at].rounds_min || rounds > kinds[at].rounds_max ||
        !crypt_salt(kinds[at].prefix, (unsigned long)rounds, entropy, sizeof entropy, salt,
                    sizeof salt))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "gen_salt: Incorrect number of rounds");
    TRY(kernel_return(str_copy(call->scope, str_from(salt)), out));
done:
    return st;
}
