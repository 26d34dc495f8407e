// SPDX-License-Identifier: Apache-2.0
//
// Parquet files, written from batches and decoded straight into vectors. A ParquetWriter takes
// batches and makes row groups of them; one thread a writer. A ParquetFile is a file whose footer
// has been read: it never changes and may be used by many threads at once, each with its own Ctx
// and Scope. The os/ File below belongs to the caller, who opens, syncs and closes it. A file that
// makes no sense is E_DATA_CORRUPTED (E_BAD_COPY_FORMAT: no Parquet file at all), with its path and
// the offset; what Parquet has and we do not is E_FEATURE_NOT_SUPPORTED.
#ifndef DBASPOT_STORAGE_PARQUET_PARQUET_H
#define DBASPOT_STORAGE_PARQUET_PARQUET_H

#include "base/compress.h"
#include "base/task_runner.h"
#include "os/file.h"
#include "types/datum.h"

/* ---- what both sides know of a file ---- */

#define PARQUET_NO_FIELD_ID (-1)

typedef struct ParquetColumn {
    Str name;
    SqlType type;     /* reading: OID_INVALID if we have no type for it  */
    int32_t field_id; /* stable through renames; PARQUET_NO_FIELD_ID: none */
    bool not_null;    /* writing: a NULL is then an error */
    bool bloom;       /* a split-block Bloom filter a row group */
    bool untyped;     /* reading: Parquet's null type, which fits any SQL type */
} ParquetColumn;

/* Key and value of the file's own metadata. */
typedef struct ParquetPair {
    Str key;
    Str value;
} ParquetPair;

/* ---- writing ---- */

#define PARQUET_GROUP_ROWS       122880
#define PARQUET_PAGE_ROWS        2048
#define PARQUET_DICTIONARY_BYTES (64 << 10)

typedef struct ParquetWriterOptions {
    const ParquetColumn *columns; /* copied */
    uint32_t columns_count;
    Compression compression;
    int level; /* of the compression, 0: the usual one */
    /* Rows a row group; 0: PARQUET_GROUP_ROWS. All but the last have exactly so many if `lossless`;
       else very large ones end earlier. */
    uint32_t group_rows;
    uint32_t page_rows; /* rows a page, the same in all columns; 0: PARQUET_PAGE_ROWS */
    /* The rows come sorted by the first so many columns, ascending, NULLs last: the file says so.
     */
    uint32_t sorted_columns;
    /* For our own tables: any value of any type comes back to the bit. Intervals, arrays and
       extreme timestamps then take forms that other readers show as text or bytes. Without it a
       value that Parquet's own type cannot say is E_FEATURE_NOT_SUPPORTED or a range error. */
    bool lossless;
    /* Encodes and writes a row group while the next is gathered; a later call reports its errors.
       The File must stay open until the writer is finished or its scope has ended. */
    TaskRunner runner;
} ParquetWriterOptions;

typedef struct ParquetWriter ParquetWriter;

/* Writes from offset 0 of `file`. The writer lives in `scope`, which also pays for the row group
   that is being gathered. */
Status parquet_writer_open(Ctx *ctx, Scope *scope, File *file, const ParquetWriterOptions *options,
                           ParquetWriter **out);
/* Columns in the order of the options, of any vector form; copied. */
Status parquet_writer_write(Ctx *ctx, ParquetWriter *writer, const Batch *batch);
/* Metadata of the file, copied; until the writer is finished. */
void parquet_writer_set(ParquetWriter *writer, Str key, Str value);
/* Ends the row group early, if it has rows. */
Status parquet_writer_end_group(Ctx *ctx, ParquetWriter *writer);
/* Writes what is left and the footer; not synced. Without it the file is none. */
Status parquet_writer_finish(Ctx *ctx, ParquetWriter *writer, uint64_t *file_bytes);
/* Of a finished file: how long its tail is, the page index and the footer, and its CRC-32. The
   format has no checksum for them, only for pages. */
typedef struct ParquetTail {
    uint32_t bytes;
    uint32_t crc;
} ParquetTail;
ParquetTail parquet_writer_tail(const ParquetWriter *writer);

/* ---- reading: the file ---- */

/* min <= all values that are not NULL <= max, by SQL's order. Long strings may be cut, so a bound
   need not be a value of the column unless `exact`. */
typedef struct ParquetStats {
    int64_t nulls_count;    /* -1: unknown */
    int64_t distinct_count; /* -1: unknown */
    bool has_bounds;        /* never where all are NULL */
    bool exact;
    Datum min;
    Datum max;
} ParquetStats;

/* The pages of a column chunk, from the page index. */
typedef struct ParquetPages {
    uint32_t count;
    const uint32_t *first_rows; /* count + 1: rows of the group */
    const uint64_t *offsets;
    const uint32_t *bytes;
    /* Bounds by page as in ParquetStats, NULL: unknown or a page of NULLs. type.oid is OID_INVALID
       if the file has none. */
    Vector min;
    Vector max;
    uint64_t *all_null; /* a bit a page; NULL without bounds */
} ParquetPages;

typedef struct ParquetGroup {
    uint64_t first_row; /* of the file */
    uint32_t rows_count;
} ParquetGroup;

typedef struct ParquetInfo {
    uint64_t rows_count;
    uint32_t columns_count;
    uint32_t groups_count;
    uint32_t pairs_count;
    const ParquetColumn *columns;
    const ParquetGroup *groups;
    const ParquetPair *pairs;
} ParquetInfo;

typedef struct ParquetFile ParquetFile;

/* How parquet_open opens. */
enum ParquetLoad {
    /* Kept in memory besides the footer: */
    PARQUET_LOAD_PAGES = 1, /* the page index: small reads then touch single pages */
    PARQUET_LOAD_BLOOM = 2, /* the Bloom filters */
    /* A file of our own tables, whose texts were checked when they came in: that they are UTF-8 is
       not checked again. */
    PARQUET_TRUST_TEXTS = 4,
    /* Fractions of a microsecond are dropped. Otherwise reading one is an error. */
    PARQUET_TRUNCATE_NANOS = 8
};

/* Everything lives in `scope`, charged to its budget. */
Status parquet_open(Ctx *ctx, Scope *scope, File *file, uint32_t load, ParquetFile **out);
/* The same file by way of another File, for who has closed the first one: all else is shared, so
   `file`'s scope must live on. E_OBJECT_IN_USE if its length changed meanwhile. */
Status parquet_reopen(Ctx *ctx, Scope *scope, const ParquetFile *file, File *from,
                      const ParquetFile **out);
const ParquetInfo *parquet_info(const ParquetFile *file);
/* -1: no such column. */
int32_t parquet_column_by_id(const ParquetFile *file, int32_t field_id);
/* NULL: no such key. */
const Str *parquet_value(const ParquetFile *file, Str key);

const ParquetStats *parquet_stats(const ParquetFile *file, uint32_t group, uint32_t column);
/* Compressed bytes of a column chunk: what reading it costs. */
uint64_t parquet_chunk_bytes(const ParquetFile *file, uint32_t group, uint32_t column);
/* NULL: not loaded, or the file has no page index. */
const ParquetPages *parquet_pages(const ParquetFile *file, uint32_t group, uint32_t column);

/* Bloom filters: hash a value once for a column, then ask the row groups. *maybe is false only if
   no row of the group has it; true where there is no filter. Reads 32 bytes if filters are not
   loaded. REQUIRES: value has the column's type and is not NULL. */
bool parquet_has_bloom(const ParquetFile *file, uint32_t group, uint32_t column);
uint64_t parquet_bloom_hash(const ParquetFile *file, uint32_t column, const Datum *value);
Status parquet_bloom_check(Ctx *ctx, const ParquetFile *file, uint32_t group, uint32_t column,
                           uint64_t hash, bool *maybe);

/* Reads all of the file before its page index, and tests every checksum that it has. */
Status parquet_verify(Ctx *ctx, const ParquetFile *file);
/* The same for one Bloom filter. Only lossless files since release 0.3 have checksums for those. */
Status parquet_verify_bloom(Ctx *ctx, const ParquetFile *file, uint32_t group, uint32_t column);

/* ---- reading: columns ---- */

/* The dictionary of a column chunk, for those who keep it between reads of few rows. */
typedef struct ParquetDictionary {
    uint32_t count; /* 0: the chunk has none */
    Vector values;  /* flat; one more value after the last is NULL */
} ParquetDictionary;

Status parquet_read_dictionary(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group,
                               uint32_t column, ParquetDictionary *out);

typedef struct ParquetRange {
    uint32_t group;
    uint32_t column;
    uint32_t first_row; /* of the group */
    uint32_t rows_count;
    /* Not NULL: only these rows, rows_count of them, ascending, numbers in the group; first_row is
       not used. Pages without any of them are neither read nor decoded if the page index is loaded.
     */
    const uint32_t *rows;
    /* NULL, or this chunk's: it is then not read again, and the result may point into it. */
    const ParquetDictionary *dictionary;
} ParquetRange;

/* Decodes rows of a column chunk (any number: a page, many pages, all). Everything that `out`
   points to lies in `scope`, charged to its budget: values, and the pages that string views point
   into. The form is VECTOR_DICT where all pages read are coded by the dictionary, else VECTOR_FLAT.
   A flat vector's validity and values start at a word of their own. */
Status parquet_read(Ctx *ctx, Scope *scope, const ParquetFile *file, const ParquetRange *range,
                    Vector *out);

/* A column chunk read from front to back, a batch at a time, in memory of a few pages. */
typedef struct ParquetCursor ParquetCursor;

Status parquet_cursor_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group,
                           uint32_t column, ParquetCursor **out);
/* The next `rows` rows, or a skip over them; the vector lives until the next call. */
Status parquet_cursor_read(Ctx *ctx, ParquetCursor *cursor, uint32_t rows, Vector *out);
void parquet_cursor_skip(ParquetCursor *cursor, uint32_t rows);

#endif
