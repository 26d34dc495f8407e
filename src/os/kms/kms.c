// SPDX-License-Identifier: Apache-2.0
//
// A key file wraps keys directly. A service wraps a random wrapping key, which the process caches
// and which wraps the callers' keys (KMS-1). Such a wrapped key is the envelope (version, service,
// generation, time, the service's ciphertext), then the key encrypted under the wrapping key with
// the envelope as associated data. See kms.h.
#include "os/kms/kms.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/crypto.h"
#include "os/file.h"
#include "os/kms/service.h"
#include "os/random.h"
#include "os/secret.h"
#include "os/thread.h"

#define ENVELOPE_VERSION 1
#define URIS_MAX         64u
#define SPACES           " \t\r\n"

typedef struct MasterKey {
    KeyUri uri;
    const KeyService *service; /* NULL: the key file at `path` */
    const char *path;
} MasterKey;
typedef ARRAY(MasterKey) MasterKeys;

typedef struct Envelope {
    Str bytes;
    uint8_t service;
    uint32_t generation;
    uint64_t created_us;
    Str ciphertext;
} Envelope;

/* Valid while the cache is held. */
typedef struct WrappingKey {
    struct WrappingKey *next;
    char *uri;
    Envelope envelope;
    uint8_t *key;
    bool is_preferred; /* guarded by cache_mutex; the rest is immutable */
} WrappingKey;

static const KeyService *const services[] = {&vault_service, &aws_service, &pkcs11_service};

static Mutex cache_mutex = MUTEX_INIT;
static WrappingKey *cache;
static uint32_t cache_holders;

/* --- the list of master keys ----------------------------------------------------------------- */

static Status add_master(Ctx *ctx, const KeyUri *uri, MasterKeys *out)
{
    Status st = OK;
    MasterKey master = {.uri = *uri};

    for (size_t i = 0; i < ARRAY_COUNT(services); i++) {
        if (str_is(uri->scheme, services[i]->scheme))
            master.service = services[i];
    }
    if (!master.service && !str_is(uri->scheme, "file"))
        return key_uri_invalid(ctx, uri, "expected file:, vault:, pkcs11: or awskms:");
    if (out->count == URIS_MAX)
        FAIL(ctx, E_CONFIG_FILE, "there are more than %u master keys", URIS_MAX);
    TRY(key_uri_check_options(ctx, uri, master.service ? master.service->options : ""));
    if (!master.service)
        TRY(key_uri_decode(ctx, uri, uri->path, &master.path));
    array_push(uri->scope, out, master);
done:
    return st;
}

static Status parse_uris(Ctx *ctx, Scope *scope, const char *text, bool in_list, MasterKeys *out);

static Status read_list(Ctx *ctx, const KeyUri *uri, MasterKeys *out)
{
    Status st = OK;
    const char *path;
    Str text;

    TRY(key_uri_check_options(ctx, uri, ""));
    TRY(key_uri_decode(ctx, uri, uri->path, &path));
    TRY(files_read_all(ctx, uri->scope, files_os(), path, &text));
    if (text.len >= 3 && memcmp(text.ptr, "\xEF\xBB\xBF", 3) == 0) /* byte order mark */
        text = str_make(text.ptr + 3, text.len - 3);
    uint32_t before = out->count;
    if (text.len && memchr(text.ptr, '\0', text.len))
        FAIL(ctx, E_CONFIG_FILE, "file \"%s\" is not UTF-8 text", path);
    TRY(parse_uris(ctx, uri->scope, str_to_c(uri->scope, text), true, out));
    if (out->count == before)
        FAIL(ctx, E_CONFIG_FILE, "file \"%s\" lists no master key", path);
done:
    return st;
}

static Status parse_uris(Ctx *ctx, Scope *scope, const char *text, bool in_list, MasterKeys *out)
{
    Status st = OK;
    KeyUri uri;

    for (size_t length; *(text += strspn(text, SPACES)); text += length) {
        length = strcspn(text, *text == '#' ? "\r\n" : SPACES);
        if (*text == '#')
            continue;
        TRY(key_uri_parse(ctx, scope, str_make(text, length), &uri));
        TRY(str_is(uri.scheme, "list") && !in_list ? read_list(ctx, &uri, out)
                                                   : add_master(ctx, &uri, out));
    }
    if (!in_list && out->count == 0)
        FAIL(ctx, E_CONFIG_FILE, "no master key is given");
done:
    return st;
}

/* --- the cache ------------------------------------------------------------------------------- */

void kms_cache_hold(void)
{
    mutex_lock(&cache_mutex);
    cache_holders++;
    mutex_unlock(&cache_mutex);
}

void kms_cache_release(void)
{
    mutex_lock(&cache_mutex);
    ASSERT(cache_holders > 0);
    cache_holders--;
    while (cache_holders == 0 && cache) {
        WrappingKey *entry = cache;

        cache = entry->next;
        secret_free(entry->key);
        mem_free((char *)entry->envelope.bytes.ptr);
        mem_free(entry->uri);
        mem_free(entry);
    }
    mutex_unlock(&cache_mutex);
}

static const WrappingKey *remember(const MasterKey *master, const Envelope *envelope,
                                   const void *key)
{
    WrappingKey *entry = mem_alloc(sizeof *entry);
    Str bytes = envelope->bytes;

    *entry = (WrappingKey){
        .uri = mem_strdup(master->uri.text),
        .envelope = {.bytes = {memcpy(mem_alloc(bytes.len), bytes.ptr, bytes.len), bytes.len},
                     .generation = envelope->generation,
                     .created_us = envelope->created_us},
        .key = memcpy(secret_new(), key, CIPHER_KEY_BYTES)};
    mutex_lock(&cache_mutex);
    entry->next = cache;
    cache = entry;
    mutex_unlock(&cache_mutex);
    return entry;
}

/* The order is the same on all nodes of a cluster, so that they converge on one key. */
static bool is_better(const WrappingKey *a, const WrappingKey *b)
{
    if (a->envelope.generation != b->envelope.generation)
        return a->envelope.generation > b->envelope.generation;
    return a->is_preferred != b->is_preferred ? a->is_preferred
                                              : a->envelope.created_us < b->envelope.created_us;
}

/* NULL for `uri` or `envelope` matches any. */
static const WrappingKey *recall(const char *uri, const Envelope *envelope)
{
    const WrappingKey *best = NULL;

    mutex_lock(&cache_mutex);
    for (const WrappingKey *entry = cache; entry; entry = entry->next) {
        if ((!uri || strcmp(entry->uri, uri) == 0) &&
            (!envelope || str_equal(entry->envelope.bytes, envelope->bytes)) &&
            (!best || is_better(entry, best)))
            best = entry;
    }
    mutex_unlock(&cache_mutex);
    return best;
}

/* --- wrapping -------------------------------------------------------------------------------- */

/* False for the form that a key file writes, and for damage. */
static bool parse_wrapped(Str wrapped, Envelope *envelope, Str *key)
{
    ByteReader reader = {.rest = wrapped};
    uint8_t version = bytes_take_u8(&reader);

    envelope->service = bytes_take_u8(&reader);
    envelope->generation = bytes_take_u32(&reader);
    envelope->created_us = bytes_take_u64(&reader);
    envelope->ciphertext = bytes_take_str(&reader);
    envelope->bytes = str_make(wrapped.ptr, wrapped.len - reader.rest.len);
    *key = reader.rest;
    return !reader.bad && version == ENVELOPE_VERSION && key->len == KEY_WRAPPED_BYTES;
}

bool kms_needs_service(Str wrapped)
{
    Envelope envelope;
    Str key;

    return parse_wrapped(wrapped, &envelope, &key) && !recall(NULL, &envelope);
}

void kms_prefer(Str wrapped)
{
    Envelope envelope;
    Str key;

    if (!parse_wrapped(wrapped, &envelope, &key))
        return;
    mutex_lock(&cache_mutex);
    for (WrappingKey *entry = cache; entry; entry = entry->next)
        entry->is_preferred |= str_equal(entry->envelope.bytes, envelope.bytes);
    mutex_unlock(&cache_mutex);
}

static Status make_wrapping_key(Ctx *ctx, const MasterKey *master, uint32_t generation,
                                const WrappingKey **out)
{
    Status st = OK;
    StrBuf *key = key_service_buffer(&master->uri), *bytes = key_service_buffer(&master->uri);
    Envelope envelope = {.generation = generation, .created_us = (uint64_t)clock_wall_us()};
    Str again = {0};

    key->len = CIPHER_KEY_BYTES;
    TRY(random_entropy(ctx, key->ptr, key->len));
    TRY(master->service->encrypt(ctx, &master->uri, strbuf_str(key), &envelope.ciphertext));
    /* KMS-2: credentials that can encrypt but not decrypt would lock the data away. */
    TRY(master->service->decrypt(ctx, &master->uri, envelope.ciphertext, &again));
    if (again.len != key->len || !crypto_equal(again.ptr, key->ptr, key->len))
        FAIL(ctx, E_IO, "the key service of \"%s\" did not return the key", master->uri.text);
    bytes_put_u8(bytes, ENVELOPE_VERSION);
    bytes_put_u8(bytes, master->service->code);
    bytes_put_u32(bytes, envelope.generation);
    bytes_put_u64(bytes, envelope.created_us);
    bytes_put_str(bytes, envelope.ciphertext);
    envelope.bytes = strbuf_str(bytes);
    *out = remember(master, &envelope, key->ptr);
done:
    if (again.len)
        cipher_forget((char *)again.ptr, again.len);
    return st;
}

static void release_cache(void *arg UNUSED)
{
    kms_cache_release();
}

/* Starts an operation, which ends when the scope closes. */
static Status begin(Ctx *ctx, Scope *scope, const char *uris, MasterKeys *out)
{
    secret_forbid_core_dumps();
    kms_cache_hold();
    scope_defer(scope, release_cache, NULL);
    *out = (MasterKeys){0};
    return parse_uris(ctx, scope, uris, false, out);
}

static Status wrap(Ctx *ctx, const void *arg, const uint8_t key[CIPHER_KEY_BYTES], StrBuf *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "wrap");
    MasterKeys masters;

    TRY(begin(ctx, scope, arg, &masters));
    const MasterKey *master = &masters.data[0];
    if (!master->service) {
        TRY(keys_in_file(master->path).wrap(ctx, master->path, key, out));
        goto done;
    }
    const WrappingKey *wrapping = recall(master->uri.text, NULL);
    if (!wrapping)
        TRY(make_wrapping_key(ctx, master, 1, &wrapping));
    strbuf_append_str(out, wrapping->envelope.bytes);
    TRY(key_wrap(ctx, wrapping->key, wrapping->envelope.bytes, key, out));
done:
    scope_close(scope);
    return st;
}

static Status refresh(Ctx *ctx, const void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "refresh");
    MasterKeys masters;

    TRY(begin(ctx, scope, arg, &masters));
    const WrappingKey *wrapping = recall(masters.data[0].uri.text, NULL);
    if (masters.data[0].service)
        TRY(make_wrapping_key(ctx, &masters.data[0],
                              wrapping ? wrapping->envelope.generation + 1 : 1, &wrapping));
done:
    scope_close(scope);
    return st;
}

static Status name(Ctx *ctx, const void *arg, StrBuf *out)
{
    Scope *scope = scope_open(NULL, "name");
    MasterKeys masters;
    Status st = begin(ctx, scope, arg, &masters);

    if (st == OK)
        strbuf_append_c(out, masters.data[0].uri.text);
    scope_close(scope);
    return st;
}

/* --- unwrapping ------------------------------------------------------------------------------ */

/* Each round tries all master keys. A key that names the right one comes before an alias that may
   have, since the wrapping key is then cached, and used for wrapping, under that name. */
typedef enum Round { ROUND_CACHED, ROUND_SERVICE, ROUND_FORMER_KEYS, ROUNDS_COUNT } Round;

static bool is_tried_in(Round round, const MasterKey *master, const Envelope *envelope)
{
    if (!master->service || !envelope)
        return !master->service && !envelope && round == ROUND_CACHED;
    if (master->service->code != envelope->service)
        return false;
    if (round == ROUND_CACHED)
        return recall(master->uri.text, envelope) != NULL;
    return round == ROUND_SERVICE || master->service->decrypt_former;
}

static Status unwrap_by_service(Ctx *ctx, const MasterKey *master, Round round,
                                const Envelope *envelope, Str wrapped,
                                uint8_t key[CIPHER_KEY_BYTES])
{
    Status st = OK;
    const WrappingKey *known = recall(master->uri.text, envelope);
    Str fetched = {0};
    bool valid = false;

    if (!known && round == ROUND_FORMER_KEYS)
        TRY(master->service->decrypt_former(ctx, &master->uri, envelope->ciphertext, &fetched));
    else if (!known)
        TRY(master->service->decrypt(ctx, &master->uri, envelope->ciphertext, &fetched));
    if (known || fetched.len == CIPHER_KEY_BYTES)
        TRY(key_unwrap(ctx, known ? known->key : (const uint8_t *)fetched.ptr, envelope->bytes,
                       wrapped, key, &valid));
    if (!valid)
        FAIL(ctx, E_CONFIG_FILE, "master key \"%s\" did not wrap this key", master->uri.text);
    if (!known)
        (void)remember(master, envelope, fetched.ptr);
done:
    if (fetched.len)
        cipher_forget((char *)fetched.ptr, fetched.len);
    return st;
}

/* An outage is reported in preference to a wrong key: the right key may be behind it. */
static void keep_worse(Ctx *kept, Ctx *attempt)
{
    if (attempt->error.status != E_CONFIG_FILE && kept->error.status == E_CONFIG_FILE)
        error_clear(kept);
    error_adopt(kept, attempt);
    error_clear(attempt);
}

static Status unwrap(Ctx *ctx, const void *arg, Str wrapped, uint8_t key[CIPHER_KEY_BYTES])
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "unwrap");
    Ctx kept = {0}, attempt = {.cancel = ctx->cancel};
    const char *needed = wrapped.len == KEY_WRAPPED_BYTES ? "file" : "unknown";
    MasterKeys masters;
    Envelope envelope;
    Str inner;
    bool by_service = parse_wrapped(wrapped, &envelope, &inner);

    TRY(begin(ctx, scope, arg, &masters));
    for (uint32_t i = 0; i < ROUNDS_COUNT * masters.count; i++) {
        const MasterKey *master = &masters.data[i % masters.count];
        Round round = (Round)(i / masters.count);

        if (round == ROUND_FORMER_KEYS && kept.error.status != E_CONFIG_FILE)
            break; /* the right key may be behind an outage */
        if (!is_tried_in(round, master, by_service ? &envelope : NULL))
            continue;
        st = by_service ? unwrap_by_service(&attempt, master, round, &envelope, inner, key)
                        : keys_in_file(master->path).unwrap(&attempt, master->path, wrapped, key);
        if (st == OK)
            goto done;
        if (st != STATUS_ENOUGH)
            keep_worse(&kept, &attempt);
    }
    for (size_t i = 0; by_service && i < ARRAY_COUNT(services); i++)
        needed = services[i]->code == envelope.service ? services[i]->scheme : needed;
    if (st == OK)
        error_raise(&kept, E_CONFIG_FILE,
                    "the key was wrapped by a master key of type \"%s\", and none is given",
                    needed);
    st = kept.error.status;
    error_adopt(ctx, &kept);
done:
    ctx_free(&kept);
    scope_close(scope);
    return st;
}

KeyProvider kms_provider(const char *uris)
{
    return (KeyProvider){wrap, unwrap, uris, refresh, name};
}

KeyProvider kms_provider_from_settings(Scope *scope, const Settings *settings)
{
    Str uris = settings_string(settings, SETTING_ENCRYPTION_KEY);
    Str file = settings_string(settings, SETTING_ENCRYPTION_KEY_FILE);
    StrBuf all = {0};

    if (uris.len + file.len == 0)
        return (KeyProvider){0};
    strbuf_append_str(&all, uris);
    if (file.len) {
        strbuf_append_c(&all, "\nfile:");
        for (const char *at = files_absolute(scope, str_to_c(scope, file)); *at; at++)
            strbuf_printf(&all, strchr(" %?", *at) ? "%%%02X" : "%c", *at);
    }
    KeyProvider provider = kms_provider(str_to_c(scope, strbuf_str(&all)));
    strbuf_free(&all);
    return provider;
}
