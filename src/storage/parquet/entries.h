// SPDX-License-Identifier: Apache-2.0
//
// A column chunk as a stream of entries: repetition level, definition level and value. One thread
// per reader.
#ifndef DBASPOT_STORAGE_PARQUET_ENTRIES_H
#define DBASPOT_STORAGE_PARQUET_ENTRIES_H

#include "storage/parquet/page.h"

#define ENTRIES_MAX 512

typedef struct EntryReader {
    PageReader *pages;
    Scope *scope;  /* of the buffered values */
    uint64_t left; /* entries not yet buffered */
    uint32_t at, count;
    uint32_t value; /* the next one of `values` */
    uint32_t repetitions[ENTRIES_MAX];
    uint32_t definitions[ENTRIES_MAX];
    alignas(16) char values[ENTRIES_MAX * sizeof(Numeric)];
} EntryReader;

void entries_init(EntryReader *reader, PageReader *pages);
/* The repetition level of the next entry; 0 at the end of the chunk. */
Status entries_repetition(Ctx *ctx, EntryReader *reader, uint32_t *out);
/* The definition level of the next entry; E_DATA_CORRUPTED if there is none. */
Status entries_definition(Ctx *ctx, EntryReader *reader, uint32_t *out);
/* E_DATA_CORRUPTED if the next entry continues the previous row. */
Status entries_begin_row(Ctx *ctx, EntryReader *reader);
/* Consumes the entry that entries_definition has examined. The value has no type modifier, and is
   valid until the next call on the reader. */
Datum entries_take(EntryReader *reader);

#endif
