// SPDX-License-Identifier: Apache-2.0
//
// The file "keys" is written last, so a directory that has it has the other key files too.
// See keys.h.
#include "audit/keys.h"

#include "base/bytes.h"
#include "base/memory.h"
#include "os/random.h"

#define KEYS_FILE   "keys"
#define KEYS_MAGIC  "dbaspotL"
#define KEYS_FORMAT 1u

typedef struct Secrets {
    uint8_t encryption[CIPHER_KEY_BYTES];
    uint8_t seed[SIGNATURE_SEED_BYTES];
    bool is_master_local;
} Secrets;
static_assert(SIGNATURE_SEED_BYTES == CIPHER_KEY_BYTES, "a provider wraps both");

static const char *path_in(Scope *scope, const AuditDir *dir, const char *name)
{
    return scope_printf(scope, "%s/%s", dir->path, name);
}

static Status write_secrets(Ctx *ctx, Scope *scope, const AuditDir *dir, const KeyProvider *master,
                            const Secrets *secrets)
{
    Status st = OK;
    StrBuf bytes = {0}, wrapped = {0};

    strbuf_append_c(&bytes, KEYS_MAGIC);
    bytes_put_u32(&bytes, KEYS_FORMAT);
    bytes_put_u8(&bytes, secrets->is_master_local);
    TRY(master->wrap(ctx, master->arg, secrets->encryption, &wrapped));
    bytes_put_str(&bytes, strbuf_str(&wrapped));
    strbuf_clear(&wrapped);
    TRY(master->wrap(ctx, master->arg, secrets->seed, &wrapped));
    bytes_put_str(&bytes, strbuf_str(&wrapped));
    TRY(files_replace(ctx, dir->files, path_in(scope, dir, KEYS_FILE), strbuf_str(&bytes)));
done:
    strbuf_free(&wrapped);
    strbuf_free(&bytes);
    return st;
}

static Status read_secrets(Ctx *ctx, Scope *scope, const AuditDir *dir, Secrets *out)
{
    Status st = OK;
    const char *path = path_in(scope, dir, KEYS_FILE);
    ByteReader reader = {0};

    TRY(files_read_all(ctx, scope, dir->files, path, &reader.rest));
    bool is_ours = str_is(bytes_take(&reader, strlen(KEYS_MAGIC)), KEYS_MAGIC) &&
                   bytes_take_u32(&reader) == KEYS_FORMAT;
    out->is_master_local = bytes_take_u8(&reader);
    Str encryption = bytes_take_str(&reader), seed = bytes_take_str(&reader);
    if (!is_ours || reader.bad || reader.rest.len)
        FAIL(ctx, E_DATA_CORRUPTED, "the file \"%s\" is damaged or has an unknown format", path);
    KeyProvider master = out->is_master_local
                             ? keys_in_file(path_in(scope, dir, AUDIT_LOCAL_KEY_FILE))
                             : dir->master;
    if (!master.unwrap) {
        error_raise(ctx, E_CONFIG_FILE, "the audit log in \"%s\" needs its master key", dir->path);
        error_hint(ctx, "Set audit_key, or the master key of the data directory.");
        return E_CONFIG_FILE;
    }
    TRY(master.unwrap(ctx, master.arg, encryption, out->encryption));
    TRY(master.unwrap(ctx, master.arg, seed, out->seed));
done:
    return st;
}

static Status make_local_master(Ctx *ctx, Files *files, const char *path)
{
    char digits[2 * CIPHER_KEY_BYTES];
    Status st = random_entropy(ctx, digits, sizeof digits);

    for (size_t i = 0; st == OK && i < sizeof digits; i++)
        digits[i] = "0123456789abcdef"[digits[i] & 15];
    if (st == OK)
        st = files_replace(ctx, files, path, str_make(digits, sizeof digits));
    cipher_forget(digits, sizeof digits);
    return st;
}

static Status create_secrets(Ctx *ctx, Scope *scope, const AuditDir *dir, Secrets *out)
{
    Status st = OK;
    const char *local = path_in(scope, dir, AUDIT_LOCAL_KEY_FILE);
    KeyProvider master = dir->master.wrap ? dir->master : keys_in_file(local);
    SignatureKey *key = NULL;
    StrBuf pem = {0};

    out->is_master_local = !dir->master.wrap;
    if (out->is_master_local)
        TRY(make_local_master(ctx, dir->files, local));
    TRY(random_entropy(ctx, out->encryption, sizeof out->encryption));
    TRY(random_entropy(ctx, out->seed, sizeof out->seed));
    TRY(signature_key_from_seed(ctx, scope, out->seed, &key));
    signature_key_pem(key, &pem);
    TRY(files_replace(ctx, dir->files, path_in(scope, dir, AUDIT_PUBLIC_KEY_FILE),
                      strbuf_str(&pem)));
    TRY(write_secrets(ctx, scope, dir, &master, out));
done:
    strbuf_free(&pem);
    return st;
}

static void wipe(void *arg)
{
    AuditKeys *keys = arg;

    cipher_forget(keys->encryption, sizeof keys->encryption);
}

Status audit_keys_open(Ctx *ctx, Scope *scope, const AuditDir *dir, bool creates, AuditKeys **out)
{
    Status st = OK;
    AuditKeys *keys = *out = scope_new(scope, AuditKeys);
    Secrets secrets = {0};
    bool exists = true;

    scope_defer(scope, wipe, keys);
    TRY(cipher_begin(ctx));
    if (creates)
        TRY(files_exists(ctx, dir->files, path_in(scope, dir, KEYS_FILE), &exists));
    TRY(exists ? read_secrets(ctx, scope, dir, &secrets)
               : create_secrets(ctx, scope, dir, &secrets));
    memcpy(keys->encryption, secrets.encryption, sizeof keys->encryption);
    keys->is_master_local = secrets.is_master_local;
    TRY(signature_key_from_seed(ctx, scope, secrets.seed, &keys->signing));
done:
    cipher_forget(&secrets, sizeof secrets);
    return st;
}

Status audit_keys_require(Ctx *ctx, Scope *scope, const AuditDir *dir)
{
    bool exists = false;
    Status st = files_exists(ctx, dir->files, path_in(scope, dir, KEYS_FILE), &exists);

    if (st != OK || exists)
        return st;
    error_raise(ctx, E_CONFIG_FILE, "a new audit log needs a master key");
    error_hint(ctx, "Set audit_key. With the value \"unprotected\", the key lies beside the log, "
                    "and whoever can read the directory can read and forge the log.");
    return E_CONFIG_FILE;
}

Status audit_keys_rewrap(Ctx *ctx, const AuditDir *dir, const KeyProvider *master)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "audit keys");
    Secrets secrets = {0};

    TRY(cipher_begin(ctx));
    TRY(read_secrets(ctx, scope, dir, &secrets));
    bool was_local = secrets.is_master_local;
    secrets.is_master_local = false;
    TRY(write_secrets(ctx, scope, dir, master, &secrets));
    if (was_local)
        TRY(files_unlink(ctx, dir->files, path_in(scope, dir, AUDIT_LOCAL_KEY_FILE)));
done:
    cipher_forget(&secrets, sizeof secrets);
    scope_close(scope);
    return st;
}

Status audit_keys_read_public(Ctx *ctx, Scope *scope, Files *files, const char *path,
                              SignatureKey **out)
{
    Str pem;
    Status st = files_read_all(ctx, scope, files, path, &pem);

    return st == OK ? signature_key_from_pem(ctx, scope, pem, out) : st;
}
