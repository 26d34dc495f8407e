// SPDX-License-Identifier: Apache-2.0
//
// The files of an encrypted database are ciphertext already, so an image is only authenticated.
// See image.h.
#include "bucket/format/image.h"

#include "storage/export/checkpoint.h"

#define FILE_BYTES_MIN  36u
#define PIECE_BYTES_MIN 36u
/* Of a file in pieces. A segment of the WAL has 32-bit offsets. */
#define LOCAL_BYTES_MAX ((uint64_t)UINT32_MAX)

void file_object_put(StrBuf *out, const FileObject *object)
{
    object_id_put(out, object->id);
    bytes_put_u64(out, object->bytes);
    bytes_put_str(out, object->checksums);
}

FileObject file_object_take(ByteReader *reader)
{
    FileObject object;

    object.id = object_id_take(reader);
    object.bytes = bytes_take_u64(reader);
    object.checksums = bytes_take_str(reader);
    reader->bad |= object.checksums.len !=
                   (object.id.epoch ? object_blocks_count(object.bytes) * sizeof(uint32_t) : 0);
    return object;
}

Status image_encode(Ctx *ctx, const Sealer *sealer, const Image *image, StrBuf *out)
{
    Status st = OK;
    size_t start = envelope_begin(out, ENVELOPE_IMAGE), contents = out->len;

    object_id_put(out, image->id);
    bytes_put_u32(out, image->files.count);
    for (uint32_t i = 0; i < image->files.count; i++) {
        const ImageFile *file = &image->files.data[i];

        bytes_put_str(out, str_from(file->path));
        file_object_put(out, &file->object);
        bytes_put_u32(out, file->pieces.count);
        for (uint32_t k = 0; k < file->pieces.count; k++) {
            const ImagePiece *piece = &file->pieces.data[k];

            bytes_put_u64(out, piece->offset);
            bytes_put_u32(out, piece->bytes);
            bytes_put_u32(out, piece->checksum);
            object_id_put(out, piece->spill);
            bytes_put_str(out, piece->packed);
        }
    }
    TRY(seal_put(ctx, sealer, out, contents, STR("")));
    envelope_end(out, start);
done:
    return st;
}

static ImageFile take_file(Scope *scope, ByteReader *reader)
{
    ImageFile file = {.path = envelope_take_text(scope, reader)};

    file.object = file_object_take(reader);
    uint64_t size = file.object.bytes;
    bool is_remote = file.object.id.epoch != 0;
    reader->bad |=
        !checkpoint_path_is_valid(str_from(file.path)) || (!is_remote && size > LOCAL_BYTES_MAX);
    for (uint32_t left = bytes_take_count(reader, PIECE_BYTES_MIN); left > 0; left--) {
        ImagePiece piece;

        piece.offset = bytes_take_u64(reader);
        piece.bytes = bytes_take_u32(reader);
        piece.checksum = bytes_take_u32(reader);
        piece.spill = object_id_take(reader);
        piece.packed = bytes_take_str(reader);
        reader->bad |= is_remote || piece.bytes > MIN(IMAGE_PIECE_BYTES, size) ||
                       piece.offset > size - piece.bytes;
        array_push(scope, &file.pieces, piece);
    }
    return file;
}

Status image_decode(Ctx *ctx, Scope *scope, Sealer *sealer, ObjectId id, Str bytes, Image *out)
{
    Status st = OK;
    StoreKey key = key_of_object(FOLDER_OBJECTS, id, "");
    StrBuf nothing = {0};
    ByteReader reader;

    TRY(envelope_open(ctx, ENVELOPE_IMAGE, key.text, &bytes, &reader));
    const char *contents = reader.rest.ptr;
    *out = (Image){.id = object_id_take(&reader)};
    reader.bad |= !str_equal(object_id_key(&id), object_id_key(&out->id));
    for (uint32_t left = bytes_take_count(&reader, FILE_BYTES_MIN); left > 0; left--)
        array_push(scope, &out->files, take_file(scope, &reader));
    TRY(seal_take(ctx, sealer, &reader, contents, &nothing));
    TRY(envelope_close(ctx, key.text, &reader));
done:
    strbuf_free(&nothing);
    return st;
}
