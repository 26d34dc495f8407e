// SPDX-License-Identifier: Apache-2.0
//
// The pages of one column chunk, read and decompressed in order, or from any page on when the page
// index is loaded. One thread a reader.
#ifndef DBASPOT_STORAGE_PARQUET_PAGE_H
#define DBASPOT_STORAGE_PARQUET_PAGE_H

#include "storage/parquet/values.h"

/* Memory of a page; used again when nothing points into it any more. */
typedef struct PageBuffer {
    struct PageBuffer *next;
    size_t capacity;
    char *bytes;
} PageBuffer;

/* A piece of the file. */
typedef struct PageWindow {
    char *bytes;
    uint64_t at;
    size_t count;
    size_t capacity;
} PageWindow;

typedef struct PageReader {
    const ParquetFile *file;
    const Chunk *chunk;
    const Leaf *leaf;
    Scope *scope; /* pages */
    Scope *keep;  /* the dictionary's values; the same one, unless it is changed before reading */
    uint64_t at;  /* the next page */
    uint64_t end;
    size_t ahead;      /* bytes that the next read of the file should get */
    PageWindow window; /* what was read of the file last */
    PageBuffer *used;
    PageBuffer *free;
    bool keep_pages; /* buffers are never used again: views into them live as long as `scope` */
    bool has_dictionary;
    ParquetDictionary dictionary;
    /* The current page. */
    uint64_t page_at;
    uint32_t values_left; /* rows, or values of lists; NULLs too */
    RleReader definitions;
    RleReader repetitions;
    struct ListReader *list;     /* list.c */
    struct NestedReader *nested; /* nested.c: it has the pages, and this reader has none */
    ValueReader values;
} PageReader;

/* E_FEATURE_NOT_SUPPORTED for columns that we have no type for. */
Status pages_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group, uint32_t column,
                  PageReader *out);
/* The same for one leaf of a nested column. */
Status pages_open_leaf(Ctx *ctx, Scope *scope, const ParquetFile *file, const ParquetRange *range,
                       const Leaf *leaf, PageReader *out);
/* The next data page, which has values; *skipped is how many of `skip` values were left out as
   whole pages before it, without decompressing them. */
Status pages_next(Ctx *ctx, PageReader *reader, uint32_t skip, uint32_t *skipped);
/* Reads the dictionary if that was not done; without one, its count is 0. */
Status pages_dictionary(Ctx *ctx, PageReader *reader);
/* Nothing points into the pages before the current one any more. */
void pages_recycle(PageReader *reader);
/* Adds file and page to an error that was just raised. */
Status page_error(Ctx *ctx, const PageReader *reader, Status status);

#endif
