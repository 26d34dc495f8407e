// SPDX-License-Identifier: Apache-2.0
//
// A file that a client sends, kept until its end has come, because Parquet is read from there. One
// thread adds to it; afterwards any thread may read it.
#ifndef DBASPOT_COPY_COPY_UPLOAD_H
#define DBASPOT_COPY_COPY_UPLOAD_H

#include "exec/temp_file.h"

typedef struct CopyUpload CopyUpload;

/* Without a directory it stays in memory, charged to `scope`. */
CopyUpload *copy_upload_new(Scope *scope, TempPlace place);
/* Only copies the bytes, so an event loop may call it. copy_upload_store must follow. */
void copy_upload_add(CopyUpload *self, Str data);
Status copy_upload_store(Ctx *ctx, CopyUpload *self);
/* For reading. Closing it does nothing. */
File *copy_upload_file(CopyUpload *self);
/* Frees its memory and its temporary file before the scope ends. NULL is allowed. */
void copy_upload_discard(CopyUpload *self);

#endif
