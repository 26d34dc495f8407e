// SPDX-License-Identifier: Apache-2.0
//
// The bytes lie in a temporary file, except for the last ones, so a small upload needs no file.
// See copy_upload.h.
#include "copy/copy_upload.h"

#include "exec/temp_file.h"

#define TAIL_BYTES_MAX ((size_t)1 << 20)

struct CopyUpload {
    File file;
    Scope *scope;
    Files *files;
    const char *temp_dir;
    File *stored; /* may be NULL */
    uint64_t stored_bytes;
    StrBuf tail;
    size_t charged;
};

static int upload_read(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    CopyUpload *self = (CopyUpload *)file;

    if (offset < self->stored_bytes)
        return self->stored->files->ops->read(
            self->stored, out, MIN(bytes, self->stored_bytes - offset), offset, done);
    offset -= self->stored_bytes;
    *done = offset < self->tail.len ? MIN(bytes, self->tail.len - offset) : 0;
    if (*done)
        memcpy(out, self->tail.ptr + offset, *done);
    return 0;
}

static int upload_size(File *file, uint64_t *out)
{
    const CopyUpload *self = (const CopyUpload *)file;

    *out = self->stored_bytes + self->tail.len;
    return 0;
}

static void upload_close(File *file UNUSED)
{
}

static void release(void *arg)
{
    CopyUpload *self = arg;

    temp_file_close(self->stored);
    strbuf_free(&self->tail);
    self->stored = NULL;
    self->stored_bytes = 0;
    self->tail = (StrBuf){0};
}

CopyUpload *copy_upload_new(Scope *scope, Files *files, const char *temp_dir)
{
    static const FilesOps ops = {.close = upload_close, .read = upload_read, .size = upload_size};
    static Files uploads = {&ops};
    CopyUpload *self = scope_new(scope, CopyUpload);

    *self = (CopyUpload){.file = {&uploads, scope_strdup(scope, "stdin")},
                         .scope = scope,
                         .files = files,
                         .temp_dir = temp_dir};
    scope_defer(scope, release, self);
    return self;
}

void copy_upload_add(CopyUpload *self, Str data)
{
    strbuf_append_str(&self->tail, data);
}

Status copy_upload_store(Ctx *ctx, CopyUpload *self)
{
    Status st = OK;

    TRY(ctx_check_cancel(ctx));
    TRY(scope_charge(ctx, self->scope, self->tail.cap - self->charged));
    self->charged = self->tail.cap;
    if (self->temp_dir == NULL || self->tail.len < TAIL_BYTES_MAX)
        return OK;
    if (self->stored == NULL)
        TRY(temp_file_open(ctx, self->files, self->temp_dir, &self->stored));
    TRY(file_write(ctx, self->stored, self->tail.ptr, self->tail.len, self->stored_bytes));
    self->stored_bytes += self->tail.len;
    strbuf_clear(&self->tail);
done:
    return st;
}

File *copy_upload_file(CopyUpload *self)
{
    return &self->file;
}

void copy_upload_discard(CopyUpload *self)
{
    if (self == NULL)
        return;
    release(self);
    scope_uncharge(self->scope, self->charged);
    self->charged = 0;
}
