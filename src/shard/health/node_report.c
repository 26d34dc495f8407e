// SPDX-License-Identifier: Apache-2.0
//
// The encoding of a node's report: its figures, then its groups, then its notes. Release 0.2
// refuses a report with a kind of note that it does not know, but ignores what follows the notes.
// So later kinds are in a second list, from which a reader takes those that it knows. The monitor
// encodes its own node's, and health.c decodes all. See node_report.h.
#include "shard/health/node_report.h"

#include "base/array.h"
#include "base/bytes.h"

#define GROUP_BYTES_MIN  50u
#define NOTE_BYTES_MIN   13u
#define FIRST_LATER_KIND PROBLEM_DAMAGED_FILE

static void put_group(StrBuf *out, const GroupState *group, bool with_figures)
{
    bytes_put_u32(out, group->set);
    bytes_put_u64(out, group->term);
    bytes_put_u64(out, group->members_version);
    bytes_put_u32(out, group->leader);
    bytes_put_u8(out, group->is_leading);
    bytes_put_u8(out, group->has_caught_up);
    if (with_figures) {
        bytes_put_u64(out, group->applied_index);
        log_point_encode(out, &group->last);
    }
    bytes_put_u8(out, (uint8_t)group->seats_count);
    for (const SeatState *seat = group->seats; seat < group->seats + group->seats_count; seat++) {
        bytes_put_u32(out, seat->node);
        bytes_put_u8(out, seat->is_voter);
        bytes_put_u8(out, (uint8_t)(group->is_leading ? seat->health : HEALTH_DOWN));
        if (with_figures)
            bytes_put_u64(out, group->is_leading ? seat->lag : 0);
    }
}

static void take_group(Scope *scope, ByteReader *reader, GroupState *out)
{
    out->set = bytes_take_u32(reader);
    out->term = bytes_take_u64(reader);
    out->members_version = bytes_take_u64(reader);
    out->leader = bytes_take_u32(reader);
    out->is_leading = bytes_take_u8(reader);
    out->has_caught_up = bytes_take_u8(reader);
    out->applied_index = bytes_take_u64(reader);
    log_point_decode(reader, &out->last);
    uint32_t count = bytes_take_u8(reader);
    reader->bad |= count > MEMBERS_MAX || out->set >= SETS_MAX;
    out->seats = scope_new_array(scope, SeatState, count + 1);
    for (; !reader->bad && out->seats_count < count; out->seats_count++) {
        SeatState *seat = &out->seats[out->seats_count];

        seat->node = bytes_take_u32(reader);
        seat->is_voter = bytes_take_u8(reader);
        seat->health = (Health)bytes_take_u8(reader);
        seat->lag = bytes_take_u64(reader);
        reader->bad |= seat->health > HEALTH_GOOD;
    }
}

static void put_notes(StrBuf *out, const NodeReport *report, bool later)
{
    const Note *end = report->notes + report->notes_count;
    uint32_t count = 0;

    for (const Note *note = report->notes; note < end; note++)
        count += (note->kind >= FIRST_LATER_KIND) == later;
    bytes_put_u32(out, count);
    for (const Note *note = report->notes; note < end; note++) {
        if ((note->kind >= FIRST_LATER_KIND) != later)
            continue;
        bytes_put_u8(out, (uint8_t)note->kind);
        bytes_put_u32(out, note->subject);
        bytes_put_str(out, str_from(note->message));
        bytes_put_str(out, str_from(note->detail));
    }
}

void node_report_encode(StrBuf *out, const NodeReport *report, bool with_figures)
{
    if (with_figures) {
        bytes_put_u64(out, report->disk.total_bytes);
        bytes_put_u64(out, report->disk.available_bytes);
        bytes_put_u64(out, (uint64_t)report->unfit_ms);
    }
    bytes_put_u64(out, with_figures ? report->standby_ts : report->standby_ts == TIMESTAMP_MAX);
    bytes_put_u64(out, report->archive_hash);
    node_set_encode(out, &report->cut_off);
    bytes_put_u32(out, report->groups_count);
    for (uint32_t i = 0; i < report->groups_count; i++)
        put_group(out, &report->groups[i], with_figures);
    put_notes(out, report, false);
    put_notes(out, report, true);
}

static const char *take_text(Scope *scope, ByteReader *reader)
{
    Str text = bytes_take_str(reader);
    size_t bad_at;

    reader->bad |= !str_utf8_valid(text, &bad_at);
    return str_to_c(scope, text);
}

typedef ARRAY(Note) NoteList;

static void take_notes(Scope *scope, ByteReader *reader, NoteList *out)
{
    for (uint32_t left = bytes_take_count(reader, NOTE_BYTES_MIN); left > 0; left--) {
        Note note = {.kind = (ProblemKind)bytes_take_u8(reader)};

        note.subject = bytes_take_u32(reader);
        note.message = take_text(scope, reader);
        note.detail = take_text(scope, reader);
        if (note.kind < PROBLEM_KINDS_COUNT)
            array_push(scope, out, note);
    }
}

bool node_report_decode(Scope *scope, Str encoded, NodeReport *out)
{
    ByteReader reader = {.rest = encoded};

    *out = (NodeReport){.disk.total_bytes = bytes_take_u64(&reader)};
    out->disk.available_bytes = bytes_take_u64(&reader);
    out->unfit_ms = (int64_t)(bytes_take_u64(&reader) & INT64_MAX);
    out->standby_ts = bytes_take_u64(&reader);
    out->archive_hash = bytes_take_u64(&reader);
    node_set_decode(&reader, &out->cut_off);
    uint32_t groups_count = bytes_take_count(&reader, GROUP_BYTES_MIN);
    reader.bad |= groups_count > SETS_MAX;
    out->groups_count = reader.bad ? 0 : groups_count;
    out->groups = scope_new_array(scope, GroupState, out->groups_count + 1);
    for (uint32_t i = 0; i < out->groups_count; i++)
        take_group(scope, &reader, &out->groups[i]);
    NoteList notes = {0};
    take_notes(scope, &reader, &notes);
    if (reader.rest.len)
        take_notes(scope, &reader, &notes);
    out->notes = notes.data;
    out->notes_count = notes.count;
    if (reader.bad)
        *out = (NodeReport){0};
    return !reader.bad;
}
