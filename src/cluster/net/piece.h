// SPDX-License-Identifier: Apache-2.0
//
// The format of a line. A message travels in pieces, between which those of other streams may come.
// Each has a header of 8 bytes: its length in the low 32 bits, then its stream, and its flags in
// the top 4. Streams are numbered from 1. Plain data.
#ifndef DBASPOT_CLUSTER_NET_PIECE_H
#define DBASPOT_CLUSTER_NET_PIECE_H

#include "base/bytes.h"

#define PIECE_STREAM_MAX  ((1u << 28) - 1)
/* A row of the greatest size, and then some. */
#define MESSAGE_BYTES_MAX ((size_t)3 << 30)

typedef enum PieceFlags {
    PIECE_OPENS = 1,  /* its stream's first message */
    PIECE_MORE = 2,   /* the message goes on in another piece */
    PIECE_CLOSES = 4, /* no message: the stream has ended */
} PieceFlags;

typedef struct PieceHead {
    uint32_t stream;
    uint8_t flags;
} PieceHead;

/* Or a part of one, which then has PIECE_MORE. */
typedef struct Piece {
    PieceHead head;
    Str bytes;
} Piece;

/* Zeros to begin with. */
typedef struct PieceReader {
    PieceHead head;
    uint32_t missing_bytes;
} PieceReader;

void piece_put_head(StrBuf *out, PieceHead head, size_t bytes);
/* False: `input` needs more bytes, after those that are left in it. */
bool piece_take(PieceReader *reader, ByteReader *input, Piece *out);

#endif
