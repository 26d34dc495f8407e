// SPDX-License-Identifier: Apache-2.0
//
// The finished loads of a write set as bytes, for a prepared transaction that another replica may
// have to commit. One thread at a time.
#ifndef DBASPOT_STORAGE_WRITE_LOAD_IMAGE_H
#define DBASPOT_STORAGE_WRITE_LOAD_IMAGE_H

#include "base/bytes.h"
#include "storage/ros/manifest.h"
#include "storage/storage.h"
#include "storage/write/writeset.h"

/* Receives an image that may be larger than memory. Its writer appends to `bytes`, and calls
   `drain` after every IMAGE_PIECE_BYTES or so. */
typedef struct ImageSink {
    StrBuf *bytes;
    Status (*drain)(Ctx *ctx, void *arg); /* may take bytes away; NULL: they all stay */
    void *arg;
} ImageSink;

#define IMAGE_PIECE_BYTES ((size_t)256 << 10)

static inline Status image_sink_drain(Ctx *ctx, const ImageSink *sink)
{
    return sink->drain && sink->bytes->len >= IMAGE_PIECE_BYTES ? sink->drain(ctx, sink->arg) : OK;
}

/* The image's length (u64), then the image. */
Status load_image_encode(Ctx *ctx, const WriteSet *set, const ImageSink *out);
/* The image of a load of just this file into `relation`. That of a lent file lacks its contents. */
Status load_image_of_file(Ctx *ctx, RosFile *file, RelationId relation, bool is_lent, StrBuf *out);
/* Writes the files into this storage, and adds the loads to the set, which has its other writes.
   `borrowed` describes the object of a lent file, and is otherwise empty. */
Status load_image_decode(Ctx *ctx, Storage *storage, ByteReader *reader, Str borrowed,
                         WriteSet *set);
/* Whether any of the set's files is borrowed. It then has no image, and must commit in one phase.
 */
bool loads_are_borrowed(const WriteSet *set);
/* Clears *fits if this storage has versions among the keys of a load that another one made. That
   one had collected them, but an older snapshot here may need them (LOAD-1). */
Status load_check_room(Ctx *ctx, Scope *scope, Storage *storage, const RosTable *table, bool *fits);

#endif
