// SPDX-License-Identifier: Apache-2.0
//
// A text file as a stream of valid UTF-8, whatever its compression and encoding. One thread at a
// time.
#ifndef DBASPOT_FOREIGN_TEXT_INPUT_H
#define DBASPOT_FOREIGN_TEXT_INPUT_H

#include "base/compress_stream.h"
#include "foreign/foreign.h"
#include "os/file.h"
#include "types/encoding.h"

#define RECORD_BYTES_MAX ((size_t)64 << 20)
/* Rows that type detection reads by default. */
#define SAMPLE_ROWS      20000
#define SAMPLE_HINT      "Use sample_size => -1 to examine all rows, or declare the columns."
#define ENCODING_HINT    "Name the file's encoding, as in encoding => 'WIN1252'."
/* The options that foreign.c reads for all text formats. */
#define TEXT_OPTIONS \
    "dateformat, timestampformat, union_by_name, ignore_errors, store_rejects, rejects_limit"
#define TEXT_PATH_OPTIONS "filename, hive_partitioning"

typedef struct TextInput {
    Str rest;          /* the reader consumes from here */
    bool at_end;       /* nothing follows `rest` */
    bool is_unchecked; /* the reader must check that each row is UTF-8 */
    Scope *scope;
    File *file;
    uint64_t file_bytes, offset, decoded_bytes;
    Decompressor *decompressor; /* NULL: the file is plain */
    Str packed;                 /* the unread part of `block` */
    const Encoding *encoding;
    uint64_t lines_to_error; /* from the start of `rest` to a character that was refused */
    StrBuf block, raw, text;
    size_t charged;
} TextInput;

/* Opens the file until `scope` ends, and reads its first block. */
Status text_input_open(Ctx *ctx, Scope *scope, const ForeignSource *source, const GlobMatch *file,
                       TextInput **out);
/* Extends `rest`, which may move, or sets `at_end`. */
Status text_input_more(Ctx *ctx, TextInput *self);
/* These two consume a line, whatever it holds; *out is its text without the ending. The first
   returns false if more text is needed. */
bool text_take_line(Str *text, bool at_end, Str *out);
Status text_input_skip_line(Ctx *ctx, TextInput *self, Str *out);
/* Gives an error its file and line. `line` is where `rest` starts. */
void text_input_locate(Ctx *ctx, const TextInput *self, const GlobMatch *file, uint64_t line);
/* The rows of the whole file, if `rows` have been consumed. */
double text_input_extrapolate(const TextInput *self, uint64_t rows);

#endif
