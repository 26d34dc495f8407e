// SPDX-License-Identifier: Apache-2.0
//
// A frame is a header and its stored bytes: the contents, compressed with zstd, then encrypted with
// AES-256-GCM. Each frame derives its own key from a random salt, so the nonce is constant.
// See frame.h.
#include "backup/frame.h"

#include "base/compress.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "os/cipher.h"
#include "os/random.h"

#define FRAME_VERSION   1u
#define FRAME_MAGIC     "dbspot"
#define FRAME_ENCRYPTED 4u
/* One request fetches a whole chunk of a backup. */
#define READ_BYTES      ((size_t)5 << 20)

typedef struct FrameHeader {
    uint8_t version;
    char magic[6];
    uint8_t flags;
    uint32_t plain_bytes, stored_bytes;
    uint64_t offset;
    uint8_t salt[CIPHER_SALT_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES]; /* authenticates the name, the fields above and the contents */
    uint32_t stored_checksum;      /* CRC-32C */
    uint32_t checksum;             /* CRC-32C of the name and the fields above */
} FrameHeader;
static_assert(sizeof(FrameHeader) == FRAME_OVERHEAD_BYTES, "on disk");

FrameStream *frames_new(Scope *scope, Store *store)
{
    FrameStream *stream = scope_new(scope, FrameStream);

    stream->store = store;
    strbuf_init_in(&stream->name, scope);
    strbuf_init_in(&stream->stored, scope);
    strbuf_init_in(&stream->plain, scope);
    return stream;
}

void frames_begin(FrameStream *stream, const char *name_format, ...)
{
    va_list args;

    va_start(args, name_format);
    char *name = mem_vprintf(name_format, args);
    va_end(args);
    stream->store->ops->discard(stream->store);
    strbuf_clear(&stream->name);
    strbuf_append_c(&stream->name, name);
    mem_free(name);
    strbuf_clear(&stream->stored);
    stream->offset = stream->consumed = 0;
    stream->at_end = false;
}

Status frames_fail(Ctx *ctx, FrameStream *stream, const char *reason)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "\"%s/%s\" is damaged: %s", stream->store->location,
                       strbuf_c(&stream->name), reason);
}

static uint32_t header_checksum(const FrameStream *stream, const FrameHeader *header)
{
    return crc32c(crc32c(0, stream->name.ptr, stream->name.len), header,
                  offsetof(FrameHeader, checksum));
}

/* Encrypts or decrypts the stored bytes in place. */
static Status run_cipher(Ctx *ctx, FrameStream *stream, FrameHeader *header, bool encrypts)
{
    Status st = OK;
    char *bytes = stream->stored.ptr + sizeof *header;
    Cipher *cipher = NULL;
    StrBuf label = {0};

    strbuf_append(&label, header, offsetof(FrameHeader, tag));
    strbuf_append_str(&label, strbuf_str(&stream->name));
    CipherText text = {.label = strbuf_str(&label),
                       .pieces = {{bytes, bytes, header->stored_bytes}}};
    TRY(cipher_new(ctx, stream->key, header->salt, &cipher));
    if (encrypts)
        cipher_seal(cipher, &text, header->tag);
    else if (!cipher_open(cipher, &text, header->tag))
        st = frames_fail(ctx, stream, "it was altered, or encrypted with another key");
done:
    cipher_free(cipher);
    strbuf_free(&label);
    return st;
}

Status frames_write(Ctx *ctx, FrameStream *stream, Str contents, uint8_t flags)
{
    Status st = OK;
    FrameHeader header = {.version = FRAME_VERSION, .flags = flags, .offset = stream->offset};
    size_t count = contents.len;

    if (contents.len > FRAME_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "\"%s\" is too large", strbuf_c(&stream->name));
    char *frame =
        strbuf_reserve(&stream->stored, sizeof header + compress_bound(COMPRESSION_ZSTD, count));
    if (flags & FRAME_COMPRESSED)
        TRY(compress_block(ctx, COMPRESSION_ZSTD, 1, contents, frame + sizeof header, &count));
    if (count >= contents.len) {
        header.flags &= FRAME_LAST | FRAME_KEY;
        count = contents.len;
        memcpy(frame + sizeof header, contents.ptr, count);
    }
    memcpy(header.magic, FRAME_MAGIC, sizeof header.magic);
    header.plain_bytes = (uint32_t)contents.len;
    header.stored_bytes = (uint32_t)count;
    if (stream->key && !(flags & FRAME_KEY)) {
        header.flags |= FRAME_ENCRYPTED;
        TRY(random_entropy(ctx, header.salt, sizeof header.salt));
        TRY(run_cipher(ctx, stream, &header, true));
    }
    header.stored_checksum = crc32c(0, frame + sizeof header, count);
    header.checksum = header_checksum(stream, &header);
    memcpy(frame, &header, sizeof header);
    TRY(stream->store->ops->put(ctx, stream->store, strbuf_c(&stream->name),
                                str_make(frame, sizeof header + count), flags & FRAME_LAST));
    stream->offset += sizeof header + count;
done:
    return st;
}

static Status fill(Ctx *ctx, FrameStream *stream, size_t bytes)
{
    Status st = OK;

    while (stream->stored.len < bytes) {
        size_t before = stream->stored.len;

        TRY(ctx_check_cancel(ctx));
        TRY(stream->store->ops->get(ctx, stream->store, strbuf_c(&stream->name),
                                    stream->offset + before, READ_BYTES, &stream->stored));
        if (stream->stored.len == before)
            return frames_fail(ctx, stream, "it is truncated");
    }
done:
    return st;
}

/* Brings the next frame to the front of stream->stored, and verifies its checksums. */
static Status fetch(Ctx *ctx, FrameStream *stream, FrameHeader *header)
{
    Status st = OK;
    StrBuf *stored = &stream->stored;

    stored->len -= stream->consumed;
    if (stored->len)
        memmove(stored->ptr, stored->ptr + stream->consumed, stored->len);
    stream->consumed = 0;
    TRY(fill(ctx, stream, sizeof *header));
    memcpy(header, stored->ptr, sizeof *header);
    if (header->checksum != header_checksum(stream, header) || header->offset != stream->offset ||
        header->plain_bytes > FRAME_BYTES_MAX || header->stored_bytes > header->plain_bytes)
        return frames_fail(ctx, stream, "invalid frame header");
    if (header->version != FRAME_VERSION)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "\"%s/%s\" has format %u, this program supports %u",
             stream->store->location, strbuf_c(&stream->name), header->version, FRAME_VERSION);
    TRY(fill(ctx, stream, sizeof *header + header->stored_bytes));
    if (header->stored_checksum != crc32c(0, stored->ptr + sizeof *header, header->stored_bytes))
        return frames_fail(ctx, stream, "checksum mismatch");
    stream->consumed = sizeof *header + header->stored_bytes;
    stream->offset += stream->consumed;
    stream->at_end = header->flags & FRAME_LAST;
    if (stream->at_end && stored->len > stream->consumed)
        return frames_fail(ctx, stream, "bytes follow its last frame");
done:
    return st;
}

Status frames_read(Ctx *ctx, FrameStream *stream, Str *out)
{
    Status st = OK;
    FrameHeader header = {0};

    *out = STR("");
    TRY(fetch(ctx, stream, &header));
    if (stream->checks_only)
        goto done;
    if (header.flags == FRAME_KEY && header.offset == 0 && stream->unlock)
        return stream->unlock(ctx, stream->unlock_arg,
                              str_make(stream->stored.ptr + sizeof header, header.stored_bytes));
    if (stream->key)
        TRY(run_cipher(ctx, stream, &header, false));
    else if (header.flags & (FRAME_ENCRYPTED | FRAME_KEY))
        FAIL(ctx, E_CONFIG_FILE, "\"%s/%s\" is encrypted", stream->store->location,
             strbuf_c(&stream->name));
    *out = str_make(stream->stored.ptr + sizeof header, header.stored_bytes);
    if (!(header.flags & FRAME_COMPRESSED))
        goto done;
    char *plain = strbuf_reserve(&stream->plain, (size_t)header.plain_bytes + 1);
    if (decompress_block(ctx, COMPRESSION_ZSTD, *out, plain, header.plain_bytes) != OK) {
        error_clear(ctx);
        return frames_fail(ctx, stream, "it does not decompress");
    }
    *out = str_make(plain, header.plain_bytes);
done:
    return st;
}
