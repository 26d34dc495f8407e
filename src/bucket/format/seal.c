// SPDX-License-Identifier: Apache-2.0
//
// A seal is the wrapped key, which is empty without encryption, then a salt, the bytes and a tag.
// Each seal derives its own key from the salt, so the nonce is constant. See seal.h.
#include "bucket/format/seal.h"

#include "os/random.h"

void sealer_use(Sealer *sealer, Keyring *ring)
{
    strbuf_clear(&sealer->wrapped);
    if (ring)
        memcpy(sealer->key, keyring_newest(ring, &sealer->wrapped)->bytes, sizeof sealer->key);
}

void sealer_free(Sealer *sealer)
{
    cipher_forget(sealer->key, sizeof sealer->key);
    strbuf_free(&sealer->wrapped);
}

Status seal_put(Ctx *ctx, const Sealer *sealer, StrBuf *out, size_t start, Str secret)
{
    Status st = OK;
    uint8_t salt[CIPHER_SALT_BYTES], tag[CIPHER_TAG_BYTES];
    Cipher *cipher = NULL;

    bytes_put_str(out, strbuf_str(&sealer->wrapped));
    if (sealer->wrapped.len == 0) {
        bytes_put_str(out, secret);
        return OK;
    }
    TRY(random_entropy(ctx, salt, sizeof salt));
    TRY(cipher_new(ctx, sealer->key, salt, &cipher));
    strbuf_append(out, salt, sizeof salt);
    bytes_put_str(out, secret);
    char *bytes = out->ptr + out->len - secret.len;
    cipher_seal(cipher,
                &(CipherText){.label = {out->ptr + start, out->len - secret.len - start},
                              .pieces = {{bytes, bytes, secret.len}}},
                tag);
    strbuf_append(out, tag, sizeof tag);
done:
    cipher_free(cipher);
    return st;
}

static Status find_key(Ctx *ctx, Sealer *sealer, Str wrapped)
{
    Status st = OK;
    const KeyProvider *provider = &sealer->provider;

    if (wrapped.len && !provider->unwrap) {
        st = error_raise(ctx, E_CONFIG_FILE, "the database in the object store is encrypted");
        error_hint(ctx, "Set encryption_key or encryption_key_file.");
        return st;
    }
    if (!wrapped.len && provider->unwrap)
        FAIL(ctx, E_CONFIG_FILE,
             "the database in the object store is not encrypted, and a key was given");
    if (str_equal(wrapped, strbuf_str(&sealer->wrapped)))
        return OK;
    strbuf_clear(&sealer->wrapped);
    TRY(provider->unwrap(ctx, provider->arg, wrapped, sealer->key));
    strbuf_append_str(&sealer->wrapped, wrapped);
done:
    return st;
}

Status seal_take(Ctx *ctx, Sealer *sealer, ByteReader *reader, const char *start, StrBuf *secret)
{
    Status st = OK;
    Cipher *cipher = NULL;
    Str wrapped = bytes_take_str(reader);
    Str salt = bytes_take(reader, wrapped.len ? CIPHER_SALT_BYTES : 0);
    size_t length = bytes_take_u32(reader);
    size_t label_bytes = (size_t)(reader->rest.ptr - start);
    Str bytes = bytes_take(reader, length);
    Str tag = bytes_take(reader, wrapped.len ? CIPHER_TAG_BYTES : 0);

    strbuf_clear(secret);
    if (reader->bad)
        return OK;
    TRY(find_key(ctx, sealer, wrapped));
    memcpy(strbuf_reserve(secret, length + 1), bytes.ptr, length);
    secret->len = length;
    if (wrapped.len == 0)
        return OK;
    TRY(cipher_new(ctx, sealer->key, (const uint8_t *)salt.ptr, &cipher));
    reader->bad = !cipher_open(cipher,
                               &(CipherText){.label = {start, label_bytes},
                                             .pieces = {{secret->ptr, secret->ptr, length}}},
                               (const uint8_t *)tag.ptr);
done:
    cipher_free(cipher);
    return st;
}
