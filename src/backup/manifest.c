// SPDX-License-Identifier: Apache-2.0
//
// The encoding of a manifest: version, timeline history, end timestamp, bytes written, the path and
// size of each file, then the hash of each chunk. Its container adds the checksum. See manifest.h.
#include "backup/manifest.h"

#include "base/hash.h"

#define MANIFEST_VERSION 1u

static uint64_t chunks_of(const CheckpointFile *file)
{
    return file->bytes ? (file->bytes - 1) / BACKUP_CHUNK_BYTES + 1 : 1;
}

void backup_manifest_cut(Scope *scope, BackupManifest *manifest)
{
    const Checkpoint *checkpoint = &manifest->checkpoint;
    uint64_t count = 0;

    for (uint32_t i = 0; i < checkpoint->files_count; i++)
        count += chunks_of(&checkpoint->files[i]);
    ASSERT(count <= UINT32_MAX);
    BackupChunk *chunk = manifest->chunks = scope_new_array(scope, BackupChunk, count);
    manifest->chunks_count = (uint32_t)count;
    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        const CheckpointFile *file = &checkpoint->files[i];

        for (uint64_t j = 0; j < chunks_of(file); j++, chunk++) {
            *chunk = (BackupChunk){.path = file->path, .file = i, .offset = j * BACKUP_CHUNK_BYTES};
            chunk->bytes = (uint32_t)MIN(file->bytes - chunk->offset, BACKUP_CHUNK_BYTES);
        }
    }
}

void backup_manifest_encode(StrBuf *out, const BackupManifest *manifest)
{
    const Checkpoint *checkpoint = &manifest->checkpoint;

    bytes_put_u8(out, MANIFEST_VERSION);
    timeline_encode(out, &manifest->history);
    bytes_put_u64(out, checkpoint->end_ts);
    bytes_put_u64(out, manifest->written_bytes);
    bytes_put_u32(out, checkpoint->files_count);
    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        bytes_put_str(out, str_from(checkpoint->files[i].path));
        bytes_put_u64(out, checkpoint->files[i].bytes);
    }
    for (uint32_t i = 0; i < manifest->chunks_count; i++)
        strbuf_append(out, &manifest->chunks[i].hash, sizeof(uint128_t));
}

bool backup_manifest_decode(Scope *scope, Str bytes, BackupManifest *out)
{
    ByteReader reader = {.rest = bytes};
    Checkpoint *checkpoint = &out->checkpoint;
    uint64_t chunks = 0;

    *out = (BackupManifest){0};
    if (bytes_take_u8(&reader) != MANIFEST_VERSION)
        return false;
    out->history = timeline_decode(scope, &reader);
    checkpoint->end_ts = bytes_take_u64(&reader);
    out->written_bytes = bytes_take_u64(&reader);
    checkpoint->files_count = bytes_take_count(&reader, sizeof(uint128_t));
    CheckpointFile *files = scope_new_array(scope, CheckpointFile, checkpoint->files_count + 1);
    checkpoint->files = files;
    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        Str path = bytes_take_str(&reader);

        files[i] = (CheckpointFile){str_to_c(scope, path), bytes_take_u64(&reader)};
        chunks += chunks_of(&files[i]);
        if (!checkpoint_path_is_valid(path) || chunks > UINT32_MAX)
            return false;
        checkpoint->bytes += files[i].bytes;
    }
    if (reader.bad || chunks == 0 || reader.rest.len != chunks * sizeof(uint128_t))
        return false;
    backup_manifest_cut(scope, out);
    for (uint32_t i = 0; i < out->chunks_count; i++)
        memcpy(&out->chunks[i].hash, reader.rest.ptr + i * sizeof(uint128_t), sizeof(uint128_t));
    return true;
}

const BackupChunk *backup_manifest_key(const BackupManifest *manifest)
{
    for (uint32_t i = 0; i < manifest->chunks_count; i++) {
        if (strcmp(manifest->chunks[i].path, "key") == 0)
            return &manifest->chunks[i];
    }
    return NULL;
}

uint128_t backup_chunk_hash(const BackupChunk *chunk, Str contents)
{
    return hash_xxh128(contents.ptr, contents.len,
                       hash_xxh64(chunk->path, strlen(chunk->path)) + chunk->offset);
}
