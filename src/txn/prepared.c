// SPDX-License-Identifier: Apache-2.0
//
// See prepared.h. PREPARE commits a row that says all about the transaction; COMMIT PREPARED
// commits the writes together with the row's deletion, so that a crash at any point leaves one or
// the other (TXN-5).
#include "txn/prepared.h"

#include "base/memory.h"
#include "storage/write/appenders.h"
#include "storage/write/load.h"
#include "txn/branch.h"
#include "txn/journal/audit.h"
#include "txn/rows/rows_int.h"

#define FORMAT                       3u
#define FORMAT_WITHOUT_WRITTEN_MODES 2u
#define FORMAT_WITHOUT_READS         1u

typedef struct PreparedTxn {
    struct PreparedTxn *next;
    Txn *txn;
    PreparedInfo info; /* the name's bytes follow */
    char name[];
} PreparedTxn;

/* The row's beginning; locks_count LockImages follow, each with its key, then whether it is
   SERIALIZABLE (a byte) and has read what (serial_write), then the writes. */
typedef struct RowHeader {
    uint32_t format;
    uint32_t owner;
    uint32_t database;
    uint32_t locks_count;
    uint64_t transaction;
    int64_t prepared_us;
} RowHeader;
static_assert(sizeof(RowHeader) == 32, "the row's layout");

typedef struct LockImage {
    uint8_t kind;
    uint8_t mode;
    uint16_t unused;
    uint32_t object;
    uint32_t key_bytes;
} LockImage;
static_assert(sizeof(LockImage) == 12, "the row's layout");

/* --- the row --------------------------------------------------------------------------------- */

static void append_writes(StrBuf *row, const WriteSet *writes)
{
    Scope *scope = scope_open(NULL, "prepared writes");
    WriteEncoder *encoder = writeset_encoder_new(scope, writes);
    uint64_t left = writeset_encoded_bytes(writes);
    char *to = strbuf_reserve(row, left);
    size_t count;

    while (left && (count = writeset_encode(encoder, to, left)) > 0) {
        row->len += count;
        to += count;
        left -= count;
    }
    scope_close(scope);
}

static void make_row(StrBuf *row, const Txn *txn, const PreparedInfo *info)
{
    RowHeader header = {.format = FORMAT,
                        .owner = info->owner,
                        .database = info->database,
                        .locks_count = txn->owner.held_count,
                        .transaction = info->transaction,
                        .prepared_us = info->prepared_us};

    strbuf_append(row, &header, sizeof header);
    for (uint32_t i = 0; i < txn->owner.held_count; i++) {
        LockTag tag;
        uint8_t mode;
        lock_held_at(&txn->owner, i, &tag, &mode);
        LockImage image = {
            .kind = (uint8_t)tag.kind,
            .mode = mode,
            .object = tag.object,
            .key_bytes = (uint32_t)tag.key.len,
        };
        strbuf_append(row, &image, sizeof image);
        strbuf_append_str(row, tag.key);
    }
    strbuf_append_char(row, txn->serial != NULL);
    if (txn->serial)
        serial_write(txn->serial, row);
    if (txn->writes)
        append_writes(row, txn->writes);
}

static Status malformed(Ctx *ctx, Str name)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "prepared transaction \"%.*s\" cannot be read",
                       (int)name.len, name.ptr);
}

/* Takes `bytes` off the front; false if there are fewer. */
static bool take(Str *from, void *to, size_t bytes)
{
    if (from->len < bytes)
        return false;
    memcpy(to, from->ptr, bytes);
    *from = str_make(from->ptr + bytes, from->len - bytes);
    return true;
}

static Status take_locks(Ctx *ctx, Txn *txn, Str name, const RowHeader *header, Str *row)
{
    LockImage image;

    for (uint32_t i = 0; i < header->locks_count; i++) {
        if (!take(row, &image, sizeof image) || row->len < image.key_bytes ||
            image.kind > LOCK_CLAIM || image.mode > 7)
            return malformed(ctx, name);
        LockTag tag = {(LockKind)image.kind, image.object, {row->ptr, image.key_bytes}};
        *row = str_make(row->ptr + image.key_bytes, row->len - image.key_bytes);
        if (header->format <= FORMAT_WITHOUT_WRITTEN_MODES && tag.kind == LOCK_ROW &&
            (image.mode == ROW_NO_KEY_UPDATE || image.mode == ROW_UPDATE))
            image.mode = written_mode((RowLock)image.mode);
        if (tag.kind == LOCK_BULK && tag.key.len && image.mode == BULK_ESCALATED)
            bulk_restore(txn, &tag);
        /* Nobody else is there yet, and they were all held at one time. */
        if (lock_acquire(txn->manager->locks, &txn->owner, &tag, image.mode, false) != LOCK_GRANTED)
            return malformed(ctx, name);
    }
    return OK;
}

/* Hidden row ids that it has taken are not to be given again. */
static Status keep_row_ids(Ctx *ctx, Scope *scope, const Txn *txn)
{
    Status st = OK;
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    WriteItem last = {0}, item;
    bool more;

    do {
        more = writeset_iter_next(iter, &item);
        if (last.relation && (!more || item.relation != last.relation))
            TRY(row_ids_keep(ctx, txn->manager->row_ids, last.relation, last.key));
        last = item;
    } while (more);
done:
    return st;
}

static Status take_writes(Ctx *ctx, Txn *txn, Str row)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prepared writes");
    WriteDecoder *decoder;

    txn->writes = writeset_new();
    writeset_use_pool(txn->writes, storage_pool(txn->manager->storage));
    decoder = writeset_decoder_new(scope, txn->writes);
    TRY(writeset_decode(ctx, decoder, row.ptr, row.len));
    TRY(writeset_decode_end(ctx, decoder));
    if (!txn->manager->remote.horizon) /* the row ids of shards come from the coordinator */
        TRY(keep_row_ids(ctx, scope, txn));
done:
    scope_close(scope);
    return st;
}

/* --- the list -------------------------------------------------------------------------------- */

static void add(TxnManager *manager, Txn *txn, const PreparedInfo *info)
{
    PreparedTxn *prepared = mem_alloc_zero(sizeof *prepared + info->name.len);

    memcpy(prepared->name, info->name.ptr, info->name.len);
    prepared->txn = txn;
    prepared->info = *info;
    prepared->info.name.ptr = prepared->name;
    prepared->info.audit_entry = (Str){0};
    mutex_lock(&manager->prepared_mutex);
    prepared->next = manager->prepared;
    manager->prepared = prepared;
    mutex_unlock(&manager->prepared_mutex);
}

/* Takes it out of the list; NULL if there is none. */
static PreparedTxn *claim(TxnManager *manager, Str name)
{
    mutex_lock(&manager->prepared_mutex);
    PreparedTxn **link = &manager->prepared;
    while (*link && !str_equal((*link)->info.name, name))
        link = &(*link)->next;
    PreparedTxn *found = *link;
    if (found)
        *link = found->next;
    mutex_unlock(&manager->prepared_mutex);
    return found;
}

void txn_list_prepared(TxnManager *manager, Scope *scope, PreparedInfo **out, uint32_t *count)
{
    *count = 0;
    mutex_lock(&manager->prepared_mutex);
    for (const PreparedTxn *at = manager->prepared; at; at = at->next)
        ++*count;
    *out = scope_new_array(scope, PreparedInfo, *count + 1);
    *count = 0;
    for (const PreparedTxn *at = manager->prepared; at; at = at->next) {
        PreparedInfo *info = &(*out)[(*count)++];
        *info = at->info;
        info->name = str_copy(scope, at->info.name);
    }
    mutex_unlock(&manager->prepared_mutex);
}

/* --- preparing and finishing ----------------------------------------------------------------- */

static Status store_audit(Ctx *ctx, Txn *txn, Str entry)
{
    bool is_stored;

    return entry.len ? txn_audit_store(ctx, txn, entry, &is_stored) : OK;
}

/* Commits the row (NULL: its deletion) in a transaction of its own. */
static Status store(Ctx *ctx, TxnManager *manager, Str name, const StrBuf *row, Str audit_entry,
                    Timestamp *durable_ts)
{
    Status st = OK;
    const Snapshot *snapshot;
    TxnVerdict verdict;
    bool exists = false;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    if (row)
        TRY(txn_insert(ctx, txn, RELATION_PREPARED, name, str_make(row->ptr, row->len), &exists,
                       &verdict));
    else
        TRY(txn_delete_unlocked(ctx, txn, RELATION_PREPARED, name));
    if (exists)
        FAIL(ctx, E_DUPLICATE_OBJECT, "transaction identifier \"%.*s\" is already in use",
             (int)name.len, name.ptr);
    if (row && !manager->has_prepared)
        TRY(txn_put_unlocked(ctx, txn, RELATION_SHARD_STATE, PREPARED_MARK_KEY, STR("")));
    txn_statement_end(txn);
    TRY(store_audit(ctx, txn, audit_entry));
    st = txn_commit(ctx, txn, durable_ts);
    txn = NULL;
    if (st == OK && row)
        manager->has_prepared = true;
done:
    if (txn)
        txn_abort(txn);
    return st;
}

static Status check_kept(Ctx *ctx, const Txn *txn)
{
    if (txn->remote.mark)
        return error_raise(
            ctx, E_FEATURE_NOT_SUPPORTED,
            "cannot PREPARE a transaction that has changed or locked rows of a sharded table");
    return OK;
}

/* Nothing that comes later can make its commit fail. */
static Status promise(Ctx *ctx, Txn *txn)
{
    Status st = OK;

    TRY(txn_lock_writes(ctx, txn));
    if (txn->writes)
        TRY(writeset_unload(ctx, txn->writes));
    if (txn->serial && txn_has_written(txn)) {
        TRY(serial_prepare(ctx, txn->serial, txn->writes));
        TRY(serial_promise(ctx, txn->serial));
    } else {
        serial_end(txn->serial); /* who writes nothing has run at its snapshot */
        txn->serial = NULL;
    }
done:
    return st;
}

/* From now on it belongs to no session, and reads nothing. */
static void leave_session(Txn *txn)
{
    txn_undo_hooks(txn, 0); /* the session forgets it; what counts is in its writes */
    txn_end_remote(txn);
    txn_drop_view(txn);
    snapshot_withdraw(txn->slot);
    txn->has_snapshot = false;
    txn->options = (TxnOptions){.isolation = txn->options.isolation};
    txn->owner.pid = 0;
}

Status txn_prepare(Ctx *ctx, Txn *txn, const PreparedInfo *info, Timestamp *durable_ts)
{
    Status st = OK;
    StrBuf row;

    txn->quota = NULL; /* it is the session's */
    strbuf_init(&row);
    TRY(check_kept(ctx, txn));
    TRY(promise(ctx, txn));
    ASSERT(txn->late_count == 0 || !txn_has_written(txn)); /* TXN-6 */
    make_row(&row, txn, info);
    TRY(store(ctx, txn->manager, info->name, &row, info->audit_entry, durable_ts));
    leave_session(txn);
    add(txn->manager, txn, info);
done:
    strbuf_free(&row);
    if (st != OK)
        txn_abort(txn);
    return st;
}

uint32_t txn_prepared_database(Str row)
{
    RowHeader header;

    return take(&row, &header, sizeof header) ? header.database : 0;
}

Status txn_finish_prepared(Ctx *ctx, TxnManager *manager, Str name, const PreparedEnd *end,
                           Timestamp *durable_ts)
{
    Status st = OK;
    PreparedTxn *prepared = claim(manager, name);

    if (prepared == NULL)
        return error_raise(ctx, E_UNDEFINED_OBJECT,
                           "prepared transaction with identifier \"%.*s\" does not exist",
                           (int)name.len, name.ptr);
    if (end->commits) {
        TRY(txn_delete_unlocked(ctx, prepared->txn, RELATION_PREPARED, name));
        TRY(store_audit(ctx, prepared->txn, end->audit_entry));
        TRY(end->before_commit(end->arg, ctx, prepared->txn, prepared->txn->writes));
        ASSERT(writeset_has_relation(prepared->txn->writes, RELATION_PREPARED)); /* TXN-5 */
        st = txn_commit(ctx, prepared->txn, durable_ts);
    } else {
        TRY(store(ctx, manager, name, NULL, end->audit_entry, durable_ts));
        txn_abort(prepared->txn);
    }
    mem_free(prepared);
    return st;
done: /* nothing has happened */
    add(manager, prepared->txn, &prepared->info);
    mem_free(prepared);
    return st;
}

/* --- a node's start and end ------------------------------------------------------------------ */

static Status restore(Ctx *ctx, TxnManager *manager, Str name, Str row)
{
    Status st = OK;
    RowHeader header;
    bool is_serial = false;
    Txn *txn = NULL;

    if (!take(&row, &header, sizeof header) || header.format == 0 || header.format > FORMAT)
        return malformed(ctx, name);
    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, &txn));
    TRY(take_locks(ctx, txn, name, &header, &row));
    txn->key_changes = key_changes_unknown();
    if (header.format != FORMAT_WITHOUT_READS && !take(&row, &is_serial, sizeof is_serial))
        TRY(malformed(ctx, name));
    if (is_serial) {
        txn->serial = serial_restore(manager->serial, &row);
        TRY(txn->serial ? OK : malformed(ctx, name));
    }
    TRY(take_writes(ctx, txn, row));
    appenders_join(manager->storage, txn->writes, true);
    txn->writes_rows = true;
    if (is_serial)
        TRY(promise(ctx, txn));
    add(manager, txn,
        &(PreparedInfo){.name = name,
                        .owner = header.owner,
                        .database = header.database,
                        .transaction = header.transaction,
                        .prepared_us = header.prepared_us});
done:
    if (st != OK && txn)
        txn_abort(txn);
    return st;
}

Status prepared_restore(Ctx *ctx, TxnManager *manager)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prepared transactions");
    Snapshot snapshot = {.read_ts = storage_installed_ts(manager->storage)};
    RawScan *scan;
    Str name, row;
    uint32_t count = 1;

    snapshot.view = storage_view_pin(manager->storage);
    TRY(table_raw_scan_open(ctx, scope, &snapshot, RELATION_PREPARED, (KeyRange){0}, false, &scan));
    while (count) {
        TRY(table_raw_scan_next(ctx, scan, &name, &row, 1, &count));
        if (count)
            TRY(restore(ctx, manager, name, row));
    }
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

void txn_forget_prepared(TxnManager *manager)
{
    while (manager->prepared) {
        PreparedTxn *prepared = manager->prepared;
        manager->prepared = prepared->next;
        txn_abort(prepared->txn);
        mem_free(prepared);
    }
}

/* --- branches of distributed transactions ---------------------------------------------------- */

void txn_branch_encode(StrBuf *out, const Txn *txn)
{
    make_row(out, txn, &(PreparedInfo){0});
}

Status txn_branch_decode(Ctx *ctx, TxnManager *manager, Str image, Txn **out)
{
    Status st = OK;
    Str name = STR("of a shard");
    RowHeader header;
    uint8_t is_serial;

    if (!take(&image, &header, sizeof header) || header.format < FORMAT_WITHOUT_WRITTEN_MODES ||
        header.format > FORMAT)
        return malformed(ctx, name);
    *out = NULL;
    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, out));
    TRY(take_locks(ctx, *out, name, &header, &image));
    if (!take(&image, &is_serial, sizeof is_serial) || is_serial)
        TRY(malformed(ctx, name));
    TRY(take_writes(ctx, *out, image));
done:
    if (st != OK && *out)
        txn_abort(*out);
    return st;
}
