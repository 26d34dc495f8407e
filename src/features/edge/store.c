// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_sync(): the database as a SyncStore, in the caller's transaction.
// See edge_int.h.
#include "base/hash.h"
#include "base/network_bytes.h"
#include "catalog/acl.h"
#include "catalog/retention/policy.h"
#include "features/edge/edge_int.h"
#include "features/edge/rows.h"
#include "func/datum_kernel.h"
#include "os/clock.h"
#include "session/security/residency.h"
#include "storage/export/attachment.h"
#include "storage/journal/journal.h"
#include "txn/journal/sync.h"
#include "txn/quota.h"

#define RANGE_ITEMS 32u

typedef struct Store {
    SyncStore base;
    Session *session;
    Snapshot snapshot;
    SyncedTable *tables;
    U64Map *by_oid;
    Savepoint savepoint;
    /* Of the scan at hand. */
    uint32_t table;
    SyncVisitor visit;
    void *arg;
} Store;

static SyncedTable *table_of(SyncStore *store, const SyncItem *item)
{
    return &((Store *)store)->tables[item->table];
}

static Txn *txn_of(SyncStore *store)
{
    return session_txn(((Store *)store)->session);
}

static KeyPlace place_of(SyncStore *store, SyncRowKind kind, Oid oid, Str rest)
{
    return (KeyPlace){RELATION_SYNC, sync_row_key(store->scratch, kind, oid, rest)};
}

static KeyPlace record_place(SyncStore *store, const SyncItem *item)
{
    return place_of(store, SYNC_ROW_RECORD, table_of(store, item)->table->object.oid, item->key);
}

static Status get_row(SyncStore *store, KeyPlace place, Str *out)
{
    return txn_get_newest(store->ctx, store->scratch, txn_of(store), &place, out);
}

static Status put_row(SyncStore *store, KeyPlace place, Str row)
{
    return txn_put_unlocked(store->ctx, txn_of(store), place.relation, place.key, row);
}

// --- reading -------------------------------------------------------------------------------------

static Status keep_hints(SyncStore *store, Str position)
{
    return sites_note(((Store *)store)->session, store->scope, store->request->site, position,
                      !store->is_edge);
}

static Status find_undone(SyncStore *store, Str position, SyncItem *item)
{
    Oid table = table_of(store, item)->table->object.oid;
    Timestamp ts = network_take_uint(&(ByteReader){.rest = position}, sizeof ts);
    Str row;

    scope_reset(store->scratch);
    Status st = get_row(store, place_of(store, SYNC_ROW_UNDONE, table, item->key), &row);
    ByteReader mark = sync_row_reader(row);
    item->is_undone = st == OK && ts <= bytes_take_u64(&mark);
    return st;
}

static Status visit_hint(void *arg, Str position, Str row)
{
    Status st = OK;
    Store *self = arg;
    ByteReader hint = {.rest = row};
    uint8_t format = bytes_take_u8(&hint);
    bool is_known = format == SYNC_ROW_FORMAT && bytes_take_u64(&hint) == self->base.request->tag;
    const SyncedTable *table = u64map_get(self->by_oid, bytes_take_u32(&hint));
    SyncItem item = {.key = hint.rest};

    if (format == SYNC_HINT_OF_EDGE) {
        item.key = bytes_take_str(&hint);
        item.record = hint.rest;
    }
    if (hint.bad || (format != SYNC_ROW_FORMAT && format != SYNC_HINT_OF_EDGE))
        FAIL(self->base.ctx, E_DATA_CORRUPTED, "a sync hint has an unknown format");
    if (!table || is_known)
        return self->visit(self->arg, position, NULL);
    item.table = (uint32_t)(table - self->tables);
    if (item.record.len)
        TRY(find_undone(&self->base, position, &item));
    TRY(self->visit(self->arg, position, &item));
done:
    return st;
}

static Status scan_hints(SyncStore *store, Str position, SyncVisitor visit, void *arg)
{
    Store *self = (Store *)store;

    self->visit = visit;
    self->arg = arg;
    return sync_rows_scan(store->ctx, &self->snapshot, RELATION_HINTS, (KeyRange){.low = position},
                          visit_hint, self);
}

static Status visit_record(void *arg, Str key, Str row)
{
    const Store *self = arg;
    SyncItem item = {.table = self->table,
                     .key = {key.ptr + SYNC_KEY_HEAD, key.len - SYNC_KEY_HEAD},
                     .record = row};

    return self->visit(self->arg, item.key, &item);
}

static Status scan(SyncStore *store, uint32_t table, Str key, SyncVisitor visit, void *arg)
{
    Store *self = (Store *)store;
    Oid oid = self->tables[table].table->object.oid;
    KeyRange range = sync_row_range(store->scope, SYNC_ROW_RECORD, oid);

    range.low = sync_row_key(store->scope, SYNC_ROW_RECORD, oid, key);
    self->table = table;
    self->visit = visit;
    self->arg = arg;
    return sync_rows_scan(store->ctx, &self->snapshot, RELATION_SYNC, range, visit_record, self);
}

static Status get(SyncStore *store, const SyncItem *item, Str *record)
{
    return get_row(store, record_place(store, item), record);
}

// --- policies ------------------------------------------------------------------------------------

/* A deleted row cannot be tested, so its key goes to the roles that have been given the row. */
static KeyPlace shown_place(SyncStore *store, const SyncItem *item)
{
    SyncItem of_role = {.table = session_role(((Store *)store)->session), .key = item->key};

    return place_of(store, SYNC_ROW_SHOWN, table_of(store, item)->table->object.oid,
                    sync_item_name(store->scratch, &of_role));
}

/* EDGE-1. The row is tested at a later snapshot than the record's, so the record must have stayed
   the same. If it has not, a hint follows. */
static Status passes_policies(SyncStore *store, const SyncItem *item, bool *out)
{
    Status st = OK;
    KeyPlace shown = shown_place(store, item);
    SyncRecord record;
    Str mark, newest;

    TRY(get_row(store, shown, &mark));
    TRY(sync_record_decode(store->ctx, store->scratch, item->record, &record));
    *out = mark.len > 0;
    if (!sync_record_is_live(&record))
        return OK;
    TRY(synced_table_shows(table_of(store, item), item->key, out));
    store->has_hidden |= !*out && mark.len;
    TRY(get(store, item, &newest));
    *out &= str_equal(newest, item->record);
    if (*out && mark.len == 0)
        TRY(put_row(store, shown, str_make(&(char){SYNC_ROW_FORMAT}, 1)));
done:
    return st;
}

static Status passes_filter(SyncStore *store, const SyncItem *item, bool *out)
{
    Status st = synced_table_passes(table_of(store, item), item->key, out);

    return st == OK && *out && table_of(store, item)->has_policies
               ? passes_policies(store, item, out)
               : st;
}

/* EDGE-1. A write that loses runs no statement, but must not reach a hidden row's versions either.
   A new row is checked by its INSERT, and then counts as given to the role. */
static Status check_policies(SyncStore *store, const SyncChange *change)
{
    Status st = OK;
    SyncedTable *table = table_of(store, &change->item);
    KeyPlace shown = shown_place(store, &change->item);
    bool passes = false;
    Str mark;

    if (sync_record_is_live(&change->before)) {
        TRY(synced_table_shows(table, change->item.key, &passes));
    } else {
        TRY(get_row(store, shown, &mark));
        passes = mark.len || sync_record_is_live(&change->after);
    }
    if (!passes)
        FAIL(store->ctx, E_INSUFFICIENT_PRIVILEGE,
             "a row-level security policy of table \"%s\" hides the row",
             table->table->object.name.ptr);
    TRY(put_row(store, shown, str_make(&(char){SYNC_ROW_FORMAT}, 1)));
done:
    return st;
}

// --- writing -------------------------------------------------------------------------------------

/* Where the table is not stored by its primary key, the statement locks the row later. */
static Status find_row(SyncStore *store, const SyncItem *item, KeyPlace *place)
{
    const Table *table = table_of(store, item)->table;
    StrBuf key = {0};
    Datum *row;
    Status st = synced_table_parse_key(table_of(store, item), item->key, &row);

    if (st != OK || !versioned_key(table)->clustered || relation_is_sharded(table->relation_id))
        return st;
    for (uint32_t i = 0; i < table->key_columns_count; i++)
        key_append_datum(&key, &table->key_columns[i], &row[table->key_column_at[i]]);
    *place = (KeyPlace){table->relation_id, str_copy(store->scratch, strbuf_str(&key))};
    strbuf_free(&key);
    return OK;
}

/* Pessimistic writers lock the row first, optimistic ones the record. So this never waits for one
   while it holds the other. A role that cannot write takes no locks. */
static Status lock(SyncStore *store, const SyncItem *item, bool waits, bool *is_granted)
{
    Status st = OK;
    Txn *txn = txn_of(store);
    KeyPlace places[] = {record_place(store, item), record_place(store, item)};
    TxnSavepoint before = txn_savepoint(txn);
    bool is_busy = table_of(store, item)->privileges & (ACL_INSERT | ACL_UPDATE | ACL_DELETE);
    TxnVerdict verdict;

    TRY(find_row(store, item, &places[0]));
    for (uint32_t turn = 0; is_busy && (waits || turn == 0); turn++) {
        const KeyPlace *first = &places[turn % 2], *second = &places[1 - turn % 2];
        TRY(ctx_check_cancel(store->ctx));
        TRY(txn_lock_row(store->ctx, txn, first->relation, first->key, ROW_UPDATE, false, !waits,
                         &is_busy, &verdict));
        if (!is_busy)
            TRY(txn_lock_row(store->ctx, txn, second->relation, second->key, ROW_UPDATE, false,
                             true, &is_busy, &verdict));
        if (is_busy)
            txn_rollback_to(txn, before);
    }
    *is_granted = !is_busy;
done:
    return st;
}

static void begin(SyncStore *store)
{
    nested_savepoint(((Store *)store)->session, &((Store *)store)->savepoint);
}

static void end(SyncStore *store, bool rolls_back)
{
    nested_release(((Store *)store)->session, &((Store *)store)->savepoint, rolls_back);
}

/* A restore to a point in time has given up the centre's later writes, but edges may still have
   them. The centre knows all of that timeline's writes that it has kept. */
static Status check_abandoned(SyncStore *store, const SyncChange *change)
{
    Status st = OK;
    Storage *storage = session_node(((Store *)store)->session)->storage;
    bool is_abandoned = false;

    for (uint32_t i = 0; i < change->after.siblings.count; i++) {
        Dot dot = change->after.siblings.data[i].dot;

        if (dot.site == store->request->site || sync_record_knows(&change->before, dot))
            continue;
        TRY(attachment_is_abandoned(store->ctx, storage, dot.site, &is_abandoned));
        if (is_abandoned)
            FAIL(store->ctx, E_INVALID_PARAMETER_VALUE, "a restore of the centre has undone it");
    }
done:
    return st;
}

static Status change(SyncStore *store, const SyncChange *change)
{
    Status st = OK;
    SyncedTable *table = table_of(store, &change->item);
    /* No caller may suppress the centre's hints. */
    uint64_t tag = store->is_edge ? SYNC_TAG_NO_HINT : change->tag % SYNC_TAG_NO_HINT;
    const StorageQuota *quota = txn_quota(txn_of(store));
    uint64_t refusals = quota ? quota->refusals : 0;

    if (!store->is_edge) {
        TRY(synced_table_check_triggers(table));
        TRY(check_abandoned(store, change));
    }
    if (table->has_policies)
        TRY(check_policies(store, change));
    TRY(versions_put(table->versions, store->scratch, &change->item, tag));
    st = synced_table_apply(table, change);
    /* A hold or a quota would count as temporary, and keep all later writes waiting. */
    if ((st == E_DISK_FULL && quota && quota->refusals != refusals) ||
        (st == E_NOT_IN_PREREQUISITE_STATE &&
         retention_holds(session_catalog(table->session), store->scratch, table->table->object.oid)
             .count)) {
        Error *error = &store->ctx->error;
        memmove(error->sqlstate, error_code(error), sizeof error->sqlstate);
        st = error->status = E_PROGRAM_LIMIT_EXCEEDED;
    }
done:
    return st;
}

/* The key is locked, so its earlier writers have committed, and later ones will commit after us. */
static Status undo_hints(SyncStore *store, const SyncItem *item)
{
    StrBuf row = {0};

    bytes_put_u8(&row, SYNC_ROW_FORMAT);
    bytes_put_u64(&row, storage_installed_ts(session_node(((Store *)store)->session)->storage));
    Status st = put_row(
        store,
        place_of(store, SYNC_ROW_UNDONE, table_of(store, item)->table->object.oid, item->key),
        strbuf_str(&row));
    strbuf_free(&row);
    return st;
}

static Status log_conflict(SyncStore *store, const SyncItem *item)
{
    uint128_t hash =
        hash_xxh128(item->record.ptr, item->record.len,
                    hash_xxh64(item->key.ptr, item->key.len) + (item->rejection.len > 0));
    KeyPlace place = place_of(store, SYNC_ROW_CONFLICT, table_of(store, item)->table->object.oid,
                              str_make((const char *)&hash, sizeof hash));
    StrBuf row = {0};
    Str known;
    Status st = get_row(store, place, &known);

    if (st != OK || known.len)
        return st;
    bytes_put_u8(&row, SYNC_ROW_FORMAT);
    bytes_put_u64(&row, (uint64_t)(clock_wall_us() - EPOCH_2000_US));
    bytes_put_str(&row, item->key);
    bytes_put_str(&row, item->record);
    bytes_put_str(&row, item->rejection);
    st = put_row(store, place, strbuf_str(&row));
    strbuf_free(&row);
    edge_node(session_node(((Store *)store)->session))->conflicts_count++;
    return st;
}

static Status save(SyncStore *store, Str state)
{
    KeyPlace place =
        place_of(store, SYNC_ROW_LINK, session_database_oid(((Store *)store)->session), STR(""));

    return put_row(store, place, state);
}

/* Tells this edge's writers that it is one, and its DDL which tables it syncs. A greeting that
   names no centre precedes the choice of tables. */
static Status note_greeting(Store *self)
{
    Status st = OK;
    SyncStore *store = &self->base;
    KeyPlace place = place_of(store, SYNC_ROW_SYNCED, session_database_oid(self->session), STR(""));
    StrBuf row = {0};
    Str known;

    if (store->saved.len == 0)
        TRY(save(store, str_make("", 1)));
    bytes_put_u8(&row, SYNC_ROW_FORMAT);
    for (uint32_t i = 0; i < store->request->tables.count; i++)
        bytes_put_u32(&row, self->tables[i].table->object.oid);
    TRY(get_row(store, place, &known));
    if (store->request->site && !str_equal(known, strbuf_str(&row)))
        TRY(put_row(store, place, strbuf_str(&row)));
done:
    strbuf_free(&row);
    return st;
}

// --- the function --------------------------------------------------------------------------------

static Status open_store(Store *self)
{
    Status st = OK;
    SyncStore *store = &self->base;
    Session *session = self->session;
    const SyncTables *tables = &store->request->tables;
    KeyPlace link = place_of(store, SYNC_ROW_LINK, session_database_oid(session), STR(""));
    KeyPlace trimmed = place_of(store, SYNC_ROW_TRIMMED, 0, STR(""));
    uint64_t counter;
    Str row;

    self->tables = scope_new_array(store->scope, SyncedTable, tables->count + 1);
    self->by_oid = u64map_new(store->scope);
    for (uint32_t i = 0; i < tables->count; i++) {
        TRY(synced_table_open(session, store, &tables->data[i], &self->tables[i]));
        u64map_put(self->by_oid, self->tables[i].table->object.oid, &self->tables[i]);
    }
    TRY(txn_site(store->ctx, session_txn(session), &store->site, &counter));
    if (store->is_edge)
        TRY(txn_get_newest(store->ctx, store->scope, session_txn(session), &link, &store->saved));
    TRY(txn_get_newest(store->ctx, store->scope, session_txn(session), &trimmed, &row));
    store->trimmed_position = sync_row_reader(row).rest;
    store->end_position =
        journal_key(scope_new(store->scope, JournalKey), self->snapshot.read_ts + 1, 0);
    store->schema = catalog_version(session_catalog(session));
done:
    return st;
}

static Status answer(Session *session, Scope *scope, Str bytes, SyncMessage *reply)
{
    static const SyncStoreOps ops = {keep_hints,    scan_hints, scan,         get,
                                     passes_filter, lock,       begin,        end,
                                     change,        undo_hints, log_conflict, save};
    Status st = OK;
    Ctx *ctx = session_ctx(session);
    Storage *storage = session_node(session)->storage;
    const NestedFrame *frame = nested_frame(session);
    SyncMessage request;
    Store self = {
        .base = {.ops = &ops,
                 .ctx = ctx,
                 .scope = scope,
                 .scratch = scope_open(scope, "sync item"),
                 .request = &request,
                 .is_edge = settings_string(session_settings(session), SETTING_EDGE_OF).len > 0,
                 .page_items = SYNC_ITEMS_MAX,
                 .range_items = RANGE_ITEMS},
        .session = session,
        .snapshot = {.view = frame->txn.snapshot.view, .read_ts = frame->txn.snapshot.read_ts}};

    if (txn_read_only(session_txn(session)) || node_is_replica(session_node(session)))
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "cannot sync in a read-only transaction");
    if (frame->outer || !frame->txn.suspends ||
        txn_isolation(session_txn(session)) != ISOLATION_READ_COMMITTED)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "dbaspot_sync() must be called directly, at READ COMMITTED");
    if (self.base.is_edge && !session_options(session)->background)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "an edge cannot be the centre of another");
    TRY(attachment_require(ctx, storage, "sync with other sites"));
    TRY(sync_message_decode(ctx, scope, bytes, &request));
    TRY(open_store(&self));
    TRY(sync_answer(&self.base, reply));
    if (self.base.is_edge && request.call == SYNC_HELLO)
        TRY(note_greeting(&self));
    TRY(storage_wait_durable(ctx, storage, storage_installed_ts(storage))); /* SYNC-1 */
done:
    return st;
}

Status edge_sync_call(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "sync call");
    NestedFrame frame = {0};
    SyncMessage reply = {0};
    Str bytes;

    TRY(nested_enter(session, &frame));
    st = answer(session, scope, strview_str(&arg->string), &reply);
    nested_leave(session);
    TRY(st);
    TRY(residency_check_stream(session_ctx(session), session));
    TRY(sync_message_encode(session_ctx(session), call->scope, &reply, &bytes));
    TRY(kernel_return(bytes, out));
done:
    scope_close(scope);
    if (st != OK && call->ctx != session_ctx(session))
        error_adopt(call->ctx, session_ctx(session));
    return st;
}
