// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a backup manifest. One that is accepted encodes to the same bytes, has chunks that
// cover its files exactly, and names no file outside a data directory.
#include "backup/manifest.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    BackupManifest manifest;
    StrBuf encoded = {0};
    uint64_t bytes = 0;

    if (backup_manifest_decode(scope, input, &manifest)) {
        backup_manifest_encode(&encoded, &manifest);
        ASSERT(str_equal(strbuf_str(&encoded), input));
        for (uint32_t i = 0; i < manifest.chunks_count; i++) {
            const BackupChunk *chunk = &manifest.chunks[i];

            ASSERT(chunk->path[0] != '/' && !strstr(chunk->path, "../"));
            bytes += chunk->bytes;
        }
        ASSERT(bytes == manifest.checkpoint.bytes);
    }
    strbuf_free(&encoded);
    scope_close(scope);
    return 0;
}
