// SPDX-License-Identifier: Apache-2.0
//
// See prepared.h. PREPARE commits a row that says all about the transaction; COMMIT PREPARED
// commits the writes together with the row's deletion, so that a crash at any point leaves one or
// the other (TXN-5).
#include "txn/prepared.h"

#include "base/memory.h"
#include "storage/write/appenders.h"
#include "storage/write/load.h"
#include "storage/write/load_image.h"
#include "txn/branch.h"
#include "txn/journal/audit.h"
#include "txn/rows/rows_int.h"
#include "txn/undo.h"

/* Of a branch: the length and image of its loads, then its row. */
#define FORMAT_WITH_LOADS            5u
#define FORMAT_WITH_BRANCHES         4u /* only for those that have some */
#define FORMAT                       3u
#define FORMAT_WITHOUT_WRITTEN_MODES 2u
#define FORMAT_WITHOUT_READS         1u

typedef struct PreparedTxn {
    struct PreparedTxn *next;
    Txn *txn;
    PreparedInfo info;
    HeldBranches branches;
    char bytes[]; /* of the name and the branches */
} PreparedTxn;

/* The row's beginning. After any branches, locks_count LockImages follow, each with its key, then
   whether it is SERIALIZABLE (a byte) and has read what (serial_write), then the writes. */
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

static Status append_writes(Ctx *ctx, const ImageSink *out, const WriteSet *writes)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prepared writes");
    WriteEncoder *encoder = writeset_encoder_new(scope, writes);

    for (uint64_t left = writeset_encoded_bytes(writes); left && st == OK;) {
        size_t room = MIN(left, (uint64_t)IMAGE_PIECE_BYTES);
        size_t count = writeset_encode(encoder, strbuf_reserve(out->bytes, room), room);

        ASSERT(count > 0);
        out->bytes->len += count;
        left -= count;
        st = image_sink_drain(ctx, out);
    }
    scope_close(scope);
    return st;
}

/* With the counters of hidden row ids, since no scan shows those that the branches have used. */
static void append_branches(StrBuf *row, const Txn *txn, const HeldBranches *branches)
{
    bytes_put_str(row, branches->key);
    bytes_put_str(row, branches->sets);
    for (uint32_t i = 0; i < txn->owner.held_count; i++) {
        LockTag tag;
        uint8_t mode;

        lock_held_at(&txn->owner, i, &tag, &mode);
        if (tag.kind == LOCK_BULK && relation_is_sharded(tag.object)) {
            bytes_put_u32(row, tag.object);
            bytes_put_u64(row, row_ids_peek(txn->manager->row_ids, tag.object));
        }
    }
    bytes_put_u32(row, 0);
}

static bool take_branches(TxnManager *manager, Str *row, HeldBranches *out)
{
    ByteReader reader = {.rest = *row};

    out->key = bytes_take_str(&reader);
    out->sets = bytes_take_str(&reader);
    for (RelationId relation; (relation = bytes_take_u32(&reader)) != 0;)
        row_ids_reserve(manager->row_ids, relation, bytes_take_u64(&reader));
    *row = reader.rest;
    return !reader.bad;
}

static Status make_row(Ctx *ctx, const ImageSink *out, const Txn *txn, const PreparedInfo *info,
                       const HeldBranches *branches)
{
    StrBuf *row = out->bytes;
    RowHeader header = {.format = branches->key.len ? FORMAT_WITH_BRANCHES : FORMAT,
                        .owner = info->owner,
                        .database = info->database,
                        .locks_count = txn->owner.held_count,
                        .transaction = info->transaction,
                        .prepared_us = info->prepared_us};

    strbuf_append(row, &header, sizeof header);
    if (branches->key.len)
        append_branches(row, txn, branches);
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
    return txn->writes ? append_writes(ctx, out, txn->writes) : OK;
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
static void keep_row_ids(Scope *scope, const Txn *txn)
{
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    WriteItem last = {0}, item;
    bool more;

    do {
        more = writeset_iter_next(iter, &item);
        if (last.relation && (!more || item.relation != last.relation))
            row_ids_keep(txn->manager->row_ids, last.relation, last.key);
        last = item;
    } while (more);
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
        keep_row_ids(scope, txn);
done:
    scope_close(scope);
    return st;
}

/* --- the list -------------------------------------------------------------------------------- */

static Str keep_bytes(char **to, Str bytes)
{
    Str kept = {*to, bytes.len};

    if (bytes.len)
        memcpy(*to, bytes.ptr, bytes.len);
    *to += bytes.len;
    return kept;
}

static void add(TxnManager *manager, Txn *txn, const PreparedInfo *info,
                const HeldBranches *branches)
{
    PreparedTxn *prepared =
        mem_alloc_zero(sizeof *prepared + info->name.len + branches->key.len + branches->sets.len);
    char *bytes = prepared->bytes;

    prepared->txn = txn;
    prepared->info = *info;
    prepared->info.name = keep_bytes(&bytes, info->name);
    prepared->info.audit_entry = (Str){0};
    prepared->info.has_branches = branches->key.len > 0;
    prepared->branches.key = keep_bytes(&bytes, branches->key);
    prepared->branches.sets = keep_bytes(&bytes, branches->sets);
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

static Status delete_rows(Ctx *ctx, Txn *txn, Str name, const HeldBranches *branches)
{
    Status st = txn_delete_unlocked(ctx, txn, RELATION_PREPARED, name);

    return st == OK && branches->key.len
               ? txn_delete_unlocked(ctx, txn, RELATION_SHARD_STATE, branches->key)
               : st;
}

/* Commits the row (NULL: its deletion) in a transaction of its own. */
static Status store(Ctx *ctx, TxnManager *manager, const PreparedInfo *info, const StrBuf *row,
                    const HeldBranches *branches, Timestamp *durable_ts)
{
    Status st = OK;
    const Snapshot *snapshot;
    TxnVerdict verdict;
    bool exists = false;
    Str name = info->name;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    if (row)
        TRY(txn_insert(ctx, txn, RELATION_PREPARED, name, str_make(row->ptr, row->len), &exists,
                       &verdict));
    else
        TRY(delete_rows(ctx, txn, name, branches));
    if (exists)
        FAIL(ctx, E_DUPLICATE_OBJECT, "transaction identifier \"%.*s\" is already in use",
             (int)name.len, name.ptr);
    if (row && branches->key.len)
        TRY(txn_put_unlocked(ctx, txn, RELATION_SHARD_STATE, branches->key, STR("")));
    txn_statement_end(txn);
    TRY(store_audit(ctx, txn, info->audit_entry));
    st = txn_commit(ctx, txn, durable_ts);
    txn = NULL;

done:
    if (txn)
        txn_abort(txn);
    return st;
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
    HeldBranches branches = {0};
    StrBuf row;

    txn->quota = NULL; /* it is the session's */
    strbuf_init(&row);

    TRY(promise(ctx, txn));
    ASSERT(txn->late_count == 0 || !txn_has_written(txn)); /* TXN-6 */
    if (txn->remote.txn)
        TRY(txn->manager->remote.ops->hold(ctx, txn->remote.txn, &branches));
    TRY(make_row(ctx, &(ImageSink){.bytes = &row}, txn, info, &branches));
    TRY(store(ctx, txn->manager, info, &row, &branches, durable_ts));
    Scope *scope = scope_open(NULL, "held branches"); /* their bytes are the RemoteTxn's */
    branches = (HeldBranches){str_copy(scope, branches.key), str_copy(scope, branches.sets)};
    leave_session(txn);
    add(txn->manager, txn, info, &branches);
    scope_close(scope);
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

static Status resume_branches(Ctx *ctx, const PreparedTxn *prepared)
{
    Txn *txn = prepared->txn;

    if (!prepared->info.has_branches)
        return OK;
    return txn_can_shard(txn)
               ? txn->manager->remote.ops->resume(ctx, txn_remote(txn), &prepared->branches)
               : remote_table_unreachable(ctx);
}

/* A set that is not told finds out by itself. */
static void release_branches(Ctx *ctx, const PreparedTxn *prepared, Timestamp rollback_ts)
{
    Txn *txn = prepared->txn;

    if (!prepared->info.has_branches || !txn_can_shard(txn))
        return;
    if (storage_wait_durable(ctx, txn->manager->storage, rollback_ts) == OK)
        txn->manager->remote.ops->release(txn_remote(txn), &prepared->branches);
    error_clear(ctx);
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
        TRY(resume_branches(ctx, prepared));
        TRY(delete_rows(ctx, prepared->txn, name, &prepared->branches));
        TRY(store_audit(ctx, prepared->txn, end->audit_entry));
        TRY(end->before_commit(end->arg, ctx, prepared->txn, prepared->txn->writes));
        ASSERT(writeset_has_relation(prepared->txn->writes, RELATION_PREPARED)); /* TXN-5 */
        st = txn_commit(ctx, prepared->txn, durable_ts);
    } else {
        TRY(store(ctx, manager, &(PreparedInfo){.name = name, .audit_entry = end->audit_entry},
                  NULL, &prepared->branches, durable_ts));
        release_branches(ctx, prepared, *durable_ts);
        txn_abort(prepared->txn);
    }
    mem_free(prepared);
    return st;
done: /* nothing has happened */
    txn_end_remote(prepared->txn);
    add(manager, prepared->txn, &prepared->info, &prepared->branches);
    mem_free(prepared);
    return st;
}

/* --- a node's start and end ------------------------------------------------------------------ */

/* Everything after the header and the branches. */
static Status take_state(Ctx *ctx, Txn *txn, Str name, const RowHeader *header, Str row)
{
    Status st = OK;
    uint8_t is_serial = 0;

    TRY(take_locks(ctx, txn, name, header, &row));
    if (header->format != FORMAT_WITHOUT_READS && !take(&row, &is_serial, sizeof is_serial))
        TRY(malformed(ctx, name));
    if (is_serial) {
        txn->serial = serial_restore(txn->manager->serial, 0, &row);
        TRY(txn->serial ? OK : malformed(ctx, name));
    }
    TRY(take_writes(ctx, txn, row));
    if (is_serial) {
        TRY(serial_prepare(ctx, txn->serial, txn->writes));
        TRY(serial_promise(ctx, txn->serial));
    }
done:
    return st;
}

static Status restore(Ctx *ctx, TxnManager *manager, Str name, Str row)
{
    Status st = OK;
    RowHeader header;
    HeldBranches branches = {0};
    Txn *txn = NULL;

    if (!take(&row, &header, sizeof header) || header.format == 0 ||
        header.format > FORMAT_WITH_BRANCHES ||
        (header.format == FORMAT_WITH_BRANCHES && !take_branches(manager, &row, &branches)))
        return malformed(ctx, name);
    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, &txn));
    TRY(take_state(ctx, txn, name, &header, row));
    snapshot_list_as(txn->slot, header.transaction);
    txn->shows_id = true;
    txn->key_changes = key_changes_unknown();
    appenders_join(manager->storage, txn->writes, true);
    txn->writes_rows = true;

    add(manager, txn,
        &(PreparedInfo){.name = name,
                        .owner = header.owner,
                        .database = header.database,
                        .transaction = header.transaction,
                        .prepared_us = header.prepared_us},
        &branches);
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

Status txn_branch_encode(Ctx *ctx, const Txn *txn, const ImageSink *out)
{
    Status st = OK;

    if (writeset_first_load(txn->writes)) {
        bytes_put_u32(out->bytes, FORMAT_WITH_LOADS);
        TRY(load_image_encode(ctx, txn->writes, out));
    }
    TRY(make_row(ctx, out, txn, &(PreparedInfo){0}, &(HeldBranches){0}));
done:
    return st;
}

/* Empty if the image has none. */
static Str take_loads(Str *image)
{
    ByteReader reader = {.rest = *image};

    if (bytes_take_u32(&reader) != FORMAT_WITH_LOADS)
        return STR("");
    Str loads = bytes_take(&reader, bytes_take_u64(&reader));
    *image = reader.bad ? STR("") : reader.rest;
    return loads;
}

Status txn_branch_decode(Ctx *ctx, TxnManager *manager, Str image, Txn **out)
{
    Status st = OK;
    Str name = STR("of a shard");
    ByteReader loads = {.rest = take_loads(&image)};
    RowHeader header;

    if (!take(&image, &header, sizeof header) || header.format < FORMAT_WITHOUT_WRITTEN_MODES ||
        header.format > FORMAT)
        return malformed(ctx, name);
    *out = NULL;
    TRY(txn_begin(ctx, manager, &(TxnOptions){0}, out));
    (*out)->key_changes = key_changes_unknown();
    TRY(take_state(ctx, *out, name, &header, image));
    if (loads.rest.len)
        TRY(load_image_decode(ctx, manager->storage, &loads, STR(""), (*out)->writes));
done:
    if (st != OK && *out)
        txn_abort(*out);
    return st;
}

bool txn_prepared_row_has_branches(Str row)
{
    return bytes_take_u32(&(ByteReader){.rest = row}) == FORMAT_WITH_BRANCHES;
}
