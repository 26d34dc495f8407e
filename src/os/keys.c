// SPDX-License-Identifier: Apache-2.0
//
// A key file's key seals the data directory's key under a random salt: salt, sealed key, tag. The
// file is read whenever it is needed, and the key is not kept. See keys.h.
#include "os/keys.h"

#include "os/file.h"
#include "os/random.h"
#include "os/secret.h"

#include <sys/stat.h>
#include <unistd.h>

typedef struct Wrapped {
    uint8_t salt[CIPHER_SALT_BYTES];
    uint8_t key[CIPHER_KEY_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES];
} Wrapped;
static_assert(sizeof(Wrapped) == KEY_WRAPPED_BYTES, "on disk");

static int digit_of(char c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

static bool parse_key(Str text, uint8_t out[CIPHER_KEY_BYTES])
{
    text = str_trim(text);
    if (text.len != 2 * CIPHER_KEY_BYTES)
        return false;
    for (size_t i = 0; i < CIPHER_KEY_BYTES; i++) {
        int high = digit_of(text.ptr[2 * i]), low = digit_of(text.ptr[2 * i + 1]);

        if (high < 0 || low < 0)
            return false;
        out[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

static Status read_file_key(Ctx *ctx, const char *path, uint8_t key[CIPHER_KEY_BYTES])
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "key file");
    Str text = {0};

    secret_forbid_core_dumps();
    TRY(files_read_all(ctx, scope, files_os(), path, &text));
    if (!parse_key(text, key)) {
        st = error_raise(ctx, E_CONFIG_FILE, "key file \"%s\" does not hold a key", path);
        error_hint(ctx, "A key is 64 hexadecimal digits: openssl rand -hex 32 makes one.");
    }
done:
    if (text.len)
        cipher_forget((char *)text.ptr, text.len);
    scope_close(scope);
    return st;
}

/* A salt is used once, so there is one nonce (SEAL-1). */
Status key_wrap(Ctx *ctx, const uint8_t *wrapping, Str label, const uint8_t *key, StrBuf *out)
{
    Status st = OK;
    Cipher *cipher = NULL;
    Wrapped wrapped;
    CipherText text = {.label = label, .pieces = {{key, wrapped.key, CIPHER_KEY_BYTES}}};

    TRY(random_entropy(ctx, wrapped.salt, sizeof wrapped.salt));
    TRY(cipher_new(ctx, wrapping, wrapped.salt, &cipher));
    cipher_seal(cipher, &text, wrapped.tag);
    strbuf_append(out, &wrapped, sizeof wrapped);
done:
    cipher_free(cipher);
    return st;
}

Status key_unwrap(Ctx *ctx, const uint8_t *wrapping, Str label, Str bytes, uint8_t *key,
                  bool *valid)
{
    Status st = OK;
    Cipher *cipher = NULL;
    Wrapped wrapped;
    CipherText text = {.label = label, .pieces = {{wrapped.key, NULL, CIPHER_KEY_BYTES}}};

    ASSERT(bytes.len == sizeof wrapped);
    memcpy(&wrapped, bytes.ptr, sizeof wrapped);
    text.pieces[0].to = key;
    TRY(cipher_new(ctx, wrapping, wrapped.salt, &cipher));
    *valid = cipher_open(cipher, &text, wrapped.tag);
done:
    cipher_free(cipher);
    return st;
}

static Status wrap(Ctx *ctx, const void *arg, const uint8_t key[CIPHER_KEY_BYTES], StrBuf *out)
{
    Status st = OK;
    uint8_t master[CIPHER_KEY_BYTES];

    TRY(read_file_key(ctx, arg, master));
    TRY(key_wrap(ctx, master, (Str){0}, key, out));
done:
    cipher_forget(master, sizeof master);
    return st;
}

static Status unwrap(Ctx *ctx, const void *arg, Str bytes, uint8_t key[CIPHER_KEY_BYTES])
{
    Status st = OK;
    uint8_t master[CIPHER_KEY_BYTES];
    bool valid = false;

    if (bytes.len != KEY_WRAPPED_BYTES)
        FAIL(ctx, E_CONFIG_FILE, "the data directory's key was not wrapped by a key file");
    TRY(read_file_key(ctx, arg, master));
    TRY(key_unwrap(ctx, master, (Str){0}, bytes, key, &valid));
    if (!valid)
        FAIL(ctx, E_CONFIG_FILE, "the key in file \"%s\" is not the data directory's",
             (const char *)arg);
done:
    cipher_forget(master, sizeof master);
    return st;
}

KeyProvider keys_in_file(const char *path)
{
    return (KeyProvider){.wrap = wrap, .unwrap = unwrap, .arg = path};
}

bool key_file_is_exposed(const char *path)
{
    struct stat status;

    if (stat(path, &status) != 0)
        return false;
    mode_t allowed = status.st_uid == 0 && geteuid() != 0 ? S_IRGRP : 0;
    return (status.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0;
}
