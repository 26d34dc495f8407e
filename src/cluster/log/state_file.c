// SPDX-License-Identifier: Apache-2.0
//
// See state_file.h. The format: a version byte, the magic, the fields, then a CRC-32C of
// everything before it.
#include "cluster/log/state_file.h"

#include "base/crc32c.h"
#include "node/node.h"

#define STATE_FORMAT 1u
#define STATE_MAGIC  STR("dbaspotR")

Status state_file_read(Ctx *ctx, Scope *scope, Files *files, const char *dir, NodeState *out)
{
    Status st = OK;
    const char *path = scope_printf(scope, "%s/" NODE_RAFT_STATE, dir);
    Str bytes;

    TRY(files_read_all(ctx, scope, files, path, &bytes));
    ByteReader reader = {.rest = bytes};
    uint8_t format = bytes_take_u8(&reader);
    bool is_ours = str_equal(bytes_take(&reader, STATE_MAGIC.len), STATE_MAGIC);
    /* Every format ends with the checksum. */
    size_t summed = bytes.len - MIN(bytes.len, sizeof(uint32_t));
    bool is_whole = crc32c(0, bytes.ptr, summed) ==
                    bytes_take_u32(&(ByteReader){.rest = {bytes.ptr + summed, bytes.len - summed}});
    if (!is_ours || !is_whole)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged", path);
    if (format > STATE_FORMAT)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "file \"%s\" has format %u, this program supports %u",
             path, format, STATE_FORMAT);
    out->id = bytes_take_u32(&reader);
    log_point_decode(&reader, &out->base);
    out->log_from = bytes_take_u64(&reader);
    out->hard.term = bytes_take_u64(&reader);
    out->hard.vote = bytes_take_u64(&reader);
    out->hard.commit = bytes_take_u64(&reader);
    members_decode(&reader, &out->members);
    out->wrapped_key = bytes_take_str(&reader);
    if (reader.bad || reader.rest.len != sizeof(uint32_t))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged", path);
done:
    return st;
}

Status state_file_write(Ctx *ctx, Files *files, const char *dir, const NodeState *state)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "state file");
    const char *path = scope_printf(scope, "%s/" NODE_RAFT_STATE, dir);
    StrBuf out;

    strbuf_init_in(&out, scope);
    bytes_put_u8(&out, STATE_FORMAT);
    strbuf_append_str(&out, STATE_MAGIC);
    bytes_put_u32(&out, state->id);
    log_point_encode(&out, &state->base);
    bytes_put_u64(&out, state->log_from);
    bytes_put_u64(&out, state->hard.term);
    bytes_put_u64(&out, state->hard.vote);
    bytes_put_u64(&out, state->hard.commit);
    members_encode(&out, &state->members);
    bytes_put_str(&out, state->wrapped_key);
    bytes_put_u32(&out, crc32c(0, out.ptr, out.len));
    TRY(files_replace(ctx, files, path, strbuf_str(&out)));
done:
    scope_close(scope);
    return st;
}
