// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a segment, an entry, a checkpoint and a statement. An entry that decodes must
// give exactly one line for each part in the formats for collectors.
#include "audit/reader.h"
#include "audit/render.h"
#include "base/crc32c.h"
#include "os/sim_disk.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

/* Blocks get their checksums, so that the reader looks further. */
static Str with_checksums(Scope *scope, Str input)
{
    char *copy = memcpy(scope_alloc(scope, input.len + 1), input.ptr, input.len);
    AuditHeader header;
    uint32_t checksum;

    for (size_t at = 0, bytes; input.len - at >= sizeof header; at += bytes) {
        memcpy(&header, copy + at, sizeof header);
        bytes = audit_block_bytes(&header);
        if (bytes == 0 || bytes > input.len - at)
            break;
        checksum = crc32c(0, copy + at, bytes - sizeof checksum);
        memcpy(copy + at + bytes - sizeof checksum, &checksum, sizeof checksum);
    }
    return str_make(copy, input.len);
}

static Status read_segment(Ctx *ctx, Scope *scope, Files *files, Str input)
{
    Status st = OK;
    AuditDir dir = {.files = files, .path = "audit"};
    const AuditBlock *block;
    AuditReader *reader;
    StrBuf payload = {0};

    TRY(files_make_dir(ctx, files, dir.path));
    TRY(files_replace(ctx, files, audit_segment_path(scope, &dir, 1),
                      with_checksums(scope, input)));
    TRY(audit_reader_open(ctx, scope, &dir, 0, NULL, &reader));
    while ((st = audit_reader_next(ctx, reader, &block)) == OK && block) {
        ASSERT(audit_block_decrypt(ctx, &(AuditKeys){0}, block, &payload) == E_DATA_CORRUPTED);
        error_clear(ctx);
    }
    ASSERT(audit_reader_place(reader).offset + audit_reader_place(reader).tail_bytes <= input.len);
done:
    strbuf_free(&payload);
    return st;
}

static size_t expected_lines(AuditFormat format, StrBuf *out)
{
    static const char label[] = " cn2Label=parts cn2=";
    const char *parts = format == AUDIT_CEF ? strstr(strbuf_c(out), label) : NULL;

    return parts ? strtoul(parts + strlen(label), NULL, 10) : format != AUDIT_SYSLOG_FRAMED;
}

static void render(Ctx *ctx, Str entry)
{
    StrBuf out = {0};

    for (AuditFormat format = AUDIT_TEXT; format <= AUDIT_SYSLOG_FRAMED; format++) {
        AuditStyle style = {format, "0", "host",
                            format == AUDIT_SYSLOG ? SIZE_MAX : AUDIT_MESSAGE_BYTES_MIN};
        size_t controls = 0, bad_at;

        strbuf_clear(&out);
        if (audit_render_record(ctx, &style, &(AuditRecord){.entry = entry}, &out) != OK)
            break;
        for (size_t i = 0; i < out.len; i++)
            controls += (uint8_t)out.ptr[i] < ' ';
        ASSERT(str_utf8_valid(strbuf_str(&out), &bad_at));
        ASSERT(format == AUDIT_TEXT || controls == expected_lines(format, &out));
    }
    error_clear(ctx);
    strbuf_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    SimDisk *disk = sim_disk_new(1);
    Str input = str_make(count ? (const char *)bytes : "", count), rest = input;
    ByteReader records = {.rest = input};
    AuditCheckpoint checkpoint;
    AuditRecord record;
    StrBuf scratch = {0};
    Ctx ctx;

    ctx_init(&ctx);
    Status st = read_segment(&ctx, scope, sim_disk_files(disk), input);
    ASSERT(st == OK || st == E_DATA_CORRUPTED);
    error_clear(&ctx);
    render(&ctx, input);
    while (audit_record_next(&records, &record))
        render(&ctx, record.entry);
    while (audit_checkpoint_find(&rest, &checkpoint))
        audit_checkpoint_print(&scratch, &checkpoint);
    strbuf_free(&scratch);
    scope_close(scope);
    sim_disk_free(disk);
    return 0;
}
