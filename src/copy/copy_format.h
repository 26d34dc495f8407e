// SPDX-License-Identifier: Apache-2.0
//
// COPY's text, csv and binary formats: options, cutting input into records and fields, writing
// rows. A CopyParser is fed pieces of any size and keeps what is left of the last record.
// PostgreSQL 15, COPY, "File Formats". One thread at a time.
#ifndef DBASPOT_API_COPY_FORMAT_H
#define DBASPOT_API_COPY_FORMAT_H

#include "base/compress.h"
#include "sql/ast.h"
#include "types/encoding.h"
#include "types/io.h"

typedef enum CopyFormat { COPY_TEXT, COPY_CSV, COPY_BINARY, COPY_PARQUET, COPY_JSON } CopyFormat;
typedef enum CopyHeader { COPY_HEADER_NONE, COPY_HEADER_SKIP, COPY_HEADER_MATCH } CopyHeader;

typedef enum CopyLog { COPY_LOG_COUNT, COPY_LOG_SILENT, COPY_LOG_ROWS } CopyLog;

typedef struct CopyOptions {
    CopyFormat format;
    char delimiter;
    char quote;
    char escape;
    Str null;
    CopyHeader header;
    const Encoding *encoding; /* NULL: not given */
    bool force_quote_all;
    AstNames force_quote;
    bool force_not_null_all;
    AstNames force_not_null;
    bool force_null_all;
    AstNames force_null;
    Str default_marker;   /* stands for the column's default; ptr NULL: none */
    bool skips_errors;    /* ON_ERROR ignore */
    int64_t reject_limit; /* 0: none */
    CopyLog log;
    AstNames partition_by;
    bool writes_partition_columns, appends;
    Compression compression; /* of Parquet pages, or of the text files of partitions */
    /* parquet */
    int32_t compression_level; /* 0: the usual one */
    uint32_t group_rows;       /* 0: the usual ones */
} CopyOptions;

/* Reads and checks the WITH list; strings lie in `scope`. */
Status copy_options(Ctx *ctx, Scope *scope, const AstList *options, bool is_from, CopyOptions *out);
bool copy_names_include(const AstNames *names, Str name);

/* One record: fields[i].ptr NULL is SQL NULL. The bytes live until the parser is fed again; in
   binary format they are the values' binary forms. */
typedef struct CopyParser CopyParser;

/* A field that is the DEFAULT marker has this address. */
extern const char copy_default_field[];

CopyParser *copy_parser_new(Scope *scope, const CopyOptions *options, uint32_t columns_count,
                            const bool *force_not_null, const bool *force_null);
void copy_parser_feed(CopyParser *parser, Str data);
/* No more data comes: the last record may lack its newline. */
void copy_parser_finish(CopyParser *parser);
/* Up to rows_max records, column by column: texts[column * rows_max + row]. *rows 0: more data is
   needed, or all is done. After an error (22P04), copy_parser_line(UINT32_MAX) is its line. */
Status copy_parser_next(Ctx *ctx, CopyParser *parser, Str *texts, uint32_t rows_max,
                        uint32_t *rows);
/* The first line, as fields, when HEADER MATCH asks for it; called by copy_parser_next before any
   record. NULL: not looked at. */
void copy_parser_on_header(CopyParser *parser,
                           Status (*check)(void *arg, Ctx *ctx, const Str *names, uint32_t count),
                           void *arg);
/* The input line (from 1) on which row `row` of the last answer began. */
uint64_t copy_parser_line(const CopyParser *parser, uint32_t row);
/* After "missing data": how many values the line behind the good rows has. */
uint32_t copy_parser_fields(const CopyParser *parser);
/* After an error: the beginning of the line, if it could not be split; otherwise NULL. */
const char *copy_parser_bad_text(const CopyParser *parser);
/* Bytes that are kept for the next call. */
size_t copy_parser_pending(const CopyParser *parser);

/* How the values of one column are written as text or CSV. */
typedef struct CopyColumn {
    bool force_quote;
    TypeOutput output;
    bool is_plain; /* no value needs quotes or escapes */
} CopyColumn;

typedef struct CopyRowWriter {
    const CopyOptions *options;
    const TypeIoContext *io;
    CopyColumn *columns;
    uint32_t columns_count;
} CopyRowWriter;

/* Sets `output` and `is_plain` of the columns, for the types of this batch. */
void copy_prepare_writer(CopyRowWriter *writer, const Batch *batch);
/* Appends one row and its newline. */
void copy_write_row(StrBuf *out, const CopyRowWriter *writer, const Batch *batch, uint32_t row);
void copy_write_header(StrBuf *out, const CopyOptions *options, const char *const *names,
                       uint32_t count);
/* Converts what was appended from `start` on to the options' encoding. In binary format that is one
 * row of `batch`. */
Status copy_encode(Ctx *ctx, StrBuf *out, size_t start, const CopyOptions *options,
                   const Batch *batch);
/* The same in binary: before, between and after there is what copy_binary.c says. */
void copy_write_binary_start(StrBuf *out);
void copy_write_binary_row(StrBuf *out, const Batch *batch, uint32_t row, uint32_t columns_count,
                           const TypeIoContext *io);
void copy_write_binary_end(StrBuf *out);

/* What lay at the front of binary input. */
typedef struct CopyBinaryRecord {
    size_t used; /* 0: the record is not there whole yet */
    bool ended;  /* it was the trailer */
} CopyBinaryRecord;
/* The file's header; *used 0: it is not there whole yet. */
Status copy_binary_start(Ctx *ctx, Str input, size_t *used);
/* fields[i * stride] are the record's. */
Status copy_binary_record(Ctx *ctx, Str input, Str *fields, uint32_t columns_count, uint32_t stride,
                          CopyBinaryRecord *out);

#endif
