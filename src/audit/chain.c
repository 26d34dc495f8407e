// SPDX-License-Identifier: Apache-2.0
//
// The segment is opened by name for each block, so a log that was removed or truncated under the
// server is an error, not a silent loss. See chain.h.
#include "audit/chain.h"

#include "audit/reader.h"
#include "os/clock.h"

static void close_chain(void *arg)
{
    AuditChain *chain = arg;

    file_close(chain->lock);
    strbuf_free(&chain->sealed);
}

/* The bytes are kept, in case they are evidence rather than a torn write. */
static Status set_tail_aside(Ctx *ctx, Scope *scope, AuditChain *chain, AuditPlace place)
{
    Status st = OK;
    Files *files = chain->dir.files;
    File *file = NULL;
    void *tail;

    TRY(scope_alloc_data(ctx, scope, place.tail_bytes, &tail));
    TRY(file_open(ctx, files, place.path, FILE_WRITE, &file));
    TRY(file_read(ctx, file, tail, place.tail_bytes, place.offset));
    TRY(files_replace(
        ctx, files,
        scope_printf(scope, "%s/torn-%lld", chain->dir.path, (long long)clock_wall_us()),
        str_make(tail, place.tail_bytes)));
    TRY(file_truncate(ctx, file, place.offset));
    TRY(file_sync(ctx, file));
    chain->torn_bytes = place.tail_bytes;
done:
    file_close(file);
    return st;
}

/* Reads the last two segments, as the last may have no whole block yet. */
static Status recover(Ctx *ctx, Scope *scope, AuditChain *chain, const AuditSegments *segments)
{
    Status st = OK;
    const AuditBlock *block;
    AuditReader *reader;

    chain->segment = segments->firsts[segments->count - 1];
    TRY(audit_reader_open(ctx, scope, &chain->dir, chain->segment - 1, NULL, &reader));
    while ((st = audit_reader_next(ctx, reader, &block)) == OK && block) {
        chain->last = block->checkpoint;
        chain->found_commit = block->header.last_commit;
    }
    TRY(st);
    if (chain->last.block ? !audit_checkpoint_is_signed(&chain->last, chain->keys->signing)
                          : chain->segment != 1)
        FAIL(ctx, E_DATA_CORRUPTED, "the audit log in \"%s\" does not end in a signed block",
             chain->dir.path);
    AuditPlace place = audit_reader_place(reader);
    chain->offset = place.offset;
    if (place.tail_bytes)
        TRY(set_tail_aside(ctx, scope, chain, place));
done:
    if (st == E_DATA_CORRUPTED)
        error_hint(ctx, "Keep the directory as evidence, and set audit_dir to a new one.");
    return st;
}

Status audit_chain_open(Ctx *ctx, Scope *scope, const AuditDir *dir, uint64_t segment_bytes,
                        AuditChain **out)
{
    Status st = OK;
    AuditChain *chain = *out = scope_new(scope, AuditChain);
    Scope *scratch = scope_open(NULL, "audit recovery");
    AuditSegments segments;
    bool is_locked;

    *chain = (AuditChain){.dir = *dir, .segment_bytes = segment_bytes, .segment = 1};
    chain->dir.path = scope_strdup(scope, dir->path);
    scope_defer(scope, close_chain, chain);
    TRY(files_make_dir(ctx, dir->files, dir->path));
    TRY(file_open(ctx, dir->files, scope_printf(scratch, "%s/lock", dir->path),
                  FILE_WRITE | FILE_CREATE, &chain->lock));
    TRY(file_lock(ctx, chain->lock, &is_locked));
    if (!is_locked)
        FAIL(ctx, E_CONFIG_FILE, "audit directory \"%s\" is in use by another database", dir->path);
    TRY(audit_segments_list(ctx, scratch, dir, &segments));
    TRY(audit_keys_open(ctx, scope, dir, segments.count == 0, &chain->keys));
    if (segments.count)
        TRY(recover(ctx, scratch, chain, &segments));
    else if (dir->files == files_os())
        TRY(files_sync_dir(ctx, dir->files, scope_printf(scratch, "%s/..", dir->path)));
done:
    scope_close(scratch);
    return st;
}

/* AUDIT-2: a repeated attempt writes the same bytes to the same place. */
Status audit_chain_append(Ctx *ctx, AuditChain *chain, const AuditBatch *batch)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "audit block");
    const char *path = audit_segment_path(scope, &chain->dir, chain->segment);
    File *file = NULL;
    uint64_t size;

    if (chain->sealed.len == 0) {
        chain->next = chain->last;
        TRY(audit_block_seal(ctx, chain->keys, batch, &chain->next, &chain->sealed));
    }
    TRY(file_open(ctx, chain->dir.files, path, FILE_WRITE | (chain->offset ? 0 : FILE_CREATE),
                  &file));
    TRY(file_size(ctx, file, &size));
    if (size < chain->offset || size > chain->offset + chain->sealed.len)
        FAIL(ctx, E_DATA_CORRUPTED, "audit log \"%s\" was changed by another program", path);
    TRY(file_write(ctx, file, chain->sealed.ptr, chain->sealed.len, chain->offset));
    TRY(file_sync_data(ctx, file));
    if (chain->offset == 0)
        TRY(files_sync_dir(ctx, chain->dir.files, chain->dir.path));
    chain->last = chain->next;
    chain->offset += chain->sealed.len;
    strbuf_clear(&chain->sealed);
    if (chain->offset >= chain->segment_bytes) {
        chain->segment = chain->last.block + 1;
        chain->offset = 0;
    }
done:
    file_close(file);
    scope_close(scope);
    return st;
}
