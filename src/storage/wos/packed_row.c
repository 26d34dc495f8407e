// SPDX-License-Identifier: Apache-2.0
//
// Chooses the rows that are worth packing, by their length and by how well they compress, and
// converts between the two forms. The loader and the readers of tier 3 call it. See packed_row.h.
#include "storage/wos/packed_row.h"

#include "base/compress.h"

/* Shorter rows compress better together, in a block. */
#define ROW_BYTES_MIN 1024u
#define ROW_BYTES_MAX 65536u
/* Rows that shrink more are also quick to compress. RocksDB's sum of the values' sizes thus stays
   within this factor of the truth. */
#define RATIO_MAX     3u
/* Packing must save one in so many bytes. */
#define SAVED_SHARE   8u

Status packed_row_make(Ctx *ctx, StrBuf *buffer, Str *row, VersionKind *kind)
{
    Status st = OK;
    uint32_t length = (uint32_t)row->len;
    size_t bytes;

    *kind = VERSION_ROW;
    if (row->len < ROW_BYTES_MIN || row->len > ROW_BYTES_MAX)
        return OK;
    strbuf_clear(buffer);
    char *packed = strbuf_reserve(buffer, sizeof length + compress_bound(COMPRESSION_LZ4, length));
    memcpy(packed, &length, sizeof length);
    TRY(compress_block(ctx, COMPRESSION_LZ4, 0, *row, packed + sizeof length, &bytes));
    if (bytes >= length / RATIO_MAX && bytes <= length - length / SAVED_SHARE) {
        *row = str_make(packed, sizeof length + bytes);
        *kind = VERSION_PACKED_ROW;
    }
done:
    return st;
}

Status packed_row_open(Ctx *ctx, const VersionKey *version, StrBuf *buffer, Str *row)
{
    uint32_t length = 0;

    if (!version->is_packed)
        return OK;
    if (row->len >= sizeof length)
        memcpy(&length, row->ptr, sizeof length);
    if (length == 0 || length > ROW_BYTES_MAX)
        return error_raise(ctx, E_DATA_CORRUPTED, "malformed compressed row in storage");
    Str block = str_make(row->ptr + sizeof length, row->len - sizeof length);
    strbuf_clear(buffer);
    char *plain = strbuf_reserve(buffer, length);
    *row = str_make(plain, length);
    return decompress_block(ctx, COMPRESSION_LZ4, block, plain, length);
}
