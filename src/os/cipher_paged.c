// SPDX-License-Identifier: Apache-2.0
//
// A piece is a range of addresses and an extent of one unlinked file, both divided into chunks. A
// chunk comes in read-only and becomes writable at the next fault, so only changed chunks are
// written; the oldest resident chunk goes first. The key is random and never stored. Nonces and
// tags stay in memory, so an old version of a chunk cannot be replayed.
//
// Faults are synchronous and never happen inside this file or the allocator, so the handler may
// take the mutex and call the cipher. See cipher_paged.h.
#include "os/cipher_paged.h"

#include "base/memory.h"
#include "os/cipher.h"
#include "os/paged.h"
#include "os/random.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CHUNK_BYTES_MIN ((size_t)32 << 10)
/* Enough for every thread to finish an instruction that touches several chunks. */
#define RESIDENT_MIN    256u
/* Each resident chunk may take two of the process's 65,530 mappings. */
#define RESIDENT_MAX    8192u
#define ANONYMOUS       (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE)

typedef enum ChunkState { CHUNK_ABSENT, CHUNK_CLEAN, CHUNK_DIRTY } ChunkState;

typedef struct Chunk {
    uint64_t nonce; /* 0: it was never written, and is zeros */
    uint8_t tag[CIPHER_TAG_BYTES];
    ChunkState state;
} Chunk;

typedef struct Piece {
    CipherPaged *owner;
    struct Piece *next; /* of the owner, by offset */
    char *at;
    size_t bytes;
    uint64_t offset; /* in the file */
    Chunk chunks[];
} Piece;

typedef struct Resident {
    Piece *piece; /* NULL: the slot is free */
    size_t chunk;
} Resident;

struct CipherPaged {
    char *dir;
    size_t chunk_bytes;
    int fd; /* -1 before the first allocation, like the four below */
    Cipher *cipher;
    char *buffer; /* a chunk of ciphertext */
    Resident *ring;
    uint64_t nonce; /* the last one used (SEAL-1) */
    uint32_t ring_size, hand;
    Piece *pieces;
};

/* A fault says only its address, so the pieces of all owners are in one table. */
static struct {
    Mutex mutex;    /* guards everything in this file */
    Piece **pieces; /* by address */
    size_t count;
    bool handles_faults;
    struct sigaction previous;
} all = {.mutex = MUTEX_INIT};

/* The index of the first piece that ends after `at`. */
static size_t search_locked(const void *at)
{
    size_t low = 0, high = all.count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if ((uintptr_t)all.pieces[middle]->at + all.pieces[middle]->bytes <= (uintptr_t)at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static Piece *find_locked(const void *at)
{
    size_t index = search_locked(at);

    return index < all.count && (uintptr_t)all.pieces[index]->at <= (uintptr_t)at
               ? all.pieces[index]
               : NULL;
}

/* --- faults ---------------------------------------------------------------------------------- */

static CipherText chunk_text(const Chunk *chunk, const void *from, void *to, size_t bytes)
{
    CipherText text = {.pieces = {{from, to, bytes}}};

    memcpy(text.nonce, &chunk->nonce, sizeof chunk->nonce);
    return text;
}

static bool transfer(const CipherPaged *paged, uint64_t offset, bool writes)
{
    for (size_t done = 0; done < paged->chunk_bytes;) {
        size_t left = paged->chunk_bytes - done;
        ssize_t count = writes
                            ? pwrite(paged->fd, paged->buffer + done, left, (off_t)(offset + done))
                            : pread(paged->fd, paged->buffer + done, left, (off_t)(offset + done));

        if (count == 0 || (count < 0 && errno != EINTR))
            return false;
        done += (size_t)MAX(count, 0);
    }
    return true;
}

/* A chunk that cannot be written stays in memory until its piece is freed. */
static void evict_locked(Piece *piece, size_t index)
{
    CipherPaged *paged = piece->owner;
    size_t bytes = paged->chunk_bytes;
    Chunk *chunk = &piece->chunks[index];
    char *at = piece->at + index * bytes;

    if (chunk->state == CHUNK_DIRTY) {
        ASSERT(mprotect(at, bytes, PROT_READ) == 0); /* writers now wait for the mutex */
        chunk->state = CHUNK_CLEAN;
        chunk->nonce = ++paged->nonce;
        CipherText text = chunk_text(chunk, at, paged->buffer, bytes);
        cipher_seal(paged->cipher, &text, chunk->tag);
        if (!transfer(paged, piece->offset + index * bytes, true))
            return;
    }
    /* ThreadSanitizer would take mmap() for a write, though no thread can see a change. */
    ASSERT(syscall(SYS_mmap, at, bytes, (long)PROT_NONE, (long)(ANONYMOUS | MAP_FIXED), -1L, 0L) ==
           (intptr_t)at);
    chunk->state = CHUNK_ABSENT;
}

/* Decrypted elsewhere and moved into place, so that no other thread sees it half done. */
static void load_locked(Piece *piece, size_t index)
{
    CipherPaged *paged = piece->owner;
    size_t bytes = paged->chunk_bytes;
    Chunk *chunk = &piece->chunks[index];
    char *at = piece->at + index * bytes;
    char *staged = mmap(NULL, bytes, PROT_READ | PROT_WRITE, ANONYMOUS | MAP_POPULATE, -1, 0);

    ASSERT(staged != MAP_FAILED && "out of memory");
    CipherText text = chunk_text(chunk, paged->buffer, staged, bytes);
    bool is_intact = transfer(paged, piece->offset + index * bytes, false) &&
                     cipher_open(paged->cipher, &text, chunk->tag);
    ASSERT(is_intact && "a temporary file is unreadable or was altered");
    ASSERT(mprotect(staged, bytes, PROT_READ) == 0);
    ASSERT(mremap(staged, bytes, bytes, MREMAP_MAYMOVE | MREMAP_FIXED, at) == at);
    chunk->state = CHUNK_CLEAN;
}

static void serve_locked(Piece *piece, size_t index)
{
    CipherPaged *paged = piece->owner;
    Chunk *chunk = &piece->chunks[index];

    if (chunk->state == CHUNK_ABSENT) {
        Resident *slot = &paged->ring[paged->hand];

        paged->hand = (paged->hand + 1) % paged->ring_size;
        if (slot->piece)
            evict_locked(slot->piece, slot->chunk);
        *slot = (Resident){piece, index};
        if (chunk->nonce) {
            load_locked(piece, index);
            return;
        }
    }
    ASSERT(mprotect(piece->at + index * paged->chunk_bytes, paged->chunk_bytes,
                    PROT_READ | PROT_WRITE) == 0);
    chunk->state = CHUNK_DIRTY;
}

static void pass_on(int number, siginfo_t *info, void *context)
{
    if (all.previous.sa_flags & SA_SIGINFO) {
        all.previous.sa_sigaction(number, info, context);
    } else if (all.previous.sa_handler != SIG_DFL && all.previous.sa_handler != SIG_IGN) {
        all.previous.sa_handler(number);
    } else {
        (void)signal(number, SIG_DFL);
        (void)raise(number);
    }
}

static void on_fault(int number, siginfo_t *info, void *context)
{
    int saved_errno = errno;
    Piece *piece = NULL;

    if (info->si_code == SEGV_ACCERR) {
        mutex_lock(&all.mutex);
        piece = find_locked(info->si_addr);
        if (piece)
            serve_locked(piece,
                         (size_t)((char *)info->si_addr - piece->at) / piece->owner->chunk_bytes);
        mutex_unlock(&all.mutex);
    }
    errno = saved_errno;
    if (!piece)
        pass_on(number, info, context);
}

/* --- pieces ---------------------------------------------------------------------------------- */

CipherPaged *cipher_paged_new(const char *dir, size_t resident_max)
{
    CipherPaged *paged = mem_alloc(sizeof *paged);
    size_t chunk_bytes = MAX(CHUNK_BYTES_MIN, sysinfo_page_bytes());

    while (resident_max / chunk_bytes > RESIDENT_MAX)
        chunk_bytes *= 2;
    *paged = (CipherPaged){.dir = mem_strdup(dir),
                           .chunk_bytes = chunk_bytes,
                           .fd = -1,
                           .ring_size = MAX((uint32_t)(resident_max / chunk_bytes), RESIDENT_MIN)};
    return paged;
}

void cipher_paged_close(CipherPaged *paged)
{
    if (!paged)
        return;
    ASSERT(paged->pieces == NULL);
    if (paged->fd >= 0)
        close(paged->fd);
    cipher_free(paged->cipher);
    mem_free(paged->buffer);
    mem_free(paged->ring);
    mem_free(paged->dir);
    mem_free(paged);
}

/* The cipher is used once in each direction, so that the handler finds its contexts made. */
static bool make_cipher(CipherPaged *paged)
{
    uint8_t secret[CIPHER_KEY_BYTES + CIPHER_SALT_BYTES], tag[CIPHER_TAG_BYTES];
    Ctx ctx = {0};
    bool made = random_entropy(&ctx, secret, sizeof secret) == OK &&
                cipher_new(&ctx, secret, secret + CIPHER_KEY_BYTES, &paged->cipher) == OK;

    cipher_forget(secret, sizeof secret);
    ctx_free(&ctx);
    if (made)
        cipher_seal(paged->cipher, &(CipherText){0}, tag);
    return made && cipher_open(paged->cipher, &(CipherText){0}, tag);
}

static bool start_locked(CipherPaged *paged)
{
    struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};

    if (paged->fd >= 0)
        return true;
    sigfillset(&action.sa_mask);
    if (!all.handles_faults)
        all.handles_faults = sigaction(SIGSEGV, &action, &all.previous) == 0;
    if (!all.handles_faults || (!paged->cipher && !make_cipher(paged)))
        return false;
    paged->fd = paged_open_file(paged->dir);
    if (paged->fd < 0)
        return false;
    paged->buffer = mem_alloc(paged->chunk_bytes);
    paged->ring = mem_alloc_zero(paged->ring_size * sizeof *paged->ring);
    return true;
}

static void *alloc_locked(CipherPaged *paged, size_t bytes, const _Atomic bool *cancel)
{
    Piece **link = &paged->pieces;
    uint64_t offset = 0;

    for (; *link && (*link)->offset - offset < bytes; link = &(*link)->next)
        offset = (*link)->offset + (*link)->bytes;
    if (!start_locked(paged) || !paged_reserve(paged->dir, paged->fd, offset, bytes, cancel))
        return NULL;
    char *at = mmap(NULL, bytes, PROT_NONE, ANONYMOUS, -1, 0);
    if (at == MAP_FAILED)
        return NULL;
    Piece *piece = mem_alloc_zero(sizeof *piece + bytes / paged->chunk_bytes * sizeof(Chunk));
    *piece = (Piece){.owner = paged, .next = *link, .at = at, .bytes = bytes, .offset = offset};
    *link = piece;
    size_t index = search_locked(at);
    all.pieces = mem_realloc(all.pieces, (all.count + 1) * sizeof(Piece *));
    memmove(all.pieces + index + 1, all.pieces + index, (all.count++ - index) * sizeof(Piece *));
    all.pieces[index] = piece;
    return at;
}

void *cipher_paged_alloc(CipherPaged *paged, size_t bytes, const _Atomic bool *cancel)
{
    mutex_lock(&all.mutex);
    void *at = alloc_locked(paged, align_up(MAX(bytes, (size_t)1), paged->chunk_bytes), cancel);
    mutex_unlock(&all.mutex);
    return at;
}

static void free_locked(Piece *piece)
{
    CipherPaged *paged = piece->owner;
    Piece **link = &paged->pieces;
    size_t index = search_locked(piece->at);

    memmove(all.pieces + index, all.pieces + index + 1, (--all.count - index) * sizeof(Piece *));
    while (*link != piece)
        link = &(*link)->next;
    *link = piece->next;
    for (uint32_t i = 0; i < paged->ring_size; i++) {
        if (paged->ring[i].piece == piece)
            paged->ring[i].piece = NULL;
    }
    (void)munmap(piece->at, piece->bytes);
    if (paged->pieces)
        (void)!fallocate(paged->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         (off_t)piece->offset, (off_t)piece->bytes);
    else
        (void)!ftruncate(paged->fd, 0);
    mem_free(piece);
}

bool cipher_paged_free(void *at)
{
    mutex_lock(&all.mutex);
    Piece *piece = find_locked(at);
    if (piece)
        free_locked(piece);
    mutex_unlock(&all.mutex);
    return piece != NULL;
}
