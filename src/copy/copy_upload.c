// SPDX-License-Identifier: Apache-2.0
//
// The bytes lie in a temporary file, except for the last ones, so a small upload needs no file.
// See copy_upload.h.
#include "copy/copy_upload.h"

#include "os/file_wait.h"

#define TAIL_BYTES_MAX ((size_t)1 << 20)

struct CopyUpload {
    File file;
    Scope *scope;
    TempPlace place;
    TempFile *stored; /* may be NULL */
    uint64_t stored_bytes;
    StrBuf tail;
    size_t charged;
};

static int read_stored(const CopyUpload *self, void *out, size_t bytes, uint64_t offset)
{
    Ctx ctx = {0};
    Status st = temp_file_read(&ctx, self->stored, offset, out, bytes);
    int error = st == OK ? 0 : file_wait_fail(ctx.error.message);

    ctx_free(&ctx);
    return error;
}

static int upload_read(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    CopyUpload *self = (CopyUpload *)file;

    if (offset < self->stored_bytes) {
        *done = MIN(bytes, self->stored_bytes - offset);
        return read_stored(self, out, *done, offset);
    }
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

CopyUpload *copy_upload_new(Scope *scope, TempPlace place)
{
    static const FilesOps ops = {.close = upload_close, .read = upload_read, .size = upload_size};
    static Files uploads = {&ops};
    CopyUpload *self = scope_new(scope, CopyUpload);

    *self = (CopyUpload){
        .file = {&uploads, scope_strdup(scope, "stdin")}, .scope = scope, .place = place};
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
    if (self->place.dir == NULL || self->tail.len < TAIL_BYTES_MAX)
        return OK;
    if (self->stored == NULL)
        TRY(temp_file_open(ctx, &self->place, &self->stored));
    TRY(temp_file_append(ctx, self->stored, strbuf_str(&self->tail), &(uint64_t){0}));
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
