// SPDX-License-Identifier: Apache-2.0
//
// The open writer. Rows are gathered page by page in the file's own form, NULLs left out; when a
// row group is full each column is encoded and written. What the footer needs is kept till the end.
// One thread a writer; row_group.c says what its tasks do.
#ifndef DBASPOT_STORAGE_PARQUET_WRITER_INT_H
#define DBASPOT_STORAGE_PARQUET_WRITER_INT_H

#include "base/array.h"
#include "storage/parquet/bits.h"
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
    uint64_t offset, bytes; /* of the encoded page, within its chunk */
    bool is_key_run;        /* only the first and the last value are set; see key_run.c */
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
    /* All rows so far came from constant vectors of one value. The pages then share the values of
       the first, so a constant such as the writer's id takes no memory and little time. */
    bool is_constant;
    StrBuf encoded;             /* the chunk, until it is appended to the file */
    struct WrittenChunk *chunk; /* until then its offsets count from the start of `encoded` */
} ColumnBuffer;

typedef struct RowGroup {
    Scope *scope; /* of the values */
    ColumnBuffer *columns;
} RowGroup;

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
    uint64_t *numbers;   /* by code: what `values` points to, if a value has 4 or 8 bytes */
    uint32_t count;
    uint32_t bytes; /* plain */
} DictionaryBuilder;

/* The encoded lengths of a page of consecutive keys. The next page mostly has the same. */
typedef struct RunLengths {
    uint32_t key_bytes, keys_count, first_carry; /* that they are of; keys_count 0: of no page */
    StrBuf encoded;
} RunLengths;

/* What one thread needs to encode one column after the other. */
typedef struct ColumnEncoder {
    ParquetWriter *writer;
    Scope *scope;   /* until the file ends */
    Scope *scratch; /* until the column ends */
    const Leaf *leaf;
    ColumnBuffer *column;
    StrBuf page;
    StrBuf packed;
    DictionaryBuilder dictionary;
    RunLengths run_lengths;
    void *numbers; /* in `scratch`, for the page at hand */
    size_t numbers_count;
    /* In the background. */
    void *task;
    Ctx ctx;
    Status status;
} ColumnEncoder;

struct ParquetWriter {
    File *file;
    Scope *scope;
    ParquetWriterOptions options;
    Leaf *leaves;
    bool *had_no_codes; /* by column: its last chunk had too many values for a dictionary */
    RowGroup group;     /* is being gathered */
    uint32_t rows;      /* gathered */
    char *strings;      /* free memory for strings */
    size_t strings_left;
    ColumnEncoder *encoders; /* the first is for the writer's thread, the others for tasks */
    uint32_t encoders_count;
    /* While `is_encoding`, tasks own these two groups, `appended`, `out`, `at` and `checksums`. */
    bool is_encoding;
    RowGroup encoding;
    RowGroup encoded; /* the one before: chunks and their pages' places, without values */
    bool has_encoded; /* it is not appended yet */
    _Atomic uint32_t steps_taken;
    _Atomic bool has_failed;
    Scope *appended;
    StrBuf out;  /* bytes that were not written yet */
    uint64_t at; /* where they go */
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

/* The keys of a table's file are distinct, and ascend bytewise. */
static inline bool is_table_key(const ParquetWriter *writer, const Leaf *leaf)
{
    return leaf == writer->leaves && writer->options.lossless && writer->options.sorted_columns &&
           leaf->type.oid == OID_BYTEA;
}

static inline uint64_t writer_position(const ParquetWriter *writer)
{
    return writer->at + writer->out.len;
}

/* As memcpy, but without a call for the short strings that most columns have. */
static inline void copy_bytes(char *to, const char *from, size_t count)
{
    if (count > 16) {
        memcpy(to, from, count);
    } else if (count >= 8) {
        memcpy(to, from, 8);
        memcpy(to + count - 8, from + count - 8, 8);
    } else if (count >= 4) {
        memcpy(to, from, 4);
        memcpy(to + count - 4, from + count - 4, 4);
    } else if (count) {
        to[0] = from[0];
        to[count / 2] = from[count / 2];
        to[count - 1] = from[count - 1];
    }
}

/* Adds bytes to the file; few are buffered. */
Status writer_append(Ctx *ctx, ParquetWriter *writer, Str bytes);

/* checksums.c: of the bytes that go to `at`; and into the metadata, once the body is written. */
void checksums_add(ParquetWriter *writer, Str bytes);
void checksums_store(ParquetWriter *writer);

/* row_group.c: sets up the groups and encoders; waits until all ended groups are appended. */
void row_groups_open(ParquetWriter *writer);
Status row_group_await(Ctx *ctx, ParquetWriter *writer);

/* dictionary.c: the code of each value of the encoder's column, in its scratch scope, and its
   dictionary; *codes is NULL if there are too many distinct ones. */
Status dictionary_build(Ctx *ctx, ColumnEncoder *encoder, uint32_t **codes);

/* key_run.c: true if these keys, at least one, begin or continue a page of consecutive ones. The
   page has then taken them, and the caller counts them. */
bool key_run_extend(PageValues *page, const StrView *keys, uint32_t count);
/* Sets all values of the page, if it is a run. */
void key_run_expand(PageValues *page);
/* The bytes that the keys of a run do not share with the key before them. */
uint64_t key_run_suffix_bytes(const PageValues *page);
/* Appends a run to encoder->page as ENCODING_DELTA_BYTES. `numbers` has two for each key. */
void key_run_write(ColumnEncoder *encoder, const PageValues *page, uint32_t *numbers);

/* encode.c: the pages of the gathered column number `at`, its filter and its page bounds. */
Status column_encode(Ctx *ctx, ColumnEncoder *encoder, uint32_t at, ColumnBuffer *column);

/* extent.c */
Extent extent_of(const Leaf *leaf, const void *values, uint32_t count);
void extent_join(const Leaf *leaf, Extent *extent, const Extent *more);
/* False if an upper bound cannot be cut short. */
bool extent_bounds(Scope *scope, const Leaf *leaf, const Extent *extent, Bound *min, Bound *max);

/* footer_write.c: the metadata. */
void footer_write(StrBuf *out, const ParquetWriter *writer);

#endif
