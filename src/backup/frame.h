// SPDX-License-Identifier: Apache-2.0
//
// The format of every stored object: a sequence of frames, each checksummed, optionally compressed
// and optionally encrypted. A frame is bound to its object's name and its offset, and the last one
// is marked, so renamed, reordered and truncated objects are detected. One thread per stream.
#ifndef DBASPOT_BACKUP_FRAME_H
#define DBASPOT_BACKUP_FRAME_H

#include "os/store/store.h"

/* Of a frame's contents. */
#define FRAME_BYTES_MAX ((size_t)256 << 20)

/* Of a frame beside its contents. */
#define FRAME_OVERHEAD_BYTES 64u

/* Reads or writes objects of a store, one at a time, and keeps its buffers between them. */
typedef struct FrameStream {
    Store *store;
    const uint8_t *key; /* CIPHER_KEY_BYTES; NULL: not encrypted */
    /* Sets `key` from the contents of a FRAME_KEY frame. NULL: reading one is an error. */
    Status (*unlock)(Ctx *ctx, void *arg, Str wrapped);
    void *unlock_arg;
    bool checks_only; /* reading verifies checksums, needs no key and returns no contents */
    bool at_end;      /* the last frame was read */
    uint64_t offset;  /* of the next frame: the bytes read or written so far */
    StrBuf name, stored, plain;
    size_t consumed; /* of `stored` */
} FrameStream;

FrameStream *frames_new(Scope *scope, Store *store);
/* Starts on an object; discards one that was being written. */
void frames_begin(FrameStream *stream, const char *name_format, ...) PRINTF_LIKE(2, 3);

enum {
    FRAME_LAST = 1,
    FRAME_COMPRESSED = 2, /* if that saves space */
    FRAME_KEY = 8,        /* the wrapped key of the frames after it; it reads as empty */
};
Status frames_write(Ctx *ctx, FrameStream *stream, Str contents, uint8_t flags);
/* The contents live until the next call. E_DATA_CORRUPTED and E_UNDEFINED_FILE name the object. */
Status frames_read(Ctx *ctx, FrameStream *stream, Str *out);
/* E_DATA_CORRUPTED for the current object. */
Status frames_fail(Ctx *ctx, FrameStream *stream, const char *reason);

#endif
