// SPDX-License-Identifier: Apache-2.0
//
// The log interleaves the pieces of large transactions, and has pieces of some that never commit.
// So the cursor scans for commit records, and a second reader goes back for each one's pieces:
// memory use does not depend on a transaction's size. See cursor.h.
#include "storage/export/cursor.h"

#include "storage/export/retention.h"
#include "storage/storage_core.h"
#include "storage/storage_key.h"
#include "storage/wal/reader.h"

struct LogCursor {
    Scope *scope;
    Scope *scratch; /* of one transaction */
    Storage *storage;
    WalReader *commits, *pieces;
    LogPosition position;
    LogPosition ahead; /* `commits` can read up to here, even if that is not durable */
    Timestamp ts;
    DescribeFile describe; /* may be NULL */
};

LogCursor *log_cursor_new(Storage *storage, Timestamp after_ts)
{
    Scope *scope = scope_open(NULL, "log cursor");
    LogCursor *cursor = scope_new(scope, LogCursor);
    const KeySet *keys = keyring_keys(storage->keyring);

    ASSERT(storage->dir != NULL);
    const char *dir = scope_printf(scope, "%s/log", storage->dir);
    *cursor = (LogCursor){.scope = scope,
                          .scratch = scope_open(scope, "transaction"),
                          .storage = storage,
                          .commits = wal_reader_new(storage->raw_files, keys, dir),
                          .pieces = wal_reader_new(storage->raw_files, keys, dir),
                          .ts = after_ts};
    wal_reader_follow(cursor->commits, storage->wal);
    return cursor;
}

void log_cursor_name_files(LogCursor *cursor, DescribeFile describe)
{
    cursor->describe = describe;
}

bool log_cursor_read_ahead(LogCursor *cursor, Timestamp *ts)
{
    cursor->ahead = 0;
    return cursor->position &&
           wal_read_ahead(cursor->commits, cursor->position, &cursor->ahead, ts);
}

void log_cursor_free(LogCursor *cursor)
{
    if (!cursor)
        return;
    wal_reader_free(cursor->commits);
    wal_reader_free(cursor->pieces);
    scope_close(cursor->scope);
}

Timestamp log_cursor_ts(const LogCursor *cursor)
{
    return cursor->ts;
}

/* Leaves the position at the commit record. */
static Status find_commit(Ctx *ctx, LogCursor *cursor, WalRecord *out, bool *found)
{
    Status st = OK;
    LogPosition start = 0;

    TRY(retention_seek(ctx, cursor->storage, cursor->ts, &start));
    for (;;) {
        TRY(ctx_check_cancel(ctx));
        cursor->position = MAX(cursor->position, start);
        LogPosition end = MAX(wal_durable_position(cursor->storage->wal), cursor->ahead);
        if (wal_read(ctx, cursor->commits, cursor->position, end, out, found) != OK) {
            /* The segment may have been trimmed just now; real damage fails again. */
            error_clear(ctx);
            TRY(retention_seek(ctx, cursor->storage, cursor->ts, &start));
            if (start > cursor->position)
                continue;
            TRY(wal_read(ctx, cursor->commits, cursor->position, end, out, found));
        }
        if (!*found || (out->kind == WAL_COMMIT && out->commit_ts > cursor->ts))
            break;
        cursor->position = out->end;
    }
done:
    return st;
}

Status log_cursor_peek(Ctx *ctx, LogCursor *cursor, Timestamp *out)
{
    WalRecord commit = {0};
    bool found = false;
    Status st = find_commit(ctx, cursor, &commit, &found);

    *out = st == OK && found ? commit.commit_ts : 0;
    return st;
}

static Status emit_object(Ctx *ctx, const LogCursor *cursor, const char *path, uint64_t id,
                          StreamEmit emit, void *arg)
{
    Status st = OK;
    StrBuf description = {0};

    TRY(cursor->describe(ctx, arg, path, &description));
    TRY(stream_emit_object(ctx, strbuf_str(&description), id, emit, arg));
done:
    strbuf_free(&description);
    return st;
}

static Status emit_files(Ctx *ctx, LogCursor *cursor, Timestamp ts, StreamEmit emit, void *arg)
{
    Status st = OK;

    for (uint32_t i = 0; st == OK; i++) {
        uint64_t id = 0;
        const char *path = retention_loaded_file(cursor->scratch, cursor->storage, ts, i, &id);
        File *file = NULL;

        if (!path)
            break;
        if (cursor->describe) {
            st = emit_object(ctx, cursor, path, id, emit, arg);
            continue;
        }
        TRY(file_open(ctx, cursor->storage->files, path, FILE_READ, &file));
        st = stream_emit_file(ctx, file, id, emit, arg);
        file_close(file);
    }
done:
    return st;
}

static Status emit_pieces(Ctx *ctx, LogCursor *cursor, const WalRecord *commit, StreamEmit emit,
                          void *arg)
{
    Status st = OK;
    WalRecord piece = {.end = commit->batch};
    bool found = commit->batch != 0;

    while (found) {
        TRY(ctx_check_cancel(ctx));
        TRY(wal_read(ctx, cursor->pieces, piece.end, commit->end, &piece, &found));
        if (found && piece.kind == WAL_DATA && piece.batch == commit->batch)
            TRY(emit(ctx, arg, &(StreamRecord){.kind = STREAM_ROWS, .payload = piece.payload}));
    }
done:
    return st;
}

Status log_cursor_next(Ctx *ctx, LogCursor *cursor, StreamEmit emit, void *arg, bool *found)
{
    Status st = OK;
    WalRecord commit;
    LogPosition start;
    uint64_t id;

    scope_reset(cursor->scratch);
    TRY(find_commit(ctx, cursor, &commit, found));
    if (!*found)
        goto done;
    StreamRecord last = {STREAM_COMMIT, commit.commit_ts, commit.payload};
    if (commit.batch ||
        retention_loaded_file(cursor->scratch, cursor->storage, commit.commit_ts, 0, &id)) {
        last.kind = STREAM_END;
        /* The pieces are read from the log's files. */
        TRY(wal_wait_durable(ctx, cursor->storage->wal, commit.commit_ts));
        TRY(emit(ctx, arg, &(StreamRecord){.kind = STREAM_BEGIN, .payload = STR("")}));
        TRY(emit_files(ctx, cursor, commit.commit_ts, emit, arg));
        TRY(emit_pieces(ctx, cursor, &commit, emit, arg));
    }
    /* EXPORT-1: if the floor has not passed the cursor by now, no file was left out. */
    TRY(retention_seek(ctx, cursor->storage, cursor->ts, &start));
    TRY(emit(ctx, arg, &last));
    cursor->ts = commit.commit_ts;
    cursor->position = commit.end;
done:
    return st;
}
