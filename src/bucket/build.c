// SPDX-License-Identifier: Apache-2.0
//
// Makes a data directory from a checkpoint in the store. Only its few small files are written; each
// table file becomes an entry in the table of remote files. See bucket_int.h.
#include "bucket/bucket_int.h"

#include "base/compress.h"
#include "base/crc32c.h"
#include "base/memory.h"

static const char *const folders[] = {"wos", "ros", "log"};
/* What else describes the database that is replaced. */
static const char *const others[] = {
    "export", "tmp", KEYRING_NAME, "erased", "dbaspot.copy", (BUCKET_TABLE_PATH), MEMBER_MARK_NAME};

typedef struct PieceWrite {
    const ImagePiece *piece;
    File *file;
} PieceWrite;

typedef struct Build {
    Bucket *bucket;
    Scope *scope;
    Image image;
    ARRAY(File *) files;
    ARRAY(PieceWrite) writes;
} Build;

static const char *path_in(const Build *self, const char *name)
{
    return scope_printf(self->scope, "%s/%s", self->bucket->options.dir, name);
}

Status build_fetch_image(Ctx *ctx, Scope *scope, const Bucket *bucket, ObjectId id, Image *out)
{
    Status st = OK;
    Sealer sealer = {.provider = bucket->options.keys};
    StrBuf *bytes = scope_new(scope, StrBuf);

    strbuf_init_in(bytes, scope);
    TRY(stores_get(ctx, bucket->stores, key_of_object(FOLDER_OBJECTS, id, "").text, bytes));
    TRY(image_decode(ctx, scope, &sealer, id, strbuf_str(bytes), out));
done:
    sealer_free(&sealer);
    return st;
}

static Status empty_directory(Ctx *ctx, const Build *self)
{
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(folders); i++)
        TRY(files_remove_tree(ctx, files_os(), path_in(self, folders[i])));
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        TRY(files_remove_tree(ctx, files_os(), path_in(self, others[i])));
done:
    return st;
}

static void close_file(void *file)
{
    file_close(file);
}

static Status create_file(Ctx *ctx, Build *self, const ImageFile *described)
{
    Status st = OK;
    File *file;

    if (described->object.id.epoch)
        return bucket_files_adopt(ctx, self->bucket->files, described->path, &described->object);
    if (bucket_files_is_table(described->path))
        FAIL(ctx, E_DATA_CORRUPTED, "the checkpoint has no object for file \"%s\"",
             described->path);
    TRY(file_open(ctx, files_os(), path_in(self, described->path),
                  FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file));
    scope_defer(self->scope, close_file, file);
    array_push(self->scope, &self->files, file);
    TRY(file_truncate(ctx, file, described->object.bytes));
    for (uint32_t i = 0; i < described->pieces.count; i++)
        array_push(self->scope, &self->writes, (PieceWrite){&described->pieces.data[i], file});
done:
    return st;
}

static Status write_piece(Ctx *ctx, void *arg, uint32_t index)
{
    Status st = OK;
    const Build *self = arg;
    const ImagePiece *piece = self->writes.data[index].piece;
    char *bytes = mem_alloc(piece->bytes + 1);
    StrBuf spilled = {0};

    if (piece->spill.epoch)
        TRY(stores_get(ctx, self->bucket->stores,
                       key_of_object(FOLDER_OBJECTS, piece->spill, "").text, &spilled));
    TRY(decompress_block(ctx, COMPRESSION_ZSTD,
                         piece->spill.epoch ? strbuf_str(&spilled) : piece->packed, bytes,
                         piece->bytes));
    if (crc32c(0, bytes, piece->bytes) != piece->checksum)
        FAIL(ctx, E_DATA_CORRUPTED, "the checkpoint's file \"%s\" is damaged",
             self->writes.data[index].file->path);
    TRY(file_write(ctx, self->writes.data[index].file, bytes, piece->bytes, piece->offset));
done:
    strbuf_free(&spilled);
    mem_free(bytes);
    return st;
}

static Status sync_file(Ctx *ctx, void *arg, uint32_t index)
{
    return file_sync(ctx, ((const Build *)arg)->files.data[index]);
}

static Status write_image(Ctx *ctx, Build *self)
{
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(folders); i++)
        TRY(files_make_dir(ctx, files_os(), path_in(self, folders[i])));
    for (uint32_t i = 0; i < self->image.files.count; i++)
        TRY(create_file(ctx, self, &self->image.files.data[i]));
    TRY(stores_each(ctx, self->writes.count, write_piece, self));
    TRY(stores_each(ctx, self->files.count, sync_file, self));
    TRY(bucket_files_sync(ctx, self->bucket->files));
    for (size_t i = 0; i < ARRAY_COUNT(folders); i++)
        TRY(files_sync_dir(ctx, files_os(), path_in(self, folders[i])));
done:
    return st;
}

Status build_directory(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Build self = {.bucket = bucket, .scope = scope_open(NULL, "build")};
    bool has_database = bucket->head->checkpoints_count > 0;

    ASSERT(bucket->local.phase == PHASE_BUILDING);
    if (has_database)
        TRY(build_fetch_image(ctx, self.scope, bucket, head_newest(bucket->head)->id, &self.image));
    TRY(local_state_write(ctx, bucket->options.dir, &bucket->local));
    TRY(empty_directory(ctx, &self));
    TRY(bucket_open_files(ctx, bucket));
    if (has_database)
        TRY(write_image(ctx, &self));
    TRY(files_sync_dir(ctx, files_os(), path_in(&self, BUCKET_DIR)));
    TRY(files_sync_dir(ctx, files_os(), bucket->options.dir));
done:
    scope_close(self.scope);
    return st;
}
