// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot backup list` and `dbaspot backup log`: what a repository can restore. Neither changes
// the repository. See command.h.
#include "backup/archive.h"
#include "backup/commit_time.h"
#include "backup/parts.h"
#include "cli/backup/command.h"
#include "os/kms/kms.h"

#include <inttypes.h>
#include <stdio.h>

static void print_backup(const char *id, const BackupManifest *manifest, bool is_partial, bool json)
{
    const Checkpoint *checkpoint = &manifest->checkpoint;
    uint64_t timeline = timeline_current(&manifest->history)->id;
    bool encrypted = backup_manifest_key(manifest) != NULL;

    if (json)
        printf("\n  {\"id\": \"%s\", \"timeline\": \"%016" PRIx64 "\", \"last_commit\": \"%s\", "
               "\"bytes\": %" PRIu64 ", \"written_bytes\": %" PRIu64
               ", \"encrypted\": %s, \"partial\": %s}",
               id, timeline, commit_time_text(checkpoint->end_ts).text, checkpoint->bytes,
               manifest->written_bytes, encrypted ? "true" : "false",
               is_partial ? "true" : "false");
    else
        printf("%s  %016" PRIx64 "  %s  %10s  %10s%s%s\n", id, timeline,
               commit_time_text(checkpoint->end_ts).text, size_text(checkpoint->bytes).text,
               size_text(manifest->written_bytes).text, encrypted ? "  encrypted" : "",
               is_partial ? "  partial" : "");
}

/* Adjacent segments of one timeline are shown as one range. */
static void print_ranges(const BackupCommand *command, const Archive *archive)
{
    ArchiveSegments ranges = {0};

    for (uint32_t i = 0; i < archive->segments.count; i++) {
        const ArchiveSegment *segment = &archive->segments.data[i];
        uint32_t at = ranges.count;

        while (at > 0 && ranges.data[at - 1].timeline != segment->timeline)
            at--;
        ArchiveSegment *range = at ? &ranges.data[at - 1] : NULL;
        if (range && range->through_ts >= segment->after_ts)
            range->through_ts = MAX(range->through_ts, segment->through_ts);
        else
            array_push(command->scope, &ranges, *segment);
    }
    for (uint32_t i = 0; i < ranges.count; i++) {
        const ArchiveSegment *range = &ranges.data[i];
        Timestamp from_ts = MAX(range->after_ts, archive->histories.data->timelines->created_ts);

        printf(command->json ? "%s\n  {\"timeline\": \"%016" PRIx64
                               "\", \"from\": \"%s\", \"to\": \"%s\"}"
                             : "%slog of timeline %016" PRIx64 ": %s to %s\n",
               command->json && i ? "," : "", range->timeline, commit_time_text(from_ts).text,
               commit_time_text(range->through_ts).text);
    }
}

static void print_gaps(const BackupCommand *command, const ArchiveSegments *gaps)
{
    for (const ArchiveSegment *gap = gaps->data; gap < gaps->data + gaps->count; gap++) {
        bool ends = gap->through_ts != TIMESTAMP_MAX;

        printf(command->json ? "%s\n  {\"from\": \"%s\", \"to\": \"%s\"}"
                             : "%sgap in the log of a set: %s to %s\n",
               command->json && gap > gaps->data ? "," : "", commit_time_text(gap->after_ts).text,
               ends ? commit_time_text(gap->through_ts).text : "infinity");
    }
}

/* A damaged manifest fails the command, but only after the other backups are listed. */
Status backup_print_list(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Scope *scope = scope_open(command->scope, "manifest");
    BackupManifest manifest;
    uint32_t printed = 0;
    bool is_partial;
    ArchiveSegments gaps;
    Archive archive;
    StoreNames ids;
    Ctx damage = {0};

    TRY(archive_list(ctx, command->repository, &archive));
    TRY(repository_list_backups(ctx, command->repository, &ids));
    if (command->json)
        printf("{\"backups\": [");
    else
        printf("%-23s  %-16s  %-29s  %10s  %10s\n", "BACKUP", "TIMELINE", "LAST COMMIT", "SIZE",
               "WRITTEN");
    for (uint32_t i = 0; i < ids.count; i++) {
        scope_reset(scope);
        if (repository_get_manifest(ctx, scope, command->repository, ids.data[i], &manifest) !=
            OK) {
            error_adopt(&damage, ctx);
            continue;
        }
        TRY(parts_is_partial(ctx, command->repository, manifest.checkpoint.end_ts, &is_partial));
        fputs(command->json && printed++ ? "," : "", stdout);
        print_backup(ids.data[i], &manifest, is_partial, command->json);
    }
    fputs(command->json ? "],\n \"log\": [" : "", stdout);
    print_ranges(command, &archive);
    if (parts_find_gaps(ctx, command->repository, &gaps) != OK)
        error_adopt(&damage, ctx);
    fputs(command->json && gaps.count ? "],\n \"set_gaps\": [" : "", stdout);
    print_gaps(command, &gaps);
    fputs(command->json ? "]}\n" : "", stdout);
    error_adopt(ctx, &damage);
    st = ctx->error.status;
done:
    return st;
}

typedef struct LogPrinter {
    Scope *scratch;
    WriteSet *head; /* the transaction's first writes: system relations sort first */
    uint64_t bytes;
    bool has_rows, has_files;
    Timestamp printed_ts;
} LogPrinter;

/* A sharded table has its rows in the sets, and loses only its shard map here. */
static bool drops_relation(const LogPrinter *printer)
{
    WriteIter *iter = writeset_iter_new(printer->scratch, printer->head);

    for (WriteItem item; writeset_iter_next(iter, &item) && item.relation <= RELATION_SHARD_MAP;) {
        if (item.relation == RELATION_DROPS ||
            (item.relation == RELATION_SHARD_MAP && item.tombstone))
            return true;
    }
    return false;
}

static Status print_record(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Status st = OK;
    LogPrinter *printer = arg;

    if (record->kind == STREAM_BEGIN || record->kind == STREAM_COMMIT) {
        scope_reset(printer->scratch);
        writeset_clear(printer->head);
        printer->bytes = 0;
        printer->has_rows = printer->has_files = false;
    }
    printer->bytes += record->payload.len;
    if (record->kind == STREAM_FILE) {
        printer->has_files = true;
    } else if (!printer->has_rows && record->payload.len) {
        printer->has_rows = true;
        TRY(writeset_decode(ctx, writeset_decoder_new(printer->scratch, printer->head),
                            record->payload.ptr, record->payload.len));
    }
    if (record->commit_ts <= printer->printed_ts)
        goto done;
    printer->printed_ts = record->commit_ts;
    if (printf("%" PRIu64 "  %s  %10s%s%s%s\n", record->commit_ts,
               commit_time_text(record->commit_ts).text, size_text(printer->bytes).text,
               writeset_has_relation(printer->head, RELATION_CATALOG) ? "  catalog" : "",
               drops_relation(printer) ? "  drop" : "", printer->has_files ? "  load" : "") < 0)
        FAIL(ctx, E_IO, "could not write to standard output");
done:
    return st;
}

Status backup_print_log(Ctx *ctx, BackupCommand *command)
{
    Status st = OK;
    Repository *repository = command->repository;
    LogPrinter printer = {.scratch = scope_open(command->scope, "commit"), .head = writeset_new()};
    Scope *reading = scope_open(NULL, "log");
    const TimelineHistory *history;
    BackupManifest manifest;
    Archive archive;
    Settings *settings;
    StoreNames ids;

    TRY(archive_list(ctx, repository, &archive));
    TRY(archive_find_history(ctx, &archive, 0, TIMESTAMP_MAX, &history));
    TRY(repository_list_backups(ctx, repository, &ids));
    if (ids.count) {
        TRY(repository_get_manifest(ctx, command->scope, repository, array_last(&ids), &manifest));
        TRY(backup_command_settings(ctx, command, &settings));
        TRY(repository_unlock(ctx, repository, &manifest,
                              kms_provider_from_settings(command->scope, settings)));
    }
    archive_read_ahead(reading, repository, archive.segments);
    for (uint32_t i = 0; i < archive.segments.count; i++) {
        const ArchiveSegment *segment = &archive.segments.data[i];
        Timestamp end_ts = archive_segment_end(history, segment);

        if (end_ts > printer.printed_ts)
            TRY(archive_read_segment(ctx, repository, segment, end_ts, print_record, &printer));
    }
done:
    scope_close(reading);
    writeset_free(printer.head);
    return st;
}
