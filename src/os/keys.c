// SPDX-License-Identifier: Apache-2.0
//
// A key file's key seals the data directory's key under a random salt: salt, sealed key, tag. The
// file is read whenever it is needed, and the key is not kept. See keys.h.
#include "os/keys.h"

#include "os/file.h"
#include "os/random.h"

#include <sys/stat.h>
#include <unistd.h>

typedef struct Wrapped {
    uint8_t salt[CIPHER_SALT_BYTES];
    uint8_t key[CIPHER_KEY_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES];
} Wrapped;
static_assert(sizeof(Wrapped) == 64, "on disk");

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

/* The file's key, as a cipher for one salt. */
static Status open_file_key(Ctx *ctx, const char *path, const uint8_t salt[CIPHER_SALT_BYTES],
                            Cipher **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "key file");
    uint8_t key[CIPHER_KEY_BYTES];
    Str text = {0};

    TRY(files_read_all(ctx, scope, files_os(), path, &text));
    if (!parse_key(text, key)) {
        st = error_raise(ctx, E_CONFIG_FILE, "key file \"%s\" does not hold a key", path);
        error_hint(ctx, "A key is 64 hexadecimal digits: openssl rand -hex 32 makes one.");
        goto done;
    }
    TRY(cipher_new(ctx, key, salt, out));
done:
    if (text.len)
        cipher_forget((char *)text.ptr, text.len);
    cipher_forget(key, sizeof key);
    scope_close(scope);
    return st;
}

/* A salt is used once, so there is one nonce (SEAL-1). */
static CipherText key_text(const void *from, void *to)
{
    return (CipherText){.pieces = {{from, to, CIPHER_KEY_BYTES}}};
}

static Status wrap(Ctx *ctx, const void *arg, const uint8_t key[CIPHER_KEY_BYTES], StrBuf *out)
{
    Status st = OK;
    Cipher *cipher = NULL;
    Wrapped wrapped;
    CipherText text = key_text(key, wrapped.key);

    TRY(random_entropy(ctx, wrapped.salt, sizeof wrapped.salt));
    TRY(open_file_key(ctx, arg, wrapped.salt, &cipher));
    cipher_seal(cipher, &text, wrapped.tag);
    strbuf_append(out, &wrapped, sizeof wrapped);
done:
    cipher_free(cipher);
    return st;
}

static Status unwrap(Ctx *ctx, const void *arg, Str bytes, uint8_t key[CIPHER_KEY_BYTES])
{
    Status st = OK;
    Cipher *cipher = NULL;
    Wrapped wrapped;
    CipherText text = key_text(wrapped.key, key);

    if (bytes.len != sizeof wrapped)
        FAIL(ctx, E_CONFIG_FILE, "the data directory's key was not wrapped by a key file");
    memcpy(&wrapped, bytes.ptr, sizeof wrapped);
    TRY(open_file_key(ctx, arg, wrapped.salt, &cipher));
    if (!cipher_open(cipher, &text, wrapped.tag))
        FAIL(ctx, E_CONFIG_FILE, "the key in file \"%s\" is not the data directory's",
             (const char *)arg);
done:
    cipher_free(cipher);
    return st;
}

KeyProvider keys_in_file(const char *path)
{
    return (KeyProvider){wrap, unwrap, path};
}

bool key_file_is_exposed(const char *path)
{
    struct stat status;

    if (stat(path, &status) != 0)
        return false;
    mode_t allowed = status.st_uid == 0 && geteuid() != 0 ? S_IRGRP : 0;
    return (status.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0;
}
