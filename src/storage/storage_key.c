// SPDX-License-Identifier: Apache-2.0
//
// The key of a data directory. It is made when the directory is, and lies in the file "key",
// wrapped by the key provider. That file is what tells an encrypted directory from another: it is
// the first to be written, and neither kind is ever opened as the other. Before any thread runs.
#include "storage/storage_core.h"

#include "base/crc32c.h"
#include "os/random.h"
#include "os/sealed_files.h"
#include "storage/storage_key.h"

typedef struct KeyHeader {
    char magic[8];
    uint32_t version;
    uint32_t checksum; /* CRC-32C of what follows */
} KeyHeader;
static_assert(sizeof(KeyHeader) == 16, "on disk");

#define KEY_VERSION 1

static const char key_magic[8] = {'d', 'b', 'a', 's', 'p', 'o', 't', 'K'};

/* Under another name first: the file is there whole, or not at all. */
static Status write_key(Ctx *ctx, Scope *scope, Storage *storage, const char *path)
{
    Status st = OK;
    Files *files = storage->raw_files;
    const char *draft = scope_printf(scope, "%s.new", path);
    KeyHeader header = {.version = KEY_VERSION};
    File *file = NULL;
    StrBuf bytes;

    strbuf_init(&bytes);
    strbuf_append(&bytes, &header, sizeof header);
    TRY(random_entropy(ctx, storage->key, sizeof storage->key));
    TRY(storage->options.keys.wrap(ctx, storage->options.keys.arg, storage->key, &bytes));
    memcpy(header.magic, key_magic, sizeof header.magic);
    header.checksum = crc32c(0, bytes.ptr + sizeof header, bytes.len - sizeof header);
    memcpy(bytes.ptr, &header, sizeof header);
    TRY(file_open(ctx, files, draft, FILE_WRITE | FILE_CREATE, &file));
    TRY(file_write(ctx, file, bytes.ptr, bytes.len, 0));
    TRY(file_sync(ctx, file));
    TRY(files_rename(ctx, files, draft, path));
    TRY(files_sync_dir(ctx, files, storage->dir));
done:
    file_close(file);
    strbuf_free(&bytes);
    return st;
}

Status storage_unwrap_key(Ctx *ctx, const KeyProvider *keys, const char *path, Str bytes,
                          uint8_t out[CIPHER_KEY_BYTES])
{
    Status st = OK;
    KeyHeader header;

    Str wrapped = {bytes.ptr + sizeof header, bytes.len - MIN(bytes.len, sizeof header)};
    if (wrapped.len)
        memcpy(&header, bytes.ptr, sizeof header);
    if (wrapped.len == 0 || memcmp(header.magic, key_magic, sizeof header.magic) != 0 ||
        header.checksum != crc32c(0, wrapped.ptr, wrapped.len))
        FAIL(ctx, E_DATA_CORRUPTED, "the file \"%s\" is damaged", path);
    if (header.version != KEY_VERSION)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "the file \"%s\" has the unknown format %u", path,
             header.version);
    TRY(keys->unwrap(ctx, keys->arg, wrapped, out));
done:
    return st;
}

static Status read_key(Ctx *ctx, Scope *scope, Storage *storage, const char *path)
{
    Str bytes;
    Status st = files_read_all(ctx, scope, storage->raw_files, path, &bytes);

    return st == OK ? storage_unwrap_key(ctx, &storage->options.keys, path, bytes, storage->key)
                    : st;
}

const uint8_t *storage_data_key(const Storage *storage)
{
    return storage->files == storage->raw_files ? NULL : storage->key;
}

Status storage_open_key(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "key");
    const char *path = scope_printf(scope, "%s/key", storage->dir);
    bool has_key = storage->options.keys.unwrap != NULL;
    bool encrypted, used;

    TRY(files_exists(ctx, storage->raw_files, path, &encrypted));
    TRY(files_exists(ctx, storage->raw_files, scope_printf(scope, "%s/wos", storage->dir), &used));
    if (encrypted && !has_key) {
        st = error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" is encrypted", storage->dir);
        error_hint(ctx, "Say where its key is: encryption_key_file.");
        goto done;
    }
    if (!has_key)
        goto done;
    if (!encrypted && used) {
        st = error_raise(ctx, E_CONFIG_FILE,
                         "data directory \"%s\" is not encrypted, and a key was given",
                         storage->dir);
        error_hint(ctx, "Only a new directory can be encrypted: copy the data into one.");
        goto done;
    }
    TRY(cipher_begin(ctx));
    TRY(encrypted ? read_key(ctx, scope, storage, path) : write_key(ctx, scope, storage, path));
    storage->files = sealed_files_new(storage->raw_files, storage->key);
    storage->ros.files = storage->files;
done:
    scope_close(scope);
    return st;
}
