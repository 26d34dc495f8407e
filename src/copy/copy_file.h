// SPDX-License-Identifier: Apache-2.0
//
// The server's file that COPY FROM reads, in pieces, and decompressed if it is a gzip or zstd file.
// It stays open until its scope ends. One thread at a time.
#ifndef DBASPOT_COPY_COPY_FILE_H
#define DBASPOT_COPY_COPY_FILE_H

#include "base/str.h"

typedef struct CopyFile CopyFile;

Status copy_file_open(Ctx *ctx, Scope *scope, Str path, CopyFile **out);
/* *out is valid until the next call, and empty at the end. */
Status copy_file_read(Ctx *ctx, CopyFile *self, Str *out);

#endif
