// SPDX-License-Identifier: Apache-2.0
//
// The names and encodings of a repository's objects. Listings skip names of another form, so drafts
// and foreign files are never read or pruned by mistake. See repository.h.
#include "backup/repository.h"

#include "backup/commit_time.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LAYOUT_VERSION   1u
#define IDENTITY_NAME    "repository"
#define TIMELINES_FOLDER "timelines"
#define TIMELINE_NAME    TIMELINES_FOLDER "/%016" PRIx64
#define HEAD_NAME        "heads/%016" PRIx64
#define HEX64            "################"

static void forget_keys(void *arg)
{
    Repository *repository = arg;

    cipher_forget(repository->key, sizeof repository->key);
    strbuf_free(&repository->wrapped_key);
    keyring_close(repository->keyring);
}

Status repository_open(Ctx *ctx, Scope *scope, const char *location, Repository **out)
{
    Repository *repository = *out = scope_new(scope, Repository);
    Status st = store_open(ctx, scope, location, &repository->store);

    repository->scope = scope;
    repository->objects = frames_new(scope, repository->store);
    repository->log = frames_new(scope, repository->store);
    scope_defer(scope, forget_keys, repository);
    return st;
}

/* A # in the pattern stands for a hexadecimal digit. */
static bool matches(const char *name, const char *pattern)
{
    for (; *name && *pattern; name++, pattern++) {
        if (*pattern == '#' ? !strchr("0123456789abcdef", *name) : *name != *pattern)
            return false;
    }
    return *name == *pattern;
}

static Status list_matching(Ctx *ctx, Repository *repository, const char *folder,
                            const char *pattern, StoreNames *out)
{
    uint32_t kept = 0;

    *out = (StoreNames){0};
    Status st =
        repository->store->ops->list(ctx, repository->scope, repository->store, folder, out);
    for (uint32_t i = 0; i < out->count; i++) {
        if (matches(out->data[i], pattern))
            out->data[kept++] = out->data[i];
    }
    out->count = kept;
    return st;
}

static Status fail_format(Ctx *ctx, Repository *repository)
{
    return frames_fail(ctx, repository->objects, "it is malformed, or of a newer format");
}

/* The identity and the heads are two numbers each. */
static Status get_pair(Ctx *ctx, Repository *repository, uint64_t *first, uint64_t *second)
{
    ByteReader reader = {0};
    Status st = frames_read(ctx, repository->objects, &reader.rest);

    *first = bytes_take_u64(&reader);
    *second = bytes_take_u64(&reader);
    return st == OK && reader.bad ? fail_format(ctx, repository) : st;
}

static Status put_pair(Ctx *ctx, Repository *repository, uint64_t first, uint64_t second)
{
    uint64_t pair[] = {first, second};

    return frames_write(ctx, repository->objects, str_make((const char *)pair, sizeof pair),
                        FRAME_LAST);
}

Status repository_identify(Ctx *ctx, Repository *repository, uint64_t *database_id)
{
    uint64_t version;

    frames_begin(repository->objects, IDENTITY_NAME);
    Status st = get_pair(ctx, repository, &version, database_id);
    if (st == E_UNDEFINED_FILE) {
        error_clear(ctx);
        return error_raise(ctx, st, "\"%s\" holds no backups: \"" IDENTITY_NAME "\" is missing",
                           repository->store->location);
    }
    return st == OK && version != LAYOUT_VERSION ? fail_format(ctx, repository) : st;
}

Status repository_check_owner(Ctx *ctx, Repository *repository, const TimelineHistory *history)
{
    uint64_t own = timeline_database_id(history), found = 0;
    Status st = repository_identify(ctx, repository, &found);

    if (st != OK || found == own)
        return st;
    st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "\"%s\" belongs to another database",
                     repository->store->location);
    error_detail(ctx, "It holds database %016" PRIx64 ", and this is %016" PRIx64 ".", found, own);
    return st;
}

/* The time follows the history, where earlier releases do not look. */
Status repository_get_claim(Ctx *ctx, Repository *repository, uint64_t timeline, Timestamp *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "timeline");
    ByteReader reader = {0};

    *out = 0;
    frames_begin(repository->objects, TIMELINE_NAME, timeline);
    TRY(frames_read(ctx, repository->objects, &reader.rest));
    (void)timeline_decode(scope, &reader);
    if (reader.rest.len)
        *out = bytes_take_u64(&reader);
    if (reader.bad)
        st = fail_format(ctx, repository);
done:
    scope_close(scope);
    return st;
}

Status repository_claim(Ctx *ctx, Repository *repository, const TimelineHistory *history)
{
    Status st = repository_check_owner(ctx, repository, history);
    const Timeline *own = timeline_current(history);
    Timestamp claimed_ts = 0;
    StrBuf encoded = {0};

    if (st == E_UNDEFINED_FILE) {
        error_clear(ctx);
        frames_begin(repository->objects, IDENTITY_NAME);
        TRY(put_pair(ctx, repository, LAYOUT_VERSION, timeline_database_id(history)));
        st = repository_check_owner(ctx, repository, history);
    }
    TRY(st);
    st = repository_get_claim(ctx, repository, own->id, &claimed_ts);
    if (st == E_UNDEFINED_FILE || st == E_DATA_CORRUPTED) {
        error_clear(ctx); /* it is written anew */
        st = OK;
    }
    TRY(st);
    if (claimed_ts)
        goto done;
    timeline_encode(&encoded, history);
    bytes_put_u64(&encoded, MAX(commit_time_now(), own->created_ts));
    frames_begin(repository->objects, TIMELINE_NAME, own->id);
    TRY(frames_write(ctx, repository->objects, strbuf_str(&encoded), FRAME_LAST));
done:
    strbuf_free(&encoded);
    return st;
}

/* --- backups -------------------------------------------------------------------------------- */

Status repository_list_backups(Ctx *ctx, Repository *repository, StoreNames *out)
{
    return list_matching(ctx, repository, BACKUPS_FOLDER, "########T######.######Z", out);
}

Status repository_put_manifest(Ctx *ctx, Repository *repository, const BackupManifest *manifest,
                               const char **id)
{
    StrBuf encoded = {0};

    *id = scope_strdup(repository->scope, commit_time_compact(commit_time_now()).text);
    backup_manifest_encode(&encoded, manifest);
    frames_begin(repository->objects, BACKUPS_FOLDER "/%s", *id);
    Status st = frames_write(ctx, repository->objects, strbuf_str(&encoded), FRAME_LAST);
    strbuf_free(&encoded);
    return st;
}

Status repository_get_manifest(Ctx *ctx, Scope *scope, Repository *repository, const char *id,
                               BackupManifest *out)
{
    Str bytes;

    frames_begin(repository->objects, BACKUPS_FOLDER "/%s", id);
    Status st = frames_read(ctx, repository->objects, &bytes);
    if (st == OK && !backup_manifest_decode(scope, bytes, out))
        return fail_format(ctx, repository);
    return st;
}

ObjectName repository_chunk_name(const BackupChunk *chunk)
{
    ObjectName name;

    snprintf(name.text, sizeof name.text, "%016" PRIx64 "%016" PRIx64,
             (uint64_t)(chunk->hash >> 64), (uint64_t)chunk->hash);
    return name;
}

bool repository_is_chunk(const char *name)
{
    return matches(name, HEX64 HEX64) || matches(name, HEX64 HEX64 "." HEX64 STORE_DRAFT_SUFFIX);
}

Status repository_get_chunk(Ctx *ctx, Repository *repository, const BackupChunk *chunk, Str *out)
{
    frames_begin(repository->objects, CHUNKS_FOLDER "/%s", repository_chunk_name(chunk).text);
    Status st = frames_read(ctx, repository->objects, out);

    if (st == OK && (out->len != chunk->bytes || backup_chunk_hash(chunk, *out) != chunk->hash))
        st = frames_fail(ctx, repository->objects, "its contents do not match the manifest");
    if (st == E_DATA_CORRUPTED || st == E_UNDEFINED_FILE)
        error_detail(ctx, "It holds file \"%s\" from offset %" PRIu64 ".", chunk->path,
                     chunk->offset);
    return st;
}

/* A segment brings its own key: it may be newer than the backup's, or another node's. */
static Status unlock_segment(Ctx *ctx, void *arg, Str wrapped)
{
    Status st = OK;
    Repository *repository = arg;
    const KeyProvider *provider = keyring_provider(repository->keyring);

    if (wrapped.len == 0 || !str_equal(wrapped, strbuf_str(&repository->wrapped_key))) {
        strbuf_clear(&repository->wrapped_key);
        TRY(provider->unwrap(ctx, provider->arg, wrapped, repository->key));
        strbuf_append_str(&repository->wrapped_key, wrapped);
    }
    repository->log->key = repository->key;
done:
    if (st != OK)
        error_detail(ctx, "It is the key of \"%s/%s\".", repository->store->location,
                     strbuf_c(&repository->log->name));
    if (st == E_CONFIG_FILE)
        error_hint(ctx, "List every master key that was used since the backup.");
    return st;
}

Status repository_unlock(Ctx *ctx, Repository *repository, const BackupManifest *manifest,
                         KeyProvider provider)
{
    Status st = OK;
    const BackupChunk *chunk = backup_manifest_key(manifest);
    KeyringPlace place = {
        .dir = repository->store->location, .name = KEYRING_NAME, .provider = provider};
    Keyring *previous = repository->keyring;
    Str wrapped;

    if (chunk && !provider.unwrap)
        FAIL(ctx, E_CONFIG_FILE,
             "the backup is encrypted: give --encryption-key-file or --encryption-key");
    if (!chunk && provider.unwrap)
        FAIL(ctx, E_CONFIG_FILE, "the backup is not encrypted, and a key was given");
    if (!chunk)
        goto done;
    TRY(repository_get_chunk(ctx, repository, chunk, &wrapped));
    TRY(keyring_parse(ctx, &place, wrapped, &repository->keyring));
    keyring_close(previous);
    repository->log->unlock = unlock_segment;
    repository->log->unlock_arg = repository;
done:
    return st;
}

void repository_begin_segment(Repository *repository, const ArchiveSegment *segment)
{
    const KeySet *keys = keyring_keys(repository->keyring);

    frames_begin(repository->log, "%s", repository_segment_name(segment).text);
    if (keys) { /* segments without a key frame were written before keys could be rotated */
        const DataKey *first = keyset_find(keys, 0);

        repository->log->key = (first ? first : keyset_newest(keys))->bytes;
    }
}

/* --- the log archive ------------------------------------------------------------------------ */

Status repository_list_timelines(Ctx *ctx, Repository *repository, TimelineHistories *out)
{
    Status st = OK;
    StoreNames names;

    *out = (TimelineHistories){0};
    TRY(list_matching(ctx, repository, TIMELINES_FOLDER, HEX64, &names));
    for (uint32_t i = 0; i < names.count; i++) {
        ByteReader reader = {0};

        frames_begin(repository->objects, TIMELINES_FOLDER "/%s", names.data[i]);
        TRY(frames_read(ctx, repository->objects, &reader.rest));
        TimelineHistory history = timeline_decode(repository->scope, &reader);
        if (reader.bad)
            return fail_format(ctx, repository);
        array_push(repository->scope, out, history);
    }
done:
    return st;
}

ObjectName repository_segment_name(const ArchiveSegment *segment)
{
    ObjectName name;

    snprintf(name.text, sizeof name.text,
             SEGMENTS_FOLDER "/%016" PRIx64 "-%016" PRIx64 "-%016" PRIx64, segment->after_ts,
             segment->through_ts, segment->timeline);
    return name;
}

Status repository_list_segments(Ctx *ctx, Repository *repository, ArchiveSegments *out)
{
    StoreNames names;
    Status st = list_matching(ctx, repository, SEGMENTS_FOLDER, HEX64 "-" HEX64 "-" HEX64, &names);

    *out = (ArchiveSegments){0};
    for (uint32_t i = 0; i < names.count; i++) {
        ArchiveSegment segment;
        char *end;

        segment.after_ts = strtoull(names.data[i], &end, 16);
        segment.through_ts = strtoull(end + 1, &end, 16);
        segment.timeline = strtoull(end + 1, NULL, 16);
        array_push(repository->scope, out, segment);
    }
    return st;
}

Status repository_get_head(Ctx *ctx, Repository *repository, uint64_t timeline, ArchiveSegment *out)
{
    frames_begin(repository->objects, HEAD_NAME, timeline);
    out->timeline = timeline;
    Status st = get_pair(ctx, repository, &out->after_ts, &out->through_ts);
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    *out = (ArchiveSegment){0};
    return OK;
}

Status repository_put_head(Ctx *ctx, Repository *repository, const ArchiveSegment *segment)
{
    frames_begin(repository->objects, HEAD_NAME, segment->timeline);
    return put_pair(ctx, repository, segment->after_ts, segment->through_ts);
}

Status repository_archive_end(Ctx *ctx, Repository *repository, const TimelineHistory *history,
                              Timestamp *out)
{
    Status st = OK;
    ArchiveSegment head;

    *out = 0;
    for (uint32_t i = history->count; i-- > 0;) {
        Timestamp limit = timeline_limit(history, history->timelines[i].id);

        if (limit <= *out)
            break;
        TRY(repository_get_head(ctx, repository, history->timelines[i].id, &head));
        *out = MAX(*out, MIN(head.through_ts, limit));
    }
done:
    return st;
}
