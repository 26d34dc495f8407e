// SPDX-License-Identifier: Apache-2.0
//
// An image is a checkpoint as it lies in an object store. It names an object for each table file,
// and holds the few others in pieces: the key, RocksDB's records, and the end of the WAL. Any
// thread.
#ifndef DBASPOT_BUCKET_FORMAT_IMAGE_H
#define DBASPOT_BUCKET_FORMAT_IMAGE_H

#include "bucket/format/envelope.h"
#include "bucket/format/seal.h"

/* The unit of checksums, downloads and caching. */
#define OBJECT_BLOCK_BYTES ((uint64_t)1 << 20)
#define IMAGE_PIECE_BYTES  OBJECT_BLOCK_BYTES

/* An object that holds a whole file. */
typedef struct FileObject {
    ObjectId id;
    uint64_t bytes;
    Str checksums; /* a CRC-32C for each block */
} FileObject;

static inline uint64_t object_blocks_count(uint64_t bytes)
{
    return bytes / OBJECT_BLOCK_BYTES + (bytes % OBJECT_BLOCK_BYTES != 0);
}

void file_object_put(StrBuf *out, const FileObject *object);
/* The result refers to the reader's bytes. */
FileObject file_object_take(ByteReader *reader);

typedef struct ImagePiece {
    uint64_t offset;
    uint32_t bytes;
    Str packed;        /* compressed; empty if it is in an object of its own */
    ObjectId spill;    /* that object */
    uint32_t checksum; /* of the bytes before compression */
} ImagePiece;

typedef struct ImageFile {
    const char *path;         /* relative to the data directory */
    FileObject object;        /* with the epoch 0, only `bytes` is set */
    ARRAY(ImagePiece) pieces; /* what none of them covers is zeros */
} ImageFile;

typedef struct Image {
    ObjectId id;
    ARRAY(ImageFile) files;
} Image;

Status image_encode(Ctx *ctx, const Sealer *sealer, const Image *image, StrBuf *out);
/* The result refers to `bytes`, and has only paths that a checkpoint can have. */
Status image_decode(Ctx *ctx, Scope *scope, Sealer *sealer, ObjectId id, Str bytes, Image *out);

#endif
