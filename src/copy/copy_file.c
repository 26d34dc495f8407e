// SPDX-License-Identifier: Apache-2.0
//
// The file may be a pipe, so it is read once from its start, and its first bytes tell its format.
// See copy_file.h.
#include "copy/copy_file.h"

#include "base/compress_stream.h"
#include "os/file.h"

#define PIECE_BYTES (1u << 20)

struct CopyFile {
    Scope *scope;
    File *file;
    uint64_t offset;
    char *piece;
    Str unread;                 /* of `piece` */
    Decompressor *decompressor; /* NULL: the file is plain */
    StrBuf plain;
};

static void release(void *arg)
{
    CopyFile *self = arg;

    file_close(self->file);
    strbuf_free(&self->plain);
}

Status copy_file_open(Ctx *ctx, Scope *scope, Str path, CopyFile **out)
{
    CopyFile *self = *out = scope_new(scope, CopyFile);

    self->scope = scope;
    self->piece = scope_alloc(scope, PIECE_BYTES);
    scope_defer(scope, release, self);
    return file_open(ctx, files_os(), str_to_c(scope, path), FILE_READ | FILE_EXTERNAL,
                     &self->file);
}

static Status read_piece(Ctx *ctx, CopyFile *self)
{
    Status st = OK;

    self->unread = (Str){self->piece, 0};
    TRY(file_read_some(ctx, self->file, self->piece, PIECE_BYTES, self->offset, &self->unread.len));
    if (self->offset == 0)
        self->decompressor = decompressor_new(self->scope, self->unread);
    self->offset += self->unread.len;
done:
    return st;
}

Status copy_file_read(Ctx *ctx, CopyFile *self, Str *out)
{
    Status st = OK;
    bool is_at_end = false;

    strbuf_clear(&self->plain);
    while (self->plain.len == 0 && !is_at_end) {
        TRY(ctx_check_cancel(ctx));
        if (self->unread.len == 0)
            TRY(read_piece(ctx, self));
        if (self->decompressor == NULL) {
            *out = self->unread;
            self->unread.len = 0;
            return OK;
        }
        is_at_end = self->unread.len == 0;
        TRY(decompressor_read(ctx, self->decompressor, &self->unread, PIECE_BYTES, &self->plain));
    }
    *out = strbuf_str(&self->plain);
done:
    return st;
}
