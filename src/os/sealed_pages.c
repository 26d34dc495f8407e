// SPDX-License-Identifier: Apache-2.0
//
// Sealed pages: page n lies in slot n, behind its nonce and tag, with its number as label, so that
// no page can stand for another. The last page is always short, or empty, so a file that was cut
// behind a whole page is found out (SEAL-3). The file's length follows from that of the file below.
// A page that is written in part is sealed anew: such files are synced once, when they are
// complete. See sealed_int.h.
#include "os/sealed_int.h"

#include "base/memory.h"

#include <errno.h>

#define PAGE_BYTES ((size_t)4096)
#define SEAL_BYTES ((size_t)CIPHER_NONCE_BYTES + CIPHER_TAG_BYTES)
#define SLOT_BYTES (PAGE_BYTES + SEAL_BYTES)
/* Read or written at once. */
#define RUN_PAGES  ((uint64_t)32)

static uint64_t slot_offset(uint64_t page)
{
    return sizeof(SealedHeader) + page * SLOT_BYTES;
}

uint64_t sealed_pages_bytes(uint64_t below)
{
    uint64_t slots = below > sizeof(SealedHeader) ? below - sizeof(SealedHeader) : 0;
    uint64_t rest = slots % SLOT_BYTES;

    return slots / SLOT_BYTES * PAGE_BYTES + (rest > SEAL_BYTES ? rest - SEAL_BYTES : 0);
}

static CipherText page_text(const uint64_t *number, const char *slot, const void *from, void *to,
                            size_t bytes)
{
    CipherText text = {.label = {(const char *)number, sizeof *number},
                       .pieces = {{from, to, bytes}}};

    memcpy(text.nonce, slot, CIPHER_NONCE_BYTES);
    return text;
}

static int seal_page(SealedFile *file, uint64_t number, const void *page, size_t bytes, char *slot)
{
    int error = sealed_next_nonce(file, (uint8_t *)slot);

    if (error)
        return error;
    CipherText text = page_text(&number, slot, page, slot + SEAL_BYTES, bytes);
    cipher_seal(file->cipher, &text, (uint8_t *)slot + CIPHER_NONCE_BYTES);
    return 0;
}

static bool open_page(SealedFile *file, uint64_t number, char *slot, size_t slot_bytes, void *out)
{
    if (slot_bytes < SEAL_BYTES)
        return false;
    CipherText text = page_text(&number, slot, slot + SEAL_BYTES, out, slot_bytes - SEAL_BYTES);

    return cipher_open(file->cipher, &text, (uint8_t *)slot + CIPHER_NONCE_BYTES);
}

typedef struct Wanted {
    char *out;
    size_t skip; /* of the first page */
    size_t bytes;
    size_t done;
} Wanted;

/* Opens the pages from `first` on, which lie in `slots`: `there` bytes of them. */
static int open_pages(SealedFile *file, uint64_t first, char *slots, size_t there, Wanted *wanted)
{
    for (uint64_t page = first; there > 0 && wanted->done < wanted->bytes; page++) {
        size_t slot_bytes = MIN(there, SLOT_BYTES);
        size_t page_bytes = slot_bytes - MIN(slot_bytes, SEAL_BYTES);
        size_t left = wanted->bytes - wanted->done;
        bool whole = wanted->skip == 0 && left >= page_bytes;
        char *out = wanted->out + wanted->done;
        char *to = whole ? out : slots + SEAL_BYTES;

        if (!open_page(file, page, slots, slot_bytes, to))
            return EBADMSG;
        size_t count = page_bytes > wanted->skip ? MIN(page_bytes - wanted->skip, left) : 0;
        if (!whole)
            memcpy(out, to + wanted->skip, count);
        wanted->done += count;
        wanted->skip = 0;
        slots += slot_bytes;
        there -= slot_bytes;
    }
    return 0;
}

int sealed_pages_check_end(SealedFile *file)
{
    char slot[SLOT_BYTES];
    uint64_t below = 0;
    size_t there = 0;

    if (file->version < SEALED_VERSION_WITH_END)
        return 0;
    int error = file->below->files->ops->size(file->below, &below);
    uint64_t last = sealed_pages_bytes(below) / PAGE_BYTES;
    if (!error)
        error = sealed_read_below(file, slot, sizeof slot, slot_offset(last), &there);
    if (!error && !open_page(file, last, slot, there, slot + SEAL_BYTES))
        error = EBADMSG;
    return error;
}

int sealed_pages_read(SealedFile *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    uint64_t first = offset / PAGE_BYTES;
    Wanted wanted = {.out = out, .skip = offset % PAGE_BYTES, .bytes = bytes};
    uint64_t pages = MIN((wanted.skip + bytes + PAGE_BYTES - 1) / PAGE_BYTES, RUN_PAGES);
    char *slots = mem_alloc(pages * SLOT_BYTES);
    size_t there = 0;

    int error = sealed_read_below(file, slots, pages * SLOT_BYTES, slot_offset(first), &there);
    if (!error)
        error = open_pages(file, first, slots, there, &wanted);
    if (!error && wanted.done == 0 && bytes && !file->loaded)
        error = sealed_pages_check_end(file);
    *done = wanted.done;
    mem_free(slots);
    return error;
}

/* --- writing --------------------------------------------------------------------------------- */

/* What page `number` holds, which is not more than the first `bytes`, into file->text. */
static int load_page(SealedFile *file, uint64_t number, size_t bytes)
{
    bool last = number == file->bytes / PAGE_BYTES;
    size_t got = 0;
    int error = 0;

    if (last && file->text.len == bytes)
        return 0;
    strbuf_clear(&file->text);
    (void)strbuf_reserve(&file->text, PAGE_BYTES);
    if (bytes)
        error = sealed_pages_read(file, file->text.ptr, bytes, number * PAGE_BYTES, &got);
    file->text.len = got;
    return error || got == bytes ? error : EIO;
}

/* Puts `count` bytes at `at` of a page and seals it into `slot`; returns its length there. */
static int change_page(SealedFile *file, uint64_t number, size_t at, const char *bytes,
                       size_t count, char *slot, size_t *slot_bytes)
{
    uint64_t begin = number * PAGE_BYTES;
    size_t old = file->bytes > begin ? MIN(file->bytes - begin, PAGE_BYTES) : 0;
    size_t now = MAX(old, at + count);
    int error = 0;

    *slot_bytes = now + SEAL_BYTES;
    if (count == PAGE_BYTES)
        return seal_page(file, number, bytes, now, slot);
    ASSERT(at <= old);
    error = load_page(file, number, old);
    if (error)
        return error;
    (void)strbuf_reserve(&file->text, PAGE_BYTES - file->text.len);
    memcpy(file->text.ptr + at, bytes, count);
    file->text.len = now;
    return seal_page(file, number, file->text.ptr, now, slot);
}

int sealed_pages_write_end(SealedFile *file, uint64_t bytes)
{
    char slot[SEAL_BYTES];

    ASSERT(bytes % PAGE_BYTES == 0);
    if (file->version < SEALED_VERSION_WITH_END)
        return 0;
    int error = seal_page(file, bytes / PAGE_BYTES, "", 0, slot);
    return error ? error
                 : sealed_write_below(file, slot, sizeof slot, slot_offset(bytes / PAGE_BYTES));
}

/* Up to RUN_PAGES, which begin at or before the file's end. */
static int write_run(SealedFile *file, const char *bytes, size_t count, uint64_t offset)
{
    uint64_t first = offset / PAGE_BYTES;
    char *slots = mem_alloc((RUN_PAGES + 1) * SLOT_BYTES + SEAL_BYTES);
    uint64_t end = offset + count;
    size_t filled = 0;
    int error = 0;

    for (size_t done = 0; done < count && !error;) {
        size_t at = (offset + done) % PAGE_BYTES;
        size_t part = MIN(count - done, PAGE_BYTES - at);
        size_t slot_bytes = 0;

        error = change_page(file, (offset + done) / PAGE_BYTES, at, bytes + done, part,
                            slots + filled, &slot_bytes);
        filled += slot_bytes;
        done += part;
    }
    if (!error && file->version >= SEALED_VERSION_WITH_END && end > file->bytes &&
        end % PAGE_BYTES == 0) {
        error = seal_page(file, end / PAGE_BYTES, "", 0, slots + filled);
        filled += SEAL_BYTES;
    }
    if (!error)
        error = sealed_write_below(file, slots, filled, slot_offset(first));
    if (error)
        strbuf_clear(&file->text);
    else
        file->bytes = MAX(file->bytes, end);
    /* What is kept is the last page, or nothing. */
    if (file->text.len != file->bytes % PAGE_BYTES || end < file->bytes)
        strbuf_clear(&file->text);
    mem_free(slots);
    return error;
}

/* Zeros up to `bytes`. */
static int fill_up(SealedFile *file, uint64_t bytes)
{
    static const char zeros[PAGE_BYTES];
    /* What is appended to a file that was cut would hide the cut. */
    int error = bytes && !file->loaded ? sealed_pages_check_end(file) : 0;

    file->loaded |= bytes && !error;

    while (!error && file->bytes < bytes)
        error = write_run(file, zeros, MIN(sizeof zeros, bytes - file->bytes), file->bytes);
    return error;
}

int sealed_pages_write(SealedFile *file, const void *bytes, size_t count, uint64_t offset)
{
    int error = fill_up(file, offset);

    for (size_t done = 0; done < count && !error;) {
        size_t part = MIN(count - done, RUN_PAGES * PAGE_BYTES);

        error = write_run(file, (const char *)bytes + done, part, offset + done);
        done += part;
    }
    return error;
}

int sealed_pages_truncate(SealedFile *file, uint64_t bytes)
{
    uint64_t last = bytes / PAGE_BYTES;
    size_t rest = bytes % PAGE_BYTES;
    char slot[SLOT_BYTES];
    int error = 0;

    if (bytes && bytes >= file->bytes)
        return fill_up(file, bytes);
    strbuf_clear(&file->text);
    if (rest) {
        size_t got = 0;

        (void)strbuf_reserve(&file->text, PAGE_BYTES);
        error = sealed_pages_read(file, file->text.ptr, rest, last * PAGE_BYTES, &got);
        if (!error)
            error = got == rest ? seal_page(file, last, file->text.ptr, rest, slot) : EIO;
        if (!error)
            error = sealed_write_below(file, slot, rest + SEAL_BYTES, slot_offset(last));
    }
    if (!error)
        error = file->below->files->ops->truncate(file->below, slot_offset(last) +
                                                                   (rest ? rest + SEAL_BYTES : 0));
    if (!error && !rest)
        error = sealed_pages_write_end(file, bytes);
    if (!error)
        file->bytes = bytes;
    return error;
}
