// SPDX-License-Identifier: Apache-2.0
//
// Blocks are synced one by one, so only the last can be torn: bytes that are not a whole block are
// a tail if no other block follows them, and damage otherwise. See reader.h.
#include "audit/reader.h"

#include "base/find.h"
#include "os/clock.h"
#include "os/host.h"

#include <stdlib.h>

#define SEGMENT_SUFFIX ".audit"
#define SEGMENT_DIGITS 16
#define RETRY_NS       INT64_C(50000000)

struct AuditReader {
    Scope *scope;
    AuditDir dir;
    const SignatureKey *key;
    File *file;
    uint64_t segment, size; /* its first block; its bytes that are known to be durable */
    AuditPlace place;
    AuditCheckpoint chain; /* zeros before the first block */
    AuditBlock block;
    StrBuf bytes;
};

char *audit_segment_path(Scope *scope, const AuditDir *dir, uint64_t first)
{
    return scope_printf(scope, "%s/%0*llu" SEGMENT_SUFFIX, dir->path, SEGMENT_DIGITS,
                        (unsigned long long)first);
}

Status audit_segments_list(Ctx *ctx, Scope *scope, const AuditDir *dir, AuditSegments *out)
{
    Status st = OK;
    uint32_t count;
    char **names;

    *out = (AuditSegments){0};
    TRY(files_list(ctx, scope, dir->files, dir->path, &names, &count));
    out->firsts = scope_new_array(scope, uint64_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        if (strspn(names[i], "0123456789") == SEGMENT_DIGITS &&
            strcmp(names[i] + SEGMENT_DIGITS, SEGMENT_SUFFIX) == 0)
            out->firsts[out->count++] = strtoull(names[i], NULL, 10);
    }
done:
    return st;
}

static void close_reader(void *arg)
{
    AuditReader *reader = arg;

    file_close(reader->file);
    strbuf_free(&reader->bytes);
}

static Status enter_segment(Ctx *ctx, AuditReader *reader, uint64_t first)
{
    file_close(reader->file);
    reader->file = NULL;
    reader->segment = first;
    reader->size = 0;
    reader->place = (AuditPlace){.path = audit_segment_path(reader->scope, &reader->dir, first)};
    return file_open(ctx, reader->dir.files, reader->place.path, FILE_READ, &reader->file);
}

Status audit_reader_open(Ctx *ctx, Scope *scope, const AuditDir *dir, uint64_t block,
                         const SignatureKey *key, AuditReader **out)
{
    Status st = OK;
    AuditReader *reader = *out = scope_new(scope, AuditReader);
    AuditSegments segments;
    uint32_t at = 0;

    *reader = (AuditReader){.scope = scope, .dir = *dir, .key = key};
    scope_defer(scope, close_reader, reader);
    TRY(audit_segments_list(ctx, scope, dir, &segments));
    while (at + 1 < segments.count && segments.firsts[at + 1] <= block)
        at++;
    if (segments.count)
        TRY(enter_segment(ctx, reader, segments.firsts[at]));
done:
    return st;
}

AuditPlace audit_reader_place(const AuditReader *reader)
{
    return reader->place;
}

static Status damaged(Ctx *ctx, const AuditReader *reader, const char *problem)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "audit log \"%s\", offset %llu: %s",
                       reader->place.path, (unsigned long long)reader->place.offset, problem);
}

static Status read_bytes(Ctx *ctx, AuditReader *reader, size_t count)
{
    strbuf_clear(&reader->bytes);
    Status st = file_read(ctx, reader->file, strbuf_reserve(&reader->bytes, count), count,
                          reader->place.offset);
    reader->bytes.len = count;
    return st;
}

static Status read_block(Ctx *ctx, AuditReader *reader, bool *is_whole)
{
    Status st = OK;
    uint64_t left = reader->size - reader->place.offset;
    AuditHeader header;

    *is_whole = false;
    if (left < sizeof header)
        return OK;
    TRY(file_read(ctx, reader->file, &header, sizeof header, reader->place.offset));
    size_t bytes = audit_block_bytes(&header);
    if (bytes == 0 || bytes > left)
        return OK;
    TRY(read_bytes(ctx, reader, bytes));
    if (memcmp(reader->bytes.ptr, &header, sizeof header) == 0) /* unless it was just rewritten */
        TRY(audit_block_parse(ctx, strbuf_str(&reader->bytes), &reader->block, is_whole));
done:
    return st;
}

/* AUDIT-3 */
static Status accept_block(Ctx *ctx, AuditReader *reader)
{
    const AuditHeader *header = &reader->block.header;
    const AuditCheckpoint *chain = &reader->chain;

    if (header->block == 0 || (reader->place.offset == 0 && header->block != reader->segment) ||
        (chain->block && header->block != chain->block + 1))
        return damaged(ctx, reader, "a block is missing or out of order");
    if ((chain->block || header->block == 1) &&
        memcmp(header->previous, chain->hash, sizeof chain->hash) != 0)
        return damaged(ctx, reader, "the hash chain is broken");
    if (reader->key && !audit_checkpoint_is_signed(&reader->block.checkpoint, reader->key))
        return damaged(ctx, reader, "the signature is not valid");
    reader->chain = reader->block.checkpoint;
    reader->place.offset += reader->block.bytes.len;
    return OK;
}

/* Nothing is shown that a power failure could take back. */
static Status look_for_more(Ctx *ctx, AuditReader *reader, bool *has_more)
{
    uint64_t size = 0;
    Status st = file_size(ctx, reader->file, &size);

    if (st == OK && size < reader->place.offset)
        return damaged(ctx, reader, "the file has been truncated");
    *has_more = st == OK && size != reader->size;
    reader->size = size;
    if (*has_more && file_sync_data(ctx, reader->file) != OK)
        error_clear(ctx); /* a read-only medium may refuse */
    return st;
}

static Status find_next_segment(Ctx *ctx, const AuditReader *reader, uint64_t *out)
{
    Scope *scope = scope_open(NULL, "audit segments");
    AuditSegments segments;
    Status st = audit_segments_list(ctx, scope, &reader->dir, &segments);

    *out = 0;
    for (uint32_t i = segments.count; i-- > 0 && segments.firsts[i] > reader->segment;)
        *out = segments.firsts[i];
    scope_close(scope);
    return st;
}

static Status check_tail(Ctx *ctx, AuditReader *reader)
{
    Status st = OK;
    uint64_t bytes = reader->size - reader->place.offset;

    if (bytes > sizeof(AuditHeader) + AUDIT_PAYLOAD_BYTES_MAX + AUDIT_TRAILER_BYTES)
        return damaged(ctx, reader, "a block is damaged");
    if (bytes > 1) {
        TRY(read_bytes(ctx, reader, bytes));
        if (str_find(str_make(reader->bytes.ptr + 1, bytes - 1), STR(AUDIT_MAGIC)))
            return damaged(ctx, reader, "a block is damaged");
    }
    reader->place.tail_bytes = bytes;
done:
    return st;
}

Status audit_reader_next(Ctx *ctx, AuditReader *reader, const AuditBlock **out)
{
    Status st = OK;
    bool is_whole = false, has_more = false;
    uint64_t next;

    *out = NULL;
    reader->place.tail_bytes = 0;
    for (;;) {
        TRY(ctx_check_cancel(ctx));
        if (reader->file)
            TRY(read_block(ctx, reader, &is_whole));
        if (is_whole)
            break;
        /* In this order: a segment is complete once the next one exists. */
        TRY(find_next_segment(ctx, reader, &next));
        if (reader->file)
            TRY(look_for_more(ctx, reader, &has_more));
        if (has_more)
            continue;
        if (next == 0)
            return check_tail(ctx, reader);
        if (reader->file && (reader->size == 0 || reader->place.offset < reader->size))
            return damaged(ctx, reader, "a block is damaged or incomplete");
        if (reader->file && next != reader->chain.block + 1)
            return damaged(ctx, reader, "the blocks that should follow are missing");
        TRY(enter_segment(ctx, reader, next));
    }
    TRY(accept_block(ctx, reader));
    *out = &reader->block;
done:
    return st;
}

// --- verification -------------------------------------------------------------------------------

static Status next_patiently(Ctx *ctx, AuditReader *reader, int64_t patience_ns,
                             const AuditBlock **out)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + patience_ns;

    for (;;) {
        TRY(audit_reader_next(ctx, reader, out));
        if (*out || reader->place.tail_bytes == 0)
            return OK;
        if (clock_mono_ns() >= deadline_ns)
            break;
        TRY(host_sleep_until(ctx, clock_mono_ns() + RETRY_NS));
    }
    st = damaged(ctx, reader, "the last block is damaged or incomplete");
    error_hint(ctx, "A crash can leave an incomplete block; the next start sets it aside.");
done:
    return st;
}

Status audit_verify(Ctx *ctx, const AuditDir *dir, const AuditProof *proof, AuditCheckpoint *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "audit verification");
    const AuditCheckpoint *wanted = proof->checkpoints;
    uint32_t at = 0, count = proof->checkpoints_count;
    const AuditBlock *block = NULL;
    AuditReader *reader;

    *out = (AuditCheckpoint){0};
    TRY(audit_reader_open(ctx, scope, dir, 0, proof->key, &reader));
    TRY(next_patiently(ctx, reader, proof->patience_ns, &block));
    if (!block || block->header.block > proof->first_block)
        FAIL(ctx, E_DATA_CORRUPTED, "the audit log in \"%s\" lacks block %llu", dir->path,
             (unsigned long long)proof->first_block);
    while (block) {
        *out = block->checkpoint;
        for (; at < count && wanted[at].block <= out->block; at++) {
            if (wanted[at].block == out->block &&
                memcmp(wanted[at].hash, out->hash, sizeof out->hash) != 0)
                FAIL(ctx, E_DATA_CORRUPTED,
                     "the audit log was rewritten: block %llu differs from the checkpoint",
                     (unsigned long long)out->block);
        }
        TRY(next_patiently(ctx, reader, proof->patience_ns, &block));
    }
    if (at < count)
        FAIL(ctx, E_DATA_CORRUPTED,
             "the audit log was truncated: it ends with entry %llu, but a checkpoint has %llu",
             (unsigned long long)out->last_entry, (unsigned long long)wanted[count - 1].last_entry);
done:
    scope_close(scope);
    return st;
}
