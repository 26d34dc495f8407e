// SPDX-License-Identifier: Apache-2.0
//
// Exports in rounds. A round is a few blocks and a checkpoint; the state file moves on when the
// round has been delivered. An output file is cut back to the state's size, so it has each entry
// once. See audit_command.h.
#include "audit/entry.h"
#include "audit/render.h"
#include "cli/audit/audit_command.h"
#include "cli/cli.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/tls_sender.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ROUND_BYTES   ((size_t)4 << 20)
#define FOLLOW_NS     INT64_C(500000000)
#define RECONNECT_NS  INT64_C(2000000000)
#define MESSAGE_BYTES 8000u
#define HOST_BYTES    256
#define LOG_ID_BYTES  8

typedef struct Export {
    const AuditCommand *command;
    AuditKeys *keys;
    AuditStyle style;
    AuditCheckpoint done; /* of the last block that has been rendered */
    File *output;
    const char *output_path; /* absolute; empty: none */
    uint64_t output_bytes;
    StrBuf payload, round;
} Export;

static Status choose_format(Ctx *ctx, const AuditCommand *command, AuditFormat *out)
{
    static const char *const names[] = {[AUDIT_TEXT] = "text",
                                        [AUDIT_JSONL] = "jsonl",
                                        [AUDIT_CEF] = "cef",
                                        [AUDIT_SYSLOG] = "syslog"};
    const char *name = command->format ? command->format : command->syslog ? "syslog" : "jsonl";
    size_t at = 0;

    while (at < ARRAY_COUNT(names) && strcmp(name, names[at]) != 0)
        at++;
    if (at == ARRAY_COUNT(names))
        return error_raise(ctx, E_CONFIG_FILE, "there is no format \"%s\"", name);
    if (command->syslog && (at != AUDIT_SYSLOG || command->output))
        return error_raise(ctx, E_CONFIG_FILE, "--syslog excludes --output and other formats");
    if (!command->tls.cert_file != !command->tls.key_file)
        return error_raise(ctx, E_CONFIG_FILE, "--cert-file and --key-file need each other");
    *out = command->syslog ? AUDIT_SYSLOG_FRAMED : (AuditFormat)at;
    return OK;
}

static Status choose_style(Ctx *ctx, Export *self)
{
    Status st = OK;
    const AuditCommand *command = self->command;
    AuditStyle *style = &self->style;
    char *host = scope_alloc(command->scope, HOST_BYTES);
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t digest_bytes;

    TRY(choose_format(ctx, command, &style->format));
    style->message_bytes = command->message_bytes ? command->message_bytes : MESSAGE_BYTES;
    if (style->message_bytes < AUDIT_MESSAGE_BYTES_MIN)
        FAIL(ctx, E_CONFIG_FILE, "--message-size must be at least %u", AUDIT_MESSAGE_BYTES_MIN);
    if (command->host || gethostname(host, HOST_BYTES - 1) != 0 || !*host)
        snprintf(host, HOST_BYTES, "%s", command->host && *command->host ? command->host : "-");
    for (char *at = host; *at; at++)
        *at = (char)(*at > ' ' && *at < 0x7f ? *at : '_');
    style->host = host;
    signature_key_pem(self->keys->signing, &self->payload);
    TRY(crypto_digest(ctx, DIGEST_SHA256, strbuf_str(&self->payload), digest, &digest_bytes));
    strbuf_clear(&self->payload);
    for (int i = 0; i < LOG_ID_BYTES; i++)
        strbuf_printf(&self->payload, "%02x", digest[i]);
    style->log_id = str_to_c(command->scope, strbuf_str(&self->payload));
done:
    return st;
}

/* The file has the size of the output, a checkpoint and, on a second line, the output's path. */
static Status read_state(Ctx *ctx, Export *self, bool *is_same_output)
{
    Status st = OK;
    const AuditCommand *command = self->command;
    bool exists = false;
    Str text;

    *is_same_output = false;
    if (command->state)
        TRY(files_exists(ctx, files_os(), command->state, &exists));
    if (!exists)
        return OK;
    TRY(files_read_all(ctx, command->scope, files_os(), command->state, &text));
    self->output_bytes = strtoull(str_to_c(command->scope, text), NULL, 10);
    if (!audit_checkpoint_find(&text, &self->done) ||
        (self->done.block && !audit_checkpoint_is_signed(&self->done, self->keys->signing)))
        FAIL(ctx, E_CONFIG_FILE, "\"%s\" is not the state of an export of this log",
             command->state);
    const char *path = strchr(str_to_c(command->scope, text), '\n');
    *is_same_output = path && strcmp(path + 1, self->output_path) == 0;
done:
    return st;
}

static Status write_state(Ctx *ctx, const Export *self)
{
    StrBuf line = {0};

    if (!self->command->state)
        return OK;
    strbuf_printf(&line, "%llu ", (unsigned long long)self->output_bytes);
    audit_checkpoint_print(&line, &self->done);
    strbuf_printf(&line, "\n%s", self->output_path);
    Status st = files_replace(ctx, files_os(), self->command->state, strbuf_str(&line));
    strbuf_free(&line);
    return st;
}

/* A file that is shorter than the state says has been rotated. Another file is never cut. */
static Status open_output(Ctx *ctx, Export *self, bool is_same_output)
{
    Status st = OK;
    uint64_t size;

    TRY(file_open(ctx, files_os(), self->command->output, FILE_WRITE | FILE_CREATE, &self->output));
    TRY(file_size(ctx, self->output, &size));
    if (is_same_output && size > self->output_bytes)
        return file_truncate(ctx, self->output, self->output_bytes);
    self->output_bytes = size;
    TRY(write_state(ctx, self));
done:
    return st;
}

static Status send_round(Ctx *ctx, const Export *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "syslog");
    TlsSender *sender;

    TRY(tls_sender_connect(ctx, scope, self->command->syslog, &self->command->tls, &sender));
    TRY(tls_sender_write(ctx, sender, strbuf_str(&self->round)));
    TRY(tls_sender_finish(ctx, sender));
done:
    scope_close(scope);
    return st;
}

static Status deliver(Ctx *ctx, Export *self)
{
    Status st = OK;
    Str bytes = strbuf_str(&self->round);

    if (self->command->syslog) {
        while ((st = send_round(ctx, self)) != OK && self->command->follows) {
            (void)cli_fail(ctx);
            error_clear(ctx);
            TRY(host_sleep_until(ctx, clock_mono_ns() + RECONNECT_NS));
        }
        TRY(st);
    } else if (self->output) {
        TRY(file_write(ctx, self->output, bytes.ptr, bytes.len, self->output_bytes));
        TRY(file_sync_data(ctx, self->output));
        self->output_bytes += bytes.len;
    } else if (bytes.len &&
               (fwrite(bytes.ptr, 1, bytes.len, stdout) != bytes.len || fflush(stdout))) {
        FAIL(ctx, E_IO, "could not write the output: %s", strerror(errno));
    }
    strbuf_clear(&self->round);
    TRY(write_state(ctx, self));
done:
    return st;
}

static Status render_block(Ctx *ctx, Export *self, const AuditBlock *block)
{
    Status st = OK;
    const AuditCommand *command = self->command;
    AuditRecord record = {.sequence = block->header.last_entry};
    AuditEntry entry;

    TRY(audit_block_decrypt(ctx, self->keys, block, &self->payload));
    ByteReader payload = {.rest = strbuf_str(&self->payload)}, counted = payload;
    while (audit_record_next(&counted, &record))
        record.sequence--;
    if (counted.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "block %llu of the audit log is malformed",
             (unsigned long long)block->header.block);
    while (audit_record_next(&payload, &record)) {
        TRY(audit_entry_decode(ctx, record.entry, &entry));
        if (++record.sequence >= command->from &&
            (!command->user || str_is(entry.source.user, command->user)))
            TRY(audit_render_record(ctx, &self->style, &record, &self->round));
    }
done:
    return st;
}

/* Reads on to the block that the last export ended with, which must still be the same. */
static Status resume(Ctx *ctx, const Export *self, AuditReader *reader, const AuditBlock **next)
{
    Status st = OK;
    const AuditCheckpoint *done = &self->done;

    do
        TRY(audit_reader_next(ctx, reader, next));
    while (*next && (*next)->header.block < done->block);
    if (done->block == 0)
        return OK;
    bool is_same = *next && (*next)->header.block == done->block;
    if (!*next || memcmp(is_same ? (*next)->checkpoint.hash : (*next)->header.previous, done->hash,
                         sizeof done->hash) != 0)
        FAIL(ctx, E_DATA_CORRUPTED,
             "the audit log no longer has entry %llu, which was exported last",
             (unsigned long long)done->last_entry);
    if (is_same)
        TRY(audit_reader_next(ctx, reader, next));
done:
    return st;
}

/* A round's last signature vouches for all its blocks. */
static Status end_round(Ctx *ctx, Export *self)
{
    if (!audit_checkpoint_is_signed(&self->done, self->keys->signing))
        return error_raise(ctx, E_DATA_CORRUPTED, "block %llu of the audit log is not signed",
                           (unsigned long long)self->done.block);
    audit_render_checkpoint(&self->style, &self->done, &self->round);
    return deliver(ctx, self);
}

static Status export_blocks(Ctx *ctx, Export *self)
{
    Status st = OK;
    const AuditCommand *command = self->command;
    const AuditBlock *block = NULL;
    AuditReader *reader;

    TRY(audit_reader_open(ctx, command->scope, &command->dir, self->done.block, NULL, &reader));
    TRY(resume(ctx, self, reader, &block));
    while (block || command->follows) {
        bool has_read = block != NULL;
        if (!block)
            TRY(host_sleep_until(ctx, clock_mono_ns() + FOLLOW_NS));
        else if (block->header.last_entry >= command->from)
            TRY(render_block(ctx, self, block));
        self->done = block ? block->checkpoint : self->done;
        TRY(audit_reader_next(ctx, reader, &block));
        if (has_read && (!block || self->round.len >= ROUND_BYTES))
            TRY(end_round(ctx, self));
    }
done:
    return st;
}

Status audit_command_export(Ctx *ctx, const AuditCommand *command)
{
    Status st = OK;
    Export self = {.command = command,
                   .output_path =
                       command->output ? files_absolute(command->scope, command->output) : ""};
    bool is_same_output;

    if (command->syslog)
        signal(SIGPIPE, SIG_IGN);
    TRY(audit_keys_open(ctx, command->scope, &command->dir, false, &self.keys));
    TRY(choose_style(ctx, &self));
    TRY(read_state(ctx, &self, &is_same_output));
    if (command->output)
        TRY(open_output(ctx, &self, is_same_output));
    TRY(export_blocks(ctx, &self));
done:
    file_close(self.output);
    strbuf_free(&self.payload);
    strbuf_free(&self.round);
    return st;
}
