// SPDX-License-Identifier: Apache-2.0
//
// Sealed journals: each write is a frame of its own behind the one before, so that nothing durable
// is ever written again. A frame says how much was durable when it was written. Where one does not
// hold, the file ends, as after a crash; unless a later frame proves that what is missing was
// durable: then it is damage. A journal that is closed ends with an empty frame, which proves all
// before it. Journals are small: they are read whole. See sealed_int.h.
#include "os/sealed_int.h"

#include "base/memory.h"

#include <errno.h>

typedef struct FrameHead {
    uint32_t mark; /* the salt's first bytes: where to look for a frame */
    uint32_t bytes;
    uint32_t offset; /* in the file as it is read */
    uint32_t synced;
} FrameHead;

typedef struct Frame {
    FrameHead head;
    uint8_t nonce[CIPHER_NONCE_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES];
} Frame;
static_assert(sizeof(Frame) == 44, "on disk");

static CipherText frame_text(const Frame *frame, const void *from, void *to)
{
    CipherText text = {.label = {(const char *)&frame->head, sizeof frame->head},
                       .pieces = {{from, to, frame->head.bytes}}};

    memcpy(text.nonce, frame->nonce, sizeof text.nonce);
    return text;
}

/* The frame at `at`, if a whole one is there; its bytes go behind what `text` has. */
static bool open_frame(SealedFile *file, Str all, size_t at, Frame *frame, StrBuf *text)
{
    if (all.len - at < sizeof *frame)
        return false;
    memcpy(frame, all.ptr + at, sizeof *frame);
    if (frame->head.mark != file->mark || frame->head.bytes > all.len - at - sizeof *frame)
        return false;
    CipherText sealed = frame_text(frame, all.ptr + at + sizeof *frame,
                                   strbuf_reserve(text, frame->head.bytes + 1));
    return cipher_open(file->cipher, &sealed, frame->tag);
}

/* True if a frame behind `at` was written when more than `bytes` were durable. */
static bool is_damage(SealedFile *file, Str all, size_t at, uint64_t bytes)
{
    bool proved = false;
    StrBuf scratch;
    Frame frame;

    strbuf_init(&scratch);
    while (!proved && at < all.len) {
        const char *next = memmem(all.ptr + at, all.len - at, &file->mark, sizeof file->mark);

        if (!next)
            break;
        at = (size_t)(next - all.ptr);
        proved = open_frame(file, all, at, &frame, &scratch) && frame.head.synced > bytes;
        at++;
    }
    strbuf_free(&scratch);
    return proved;
}

static int open_frames(SealedFile *file, Str all)
{
    size_t at = sizeof(SealedHeader);
    Frame frame;

    while (at < all.len && open_frame(file, all, at, &frame, &file->text) &&
           frame.head.offset == file->text.len) {
        file->text.len += frame.head.bytes;
        at += sizeof frame + frame.head.bytes;
    }
    if (at < all.len && is_damage(file, all, at, file->text.len))
        return EBADMSG;
    file->end = at;
    return 0;
}

int sealed_journal_load(SealedFile *file)
{
    uint64_t below = 0;
    size_t got = 0;

    if (file->loaded)
        return 0;
    int error = file->below->files->ops->size(file->below, &below);
    if (error)
        return error;
    char *all = mem_try_alloc(below + 1);
    if (!all)
        return ENOMEM;
    strbuf_clear(&file->text);
    error = sealed_read_below(file, all, below, 0, &got);
    if (!error && got >= sizeof(SealedHeader))
        error = open_frames(file, str_make(all, got));
    /* What was torn must not come back behind what is written next. */
    if (!error && file->writable && file->end < got)
        error = file->below->files->ops->truncate(file->below, file->end);
    /* After a kill, what was read may be in the page cache alone. The next frame calls it durable.
     */
    if (!error && file->writable && got > 0)
        error = file->below->files->ops->sync(file->below, true);
    mem_free(all);
    file->bytes = file->synced = file->text.len;
    file->loaded = !error;
    return error;
}

int sealed_journal_append(SealedFile *file, const void *bytes, size_t count)
{
    Frame frame = {
        .head = {file->mark, (uint32_t)count, (uint32_t)file->bytes, (uint32_t)file->synced}};

    if (file->bytes + count > UINT32_MAX)
        return EFBIG;
    char *sealed = mem_alloc(sizeof frame + count);
    int error = sealed_next_nonce(file, frame.nonce);

    if (!error) {
        CipherText text = frame_text(&frame, bytes, sealed + sizeof frame);
        cipher_seal(file->cipher, &text, frame.tag);
        memcpy(sealed, &frame, sizeof frame);
        error = sealed_write_below(file, sealed, sizeof frame + count, file->end);
    }
    if (!error) {
        file->end += sizeof frame + count;
        file->bytes += count;
    }
    mem_free(sealed);
    return error;
}
