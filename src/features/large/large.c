// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's large object functions. Each call is a nested statement, so it sees the calls before
// it and waits for locks in place. Descriptors end with their transaction. See large.h.
#include "features/large/large.h"
#include "catalog/acl.h"
#include "catalog/large/large_object.h"
#include "func/datum_kernel.h"
#include "session/security/tenancy.h"
#include "txn/meaning_lock.h"

#include <stdio.h>

#define INV_WRITE       0x20000
#define INV_READ        0x40000
#define DESCRIPTORS_MAX (1 << 20)

/* The variants of large.def. Those up to LARGE_TRUNCATE write. */
enum {
    LARGE_CREATE,
    LARGE_UNLINK,
    LARGE_PUT,
    LARGE_WRITE,
    LARGE_TRUNCATE,
    LARGE_GET,
    LARGE_OPEN,
    LARGE_CLOSE,
    LARGE_READ,
    LARGE_SEEK,
    LARGE_FILE
};

typedef struct Descriptor {
    Oid oid; /* 0: closed */
    bool writable;
    int64_t position;
    uint64_t writer; /* LargeObject.writer when it was opened */
} Descriptor;

typedef struct LargeDescriptors {
    uint64_t txn;
    uint32_t first_free; /* all before it are open */
    ARRAY(Descriptor) all;
} LargeDescriptors;

typedef struct Call {
    LargeStore store;
    Session *session;
    const FuncInfo *func;
    const Datum *arg;
    Datum *out;
} Call;

static LargeDescriptors *descriptors(Session *session)
{
    LargeDescriptors *open = session_feature(session, &large_feature);

    if (open->txn != txn_id(session_txn(session)))
        open->all.count = open->first_free = 0;
    open->txn = txn_id(session_txn(session));
    return open;
}

static int64_t number(const Call *c, uint32_t at)
{
    return c->func->args[at] == OID_INT4 ? c->arg[at].int32 : c->arg[at].int64;
}

static Status check_offset(const Call *c, int128_t offset)
{
    if (offset >= 0 && offset <= LARGE_OBJECT_BYTES_MAX)
        return OK;
    return error_raise(c->store.ctx, E_INVALID_PARAMETER_VALUE,
                       "invalid large object seek target: %lld", (long long)offset);
}

// --- by oid -------------------------------------------------------------------------------------

/* Present privileges govern the past. What is gone now is left to its owner. */
static Status find_present(const Call *c, const Object **object)
{
    Snapshot past;
    LargeStore store = c->store;
    LargeObject *present;

    store.snapshot = txn_consequence_begin(store.txn, true, &past);
    Status st = large_find(&store, (*object)->oid, &present);
    txn_consequence_end(store.txn, &past);
    if (st == OK)
        *object = &present->head.object;
    if (st != E_UNDEFINED_OBJECT ||
        !acl_has_role(session_catalog(c->session), session_role(c->session), (*object)->owner))
        return st;
    error_clear(store.ctx);
    return OK;
}

static bool checks_privileges(const Call *c)
{
    return !settings_bool(session_settings(c->session), SETTING_LO_COMPAT_PRIVILEGES);
}

static Status find(const Call *c, uint32_t privileges, LargeObject **out)
{
    Status st = OK;

    TRY(large_find(&c->store, (Oid)number(c, 0), out));
    const Object *object = &(*out)->head.object;
    if (txn_past(c->store.txn))
        TRY(find_present(c, &object));
    if (checks_privileges(c) && (privileges & ~acl_privileges(session_catalog(c->session),
                                                              session_role(c->session), object)))
        FAIL(c->store.ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for large object %u",
             object->oid);
done:
    return st;
}

/* DROP ROLE cannot see an open transaction's large objects, so it has to wait for that. */
static Status hold_owner(const Call *c)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(c->session);
    Oid oid = session_role(c->session);
    const Object *owner = catalog_by_oid(catalog, oid);

    if (oid < OID_USER_MIN || (owner && owner->version == UINT64_MAX))
        return OK;
    TRY(txn_lock_meaning(c->store.ctx, c->store.txn, oid, false));
    Scope *scope = scope_open(c->store.scope, "newest catalog");
    bool exists =
        catalog_by_oid(catalog_open(catalog_manager(catalog), scope, 0, NULL), oid) != NULL;
    scope_close(scope);
    if (!exists)
        FAIL(c->store.ctx, E_UNDEFINED_OBJECT, "role %u was concurrently dropped", oid);
done:
    return st;
}

static Status create(const Call *c)
{
    Status st = OK;
    Oid wanted = c->func->args[0] == OID_OID ? (Oid)number(c, 0) : 0, oid = 0;
    LargeObject *object;
    bool exists = true;

    TRY(hold_owner(c));
    while (exists) {
        TRY(ctx_check_cancel(c->store.ctx));
        oid = wanted ? wanted : catalog_new_oid(session_catalog(c->session));
        TRY(large_create(&c->store, oid, session_role(c->session), &exists));
        if (exists && wanted)
            FAIL(c->store.ctx, E_UNIQUE_VIOLATION, "large object %u already exists", oid);
    }
    c->out->int64 = oid;
    if (c->func->args_count == 1)
        return OK;
    Snapshot outer;
    LargeStore store = c->store;
    store.snapshot = txn_consequence_begin(store.txn, false, &outer);
    st = large_find(&store, oid, &object);
    if (st == OK)
        st = large_write(&store, object, 0, strview_str(&c->arg[1].string));
    txn_consequence_end(store.txn, &outer);
done:
    return st;
}

static Status unlink_object(const Call *c)
{
    Status st = OK;
    LargeDescriptors *open = descriptors(c->session);
    LargeObject *object;

    TRY(find(c, 0, &object));
    Oid oid = object->head.object.oid;
    if (checks_privileges(c) && !acl_has_role(session_catalog(c->session), session_role(c->session),
                                              object->head.object.owner))
        FAIL(c->store.ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of large object %u", oid);
    TRY(large_remove(&c->store, object));
    for (uint32_t i = 0; i < open->all.count; i++) {
        if (open->all.data[i].oid == oid)
            open->all.data[i].oid = open->first_free = 0;
    }
    c->out->int32 = 1;
done:
    return st;
}

static Status get_or_put(const Call *c, bool put)
{
    Status st = OK;
    bool whole = c->func->args_count == 1;
    int64_t offset = whole ? 0 : number(c, 1);
    LargeObject *object;
    Str data;

    TRY(find(c, put ? ACL_SELECT | ACL_UPDATE : ACL_SELECT, &object));
    TRY(check_offset(c, offset));
    if (put)
        return large_write(&c->store, object, offset, strview_str(&c->arg[2].string));
    if (!whole && number(c, 2) < 0)
        FAIL(c->store.ctx, E_INVALID_PARAMETER_VALUE, "requested length cannot be negative");
    TRY(large_read(&c->store, object, offset, whole ? object->size : number(c, 2), &data));
    c->out->string = kernel_string(data);
done:
    return st;
}

// --- by descriptor ------------------------------------------------------------------------------

static Status open_object(const Call *c)
{
    Status st = OK;
    LargeDescriptors *open = descriptors(c->session);
    int32_t mode = c->arg[1].int32;
    LargeObject *object;

    if (!(mode & (INV_READ | INV_WRITE)))
        FAIL(c->store.ctx, E_INVALID_PARAMETER_VALUE,
             "invalid flags for opening a large object: %d", mode);
    TRY(find(c, mode & INV_WRITE ? ACL_SELECT | ACL_UPDATE : ACL_SELECT, &object));
    while (open->first_free < open->all.count && open->all.data[open->first_free].oid)
        open->first_free++;
    if (open->first_free == DESCRIPTORS_MAX)
        FAIL(c->store.ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many open large objects");
    if (open->first_free == open->all.count)
        array_push(session_scope(c->session), &open->all, (Descriptor){0});
    open->all.data[open->first_free] = (Descriptor){
        .oid = object->head.object.oid, .writable = mode & INV_WRITE, .writer = object->writer};
    c->out->int32 = (int32_t)open->first_free;
done:
    return st;
}

/* lo_tell is a seek by nothing. */
static Status seek(const Call *c, Descriptor *descriptor, const LargeObject *object)
{
    Status st = OK;
    bool moves = c->func->args_count > 1;
    int32_t whence = moves ? c->arg[2].int32 : SEEK_CUR;
    int128_t to = moves ? number(c, 1) : 0;

    if (whence < SEEK_SET || whence > SEEK_END)
        FAIL(c->store.ctx, E_INVALID_PARAMETER_VALUE, "invalid whence setting: %d", whence);
    if (whence != SEEK_SET)
        to += whence == SEEK_CUR ? descriptor->position : object->size;
    TRY(check_offset(c, to));
    descriptor->position = (int64_t)to;
    if (c->out->type.oid == OID_INT8)
        c->out->int64 = (int64_t)to;
    else if (to <= INT32_MAX)
        c->out->int32 = (int32_t)to;
    else
        FAIL(c->store.ctx, E_NUMERIC_OUT_OF_RANGE,
             "%s result out of range for large-object descriptor %d", c->func->name,
             c->arg[0].int32);
done:
    return st;
}

static Status use_descriptor(const Call *c)
{
    Status st = OK;
    LargeDescriptors *open = descriptors(c->session);
    int32_t fd = c->arg[0].int32, variant = c->func->variant;
    LargeObject *object;
    Str data;

    if ((uint32_t)fd >= open->all.count || open->all.data[fd].oid == 0)
        FAIL(c->store.ctx, E_UNDEFINED_OBJECT, "invalid large-object descriptor: %d", fd);
    Descriptor *descriptor = &open->all.data[fd];
    if (variant == LARGE_CLOSE) {
        descriptor->oid = 0;
        open->first_free = MIN(open->first_free, (uint32_t)fd);
        return OK;
    }
    if (variant <= LARGE_TRUNCATE && !descriptor->writable)
        FAIL(c->store.ctx, E_NOT_IN_PREREQUISITE_STATE,
             "large object descriptor %d was not opened for writing", fd);
    TRY(large_find(&c->store, descriptor->oid, &object));
    /* A reader must not get parts of two versions. */
    if (!descriptor->writable && object->writer != descriptor->writer &&
        object->writer != open->txn)
        FAIL(c->store.ctx, E_SERIALIZATION_FAILURE,
             "large object %u was changed after it was opened", descriptor->oid);
    switch (variant) {
    case LARGE_SEEK: return seek(c, descriptor, object);
    case LARGE_TRUNCATE: return large_truncate(&c->store, object, number(c, 1));
    case LARGE_WRITE:
        data = strview_str(&c->arg[1].string);
        TRY(large_write(&c->store, object, descriptor->position, data));
        c->out->int32 = (int32_t)data.len;
        break;
    default:
        TRY(large_read(&c->store, object, descriptor->position, number(c, 1), &data));
        c->out->string = kernel_string(data);
        break;
    }
    descriptor->position += (int64_t)data.len;
done:
    return st;
}

// --- calls --------------------------------------------------------------------------------------

static Status attempt(Call *c)
{
    Status st = OK;

    TRY(txn_statement_begin(c->store.ctx, c->store.txn, false, &c->store.snapshot));
    switch (c->func->variant) {
    case LARGE_CREATE: st = create(c); break;
    case LARGE_UNLINK: st = unlink_object(c); break;
    case LARGE_GET: st = get_or_put(c, false); break;
    case LARGE_PUT: st = get_or_put(c, true); break;
    case LARGE_OPEN: st = open_object(c); break;
    default: st = use_descriptor(c); break;
    }
    (st == OK ? txn_statement_end : txn_statement_abort)(c->store.txn);
done:
    return st;
}

static Status large_call(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    NestedFrame frame = {0};
    Status st = nested_enter(session, &frame);

    if (st != OK)
        return session_pass_error(session, call, st);
    Call c = {{call->ctx, call->scope, session_txn(session), NULL,
               catalog_database_oid(session_catalog(session))},
              session,
              call->func,
              arg,
              out};
    if (call->func->variant == LARGE_FILE)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "server-side %s is not supported; use the client's", call->func->name);
    if (call->func->variant <= LARGE_TRUNCATE && txn_read_only(session_txn(session)))
        FAIL(call->ctx, E_READ_ONLY_TRANSACTION, "cannot execute %s() in a read-only transaction",
             call->func->name);
    if (call->func->variant <= LARGE_TRUNCATE && call->func->variant != LARGE_UNLINK)
        TRY(tenancy_check_large_objects(call->ctx, session));
    while ((st = attempt(&c)) == STATUS_RETRY || st == STATUS_LOCK_WAIT)
        TRY(st == STATUS_RETRY ? ctx_check_cancel(call->ctx)
                               : nested_wait_for_lock(session, call->ctx));
done:
    nested_leave(session);
    return st;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/large/large.def"
#include "catalog/declare/rows.def"
};

Feature large_feature = {.declarations = declarations, .session_bytes = sizeof(LargeDescriptors)};
