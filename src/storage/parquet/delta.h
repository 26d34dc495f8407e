// SPDX-License-Identifier: Apache-2.0
//
// DELTA_BINARY_PACKED: integers as differences, in small blocks with a bit width each. The reader
// gives any number of values at a time and checks its bytes' end; PACKED_PADDING readable bytes
// must follow them (bits.h). Plain data; one thread.
#ifndef DBASPOT_STORAGE_PARQUET_DELTA_H
#define DBASPOT_STORAGE_PARQUET_DELTA_H

#include "storage/parquet/bits.h"

#define DELTA_UNIT       32 /* miniblocks are multiples of it, and it is what is decoded at once */
#define DELTA_MINIBLOCKS 512

typedef struct DeltaReader {
    const uint8_t *at;
    const uint8_t *end;
    uint32_t miniblocks;       /* a block */
    uint32_t miniblock_values; /* a miniblock */
    uint64_t left;             /* values that were not decoded yet */
    int64_t value;             /* the last one */
    int64_t min_delta;
    const uint8_t *widths; /* of the block's miniblocks */
    uint32_t miniblock;    /* the current one, = miniblocks: a block begins */
    uint32_t unit_at;      /* values of it that were decoded */
    uint32_t ready_at;     /* decoded values that were not asked for yet */
    uint32_t ready_end;
    uint64_t ready[DELTA_UNIT];
} DeltaReader;

/* False: this is no such encoding. *count is how many values there are. */
bool delta_read_init(DeltaReader *reader, const uint8_t *at, const uint8_t *end, uint64_t *count);
/* The next `count` values, modulo 2^64 or 2^32; false if there are not so many. */
bool delta_read_64(DeltaReader *reader, uint32_t count, uint64_t *out);
bool delta_read_32(DeltaReader *reader, uint32_t count, uint32_t *out);
/* Where the encoding ends, found without decoding it; NULL if it is damaged. */
const uint8_t *delta_end(const DeltaReader *reader);

/* Append the encoding of values. The differences are taken modulo 2^64 or 2^32. */
void delta_write_64(StrBuf *out, const int64_t *values, uint32_t count);
void delta_write_32(StrBuf *out, const int32_t *values, uint32_t count);

#endif
