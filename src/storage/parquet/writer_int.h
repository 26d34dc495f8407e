// SPDX-License-Identifier: Apache-2.0
//
// The open writer. Rows are gathered page by page in the file's own form, NULLs left out; when a
// row group is full each column is encoded and written. What the footer needs is kept till the end.
// One thread a writer.
#ifndef DBASPOT_STORAGE_PARQUET_WRITER_INT_H
#define DBASPOT_STORAGE_PARQUET_WRITER_INT_H

#include "base/array.h"
#include "storage/parquet/parquet_int.h"

/* Longer strings are cut in statistics and in the page index. */
#define BOUND_BYTES_MAX 64

/* An entry of a list: its definition level, and whether it goes on with the row before it. */
typedef struct ListEntry {
    uint8_t definition;
    uint8_t repetition;
} ListEntry;

/* The values of one page of one column. */
typedef struct PageValues {
    void *values;      /* leaf_value_bytes each */
    uint32_t capacity; /* of them */
    uint32_t count;    /* values that are not NULL */
    uint32_t rows;
    uint64_t *validity; /* by row; not of lists */
    ARRAY(ListEntry) entries;
} PageValues;

/* Least and greatest value, as files have them; has_bounds false if there is none, or no order. */
typedef struct Extent {
    bool has_bounds;
    bool unordered; /* a value is not in the order of the file's form: no bounds hold */
    uint32_t nans_count;
    alignas(16) char min[16];
    alignas(16) char max[16];
} Extent;

/* One row group of one column, as it is being gathered. */
typedef struct ColumnBuffer {
    ARRAY(PageValues) pages;
    uint32_t count; /* values that are not NULL */
} ColumnBuffer;

/* A bound as it is written. */
typedef struct Bound {
    Str bytes;
    bool exact;
} Bound;

/* What the footer says of a column chunk. */
typedef struct WrittenChunk {
    uint64_t offset; /* of its first data page */
    uint64_t dictionary_offset;
    uint64_t bytes;
    uint64_t plain_bytes;
    uint64_t bloom_offset;
    uint32_t bloom_bytes;
    uint64_t values_count; /* NULLs too: rows, or entries of lists */
    uint64_t nulls_count;
    uint32_t distinct_count; /* 0: not counted */
    uint32_t nans_count;
    uint8_t encoding;
    uint8_t compression; /* Compression */
    bool has_bounds;
    Bound min;
    Bound max;
    /* The page index, written at the end. */
    Str bounds;
    Str locations;
    uint64_t bounds_offset;
    uint64_t locations_offset;
} WrittenChunk;

typedef struct WrittenGroup {
    uint32_t rows;
    WrittenChunk *chunks;
} WrittenGroup;

/* The distinct values of a column chunk, as long as they are few. */
typedef struct DictionaryBuilder {
    uint32_t *slots;     /* code + 1; 0: free */
    uint32_t mask;       /* slots in use - 1 */
    const void **values; /* by code */
    uint32_t count;
    uint32_t bytes; /* plain */
} DictionaryBuilder;

struct ParquetWriter {
    File *file;
    Scope *scope;
    Scope *group; /* of the gathered rows */
    ParquetWriterOptions options;
    Leaf *leaves;
    ColumnBuffer *columns;
    uint32_t rows; /* gathered */
    char *strings; /* free memory for strings */
    size_t strings_left;
    StrBuf out;  /* bytes that were not written yet */
    uint64_t at; /* where they go */
    StrBuf page;
    StrBuf packed;
    DictionaryBuilder dictionary;
    ARRAY(WrittenGroup) groups;
    ARRAY(ParquetPair) pairs;
    ARRAY(uint32_t) checksums; /* of the blocks that were written */
    ParquetTail tail;
    bool avoids_prefixes, omits_uuid_bounds; /* see portable.h */
};

/* Rows, or entries of lists. */
static inline uint32_t page_values_count(const Leaf *leaf, const PageValues *page)
{
    return leaf->is_list ? page->entries.count : page->rows;
}

static inline uint64_t writer_position(const ParquetWriter *writer)
{
    return writer->at + writer->out.len;
}

/* Writes what is buffered, if it is much or `all`. */
Status writer_flush(Ctx *ctx, ParquetWriter *writer, bool all);

/* checksums.c: of `out`, before it is written; and into the metadata, once the body is written. */
void checksums_add(ParquetWriter *writer);
void checksums_store(ParquetWriter *writer);

/* dictionary.c: the code of each value of a column, in the group's scope, and the dictionary in the
   writer; *codes is NULL if there are too many distinct ones. */
Status dictionary_build(Ctx *ctx, ParquetWriter *writer, uint32_t column, uint32_t **codes);

/* encode.c: the pages of a gathered column, its filter, its part of the page index. */
Status column_write(Ctx *ctx, ParquetWriter *writer, uint32_t column, WrittenChunk *out);

/* extent.c */
Extent extent_of(const Leaf *leaf, const void *values, uint32_t count);
void extent_join(const Leaf *leaf, Extent *extent, const Extent *more);
/* False if an upper bound cannot be cut short. */
bool extent_bounds(Scope *scope, const Leaf *leaf, const Extent *extent, Bound *min, Bound *max);

/* footer_write.c: the metadata. */
void footer_write(StrBuf *out, const ParquetWriter *writer);

#endif
