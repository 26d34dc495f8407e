// SPDX-License-Identifier: Apache-2.0
//
// The file is a header and, in format 2, the master key's URI, the time of wrapping, and each key's
// id, time of creation and wrapped form. Format 1 has only the wrapped form of key 0. The URI is
// for display: only the configuration decides which service is contacted. See keyring.h.
#include "storage/keys/keyring.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/kms/kms.h"
#include "os/random.h"
#include "os/thread.h"

#define KEYRING_VERSION 2
#define KEYRING_MAGIC   STR("dbaspotK")
#define KEYS_MAX        256u

typedef struct Entry {
    uint32_t id;
    int64_t created_us;
    Str wrapped;
} Entry;

/* What the file says. Immutable. */
typedef struct Contents {
    Scope *scope;
    const char *master_key;
    int64_t wrapped_us;
    uint32_t count;
    Entry entries[KEYS_MAX]; /* oldest first */
} Contents;

struct Keyring {
    KeyringPlace place;
    Scope *scope;
    const char *path;
    KeySet *keys;
    Mutex mutex; /* guards `contents` against the thread that changes it */
    Contents *contents;
};

static Contents *contents_new(void)
{
    Scope *scope = scope_open(NULL, "keyring contents");
    Contents *contents = scope_new(scope, Contents);

    contents->scope = scope;
    contents->master_key = "file:";
    return contents;
}

static Keyring *ring_new(const KeyringPlace *place)
{
    Scope *scope = scope_open(NULL, "keyring");
    Keyring *ring = scope_new(scope, Keyring);

    *ring = (Keyring){.place = *place,
                      .scope = scope,
                      .path = scope_printf(scope, "%s/%s", place->dir, place->name),
                      .keys = keyset_new(),
                      .contents = contents_new()};
    ring->place.dir = scope_strdup(scope, place->dir);
    mutex_init(&ring->mutex);
    kms_cache_hold();
    return ring;
}

void keyring_close(Keyring *ring)
{
    if (!ring)
        return;
    kms_cache_release();
    keyset_free(ring->keys);
    scope_close(ring->contents->scope);
    mutex_free(&ring->mutex);
    scope_close(ring->scope);
}

KeySet *keyring_keys(Keyring *ring)
{
    return ring ? ring->keys : NULL;
}

const char *keyring_dir(const Keyring *ring)
{
    return ring->place.dir;
}

const KeyProvider *keyring_provider(const Keyring *ring)
{
    return &ring->place.provider;
}

const DataKey *keyring_newest(Keyring *ring, StrBuf *wrapped)
{
    mutex_lock(&ring->mutex);
    const Entry *entry = &ring->contents->entries[ring->contents->count - 1];
    const DataKey *key = keyset_find(ring->keys, entry->id);
    strbuf_append_str(wrapped, entry->wrapped);
    mutex_unlock(&ring->mutex);
    return key;
}

void keyring_prefer_wrapping_key(Keyring *ring)
{
    StrBuf wrapped = {0};

    (void)keyring_newest(ring, &wrapped);
    kms_prefer(strbuf_str(&wrapped));
    strbuf_free(&wrapped);
}

uint32_t keyring_status(Keyring *ring, Scope *scope, KeyStatus **out)
{
    mutex_lock(&ring->mutex);
    const Contents *contents = ring->contents;
    uint32_t count = contents->count;
    *out = scope_new_array(scope, KeyStatus, count);
    for (uint32_t i = 0; i < count; i++)
        (*out)[i] = (KeyStatus){.dir = scope_strdup(scope, ring->place.dir),
                                .id = contents->entries[i].id,
                                .is_newest = i + 1 == count,
                                .created_us = contents->entries[i].created_us,
                                .wrapped_us = contents->wrapped_us,
                                .master_key = scope_strdup(scope, contents->master_key)};
    mutex_unlock(&ring->mutex);
    return count;
}

/* --- reading --------------------------------------------------------------------------------- */

static bool decode_entries(ByteReader *reader, Contents *out)
{
    Str master_key = bytes_take_str(reader);
    size_t bad_at;

    out->master_key = str_to_c(out->scope, master_key);
    out->wrapped_us = (int64_t)bytes_take_u64(reader);
    out->count = bytes_take_u32(reader);
    if (out->count == 0 || out->count > KEYS_MAX || !str_utf8_valid(master_key, &bad_at))
        return false;
    for (uint32_t i = 0; i < out->count; i++) {
        Entry *entry = &out->entries[i];

        entry->id = bytes_take_u32(reader);
        entry->created_us = (int64_t)bytes_take_u64(reader);
        entry->wrapped = str_copy(out->scope, bytes_take_str(reader));
        if (entry->id == UINT32_MAX || (i > 0 && entry->id <= out->entries[i - 1].id))
            return false;
    }
    return !reader->bad && reader->rest.len == 0;
}

static Status decode(Ctx *ctx, const char *path, Str bytes, Contents *out)
{
    Status st = OK;
    ByteReader reader = {.rest = bytes};
    bool is_ours = str_equal(bytes_take(&reader, KEYRING_MAGIC.len), KEYRING_MAGIC);
    uint32_t version = bytes_take_u32(&reader), checksum = bytes_take_u32(&reader);

    if (reader.bad || !is_ours || reader.rest.len == 0 ||
        checksum != crc32c(0, reader.rest.ptr, reader.rest.len) ||
        (version == KEYRING_VERSION && !decode_entries(&reader, out)))
        FAIL(ctx, E_DATA_CORRUPTED, "the file \"%s\" is damaged", path);
    if (version == 1)
        out->entries[out->count++] = (Entry){.wrapped = str_copy(out->scope, reader.rest)};
    else if (version != KEYRING_VERSION)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "the file \"%s\" has the unknown format %u", path,
             version);
done:
    return st;
}

static Status unwrap_keys(Ctx *ctx, Keyring *ring)
{
    Status st = OK;
    const KeyProvider *provider = &ring->place.provider;
    uint8_t key[CIPHER_KEY_BYTES];

    TRY(cipher_begin(ctx));
    for (uint32_t i = 0; i < ring->contents->count; i++) {
        const Entry *entry = &ring->contents->entries[i];

        TRY(provider->unwrap(ctx, provider->arg, entry->wrapped, key));
        keyset_add(ring->keys, entry->id, key);
    }
done:
    if (st != OK && ring->contents->wrapped_us)
        error_detail(ctx, "The keys in \"%s\" were wrapped by \"%s\".", ring->path,
                     ring->contents->master_key);
    cipher_forget(key, sizeof key);
    return st;
}

static Status publish(Status st, Keyring *ring, Keyring **out)
{
    if (st == OK)
        *out = ring;
    else
        keyring_close(ring);
    return st;
}

Status keyring_parse(Ctx *ctx, const KeyringPlace *place, Str bytes, Keyring **out)
{
    Keyring *ring = ring_new(place);
    Status st = decode(ctx, ring->path, bytes, ring->contents);

    return publish(st == OK ? unwrap_keys(ctx, ring) : st, ring, out);
}

Status keyring_open(Ctx *ctx, const KeyringPlace *place, Keyring **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "key file");
    Str bytes;

    TRY(files_read_all(ctx, scope, place->files,
                       scope_printf(scope, "%s/%s", place->dir, place->name), &bytes));
    TRY(keyring_parse(ctx, place, bytes, out));
done:
    scope_close(scope);
    return st;
}

/* --- writing --------------------------------------------------------------------------------- */

static void encode(const Contents *contents, StrBuf *out)
{
    StrBuf body = {0};

    bytes_put_str(&body, str_from(contents->master_key));
    bytes_put_u64(&body, (uint64_t)contents->wrapped_us);
    bytes_put_u32(&body, contents->count);
    for (uint32_t i = 0; i < contents->count; i++) {
        bytes_put_u32(&body, contents->entries[i].id);
        bytes_put_u64(&body, (uint64_t)contents->entries[i].created_us);
        bytes_put_str(&body, contents->entries[i].wrapped);
    }
    strbuf_append_str(out, KEYRING_MAGIC);
    bytes_put_u32(out, KEYRING_VERSION);
    bytes_put_u32(out, crc32c(0, body.ptr, body.len));
    strbuf_append_str(out, strbuf_str(&body));
    strbuf_free(&body);
}

static Status write_file(Ctx *ctx, const Keyring *ring, const Contents *contents)
{
    Status st = OK;
    Files *files = ring->place.files;
    const char *draft = scope_printf(contents->scope, "%s.new", ring->path);
    File *file = NULL;
    StrBuf bytes = {0};

    encode(contents, &bytes);
    TRY(file_open(ctx, files, draft, FILE_WRITE | FILE_CREATE, &file));
    TRY(file_write(ctx, file, bytes.ptr, bytes.len, 0));
    TRY(file_truncate(ctx, file, bytes.len));
    TRY(file_sync(ctx, file));
    TRY(keyset_begin_replace(ctx, ring->keys));
    st = files_rename(ctx, files, draft, ring->path);
    keyset_end_replace(ring->keys);
    if (st == OK)
        st = files_sync_dir(ctx, files, ring->place.dir);
done:
    file_close(file);
    strbuf_free(&bytes);
    return st;
}

/* Takes `contents` over. `added` is NULL or the key of its last entry. */
static Status commit(Ctx *ctx, Keyring *ring, Contents *contents, const uint8_t *added)
{
    Status st = write_file(ctx, ring, contents);
    Contents *unused = contents;

    if (st == OK) {
        mutex_lock(&ring->mutex);
        if (added) /* KEYS-1 */
            keyset_add(ring->keys, contents->entries[contents->count - 1].id, added);
        unused = ring->contents;
        ring->contents = contents;
        mutex_unlock(&ring->mutex);
    }
    scope_close(unused->scope);
    return st;
}

static Status wrap_entry(Ctx *ctx, const Keyring *ring, Entry entry, const uint8_t *key,
                         Contents *into)
{
    StrBuf wrapped = {0};
    Status st = ring->place.provider.wrap(ctx, ring->place.provider.arg, key, &wrapped);

    entry.wrapped = str_copy(into->scope, strbuf_str(&wrapped));
    into->entries[into->count++] = entry;
    strbuf_free(&wrapped);
    return st;
}

static Status wrap_and_commit(Ctx *ctx, Keyring *ring, const uint8_t *added)
{
    Status st = OK;
    const KeyProvider *provider = &ring->place.provider;
    const DataKey *newest = keyset_newest(ring->keys);
    Contents *contents = contents_new();
    StrBuf name = {0};

    if (provider->name) {
        TRY(provider->name(ctx, provider->arg, &name));
        contents->master_key = str_to_c(contents->scope, strbuf_str(&name));
    }
    contents->wrapped_us = clock_wall_us();
    for (uint32_t i = 0; i < ring->contents->count; i++) {
        Entry entry = ring->contents->entries[i];

        TRY(wrap_entry(ctx, ring, entry, keyset_find(ring->keys, entry.id)->bytes, contents));
    }
    if (added)
        TRY(wrap_entry(
            ctx, ring,
            (Entry){.id = newest ? newest->id + 1 : 0, .created_us = contents->wrapped_us}, added,
            contents));
done:
    strbuf_free(&name);
    if (st == OK)
        return commit(ctx, ring, contents, added);
    scope_close(contents->scope);
    return st;
}

Status keyring_rewrap(Ctx *ctx, Keyring *ring)
{
    return wrap_and_commit(ctx, ring, NULL);
}

Status keyring_add(Ctx *ctx, Keyring *ring)
{
    Status st = OK;
    uint8_t key[CIPHER_KEY_BYTES];

    if (ring->contents->count == KEYS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "\"%s\" has %u data keys that are still in use",
             ring->path, KEYS_MAX);
    TRY(cipher_begin(ctx));
    TRY(random_entropy(ctx, key, sizeof key));
    TRY(wrap_and_commit(ctx, ring, key));
done:
    cipher_forget(key, sizeof key);
    return st;
}

Status keyring_retire(Ctx *ctx, Keyring *ring)
{
    const Contents *now = ring->contents;
    Contents *contents = contents_new();

    contents->master_key = scope_strdup(contents->scope, now->master_key);
    contents->wrapped_us = now->wrapped_us;
    contents->entries[contents->count++] = now->entries[now->count - 1];
    contents->entries[0].wrapped = str_copy(contents->scope, contents->entries[0].wrapped);
    return commit(ctx, ring, contents, NULL);
}

Status keyring_create(Ctx *ctx, const KeyringPlace *place, Keyring **out)
{
    Keyring *ring = ring_new(place);

    return publish(keyring_add(ctx, ring), ring, out);
}
