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

/* Rows that type detection reads by default. */
#define SAMPLE_ROWS 20000
#define SAMPLE_HINT "Use sample_size => -1 to examine all rows, or declare the columns."

typedef struct TextInput {
    Str rest;    /* the reader consumes from here */
    bool at_end; /* nothing follows `rest` */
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
/* Gives an error its file and line. `line` is where `rest` starts. */
void text_input_locate(Ctx *ctx, const TextInput *self, const GlobMatch *file, uint64_t line);
/* The rows of the whole file, if `rows` have been consumed. */
double text_input_extrapolate(const TextInput *self, uint64_t rows);

#endif
