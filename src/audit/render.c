// SPDX-License-Identifier: Apache-2.0
//
// The JSON form has every field. CEF and syslog repeat the main ones in their own syntax and carry
// the JSON as their message. See render.h.
#include "audit/render.h"

#include "audit/entry.h"
#include "types/datetime.h"

#define UNIX_TO_2000_US       INT64_C(946684800000000)
#define FACILITY_LOG_AUDIT    13u
#define SEVERITY_WARNING      4u
#define SEVERITY_INFO         6u
/* Of all but the host name in the header of a syslog message. */
#define CEF_MESSAGE_BYTES_MAX 1023u
#define SYSLOG_HEADER_MAX     256u

typedef enum Escaping { ESCAPE_JSON, ESCAPE_CEF, ESCAPE_TEXT } Escaping;

static const char *const access_names[] = {"read", "lock", "write", "run"};

/* What every format says of an entry or a checkpoint. */
typedef struct Message {
    uint64_t sequence;
    int64_t time_us;
    const char *event;
    bool is_warning;
    Str json;
} Message;

/* The bytes of the well-formed character at the start of `text`; 0 if there is none. */
static size_t character_bytes(Str text, uint32_t *code)
{
    uint8_t first = (uint8_t)text.ptr[0];
    size_t bytes = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4, bad_at;

    *code = first;
    if (bytes == 1)
        return 1;
    if (bytes > text.len || !str_utf8_valid(str_make(text.ptr, bytes), &bad_at))
        return 0;
    *code = first & (0xffu >> (bytes + 1));
    for (size_t i = 1; i < bytes; i++)
        *code = *code << 6 | ((uint8_t)text.ptr[i] & 0x3fu);
    return bytes;
}

/* Also what ends a line in Unicode, or turns the direction of writing. */
static bool is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

static void append_escaped(StrBuf *out, Str text, Escaping escaping)
{
    for (size_t bytes; text.len; text = str_make(text.ptr + bytes, text.len - bytes)) {
        uint32_t code;

        bytes = character_bytes(text, &code);
        if (bytes == 0) {
            strbuf_append_c(out, "\xef\xbf\xbd");
            bytes = 1;
        } else if (code == '\n' || code == '\r') {
            strbuf_append_c(out, code == '\n' ? "\\n" : "\\r");
        } else if (is_control(code)) {
            strbuf_printf(out, escaping == ESCAPE_CEF ? "\\\\u%04x" : "\\u%04x", code);
        } else {
            if (code == '\\' || (code == '"' && escaping == ESCAPE_JSON) ||
                (code == '=' && escaping == ESCAPE_CEF))
                strbuf_append_char(out, '\\');
            strbuf_append(out, text.ptr, bytes);
        }
    }
}

static void append_time(StrBuf *out, int64_t time_us)
{
    DateTime at;

    timestamp_split(MAX(time_us, 0) - UNIX_TO_2000_US, &at);
    strbuf_printf(out, "%04d-%02d-%02dT%02d:%02d:%02d.%06dZ", at.year, at.month, at.day, at.hour,
                  at.minute, at.second, at.us);
}

// --- JSON ---------------------------------------------------------------------------------------

static void append_string(StrBuf *out, Str text)
{
    strbuf_append_char(out, '"');
    append_escaped(out, text, ESCAPE_JSON);
    strbuf_append_char(out, '"');
}

/* Nothing for an empty value. */
static void append_field(StrBuf *out, const char *name, Str value)
{
    if (value.len == 0)
        return;
    strbuf_printf(out, ",\"%s\":", name);
    append_string(out, value);
}

static void append_decision(StrBuf *out, const AuditItem *item, Str user)
{
    bool is_granted = item->kind == AUDIT_GRANT;

    strbuf_printf(out, "{\"decision\":\"%s\"", is_granted ? "allowed" : "denied");
    append_field(out, "role", item->name.len ? item->name : user);
    append_field(out, "access", str_from(is_granted ? access_names[item->number] : ""));
    append_field(out, is_granted ? "object" : "reason", item->text);
    strbuf_append_char(out, '}');
}

/* `items` stands after the statement, and then before the next one. The first statement of an
   entry has no text if an earlier entry has it. */
static void append_statement(StrBuf *out, const AuditItem *statement, Str user, ByteReader *items)
{
    AuditItem item, result = {0};
    bool is_first = true;

    strbuf_append_c(out, "{\"access\":[");
    for (ByteReader next = *items; audit_item_next(&next, &item) && item.kind != AUDIT_STATEMENT;
         *items = next) {
        if (item.kind == AUDIT_RESULT)
            result = item;
        if (item.kind != AUDIT_GRANT && item.kind != AUDIT_DENIAL)
            continue;
        strbuf_append_c(out, is_first ? "" : ",");
        append_decision(out, &item, user);
        is_first = false;
    }
    strbuf_append_char(out, ']');
    if (statement && statement->number == AUDIT_CONTINUED) {
        strbuf_append_c(out, ",\"continued\":true");
    } else if (statement) {
        strbuf_append_c(out, ",\"time\":\"");
        append_time(out, (int64_t)statement->number);
        strbuf_append_char(out, '"');
    }
    if (statement) {
        append_field(out, "role", statement->name.len ? statement->name : user);
        strbuf_append_c(out, ",\"text\":");
        append_string(out, statement->text);
    }
    append_field(out, "sqlstate", result.name);
    if (result.kind && result.name.len == 0)
        strbuf_printf(out, ",\"rows\":%llu", (unsigned long long)result.number);
    strbuf_append_char(out, '}');
}

static void append_items(StrBuf *out, const AuditEntry *entry)
{
    ByteReader items = {.rest = entry->items};
    AuditItem item;

    while (audit_item_next(&items, &item)) {
        if (item.kind != AUDIT_NOTE)
            continue;
        strbuf_append_char(out, ',');
        append_string(out, item.name);
        strbuf_append_char(out, ':');
        append_string(out, item.text);
    }
    if (entry->event != AUDIT_TRANSACTION)
        return;
    strbuf_append_c(out, ",\"statements\":[");
    items = (ByteReader){.rest = entry->items};
    for (ByteReader next = items; audit_item_next(&next, &item); next = items) {
        strbuf_append_c(out, items.rest.len == entry->items.len ? "" : ",");
        if (item.kind == AUDIT_STATEMENT)
            items = next;
        append_statement(out, item.kind == AUDIT_STATEMENT ? &item : NULL, entry->source.user,
                         &items);
    }
    strbuf_append_char(out, ']');
}

static void open_object(StrBuf *out, const AuditStyle *style, const Message *message)
{
    strbuf_printf(out, "{\"log\":\"%s\",\"event\":\"%s\",\"time\":\"", style->log_id,
                  message->event);
    append_time(out, message->time_us);
    strbuf_append_char(out, '"');
}

/* Identifiers are strings, as they do not fit a double. */
static void append_entry(StrBuf *out, const AuditRecord *record, const AuditEntry *entry)
{
    const AuditSource *source = &entry->source;

    strbuf_printf(out, ",\"sequence\":%llu,\"outcome\":\"%s\"",
                  (unsigned long long)record->sequence, audit_outcome_name(entry->outcome));
    if (entry->transaction)
        strbuf_printf(out, ",\"transaction\":\"%llu\"", (unsigned long long)entry->transaction);
    if (record->commit.ts)
        strbuf_printf(out, ",\"commit\":\"%llu.%u\"", (unsigned long long)record->commit.ts,
                      (unsigned)record->commit.set);
    if (source->session)
        strbuf_printf(out, ",\"session\":%u", source->session);
    append_field(out, "user", source->user);
    append_field(out, "database", source->database);
    append_field(out, "client", source->client);
    append_field(out, "protocol", source->protocol);
    append_field(out, "application", source->application);
    append_items(out, entry);
    strbuf_append_char(out, '}');
}

// --- the other formats --------------------------------------------------------------------------

static void append_pair(StrBuf *out, const char *key, Str value, Escaping escaping)
{
    if (value.len == 0)
        return;
    strbuf_printf(out, " %s=", key);
    if (escaping == ESCAPE_CEF)
        append_escaped(out, value, escaping);
    else
        append_string(out, value);
}

/* How much of the text fits, without splitting a character. */
static size_t part_bytes(Str text, size_t room)
{
    size_t bytes = MIN(text.len, room);

    while (bytes < text.len && bytes > 1 && (text.ptr[bytes] & 0xc0) == 0x80)
        bytes--;
    return bytes;
}

/* As much of the JSON as fits CEF's msg, also if a collector counts it with its escapes. The JSON
   has no control characters. A collector trims blanks, so a part neither ends nor begins with one
   if that can be helped. */
static size_t cef_part_bytes(Str json)
{
    size_t room = 0;

    for (size_t escaped = 0; room < json.len; room++) {
        escaped += json.ptr[room] == '\\' || json.ptr[room] == '=' ? 2 : 1;
        if (escaped > CEF_MESSAGE_BYTES_MAX)
            break;
    }
    size_t bytes = room;
    while (
        bytes > 0 && bytes < json.len &&
        (json.ptr[bytes - 1] == ' ' || json.ptr[bytes] == ' ' || (json.ptr[bytes] & 0xc0) == 0x80))
        bytes--;
    return bytes ? bytes : part_bytes(json, room);
}

/* `entry` may be NULL. */
static void append_cef_head(StrBuf *out, const AuditStyle *style, const Message *message,
                            const AuditEntry *entry)
{
    strbuf_printf(out, "CEF:0|dbaspot|dbaspot|" DBASPOT_VERSION "|%s|%s|%d|rt=%lld", message->event,
                  message->event, message->is_warning ? 6 : 2, (long long)message->time_us / 1000);
    append_pair(out, "dvchost", str_from(style->host), ESCAPE_CEF);
    append_pair(out, "deviceExternalId", str_from(style->log_id), ESCAPE_CEF);
    if (entry) {
        strbuf_printf(out, " externalId=%llu outcome=%s", (unsigned long long)message->sequence,
                      audit_outcome_name(entry->outcome));
        append_pair(out, "suser", entry->source.user, ESCAPE_CEF);
        append_pair(out, "src", entry->source.client, ESCAPE_CEF);
        append_pair(out, "app", entry->source.protocol, ESCAPE_CEF);
        append_pair(out, "cs1Label=database cs1", entry->source.database, ESCAPE_CEF);
    }
}

/* A long message becomes several events, which differ only in their number and msg. */
static void append_cef(StrBuf *out, const AuditStyle *style, const Message *message,
                       const AuditEntry *entry)
{
    Str rest = message->json;
    uint32_t parts = 0;

    for (size_t at = 0; at < rest.len; parts++)
        at += cef_part_bytes(str_make(rest.ptr + at, rest.len - at));
    for (uint32_t part = 1; part <= parts; part++) {
        size_t bytes = cef_part_bytes(rest);

        append_cef_head(out, style, message, entry);
        if (parts > 1)
            strbuf_printf(out, " cn1Label=part cn1=%u cn2Label=parts cn2=%u", part, parts);
        append_pair(out, "msg", str_make(rest.ptr, bytes), ESCAPE_CEF);
        strbuf_append_char(out, '\n');
        rest = str_make(rest.ptr + bytes, rest.len - bytes);
    }
}

/* A collector may split an oversized message and parse the rest as a new one, so none is. The
   enterprise number is the one that RFC 5612 reserves. */
static void append_syslog(StrBuf *out, const AuditStyle *style, const Message *message)
{
    size_t room = style->message_bytes - SYSLOG_HEADER_MAX - strlen(style->host);
    uint32_t parts = 0;
    StrBuf text = {0};

    for (size_t at = 0; at < message->json.len; parts++)
        at += part_bytes(str_make(message->json.ptr + at, message->json.len - at), room);
    Str rest = message->json;
    for (uint32_t part = 1; part <= parts; part++) {
        size_t bytes = part_bytes(rest, room);

        strbuf_clear(&text);
        strbuf_printf(&text, "<%u>1 ",
                      FACILITY_LOG_AUDIT * 8 +
                          (message->is_warning ? SEVERITY_WARNING : SEVERITY_INFO));
        append_time(&text, message->time_us);
        strbuf_printf(&text,
                      " %s dbaspot - %s [audit@32473 log=\"%s\" sequence=\"%llu\" part=\"%u\" "
                      "parts=\"%u\"] ",
                      style->host, message->event, style->log_id,
                      (unsigned long long)message->sequence, part, parts);
        strbuf_append(&text, rest.ptr, bytes);
        if (style->format == AUDIT_SYSLOG_FRAMED)
            strbuf_printf(out, "%zu ", text.len);
        else
            strbuf_append_char(&text, '\n');
        strbuf_append_str(out, strbuf_str(&text));
        rest = str_make(rest.ptr + bytes, rest.len - bytes);
    }
    strbuf_free(&text);
}

static void append_item_line(StrBuf *out, const AuditItem *item)
{
    static const char *const openings[] = {
        [AUDIT_STATEMENT] = "\n    > ",
        [AUDIT_RESULT] = "\n      ",
        [AUDIT_GRANT] = "\n      allowed ",
        [AUDIT_DENIAL] = "\n      denied: ",
        [AUDIT_NOTE] = "\n    ",
    };

    bool is_continued = item->kind == AUDIT_STATEMENT && item->number == AUDIT_CONTINUED;

    strbuf_append_c(out, is_continued ? "\n    + " : openings[item->kind]);
    if (item->kind == AUDIT_GRANT)
        strbuf_printf(out, "%s of ", access_names[item->number]);
    if (item->kind == AUDIT_RESULT && item->name.len == 0)
        strbuf_printf(out, "rows: %llu", (unsigned long long)item->number);
    else if (item->kind == AUDIT_RESULT)
        strbuf_append_c(out, "error ");
    if (item->name.len) {
        bool is_role = item->kind != AUDIT_RESULT && item->kind != AUDIT_NOTE;
        strbuf_append_c(out, is_role ? "(as " : "");
        append_escaped(out, item->name, ESCAPE_TEXT);
        strbuf_append_c(out, is_role ? ") " : item->text.len ? ": " : "");
    }
    append_escaped(out, item->text, ESCAPE_TEXT);
}

static void append_text(StrBuf *out, const Message *message, const AuditEntry *entry)
{
    ByteReader items = {.rest = entry->items};
    AuditItem item;

    strbuf_printf(out, "%llu ", (unsigned long long)message->sequence);
    append_time(out, message->time_us);
    strbuf_printf(out, " %s %s", message->event, audit_outcome_name(entry->outcome));
    if (entry->transaction)
        strbuf_printf(out, " id=%llu", (unsigned long long)entry->transaction);
    append_pair(out, "user", entry->source.user, ESCAPE_JSON);
    append_pair(out, "database", entry->source.database, ESCAPE_JSON);
    append_pair(out, "client", entry->source.client, ESCAPE_JSON);
    append_pair(out, "protocol", entry->source.protocol, ESCAPE_JSON);
    while (audit_item_next(&items, &item))
        append_item_line(out, &item);
    strbuf_append_char(out, '\n');
}

static void append_message(StrBuf *out, const AuditStyle *style, const Message *message,
                           const AuditEntry *entry)
{
    switch (style->format) {
    case AUDIT_TEXT:
        if (entry)
            append_text(out, message, entry);
        break;
    case AUDIT_JSONL:
        strbuf_append_str(out, message->json);
        strbuf_append_char(out, '\n');
        break;
    case AUDIT_CEF: append_cef(out, style, message, entry); break;
    case AUDIT_SYSLOG:
    case AUDIT_SYSLOG_FRAMED: append_syslog(out, style, message); break;
    }
}

static bool is_warning(const AuditEntry *entry)
{
    ByteReader items = {.rest = entry->items};
    AuditItem item;

    while (audit_item_next(&items, &item)) {
        if (item.kind == AUDIT_DENIAL)
            return true;
    }
    return entry->event == AUDIT_RESUME ||
           (entry->event == AUDIT_LOGIN && entry->outcome == AUDIT_FAILED);
}

Status audit_render_record(Ctx *ctx, const AuditStyle *style, const AuditRecord *record,
                           StrBuf *out)
{
    Status st = OK;
    StrBuf json = {0};
    AuditEntry entry;

    TRY(audit_entry_decode(ctx, record->entry, &entry));
    Message message = {.sequence = record->sequence,
                       .time_us = entry.time_us,
                       .event = audit_event_name(entry.event),
                       .is_warning = is_warning(&entry)};
    open_object(&json, style, &message);
    append_entry(&json, record, &entry);
    message.json = strbuf_str(&json);
    append_message(out, style, &message, &entry);
done:
    strbuf_free(&json);
    return st;
}

void audit_render_checkpoint(const AuditStyle *style, const AuditCheckpoint *checkpoint,
                             StrBuf *out)
{
    Message message = {
        .sequence = checkpoint->last_entry, .time_us = checkpoint->time_us, .event = "checkpoint"};
    StrBuf json = {0};

    open_object(&json, style, &message);
    strbuf_append_c(&json, ",\"checkpoint\":\"");
    audit_checkpoint_print(&json, checkpoint);
    strbuf_append_c(&json, "\"}");
    message.json = strbuf_str(&json);
    append_message(out, style, &message, NULL);
    strbuf_free(&json);
}
