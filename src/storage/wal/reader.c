// SPDX-License-Identifier: Apache-2.0
//
// Reads log records through a window of one segment. The window never extends past the published
// records, so its bytes cannot change. See reader.h.
#include "storage/wal/reader.h"

#include "base/memory.h"
#include "os/incident.h"
#include "storage/wal/wal_int.h"

#define WINDOW_BYTES (4 * WAL_PAYLOAD_MAX)

struct WalReader {
    Files *files;
    const KeySet *keys;
    const char *dir;
    Wal *live;  /* may be NULL */
    File *file; /* of segment `number`; NULL: none is open */
    uint32_t number;
    LogPosition segment_end; /* 0: not known yet */
    Cipher *cipher;
    LogPosition window_at;
    StrBuf window;
    StrBuf plaintext;
};

WalReader *wal_reader_new(Files *files, const KeySet *keys, const char *dir)
{
    WalReader *reader = mem_alloc(sizeof *reader);

    *reader = (WalReader){.files = files, .keys = keys, .dir = dir};
    return reader;
}

void wal_reader_follow(WalReader *reader, Wal *wal)
{
    reader->live = wal;
}

static void close_segment(WalReader *reader)
{
    file_close(reader->file);
    cipher_free(reader->cipher);
    reader->file = NULL;
    reader->cipher = NULL;
    reader->number = 0;
    reader->segment_end = 0;
}

void wal_reader_free(WalReader *reader)
{
    if (!reader)
        return;
    close_segment(reader);
    strbuf_free(&reader->window);
    strbuf_free(&reader->plaintext);
    mem_free(reader);
}

/* The caller closes *file, also after an error. */
static Status read_header(Ctx *ctx, const WalReader *reader, uint32_t number, File **file,
                          SegmentHeader *out)
{
    Status st = OK;
    char *path = mem_printf(WAL_SEGMENT_PATH, reader->dir, number);

    TRY(file_open(ctx, reader->files, path, FILE_READ, file));
    TRY(file_read(ctx, *file, out, sizeof *out, 0));
    if (!segment_header_valid(out, number))
        FAIL(ctx, E_DATA_CORRUPTED, "log file \"%s\" has an invalid header", path);
done:
    mem_free(path);
    return st;
}

/* Opens the segment, and finds where its durable records end (WAL-2). */
static Status enter_segment(Ctx *ctx, WalReader *reader, uint32_t number, LogPosition *end)
{
    Status st = OK;
    SegmentHeader header;
    File *next = NULL;

    if (reader->number != number) {
        close_segment(reader);
        TRY(read_header(ctx, reader, number, &reader->file, &header));
        if (reader->keys)
            TRY(segment_cipher(ctx, reader->keys, &header, &reader->cipher));
        reader->number = number;
    }
    if (number == log_segment(*end))
        goto done;
    if (!reader->segment_end) {
        TRY(read_header(ctx, reader, number + 1, &next, &header));
        reader->segment_end = header.previous_end;
    }
    *end = reader->segment_end;
done:
    file_close(next);
    return st;
}

/* NULL: the window has no valid record at `position`. */
static const char *find_in_window(const WalReader *reader, LogPosition position, RecordHeader *out)
{
    uint64_t offset = position - reader->window_at;

    if (position < reader->window_at || offset >= reader->window.len)
        return NULL;
    const char *at = reader->window.ptr + offset;
    return record_parse_at(at, reader->window.len - offset, position, out) ? at : NULL;
}

static Status read_record(Ctx *ctx, WalReader *reader, LogPosition position, LogPosition end,
                          WalRecord *out)
{
    Status st = OK;
    RecordHeader header;
    const char *at = find_in_window(reader, position, &header);

    if (!at) {
        size_t count = MIN(end - position, WINDOW_BYTES);

        strbuf_clear(&reader->window);
        char *window = strbuf_reserve(&reader->window, count);
        if (!reader->live || !wal_copy_recent(reader->live, position, count, window))
            TRY(file_read(ctx, reader->file, window, count, log_offset(position)));
        reader->window.len = count;
        reader->window_at = position;
        at = find_in_window(reader, position, &header);
    }
    if (!at || !record_open(at, &header, reader->cipher, &reader->plaintext, out))
        FAIL(ctx, E_DATA_CORRUPTED, "log file \"%s\" is damaged at offset %u", reader->file->path,
             log_offset(position));
done:
    if (st == E_DATA_CORRUPTED)
        incident_note(INCIDENT_DAMAGED_FILE, reader->file->path, ctx->error.message);
    return st;
}

bool wal_read_ahead(WalReader *reader, LogPosition position, LogPosition *end, Timestamp *ts)
{
    if (reader->number != log_segment(position) || atomic_load(&reader->live->failed))
        return false;
    strbuf_clear(&reader->window);
    reader->window_at = position;
    if (!wal_copy_published(reader->live, position, &reader->window, ts))
        return false;
    *end = position + reader->window.len;
    wal_flush_ask(reader->live);
    wal_await_installed(reader->live, *ts);
    return true;
}

Status wal_read(Ctx *ctx, WalReader *reader, LogPosition position, LogPosition end, WalRecord *out,
                bool *found)
{
    Status st = OK;

    *found = false;
    for (uint32_t number = MAX(log_segment(position), 1u); !*found; number++) {
        LogPosition segment_end = end;

        position = MAX(position, log_position(number, sizeof(SegmentHeader)));
        if (position >= end)
            break;
        TRY(enter_segment(ctx, reader, number, &segment_end));
        *found = position < segment_end;
        if (*found)
            TRY(read_record(ctx, reader, position, segment_end, out));
    }
done:
    return st;
}
