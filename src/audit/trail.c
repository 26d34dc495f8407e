// SPDX-License-Identifier: Apache-2.0
//
// Only the session changes a trail's items; the mutex lets the log's writer read them.
// See trail.h.
#include "audit/trail.h"

#include "audit/log_int.h"
#include "os/clock.h"

#define ITEMS_BYTES_MAX ((size_t)256 << 10)
#define KEPT_BYTES_MAX  ((size_t)16 << 10)
#define NAME_BYTES      ((size_t)256)
#define DETAIL_BYTES    ((size_t)1024)
#define REPORT_US       INT64_C(1000000)

struct AuditTrail {
    Scope *scope;
    AuditLog *log;
    AuditTrail *next, **link;
    StrBuf scratch;
    uint64_t ticket; /* of the last part that has left the trail; 0: none */

    Mutex mutex;
    AuditEntry entry;
    char application[NAME_BYTES];
    StrBuf items;
    size_t reported_bytes;
    size_t statement_at; /* where the last statement begins; SIZE_MAX: in an earlier part */
    int64_t noticed_us;  /* when the writer first saw unreported items; 0: it has not */
};

AuditTrail *audit_trail_new(AuditLog *log, const AuditSource *source)
{
    Scope *scope = scope_open(NULL, "audit trail");
    AuditTrail *trail = scope_new(scope, AuditTrail);

    trail->scope = scope;
    trail->log = log;
    trail->entry.event = AUDIT_TRANSACTION;
    trail->entry.source = (AuditSource){.session = source->session,
                                        .user = str_copy(scope, source->user),
                                        .database = str_copy(scope, source->database),
                                        .client = str_copy(scope, source->client),
                                        .protocol = str_copy(scope, source->protocol)};
    strbuf_init_in(&trail->scratch, scope);
    strbuf_init_in(&trail->items, scope);
    mutex_init(&trail->mutex);
    mutex_lock(&log->trails_mutex);
    trail->next = log->trails;
    if (trail->next)
        trail->next->link = &trail->next;
    trail->link = &log->trails;
    log->trails = trail;
    mutex_unlock(&log->trails_mutex);
    return trail;
}

void audit_trail_free(AuditTrail *trail)
{
    mutex_lock(&trail->log->trails_mutex);
    *trail->link = trail->next;
    if (trail->next)
        trail->next->link = trail->link;
    mutex_unlock(&trail->log->trails_mutex);
    mutex_free(&trail->mutex);
    scope_close(trail->scope);
}

bool audit_trail_is_empty(const AuditTrail *trail)
{
    return trail->items.len == 0;
}

void audit_trail_identify(AuditTrail *trail, uint64_t transaction, Str application)
{
    size_t length = MIN(application.len, sizeof trail->application);

    mutex_lock(&trail->mutex);
    trail->entry.transaction = transaction;
    if (length)
        memcpy(trail->application, application.ptr, length);
    trail->entry.source.application = str_make(trail->application, length);
    mutex_unlock(&trail->mutex);
}

static AuditEntry entry_of(const AuditTrail *trail, AuditOutcome outcome, size_t from)
{
    AuditEntry entry = trail->entry;

    entry.outcome = outcome;
    entry.time_us = clock_wall_us();
    if (trail->items.len)
        entry.items = str_make(trail->items.ptr + from, trail->items.len - from);
    return entry;
}

static void add_item(AuditTrail *trail, const AuditItem *item)
{
    mutex_lock(&trail->mutex);
    /* A statement stays with its decisions and its result, unless those alone are too many. */
    if (trail->items.len >=
        ITEMS_BYTES_MAX +
            (item->kind == AUDIT_STATEMENT ? 0 : ITEMS_BYTES_MAX + AUDIT_TEXT_BYTES_MAX)) {
        AuditEntry part = entry_of(trail, AUDIT_OPEN, 0);
        trail->ticket = audit_log_add(trail->log, &part);
        trail->ticket = trail->ticket ? trail->ticket : AUDIT_EVERYTHING;
        trail->items.len = trail->reported_bytes = 0;
        trail->statement_at = SIZE_MAX;
    }
    if (item->kind == AUDIT_STATEMENT && item->number != AUDIT_CONTINUED)
        trail->statement_at = trail->items.len;
    audit_item_encode(&trail->items, item);
    mutex_unlock(&trail->mutex);
}

/* The length of the text's first piece, which ends between two characters. */
static size_t piece_bytes(Str text)
{
    size_t bytes = MIN(text.len, AUDIT_TEXT_BYTES_MAX);

    for (int i = 0; i < 3 && bytes < text.len && (text.ptr[bytes] & 0xc0) == 0x80; i++)
        bytes--;
    return bytes;
}

void audit_trail_add(AuditTrail *trail, AuditItem item)
{
    if (item.kind != AUDIT_RESULT && str_equal(item.name, trail->entry.source.user))
        item.name = (Str){0};
    if (item.kind != AUDIT_STATEMENT && (item.kind != AUDIT_GRANT || item.number != AUDIT_RUN))
        item.text.len = MIN(item.text.len, DETAIL_BYTES);
    while (item.text.len > AUDIT_TEXT_BYTES_MAX) {
        AuditItem piece = item;

        piece.text.len = piece_bytes(item.text);
        add_item(trail, &piece);
        item.text = str_make(item.text.ptr + piece.text.len, item.text.len - piece.text.len);
        if (item.kind == AUDIT_STATEMENT)
            item.number = AUDIT_CONTINUED;
    }
    add_item(trail, &item);
}

void audit_trail_retract(AuditTrail *trail)
{
    mutex_lock(&trail->mutex);
    if (trail->statement_at >= trail->reported_bytes)
        trail->items.len = MIN(trail->items.len, trail->statement_at);
    mutex_unlock(&trail->mutex);
}

Status audit_trail_encode(Ctx *ctx, AuditTrail *trail, AuditOutcome outcome, Str *out)
{
    AuditEntry entry = entry_of(trail, outcome, 0);

    strbuf_clear(&trail->scratch);
    audit_entry_encode(&trail->scratch, &entry);
    *out = strbuf_str(&trail->scratch);
    return trail->ticket ? audit_log_await(ctx, trail->log, trail->ticket) : OK;
}

void audit_trail_clear(AuditTrail *trail)
{
    mutex_lock(&trail->mutex);
    if (trail->items.cap > KEPT_BYTES_MAX) {
        strbuf_free(&trail->items);
        strbuf_free(&trail->scratch);
    }
    trail->items.len = trail->reported_bytes = 0;
    trail->ticket = trail->entry.transaction = 0;
    trail->noticed_us = 0;
    mutex_unlock(&trail->mutex);
}

void audit_trail_end(AuditTrail *trail, AuditOutcome outcome)
{
    AuditEntry entry = entry_of(trail, outcome, 0);

    mutex_lock(&trail->mutex); /* so that no report comes after the end */
    trail->reported_bytes = trail->items.len;
    mutex_unlock(&trail->mutex);
    audit_log_add(trail->log, &entry);
    audit_trail_clear(trail);
}

void audit_trail_export(AuditTrail *trail, StrBuf *out)
{
    bytes_put_str(out, strbuf_str(&trail->items));
    audit_trail_clear(trail);
}

void audit_trail_import(AuditTrail *trail, ByteReader *reader)
{
    ByteReader items = {.rest = bytes_take_str(reader)};
    AuditItem item;

    mutex_lock(&trail->mutex);
    while (audit_item_next(&items, &item))
        audit_item_encode(&trail->items, &item);
    mutex_unlock(&trail->mutex);
    reader->bad |= items.bad;
}

/* A session may hold its trail's mutex while it waits for the writer, which therefore only tries.
 */
void audit_trails_report(AuditLog *log, int64_t now_us)
{
    mutex_lock(&log->trails_mutex);
    for (AuditTrail *trail = log->trails; trail; trail = trail->next) {
        if (!mutex_try_lock(&trail->mutex))
            continue;
        if (trail->items.len > trail->reported_bytes && trail->noticed_us == 0)
            trail->noticed_us = now_us;
        if (trail->items.len > trail->reported_bytes && now_us - trail->noticed_us >= REPORT_US) {
            AuditEntry part = entry_of(trail, AUDIT_OPEN, trail->reported_bytes);
            if (audit_log_add(log, &part))
                trail->reported_bytes = trail->items.len;
            trail->noticed_us = 0;
        }
        mutex_unlock(&trail->mutex);
    }
    mutex_unlock(&log->trails_mutex);
}
