// SPDX-License-Identifier: Apache-2.0
//
// A long piece is passed on as it arrives, so that it is not buffered twice.
// See piece.h.
#include "cluster/net/piece.h"

#define STREAM_SHIFT 32
#define FLAGS_SHIFT  60

void piece_put_head(StrBuf *out, PieceHead head, size_t bytes)
{
    ASSERT(bytes <= UINT32_MAX && head.stream <= PIECE_STREAM_MAX);
    bytes_put_u64(out, (uint64_t)head.flags << FLAGS_SHIFT | (uint64_t)head.stream << STREAM_SHIFT |
                           bytes);
}

bool piece_take(PieceReader *reader, ByteReader *input, Piece *out)
{
    if (input->rest.len < (reader->missing_bytes ? 1 : sizeof(uint64_t)))
        return false;
    if (reader->missing_bytes == 0) {
        uint64_t header = bytes_take_u64(input);

        reader->head = (PieceHead){(uint32_t)(header >> STREAM_SHIFT) & PIECE_STREAM_MAX,
                                   (uint8_t)(header >> FLAGS_SHIFT)};
        reader->missing_bytes = (uint32_t)header;
    }
    *out = (Piece){reader->head, bytes_take(input, MIN(reader->missing_bytes, input->rest.len))};
    reader->missing_bytes -= (uint32_t)out->bytes.len;
    if (reader->missing_bytes)
        out->head.flags |= PIECE_MORE;
    return true;
}
