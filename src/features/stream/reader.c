// SPDX-License-Identifier: Apache-2.0
//
// A snapshot is what makes the stream complete: once it has been read at, neither the home group
// nor any set commits at or below it. See reader.h.
#include "features/stream/reader.h"

#include "features/stream/all_tables.h"
#include "features/stream/stream_int.h"
#include "features/stream/wal2json.h"
#include "session/security/residency.h"
#include "storage/journal/journal.h"
#include "txn/journal/journal.h"

#define STEP_BYTES ((size_t)512 << 10)

typedef ARRAY(JournalEntry) Entries;

static void release(void *session)
{
    slots_release(session, false);
}

static void finish_through(SlotReader *self, Timestamp ts)
{
    JournalKey key;

    self->done_ts = ts;
    strbuf_clear(&self->next_key);
    strbuf_append_str(&self->next_key, journal_key(&key, ts + 1, 0));
}

static Status open_output(Ctx *ctx, Scope *scope, SlotReader *self, const AstSenderCommand *start)
{
    AstSenderOption options[] = {{STR("proto_version"), STR("1")},
                                 {STR("publication_names"), STR(SLOTS_PUBLICATION)}};
    AstSenderCommand all_tables = {.options = options, .options_count = ARRAY_COUNT(options)};

    if (!self->slot.publication)
        return pgoutput_open(ctx, scope, session_catalog(self->session), start, &self->messages,
                             &self->output);
    Status st = OK;

    TRY(wal2json_open(ctx, scope, start, &self->json));
    TRY(pgoutput_open(ctx, scope, NULL, &all_tables, &self->messages, &self->output));
    pgoutput_filter(self->output, wal2json_selects, self->json);
done:
    return st;
}

Status slot_reader_open(Ctx *ctx, Scope *scope, Session *session, const AstSenderCommand *start,
                        SlotReader **out)
{
    Status st = OK;
    SlotReader *self = *out = scope_new(scope, SlotReader);

    self->session = session;
    self->start_lsn = start->lsn;
    strbuf_init_in(&self->messages, scope);
    strbuf_init_in(&self->next_key, scope);
    scope_defer(scope, release, session);
    TRY(slot_acquire(ctx, session, start->slot, start->lsn, &self->slot));
    TRY(residency_check_stream(ctx, session));
    TRY(open_output(ctx, scope, self, start));
    finish_through(self, MAX(start->lsn, self->slot.confirmed_ts));
done:
    return st;
}

/* STREAM-4. Debezium resumes by dropping messages up to the one with its start position. That
   could match a change which it has never seen: a confirmed position can lie among those of the
   next commit, and the positions of commits that 0.2.0 journalled can overlap. */
static Status protect_start(Ctx *ctx, Scope *scope, SlotReader *self, const Snapshot *snapshot)
{
    Status st = OK;
    uint64_t lsn = self->start_lsn;
    JournalEntry entry = {0};
    JournalScan *scan;
    JournalKey low, high;
    KeyRange commit = {journal_key(&low, lsn, 0), journal_key(&high, lsn + 1, 0), true};

    TRY(journal_scan_open(ctx, scope, snapshot, commit, false, &scan));
    TRY(journal_scan_next(ctx, scan, &entry));
    if (entry.ts || lsn <= self->slot.confirmed_ts)
        pgoutput_avoid(self->output, lsn);
    self->start_lsn = 0;
done:
    return st;
}

static Status collect(Ctx *ctx, Scope *scope, SlotReader *self, const Snapshot *snapshot,
                      Timestamp ts, Entries *out)
{
    Status st = OK;
    JournalEntry entry = {0};
    JournalScan *scan;
    JournalKey low, high;

    TRY(journal_scan_open(ctx, scope, snapshot,
                          (KeyRange){str_copy(scope, strbuf_str(&self->next_key)),
                                     journal_key(&high, ts + 1, 0), true},
                          false, &scan));
    for (size_t bytes = 0; bytes < STEP_BYTES; bytes += entry.bytes.len) {
        TRY(journal_scan_next(ctx, scan, &entry));
        if (entry.ts == 0)
            return OK;
        entry.bytes = str_copy(scope, entry.bytes);
        array_push(scope, out, entry);
    }
    self->has_more = true;
    strbuf_clear(&self->next_key);
    strbuf_append_str(&self->next_key, entry.key);
    strbuf_append_char(&self->next_key, '\0');
    if (entry.ts == self->open_ts)
        return OK;
    /* The transaction's last entry follows without its bytes, for its number. */
    TRY(journal_scan_open(
        ctx, scope, snapshot,
        (KeyRange){journal_key(&low, entry.ts, 0), journal_key(&high, entry.ts + 1, 0), true}, true,
        &scan));
    TRY(journal_scan_next(ctx, scan, &entry));
    array_push(scope, out, (JournalEntry){.ts = entry.ts, .number = entry.number});
done:
    return st;
}

static Status decode(Ctx *ctx, SlotReader *self, const Entries *entries)
{
    Status st = OK;
    ChangeEntry change;

    for (uint32_t i = 0; i < entries->count && entries->data[i].key.len; i++) {
        const JournalEntry *entry = &entries->data[i];
        if (entry->ts != self->open_ts) {
            ASSERT(entry->ts > self->done_ts);
            pgoutput_commit(self->output);
            self->done_ts = MAX(self->done_ts, self->open_ts);
            self->open_ts = entry->ts;
            for (uint32_t k = i; k < entries->count && entries->data[k].ts == entry->ts; k++)
                self->last_number = entries->data[k].number;
        }
        if (!change_entry_decode(entry->bytes, &change))
            FAIL(ctx, E_DATA_CORRUPTED, "an entry of the change journal has an unknown format");
        if (change.database == self->slot.database)
            TRY(pgoutput_entry(ctx, self->output, &change, entry->ts,
                               self->last_number - entry->number));
    }
done:
    return st;
}

Status slot_reader_step(Ctx *ctx, SlotReader *self, Timestamp limit_ts)
{
    Status st = OK;
    Node *node = session_node(self->session);
    Scope *scope = scope_open(NULL, "changes");
    const Snapshot *snapshot;
    Entries entries = {0};
    Txn *txn = NULL;

    strbuf_clear(&self->messages);
    self->has_more = false;
    TRY(ctx_check_cancel(ctx));
    TRY(txn_begin(ctx, node->txns, &(TxnOptions){.read_only = true}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(residency_check_stream(ctx, self->session));
    Timestamp ts = MIN(snapshot->cluster_ts, limit_ts);
    if (ts <= self->done_ts)
        goto done;
    if (self->start_lsn)
        TRY(protect_start(ctx, scope, self, snapshot));
    TRY(collect(ctx, scope, self, snapshot, ts, &entries));
    const Catalog *catalog = catalog_open(node->catalogs, scope, self->slot.database, NULL);

    if (self->json)
        TRY(all_tables_check(ctx, catalog, self->slot.publication));
    pgoutput_set_reader(self->output, catalog, session_role(self->session));
    TRY(decode(ctx, self, &entries));
    if (!self->has_more) {
        pgoutput_commit(self->output);
        finish_through(self, ts);
    }
    if (self->json)
        TRY(wal2json_translate(ctx, self->json, catalog, &self->messages));
    TRY(storage_wait_durable(ctx, node->storage, snapshot->read_ts));
done:
    scope_close(scope);
    if (txn)
        txn_abort(txn);
    return st == OK ? slot_update(ctx, node, &self->slot, false) : st; /* STREAM-2 */
}
