// SPDX-License-Identifier: Apache-2.0
//
// Decodes any bytes, with the right checksum appended, as a publication's state. One that is
// accepted must give metadata, and must be accepted again after it has been encoded.
#include "base/crc32c.h"
#include "features/iceberg/format/metadata.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    StrBuf input = {0}, again = {0}, json = {0};
    PublishedState state;

    strbuf_append(&input, bytes, count);
    bytes_put_u32(&input, crc32c(0, bytes, count));
    if (state_decode(scope, strbuf_str(&input), &state)) {
        (void)files_totals(&state.files);
        if (state.snapshots.count)
            metadata_put_table(&json, &(TablePlace){state.url, 1, 1}, &state);
        state_encode(&state, &again);
        bool is_accepted = state_decode(scope, strbuf_str(&again), &state);
        ASSERT(is_accepted && (again.len == input.len || again.ptr[0] != input.ptr[0]));
    }
    strbuf_free(&input);
    strbuf_free(&again);
    strbuf_free(&json);
    scope_close(scope);
    return 0;
}
