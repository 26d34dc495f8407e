// SPDX-License-Identifier: Apache-2.0
//
// The open sealed file, for sealed_files.c and the two forms that a file may have. On disk it
// begins with a header; then come pages (sealed_pages.c) or frames (sealed_journal.c). The
// functions here are called with the file's lock held, for writing if they write.
#ifndef DBASPOT_OS_SEALED_INT_H
#define DBASPOT_OS_SEALED_INT_H

#include "os/sealed_files.h"
#include "os/thread.h"

#define SEALED_MAGIC "dbaspotE"

enum { SEALED_PAGES = 1, SEALED_JOURNAL = 2 };
/* Journals have the first version. Files of pages had it before they marked their end. */
enum { SEALED_VERSION_FIRST = 1, SEALED_VERSION_WITH_END = 2 };

typedef struct SealedHeader {
    char magic[8];
    uint32_t version;
    uint32_t form;
    uint8_t salt[CIPHER_SALT_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES]; /* of all before it */
} SealedHeader;
static_assert(sizeof(SealedHeader) == 48, "on disk");

typedef struct SealedFile {
    File file; /* first: a File is cast to it */
    File *below;
    bool writable;
    uint32_t version, form;
    Cipher *cipher; /* NULL: the file is empty, without a header */
    uint32_t mark;  /* the salt's first bytes */
    CipherNonces nonces;
    RwLock lock;
    uint64_t bytes;  /* without seals; pages: of a writable file */
    StrBuf text;     /* pages: the last page if it is not full; journal: all, once it was read */
    uint64_t end;    /* journal: of the frames, in the file below */
    uint64_t synced; /* journal: so many of `bytes` are durable */
    bool loaded;     /* journal: `text`, `bytes` and `end` are known; pages: the end is checked */
    const DataKey *key; /* from which `cipher` was derived */
    uint8_t salt[CIPHER_SALT_BYTES];
    bool name_in_doubt; /* it was replaced, perhaps not durably: syncs fail */
    bool is_listed;     /* among the writers */
    struct SealedFile *next, *previous;
} SealedFile;

typedef struct SealedFiles {
    Files files; /* first: a Files is cast to it */
    Files *below;
    KeySet *keys;
    bool owns_keys;
    /* Shared by whoever changes a name, or opens or closes a file for writing. Re-encryption takes
       it exclusively, before any file's lock. */
    RwLock names;
    Mutex writers_mutex; /* guards the rest among those who share `names` */
    SealedFile *writers;
    uint8_t watched[CIPHER_SALT_BYTES]; /* the salt of the file being re-encrypted */
    bool watched_was_opened;            /* for writing */
} SealedFiles;

/* Opens a file without taking `names` and without listing it among the writers. */
int sealed_open(SealedFiles *sealed, const char *path, uint32_t flags, File **out);

/* Whole transfers on the file below; *got is less where the file ends. */
int sealed_read_below(SealedFile *file, void *out, size_t bytes, uint64_t offset, size_t *got);
int sealed_write_below(SealedFile *file, const void *bytes, size_t count, uint64_t offset);
int sealed_next_nonce(SealedFile *file, uint8_t out[CIPHER_NONCE_BYTES]);

/* The length that a file of pages has, by that of the file below. */
uint64_t sealed_pages_bytes(uint64_t below);
/* EBADMSG if the file has lost its end. */
int sealed_pages_check_end(SealedFile *file);
/* Writes the empty page that ends a file of `bytes`, which are whole pages. */
int sealed_pages_write_end(SealedFile *file, uint64_t bytes);
int sealed_pages_read(SealedFile *file, void *out, size_t bytes, uint64_t offset, size_t *done);
int sealed_pages_write(SealedFile *file, const void *bytes, size_t count, uint64_t offset);
int sealed_pages_truncate(SealedFile *file, uint64_t bytes);

/* Reads all of the file and finds its end. EBADMSG: what was durable does not hold. */
int sealed_journal_load(SealedFile *file);
int sealed_journal_append(SealedFile *file, const void *bytes, size_t count);

#endif
