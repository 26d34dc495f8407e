// SPDX-License-Identifier: Apache-2.0
//
// A set's part in backups, at its leader. A checkpoint stays open as long as its branch.
// The calls are listed in rpc/calls.def.
#include "backup/source.h"
#include "shard/set/participant.h"

Status checkpoint_serve_open(Ctx *ctx, Served *call)
{
    Status st = OK;
    Branch *branch = call->branch;

    branch_reset(branch);
    TRY(participant_await_reads(ctx, call->participant, 0, NULL, 0));
    branch->backup_scope = scope_open(NULL, "checkpoint");
    TRY(backup_source_open(ctx, branch->backup_scope, call->participant->node->storage,
                           &branch->backup));
    bytes_put_u64(call->reply, branch->backup->manifest.checkpoint.end_ts);
done:
    return st;
}

Status checkpoint_serve_cut(Ctx *ctx, Served *call)
{
    Status st = OK;
    Storage *storage = call->participant->node->storage;
    BackupSource *source = call->branch->backup;

    if (!source || call->header.read_ts < source->manifest.checkpoint.end_ts)
        return storage_leader_changed(ctx);
    TRY(participant_await_reads(ctx, call->participant, call->header.read_ts, &(KeyPlace){0}, 1));
    TRY(storage_wait_durable(ctx, storage, storage_installed_ts(storage)));
    TRY(backup_source_extend(ctx, call->branch->backup_scope, source, call->header.read_ts));
    backup_manifest_encode(call->reply, &source->manifest);
done:
    return st;
}

Status checkpoint_serve_chunk(Ctx *ctx, Served *call)
{
    BackupSource *source = call->branch->backup;
    uint32_t index = bytes_take_u32(&call->body), offset = bytes_take_u32(&call->body),
             bytes = bytes_take_u32(&call->body);

    if (!source || index >= source->manifest.chunks_count ||
        (uint64_t)offset + bytes > source->manifest.chunks[index].bytes)
        return storage_leader_changed(ctx);
    BackupChunk *chunk = &source->manifest.chunks[index];
    if (bytes)
        return source->fetch(ctx, source, chunk, offset, bytes, call->reply);
    Status st = source->hash(ctx, source, chunk);
    strbuf_append(call->reply, &chunk->hash, sizeof chunk->hash);
    return st;
}
