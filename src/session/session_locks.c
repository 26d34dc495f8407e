// SPDX-License-Identifier: Apache-2.0
//
// Locks as SQL asks for them by functions: pg_advisory_lock() and its family, and the rows of
// pg_locks. Called on the thread that runs the statement, which may block.
#include "session/session_int.h"

#include "base/hash.h"
#include "base/map.h"
#include "catalog/security/tenant.h"
#include "session/monitor/figures.h"
#include "txn/lock.h"
#include "txn/prepared.h"

static Status take(Session *session, Ctx *ctx, const AdvisoryRequest *request, bool *out)
{
    WorkerPool *pool = session->node->pool;

    if (request->wait)
        exec_pool_wait_begin(pool);
    Status st = advisory_lock(ctx, session->advisory, session->txn, request, out);
    if (request->wait)
        exec_pool_wait_end(pool);
    return st;
}

static Status check_primary(const Session *session, const FuncCall *call)
{
    if (!session->routing.context.enabled || !node_is_replica(session->node))
        return OK;
    return error_raise(call->ctx, E_READ_ONLY_TRANSACTION,
                       "cannot execute %s() in a transaction that reads on a replica",
                       call->func->name);
}

/* The key is a bigint, or a pair of integers. */
static AdvisoryKey advisory_key(const Session *session, const FuncCall *call, const Datum *arg)
{
    if (call->args_count == 2)
        return (AdvisoryKey){session->database, (uint32_t)arg[0].int32, (uint32_t)arg[1].int32,
                             true};
    return (AdvisoryKey){session->database, (uint32_t)((uint64_t)arg[0].int64 >> 32),
                         (uint32_t)arg[0].int64, false};
}

Status session_advisory_lock(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    int variant = call->func->variant;
    AdvisoryRequest request = {
        .key = advisory_key(session, call, arg),
        .shared = variant & ADVISORY_IS_SHARED,
        .transaction = variant & ADVISORY_IS_TRANSACTIONAL,
        .wait = !(variant & ADVISORY_IS_ATTEMPT),
        .deadline_ns = session_deadline_of(session, SETTING_LOCK_TIMEOUT),
    };
    bool is_granted = true;

    TRY(check_primary(session, call));
    TRY(take(session, call->ctx, &request, &is_granted));
    if (!request.wait)
        out->boolean = is_granted;
done:
    return st;
}

Status session_advisory_unlock(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    AdvisoryKey key = advisory_key(session, call, arg);
    bool is_shared = call->func->variant & ADVISORY_IS_SHARED;

    TRY(check_primary(session, call));
    out->boolean = advisory_unlock(session->advisory, &key, is_shared);
    if (!out->boolean)
        session_notice(
            session, NOTICE_WARNING, "01000", "you don't own a lock of type %s",
            lock_mode_name(LOCK_ADVISORY, is_shared ? ADVISORY_SHARED : ADVISORY_EXCLUSIVE));
done:
    return st;
}

Status session_advisory_unlock_all(Session *session, FuncCall *call, const Datum *arg UNUSED,
                                   Datum *out UNUSED)
{
    Status st = check_primary(session, call);

    if (st == OK)
        advisory_unlock_all(session->advisory);
    return st;
}

/* --- pg_locks -------------------------------------------------------------------------------- */

/* The columns of pg_lock_status. */
enum {
    COLUMN_TYPE,
    COLUMN_DATABASE,
    COLUMN_RELATION,
    COLUMN_TRANSACTION = 6,
    COLUMN_CLASS,
    COLUMN_OBJECT,
    COLUMN_SUB_OBJECT,
    COLUMN_VIRTUAL_TRANSACTION,
    COLUMN_PID,
    COLUMN_MODE,
    COLUMN_GRANTED,
    COLUMN_FAST,
    COLUMN_WAIT_START,
    COLUMNS_COUNT,
};

typedef struct RelationSearch {
    RelationId id;
    const Object *found;
} RelationSearch;

static bool find_relation(void *arg, const Object *object)
{
    RelationSearch *search = arg;
    const Table *table = (const Table *)object;

    if (table->relation_id == search->id)
        search->found = object;
    for (uint32_t i = 0; i < table->indexes_count && search->found == NULL; i++) {
        if (table->indexes[i]->relation_id == search->id)
            search->found = &table->indexes[i]->object;
    }
    return search->found == NULL;
}

/* The table or index that is locked; its rows are known by the number storage has for it. */
static const Object *locked_object(const Session *session, const LockTag *tag)
{
    RelationSearch search = {.id = tag->object};

    if (tag->kind == LOCK_TABLE)
        return catalog_by_oid(session->catalog, tag->object);
    catalog_each(session->catalog, OBJECT_TABLE, find_relation, &search);
    return search.found;
}

static Datum text_datum(const char *text)
{
    return (Datum){.string = strview_make(text, strlen(text))};
}

static void put_what(const Session *session, const LockTag *tag, Datum *row)
{
    AdvisoryKey key;

    row[COLUMN_TYPE] = text_datum(lock_kind_name(tag->kind));
    if (tag->kind == LOCK_ADVISORY) {
        advisory_key_decode(tag->key, &key);
        row[COLUMN_DATABASE] = (Datum){.int64 = tag->object};
        row[COLUMN_CLASS] = (Datum){.int64 = key.high};
        row[COLUMN_OBJECT] = (Datum){.int64 = key.low};
        row[COLUMN_SUB_OBJECT] = (Datum){.int16 = key.pair ? 2 : 1};
        return;
    }
    const Object *object = locked_object(session, tag);
    if (object)
        row[COLUMN_DATABASE] = (Datum){.int64 = object->database};
    if (object || tag->kind == LOCK_TABLE)
        row[COLUMN_RELATION] = (Datum){.int64 = object ? object->oid : tag->object};
}

/* Monitoring queries find a transaction's locks through the one that it holds on its own id. Here
 * that row is derived from its first lock that allows a change. */
static void add_transaction_rows(Scope *scope, const LockRow *locks, FuncRows *out)
{
    U64Map *listed = u64map_new(scope);

    for (uint32_t i = 0, count = out->count; i < count; i++) {
        const LockRow *lock = &locks[i];
        uint64_t owner = hash_combine(hash_u64(lock->owner), (uint32_t)lock->pid); /* on any node */

        if (lock->tag.kind != LOCK_TABLE || !lock->granted ||
            lock->mode < TABLE_ROW_EXCLUSIVE - TABLE_ACCESS_SHARE || u64map_get(listed, owner))
            continue;
        Datum *row = out->values + (size_t)out->count++ * COLUMNS_COUNT;

        u64map_put(listed, owner, row);
        memcpy(row, out->values + (size_t)i * COLUMNS_COUNT, COLUMNS_COUNT * sizeof *row);
        row[COLUMN_TYPE] = text_datum("transactionid");
        row[COLUMN_DATABASE].is_null = row[COLUMN_RELATION].is_null = true;
        row[COLUMN_TRANSACTION] = (Datum){.int64 = (uint32_t)lock->owner};
        row[COLUMN_MODE] = text_datum("ExclusiveLock");
    }
}

Status session_lock_rows(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    Scope *scope = call->state_scope;
    LockRow *locks;
    Status st =
        cluster_figures_list_locks(call->ctx, scope, session_figures(session), &locks, &out->count);

    if (st != OK)
        return st;
    uint32_t shown = 0;
    for (uint32_t i = 0; i < out->count; i++) {
        if (tenancy_shows_backend(session, locks[i].pid))
            locks[shown++] = locks[i];
    }
    out->count = shown;
    out->values = scope_new_array(scope, Datum, (size_t)out->count * 2 * COLUMNS_COUNT + 1);
    for (uint32_t i = 0; i < out->count; i++) {
        const LockRow *lock = &locks[i];
        Datum *row = out->values + (size_t)i * COLUMNS_COUNT;
        for (uint32_t k = 0; k < COLUMNS_COUNT; k++)
            row[k].is_null = true;
        put_what(session, &lock->tag, row);
        row[COLUMN_VIRTUAL_TRANSACTION] =
            text_datum(scope_printf(scope, "%d/%llu", lock->pid, (unsigned long long)lock->owner));
        row[COLUMN_PID] = (Datum){.is_null = lock->pid == 0, .int32 = lock->pid};
        row[COLUMN_MODE] = text_datum(lock_mode_name(lock->tag.kind, lock->mode));
        row[COLUMN_GRANTED] = (Datum){.boolean = lock->granted};
        row[COLUMN_FAST] = (Datum){.boolean = false};
        if (!lock->granted)
            row[COLUMN_WAIT_START] = (Datum){.int64 = lock->wait_start_us - EPOCH_2000_US};
    }
    add_transaction_rows(scope, locks, out);
    return OK;
}

/* --- pg_prepared_xacts ----------------------------------------------------------------------- */

Status session_prepared_rows(Session *session, FuncCall *call, const Datum *arg UNUSED,
                             FuncRows *out)
{
    Scope *scope = call->state_scope;
    PreparedInfo *all;

    txn_list_prepared(atomic_load(&session->node->txns), scope, &all, &out->count);
    uint32_t shown = 0;
    for (uint32_t i = 0; i < out->count; i++) {
        if (catalog_shows_database(session->catalog, all[i].database))
            all[shown++] = all[i];
    }
    out->count = shown;
    out->values = scope_new_array(scope, Datum, (size_t)out->count * 5 + 1);
    for (uint32_t i = 0; i < out->count; i++) {
        Datum *row = out->values + (size_t)i * 5;
        row[0] = (Datum){.int64 = (uint32_t)all[i].transaction}; /* xid has 32 bits */
        row[1] = (Datum){.string = strview_make(all[i].name.ptr, all[i].name.len)};
        row[2] = (Datum){.int64 = all[i].prepared_us - EPOCH_2000_US};
        row[3] = (Datum){.int64 = all[i].owner};
        row[4] = (Datum){.int64 = all[i].database};
    }
    return OK;
}
