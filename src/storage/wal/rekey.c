// SPDX-License-Identifier: Apache-2.0
//
// Moves a log to the newest data key while it is in use. The log turns to a fresh segment under
// that key; then each older segment is replaced by a re-encrypted copy. Records keep their sizes,
// so positions stay valid, and a reader keeps the file that it opened. One thread at a time.
#include "storage/wal/wal_int.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"

#define POLL_NS    INT64_C(2000000)
#define SYNC_BYTES ((size_t)4 << 20) /* a longer sync would hold up commits */

Status wal_key_new(Ctx *ctx, const KeySet *keys, WalKey **out)
{
    Status st = OK;
    const DataKey *newest = keyset_newest(keys);
    WalKey *key = mem_alloc_zero(sizeof *key);

    key->id = newest->id;
    TRY(random_entropy(ctx, key->salt, sizeof key->salt));
    TRY(cipher_new(ctx, newest->bytes, key->salt, &key->cipher));
    *out = key;
done:
    if (st != OK)
        wal_key_free(key);
    return st;
}

void wal_key_free(WalKey *key)
{
    for (WalKey *older; key; key = older) {
        older = key->older;
        cipher_free(key->cipher);
        mem_free(key);
    }
}

Status segment_cipher(Ctx *ctx, const KeySet *keys, const SegmentHeader *header, Cipher **out)
{
    const DataKey *key = keyset_find(keys, header->key_id);

    if (key)
        return cipher_new(ctx, key->bytes, header->salt, out);
    return error_raise(ctx, E_DATA_CORRUPTED,
                       "log file \"%08x.log\" needs data key %u, which the key file lacks",
                       header->number, header->key_id);
}

/* --- the segment being written --------------------------------------------------------------- */

/* The next reservation turns to a new file: a recycled one holds records under an old key. */
static Status prepare_turn(Ctx *ctx, Wal *wal)
{
    Status st = OK;
    WalKey *key = NULL;
    WalSpare spare;

    mutex_lock(&wal->reserve_mutex);
    const WalKey *latest = wal->next_key ? wal->next_key : wal->key;
    bool is_current = latest->id == keyset_newest(wal->keys)->id;
    mutex_unlock(&wal->reserve_mutex);
    if (is_current)
        return OK;
    TRY(wal_key_new(ctx, wal->keys, &key));
    TRY(wal_spare_create(ctx, wal, MIN(wal->segment_bytes, WAL_SEGMENT_MIN), &spare));
    mutex_lock(&wal->reserve_mutex);
    wal_cancel_key_turn(wal); /* of an attempt that failed */
    wal->next_key = key;
    wal->next_key_spare = spare;
    mutex_unlock(&wal->reserve_mutex);
    key = NULL;
done:
    wal_key_free(key);
    return st;
}

void wal_cancel_key_turn(Wal *wal)
{
    if (!wal->next_key)
        return;
    file_close(wal->next_key_spare.file);
    (void)wal->files->ops->unlink(wal->files, wal->next_key_spare.path);
    mem_free(wal->next_key_spare.path);
    wal_key_free(wal->next_key);
    wal->next_key = NULL;
}

/* *first is a durable segment from which on all are under the newest key. */
static Status turn(Ctx *ctx, Wal *wal, uint32_t *first)
{
    Status st = OK;
    WalPlace place;

    TRY(prepare_turn(ctx, wal));
    TRY(wal_reserve(ctx, wal, 0, 0, &place));
    wal_skip(wal, &place);
    while (wal_durable_position(wal) <= place.position) {
        TRY(wal_check(ctx, wal));
        TRY(keyset_check_cancel(ctx, wal->keys));
        wal_flush_ask(wal);
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
    *first = log_segment(place.position);
done:
    return st;
}

/* --- older segments -------------------------------------------------------------------------- */

/* In place. What is not a record of this segment, such as the rest of a recycled file, is zeroed.
   SEAL-1: the salt is new, and a position occurs once. */
static Status reseal(Ctx *ctx, const Wal *wal, char *bytes, size_t size, SegmentHeader *segment)
{
    Status st = OK;
    Cipher *old = NULL;
    WalKey *key = NULL;
    StrBuf plaintext = {0};
    RecordHeader header;
    WalRecord record;

    TRY(segment_cipher(ctx, wal->keys, segment, &old));
    TRY(wal_key_new(ctx, wal->keys, &key));
    for (size_t offset = sizeof *segment; offset < size;) {
        char *at = bytes + offset;

        if (!record_parse(bytes, size, segment->number, offset, &header)) {
            memset(at, 0, MIN(WAL_ALIGN, size - offset));
            offset += WAL_ALIGN;
            continue;
        }
        if (!record_open(at, &header, old, &plaintext, &record))
            FAIL(ctx, E_DATA_CORRUPTED,
                 "log file \"" WAL_SEGMENT_PATH "\" is damaged at offset %zu", wal->dir,
                 segment->number, offset);
        CipherText text = record_text(&header);
        char *payload = at + sizeof header;
        text.pieces[0] = (CipherPiece){record.payload.ptr, payload, record.payload.len};
        cipher_seal(key->cipher, &text,
                    (uint8_t *)payload + record.payload.len + sizeof(RecordExtension));
        header.checksum =
            crc32c(0, at + sizeof header.checksum, header.length - sizeof header.checksum);
        memcpy(at, &header.checksum, sizeof header.checksum);
        offset += align_up(header.length, WAL_ALIGN);
    }
    segment_header_make(segment, segment->number, segment->previous_end, segment->bytes, key);
    memcpy(bytes, segment, sizeof *segment);
done:
    cipher_free(old);
    wal_key_free(key);
    strbuf_free(&plaintext);
    return st;
}

/* Unless it was trimmed meanwhile: wal_trim takes a segment off the list first. */
static Status replace_segment(Ctx *ctx, Wal *wal, uint32_t number, const char *path, Str bytes)
{
    Status st = OK;
    char *draft = mem_printf("%s/spare-rekey", wal->dir); /* recovery removes spares */
    File *file = NULL;

    TRY(file_open(ctx, wal->files, draft, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file));
    for (size_t at = 0; at < bytes.len; at += SYNC_BYTES) {
        TRY(keyset_check_cancel(ctx, wal->keys));
        TRY(file_write(ctx, file, bytes.ptr + at, MIN(SYNC_BYTES, bytes.len - at), at));
        TRY(file_sync(ctx, file));
    }
    TRY(keyset_begin_replace(ctx, wal->keys));
    mutex_lock(&wal->segment_mutex);
    if (wal->segments[0].number <= number)
        st = files_rename(ctx, wal->files, draft, path);
    mutex_unlock(&wal->segment_mutex);
    keyset_end_replace(wal->keys);
done:
    file_close(file);
    (void)wal->files->ops->unlink(wal->files, draft);
    mem_free(draft);
    return st;
}

static Status rekey_segment(Ctx *ctx, Wal *wal, uint32_t number)
{
    Status st = OK;
    char *path = wal_segment_path(wal, number), *bytes = NULL;
    File *file = NULL;
    SegmentHeader header;
    uint64_t size;

    TRY(file_open(ctx, wal->files, path, FILE_READ, &file));
    TRY(file_read(ctx, file, &header, sizeof header, 0));
    if (!segment_header_valid(&header, number))
        FAIL(ctx, E_DATA_CORRUPTED, "log file \"%s\" has an invalid header", path);
    if (header.key_id == keyset_newest(wal->keys)->id)
        goto done;
    TRY(file_size(ctx, file, &size));
    bytes = mem_try_alloc(size);
    if (!bytes)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory reading log file \"%s\"", path);
    TRY(file_read(ctx, file, bytes, size, 0));
    TRY(reseal(ctx, wal, bytes, size, &header));
    TRY(replace_segment(ctx, wal, number, path, str_make(bytes, size)));
done:
    file_close(file);
    mem_free(bytes);
    mem_free(path);
    return st;
}

static uint32_t oldest_segment(Wal *wal)
{
    mutex_lock(&wal->segment_mutex);
    uint32_t number = wal->segments[0].number;
    mutex_unlock(&wal->segment_mutex);
    return number;
}

Status wal_rekey(Ctx *ctx, Wal *wal)
{
    Status st = OK;
    uint32_t first = 0;

    ASSERT(wal->keys && wal->dir);
    TRY(turn(ctx, wal, &first));
    mutex_lock(&wal->segment_mutex);
    wal->recycle_from = MAX(wal->recycle_from, first);
    wal_spares_drop(wal);
    mutex_unlock(&wal->segment_mutex);
    for (uint32_t number = oldest_segment(wal); number < first; number++) {
        st = rekey_segment(ctx, wal, number);
        if (st != OK && oldest_segment(wal) <= number)
            goto done;
        error_clear(ctx); /* it was trimmed */
        TRY(keyset_check_cancel(ctx, wal->keys));
    }
    TRY(files_sync_dir(ctx, wal->files, wal->dir));
done:
    return st;
}
