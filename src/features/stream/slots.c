// SPDX-License-Identifier: Apache-2.0
//
// Rows are committed under the mutex, so they change in the order of the cache, and are awaited
// outside it. Slots are not transactional. See slots.h.
#include "features/stream/slots.h"

#include "catalog/stream/subscription.h"
#include "features/stream/all_tables.h"
#include "features/stream/stream_int.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "storage/export/timeline.h"
#include "txn/remote.h"

enum { FORMAT_PGOUTPUT = 1, FORMAT_WAL2JSON = 2 /* ends with its publication */ };

struct Slots {
    Scope *scope;
    Mutex mutex;
    bool is_loaded;
    SlotList list;
};

static void slots_free(void *arg)
{
    Slots *self = arg;

    scope_close(self->scope);
    mutex_free(&self->mutex);
}

Slots *slots_new(Scope *scope)
{
    Slots *self = scope_new(scope, Slots);

    self->scope = scope_open(NULL, "slots");
    mutex_init(&self->mutex);
    scope_defer(scope, slots_free, self);
    return self;
}

// --- rows ---------------------------------------------------------------------------------------

static Status read_rows(Ctx *ctx, Scope *scope, Storage *storage, SlotList *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "slot rows");
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    ByteReader row = {0};
    uint32_t count;
    RawScan *scan;
    Str key;

    TRY(table_raw_scan_open(ctx, scratch, &snapshot, RELATION_SLOTS, (KeyRange){0}, false, &scan));
    while ((st = table_raw_scan_next(ctx, scan, &key, &row.rest, 1, &count)) == OK && count) {
        uint8_t format = bytes_take_u8(&row);
        Slot slot = {.database = bytes_take_u32(&row)};
        slot.timeline = bytes_take_u64(&row);
        slot.confirmed_ts = slot.stored_ts = bytes_take_u64(&row);
        slot.is_lost = bytes_take_u8(&row);
        slot.publication = format == FORMAT_WAL2JSON ? bytes_take_u32(&row) : OID_INVALID;
        if ((format != FORMAT_PGOUTPUT && format != FORMAT_WAL2JSON) || row.bad ||
            key.len > NAME_BYTES_MAX)
            FAIL(ctx, E_DATA_CORRUPTED, "a replication slot cannot be read");
        memcpy(slot.name, key.ptr, key.len);
        array_push(scope, out, slot);
    }
done:
    scope_close(scratch);
    storage_view_unpin(snapshot.view);
    return st;
}

static Status store_locked(Ctx *ctx, Node *node, Slot *slot, bool drops)
{
    Status st = OK;
    SlotList *list = &stream_node(node)->slots->list;
    WriteSet *set = writeset_new();
    StrBuf row = {0};
    Timestamp ts;

    bytes_put_u8(&row, slot->publication ? FORMAT_WAL2JSON : FORMAT_PGOUTPUT);
    bytes_put_u32(&row, slot->database);
    bytes_put_u64(&row, slot->timeline);
    bytes_put_u64(&row, slot->confirmed_ts);
    bytes_put_u8(&row, slot->is_lost);
    if (slot->publication)
        bytes_put_u32(&row, slot->publication);
    TRY(drops ? writeset_delete(ctx, set, RELATION_SLOTS, str_from(slot->name), TIMESTAMP_MAX)
              : writeset_put(ctx, set, RELATION_SLOTS, str_from(slot->name), strbuf_str(&row),
                             TIMESTAMP_MAX));
    if (!slot->owner)
        TRY(storage_commit(ctx, node->storage, set, 0, NULL, NULL, &ts));
    slot->stored_ts = slot->confirmed_ts;
    if (drops)
        *slot = list->data[--list->count];
done:
    writeset_free(set);
    strbuf_free(&row);
    return st;
}

static Status unlock_durably(Ctx *ctx, Node *node, Status st)
{
    mutex_unlock(&stream_node(node)->slots->mutex);
    return st == OK ? storage_wait_durable(ctx, node->storage, storage_installed_ts(node->storage))
                    : st;
}

Status slots_load(Ctx *ctx, Node *node)
{
    Slots *self = stream_node(node)->slots;

    mutex_lock(&self->mutex);
    Status st = read_rows(ctx, self->scope, node->storage, &self->list);
    self->is_loaded = st == OK;
    mutex_unlock(&self->mutex);
    return st;
}

Status slots_list(Ctx *ctx, Scope *scope, Node *node, SlotList *out)
{
    Slots *self = stream_node(node)->slots;

    *out = (SlotList){0};
    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->list.count; i++)
        array_push(scope, out, self->list.data[i]);
    Status st = self->is_loaded ? OK : read_rows(ctx, scope, node->storage, out);
    mutex_unlock(&self->mutex);
    return st;
}

// --- for sessions -------------------------------------------------------------------------------

static Slot *find_locked(const Slots *self, Str name)
{
    for (uint32_t i = 0; i < self->list.count; i++) {
        if (str_is(name, self->list.data[i].name))
            return &self->list.data[i];
    }
    return NULL;
}

static Status check_access_locked(Ctx *ctx, const Session *session)
{
    Status st = session_check_replication(ctx, session);

    if (st != OK || stream_node(session_node(session))->slots->is_loaded)
        return st;
    return error_raise(
        ctx, E_FEATURE_NOT_SUPPORTED,
        "logical replication slots can only be used on a server that accepts writes");
}

/* NULL after an error. */
static Slot *find_free_locked(Ctx *ctx, const Session *session, Str name)
{
    Slot *slot = check_access_locked(ctx, session) == OK
                     ? find_locked(stream_node(session_node(session))->slots, name)
                     : NULL;

    if (!slot) {
        error_raise(ctx, E_UNDEFINED_OBJECT, "replication slot \"%.*s\" does not exist",
                    (int)name.len, name.ptr);
        return NULL;
    }
    int32_t holder = slot->user && clock_mono_ns() < slot->deadline_ns ? slot->user : slot->owner;
    if (!holder || holder == session_info(session)->backend_pid)
        return slot;
    error_raise(ctx, E_OBJECT_IN_USE, "replication slot \"%s\" is active for PID %d", slot->name,
                holder);
    return NULL;
}

static Status check_not_lost(Ctx *ctx, const Slot *slot)
{
    if (!slot->is_lost)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "cannot read from logical replication slot \"%s\"", slot->name);
    error_detail(ctx, "This slot has been invalidated because it exceeded max_slot_wal_keep_size.");
    error_hint(ctx, "Drop it, and copy the tables again with a new one.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* After a restore or a standby's promotion, the consumer may have commits that this copy lacks. */
static Status follow_timeline(Ctx *ctx, Node *node, Slot *slot, Timestamp start_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "timeline");
    TimelineHistory history;

    if (!node->dir)
        goto done;
    TRY(timeline_read(ctx, scope, node->storage, &history));
    if (start_ts > timeline_limit(&history, slot->timeline))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the consumer of slot \"%s\" is past the point at which this database was restored or "
             "promoted",
             slot->name);
    if (slot->timeline != timeline_current(&history)->id) {
        slot->timeline = timeline_current(&history)->id;
        TRY(store_locked(ctx, node, slot, false));
    }
done:
    scope_close(scope);
    return st;
}

static Status check_creation_locked(Ctx *ctx, Session *session, Str name)
{
    Status st = OK;
    const Slots *slots = stream_node(session_node(session))->slots;

    TRY(check_access_locked(ctx, session));
    TRY(slot_check_name(ctx, name));
    if (find_locked(slots, name))
        FAIL(ctx, E_DUPLICATE_OBJECT, "replication slot \"%.*s\" already exists", (int)name.len,
             name.ptr);
    if (slots->list.count >= settings_int(session_settings(session), SETTING_MAX_REPLICATION_SLOTS))
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "all replication slots are in use");
done:
    return st;
}

static Status create(Ctx *ctx, Session *session, Str name, Oid publication, bool is_temporary,
                     Txn **pin)
{
    Status st = OK;
    Node *node = session_node(session);
    Slot slot = {.database = session_database_oid(session),
                 .publication = publication,
                 .owner = is_temporary ? session_info(session)->backend_pid : 0};
    const Snapshot *snapshot;

    mutex_lock(&stream_node(node)->slots->mutex);
    TRY(check_creation_locked(ctx, session, name));
    TRY(txn_begin(ctx, node->txns,
                  &(TxnOptions){.isolation = ISOLATION_REPEATABLE_READ, .read_only = true}, pin));
    TRY(txn_statement_begin(ctx, *pin, false, &snapshot)); /* at or above every floor so far */
    memcpy(slot.name, name.ptr, name.len);
    slot.confirmed_ts = slot.stored_ts = snapshot->cluster_ts;
    txn_statement_end(*pin);
    TRY(follow_timeline(ctx, node, &slot, 0)); /* which stores it */
    array_push(stream_node(node)->slots->scope, &stream_node(node)->slots->list, slot);
    stream_session(session)->has_temporary_slots |= is_temporary;
done:
    st = unlock_durably(ctx, node, st);
    if (st != OK && *pin)
        txn_abort(*pin);
    return st;
}

Status slot_create(Ctx *ctx, Session *session, Str name, Str plugin, bool is_temporary, Txn **pin)
{
    Status st = OK;
    Node *node = session_node(session);
    Oid publication;

    *pin = NULL;
    if (str_is(plugin, "pgoutput"))
        return create(ctx, session, name, OID_INVALID, is_temporary, pin);
    mutex_lock(&stream_node(node)->slots->mutex);
    st = check_creation_locked(ctx, session, name);
    mutex_unlock(&stream_node(node)->slots->mutex);
    TRY(st);
    if (!str_is(plugin, "wal2json"))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "output plugin \"%.*s\" is not supported; use pgoutput or wal2json", STR_ARGS(plugin));
    TRY(all_tables_begin(ctx, session, &publication));
    st = create(ctx, session, name, publication, is_temporary, pin);
    all_tables_end(node);
done:
    return st;
}

Status slot_drop(Ctx *ctx, Session *session, Str name)
{
    mutex_lock(&stream_node(session_node(session))->slots->mutex);
    Slot *slot = find_free_locked(ctx, session, name);
    return unlock_durably(ctx, session_node(session),
                          slot ? store_locked(ctx, session_node(session), slot, true)
                               : ctx->error.status);
}

Status slot_acquire(Ctx *ctx, Session *session, Str name, Timestamp start_ts, Slot *out)
{
    Status st = OK;

    mutex_lock(&stream_node(session_node(session))->slots->mutex);
    Slot *slot = find_free_locked(ctx, session, name);
    if (!slot)
        return unlock_durably(ctx, session_node(session), ctx->error.status);
    if (slot->database != session_database_oid(session))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "replication slot \"%s\" was not created in this database", slot->name);
    TRY(check_not_lost(ctx, slot));
    TRY(follow_timeline(ctx, session_node(session), slot, start_ts));
    slot->user = session_info(session)->backend_pid;
    slot->deadline_ns = INT64_MAX;
    slot->sent_ts = 0;
    *out = *slot;
done:
    return unlock_durably(ctx, session_node(session), st);
}

Status slot_update(Ctx *ctx, Node *node, const Slot *copy, bool stores)
{
    Status st = OK;

    mutex_lock(&stream_node(node)->slots->mutex);
    Slot *slot = find_locked(stream_node(node)->slots, str_from(copy->name));
    if (!slot || slot->user != copy->user)
        FAIL(ctx, E_OBJECT_IN_USE,
             "replication slot \"%s\" was dropped or taken by another session", copy->name);
    TRY(check_not_lost(ctx, slot)); /* STREAM-2 */
    Timestamp stored_ts = slot->stored_ts;
    *slot = *copy;
    slot->stored_ts = stored_ts;
    if (stores)
        return unlock_durably(ctx, node, store_locked(ctx, node, slot, false));
done:
    mutex_unlock(&stream_node(node)->slots->mutex);
    return st;
}

void slots_release(Session *session, bool ends)
{
    Slots *self = stream_node(session_node(session))->slots;

    mutex_lock(&self->mutex);
    for (uint32_t i = self->list.count; i-- > 0;) {
        Slot *slot = &self->list.data[i];
        if (slot->user == session_info(session)->backend_pid)
            slot->user = 0;
        if (ends && slot->owner == session_info(session)->backend_pid)
            *slot = self->list.data[--self->list.count];
    }
    mutex_unlock(&self->mutex);
}

// --- upkeep -------------------------------------------------------------------------------------

/* STREAM-1 */
Status slots_settle(Ctx *ctx, Node *node, bool stores, Timestamp *floor_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "slots");
    SlotList *list = &stream_node(node)->slots->list;

    mutex_lock(&stream_node(node)->slots->mutex);
    const Catalog *catalog = catalog_open(node->catalogs, scope, 0, NULL);
    *floor_ts = txn_manager_cluster_ts(node->txns);
    for (uint32_t i = list->count; st == OK && i-- > 0;) {
        Slot *slot = &list->data[i];
        bool drops = !catalog_by_oid(catalog, slot->database);
        if (drops || (stores && slot->stored_ts < slot->confirmed_ts))
            st = store_locked(ctx, node, slot, drops);
        if (!drops && !slot->is_lost)
            *floor_ts = MIN(*floor_ts, slot->stored_ts);
    }
    scope_close(scope);
    return unlock_durably(ctx, node, st);
}

Status slots_lose_oldest(Ctx *ctx, Node *node, Slot *out)
{
    SlotList *list = &stream_node(node)->slots->list;
    Slot *oldest = NULL;

    mutex_lock(&stream_node(node)->slots->mutex);
    for (uint32_t i = 0; i < list->count; i++) {
        if (!list->data[i].is_lost &&
            (!oldest || list->data[i].confirmed_ts < oldest->confirmed_ts))
            oldest = &list->data[i];
    }
    *out = oldest ? *oldest : (Slot){0};
    if (!oldest)
        return unlock_durably(ctx, node, OK);
    oldest->is_lost = true;
    Status st = store_locked(ctx, node, oldest, false);
    oldest->is_lost = st == OK;
    return unlock_durably(ctx, node, st);
}

Status slots_drop_stored(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "slots");
    WriteSet *set = writeset_new();
    SlotList slots = {0};
    Timestamp ts;

    TRY(read_rows(ctx, scope, node->storage, &slots));
    for (uint32_t i = 0; i < slots.count; i++)
        TRY(writeset_delete(ctx, set, RELATION_SLOTS, str_from(slots.data[i].name), TIMESTAMP_MAX));
    if (slots.count)
        TRY(storage_commit(ctx, node->storage, set, 0, NULL, NULL, &ts));
done:
    writeset_free(set);
    scope_close(scope);
    return st;
}
