// SPDX-License-Identifier: Apache-2.0
//
// A session's state as bytes, for its twin on the leader or for its successor on a reopened node.
// It crosses the network with every relayed request, so settings are sent as differences from the
// session's initial ones, and prepared statements only when they change. See route.h.
#include "base/bytes.h"
#include "base/settings_delta.h"
#include "exec/referential/referential.h"
#include "os/clock.h"
#include "session/audit/audit.h"
#include "session/nested/literals.h"
#include "session/route/cursors.h"
#include "session/route/delegation.h"
#include "session/session_int.h"
#include "session/session_replay.h"
#include "sql/plan/literal_context.h"
#include "sql/plan/result_columns.h"
#include "storage/format.h"
#include "txn/drawn.h"
#include "txn/read_only.h"
#include "txn/writer_id.h"

#define STATE_FORMAT 6u

enum { TXN_IS_DISTRIBUTED = 1, TXN_HAS_CHECKS = 2, TXN_HAS_TRIGGERS = 4 };
enum {
    STATE_MOVES = 1,
    STATE_HAS_START = 2,
    STATE_HAS_CURSOR_NUMBER = 4,
    STATE_HAS_IDENTITY = 8,
    STATE_HAS_LITERALS = 16
};
enum { SAVEPOINT_FOLLOWS = 1, SAVEPOINT_HAS_LOCKS = 2 };
enum { STATEMENT_IS_FROM_SQL = 1, STATEMENT_HAS_CONTEXT = 2 };

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed session state");
}

// --- settings and roles -------------------------------------------------------------------------

Str session_login_name(const Session *session)
{
    const Object *role = catalog_by_oid(session->catalog, session->login_role);

    return role ? role->name : session_user(session);
}

/* The defaults of the client's node hold wherever the session runs, so all of them are sent. */
static void put_login(StrBuf *out, const Session *session)
{
    bytes_put_u32(out, session->login_role);
    bytes_put_u32(out, session->database);
    bytes_put_u8(out, session->takes_commands);
    settings_put_delta(out, session_initial_settings(session), NULL);
}

/* They replace the defaults that a twin has got from its role and database, which lack the client's
   startup parameters and may be newer than its login. */
static Status take_initial_settings(Ctx *ctx, ByteReader *reader, Session *session)
{
    bool exists = bytes_take_u8(reader);
    Str bytes = bytes_take_str(reader);
    StrBuf present = {0};

    if (session->settings_initial)
        settings_encode(&present, session->settings_initial, NULL);
    bool is_same = str_equal(strbuf_str(&present), bytes);
    strbuf_free(&present);
    if (!exists || is_same)
        return exists ? OK : malformed(ctx);
    settings_free(session->settings_initial);
    mutex_lock(&session->node->settings_mutex);
    session->settings_initial = settings_copy(session->node->settings);
    mutex_unlock(&session->node->settings_mutex);
    return settings_decode(ctx, session->settings_initial, bytes);
}

static Status take_login(Ctx *ctx, ByteReader *reader, Session *session)
{
    Oid role = bytes_take_u32(reader);
    Oid database = bytes_take_u32(reader);

    session->takes_commands = bytes_take_u8(reader);
    if (role != session->login_role || database != session->database)
        return error_raise(ctx, E_ADMIN_SHUTDOWN,
                           "terminating connection because its role or database was dropped");
    return take_initial_settings(ctx, reader, session);
}

static void take_identity(ByteReader *reader, Session *session)
{
    Str identity = bytes_take_str(reader);

    if (!str_equal(identity, session->system_user))
        session->system_user = str_copy(session->scope, identity);
}

static void put_roles(StrBuf *out, const StrMap *names)
{
    uint32_t at = 0;
    void *role;
    Str name;

    bytes_put_u32(out, strmap_count(names));
    while (strmap_next(names, &at, &name, &role)) {
        bytes_put_str(out, name);
        bytes_put_u32(out, *(const Oid *)role);
    }
}

static void take_roles(ByteReader *reader, Session *session, StrMap *names, bool *changed)
{
    for (uint32_t count = bytes_take_count(reader, 8); count > 0; count--) {
        Str name = bytes_take_str(reader);
        Oid role = bytes_take_u32(reader);
        const Oid *known = strmap_get(names, name);

        *changed = *changed || !known || *known != role;
        session_pin_role(session, names, name, role);
    }
}

// --- prepared statements ------------------------------------------------------------------------

static bool is_shared(const Prepared *prepared, uint32_t twin)
{
    static_assert(ROUTE_TWINS_MAX <= 8 * sizeof prepared->twin.shared, "a bit each");
    return prepared->twin.shared & 1u << twin;
}

static void put_statement(StrBuf *out, Prepared *prepared, uint32_t twin, bool complete)
{
    bool is_new = complete || !is_shared(prepared, twin);

    bytes_put_str(out, prepared->name);
    bytes_put_u8(out, is_new);
    prepared->twin.shared |= 1u << twin;
    if (!is_new)
        return;
    bytes_put_str(out, prepared->text);
    bytes_put_u8(out, (prepared->from_sql ? STATEMENT_IS_FROM_SQL : 0) | STATEMENT_HAS_CONTEXT);
    literal_context_encode(out, &prepared->io);
    bytes_put_u32(out, prepared->twin.position);
    bytes_put_u64(out, (uint64_t)prepared->made_us);
    bytes_put_u64(out, prepared->plan.plan ? result_columns_hash(&prepared->plan)
                                           : prepared->twin.shape);
    bytes_put_u32(out, prepared->params_count);
    for (uint32_t i = 0; i < prepared->params_count; i++) {
        bytes_put_u32(out, prepared->params[i].oid);
        bytes_put_u32(out, (uint32_t)prepared->params[i].typmod);
    }
}

static void take_statement(ByteReader *reader, Session *session, uint32_t twin)
{
    Str name = bytes_take_str(reader);
    Prepared *prepared = strmap_get(session->prepared, name);

    if (bytes_take_u8(reader)) {
        session_close_statement(session, name);
        prepared = session_prepared_new(session, name, bytes_take_str(reader));
        uint8_t flags = bytes_take_u8(reader);
        prepared->from_sql = flags & STATEMENT_IS_FROM_SQL;
        if (flags & STATEMENT_HAS_CONTEXT)
            literal_context_decode(reader, &prepared->io);
        else /* release 0.2.0 sends none for a statement that is older than its protocol */
            prepared->io = session->io;
        prepared->twin.position = bytes_take_u32(reader);
        prepared->made_us = (int64_t)bytes_take_u64(reader);
        prepared->twin.shape = bytes_take_u64(reader);
        prepared->twin.is_dormant = true;
        prepared->params_count = bytes_take_count(reader, 8);
        prepared->params = scope_new_array(prepared->scope, SqlType, prepared->params_count + 1);
        for (uint32_t i = 0; i < prepared->params_count; i++) {
            prepared->params[i].oid = bytes_take_u32(reader);
            prepared->params[i].typmod = (int32_t)bytes_take_u32(reader);
        }
        strmap_put(session->prepared, prepared->name, prepared);
    }
    if (prepared)
        prepared->twin.shared |= 1u << twin;
}

static uint32_t count_named(const Session *session)
{
    return strmap_count(session->prepared) - (strmap_get(session->prepared, STR("")) != NULL);
}

/* The unnamed statement changes all the time, so it goes apart from the list of the others. */
static void put_statements(StrBuf *out, Session *session, uint32_t twin, bool complete)
{
    Prepared *unnamed = strmap_get(session->prepared, STR(""));
    bool changed = complete || !(session->routing.twins_in_step & 1u << twin);
    void *prepared;
    Str name;

    bytes_put_u8(out, unnamed != NULL);
    if (unnamed)
        put_statement(out, unnamed, twin, complete);
    bytes_put_u8(out, changed);
    if (!changed)
        return;
    session->routing.twins_in_step |= 1u << twin;
    bytes_put_u32(out, count_named(session));
    for (uint32_t at = 0; strmap_next(session->prepared, &at, &name, &prepared);) {
        if (name.len)
            put_statement(out, prepared, twin, complete);
    }
}

static void take_statements(ByteReader *reader, Session *session, uint32_t twin)
{
    void *prepared;
    Str name;

    if (bytes_take_u8(reader))
        take_statement(reader, session, twin);
    else
        session_close_statement(session, STR(""));
    if (!bytes_take_u8(reader))
        return;
    for (uint32_t at = 0; strmap_next(session->prepared, &at, &name, &prepared);)
        ((Prepared *)prepared)->twin.shared &= name.len ? ~(1u << twin) : UINT32_MAX;
    for (uint32_t count = bytes_take_count(reader, 5); count > 0; count--)
        take_statement(reader, session, twin);
    for (uint32_t at = 0; strmap_next(session->prepared, &at, &name, &prepared);) {
        if (!is_shared(prepared, twin))
            session_close_statement(session, name);
    }
    session->routing.twins_in_step |= 1u << twin;
}

// --- currval and lastval ------------------------------------------------------------------------

static void put_sequences(StrBuf *out, const Session *session)
{
    uint64_t oid;
    void *value;

    bytes_put_u32(out, session->last_sequence);
    bytes_put_u32(out, u64map_count(session->sequence_values));
    for (uint32_t at = 0; u64map_next(session->sequence_values, &at, &oid, &value);) {
        bytes_put_u32(out, (Oid)oid);
        bytes_put_u8(out, ((const Datum *)value)->is_null);
        bytes_put_u64(out, (uint64_t)((const Datum *)value)->int64);
    }
}

static void take_sequences(ByteReader *reader, Session *session)
{
    session->last_sequence = bytes_take_u32(reader);
    for (uint32_t count = bytes_take_count(reader, 13); count > 0; count--) {
        Oid oid = bytes_take_u32(reader);
        Datum *value = u64map_get(session->sequence_values, oid);
        value = value ? value : scope_new(session->scope, Datum);
        value->is_null = bytes_take_u8(reader);
        value->int64 = (int64_t)bytes_take_u64(reader);
        u64map_put(session->sequence_values, oid, value);
    }
}

// --- savepoints ---------------------------------------------------------------------------------

/* The innermost comes first. Release 0.2.0 knows no counts of locks, which then all stay. */
static void put_savepoints(StrBuf *out, const Session *session)
{
    const Settings *initial = session_initial_settings(session);
    bool has_locks = storage_has_current_format(session->node->storage);

    for (const Savepoint *at = session->savepoints; at; at = at->outer) {
        bytes_put_u8(out, SAVEPOINT_FOLLOWS | (has_locks ? SAVEPOINT_HAS_LOCKS : 0));
        if (has_locks)
            bytes_put_u32(out, (uint32_t)at->mark.locks);
        bytes_put_str(out, at->name);
        bytes_put_u64(out, at->mark.writes);
        bytes_put_u8(out, at->read_only);
        settings_put_delta(out, at->settings, initial);
        settings_put_delta(out, at->settings_after, initial);
    }
    bytes_put_u8(out, false);
}

static Status take_savepoints(Ctx *ctx, ByteReader *reader, Session *session)
{
    Status st = OK;
    const Settings *initial = session_initial_settings(session);
    uint32_t depth = 0;
    uint8_t flags;
    bool changed;

    for (Savepoint **end = &session->savepoints; (flags = bytes_take_u8(reader)) != 0;
         end = &(*end)->outer) {
        Savepoint *savepoint = *end = scope_new(session->txn_scope, Savepoint);

        savepoint->mark.locks = flags & SAVEPOINT_HAS_LOCKS ? bytes_take_u32(reader) : UINT32_MAX;
        savepoint->name = str_copy(session->txn_scope, bytes_take_str(reader));
        savepoint->mark.writes = bytes_take_u64(reader);
        savepoint->read_only = bytes_take_u8(reader);
        TRY(settings_take_delta(ctx, reader, initial, &savepoint->settings, &changed));
        TRY(settings_take_delta(ctx, reader, initial, &savepoint->settings_after, &changed));
        depth++;
    }
    for (Savepoint *at = session->savepoints; at; at = at->outer)
        at->depth = depth--;
    session_set_savepoints(session, session->savepoints);
done:
    return st;
}

/* READ ONLY that was set after a savepoint ends with it. */
static bool began_read_only(const Session *session)
{
    bool read_only = session->read_only;

    for (const Savepoint *at = session->savepoints; at; at = at->outer)
        read_only = at->read_only;
    return read_only;
}

// --- the whole state ----------------------------------------------------------------------------

static RemoteTxn *put_transaction(StrBuf *out, Session *session)
{
    int64_t deadline_ns = session_transaction_deadline_ns(session);

    bytes_put_u64(out, deadline_ns == INT64_MAX ? 0 : MAX(deadline_ns - clock_mono_ns(), 1));
    put_savepoints(out, session);
    cursors_export(session, out);
    txn_export_drawn(session->txn, out);
    bytes_put_u64(out, txn_export_writer_id(session->txn));
    bool is_distributed = session_is_distributed(session);
    bool has_checks = is_distributed && deferred_keys_pending(session->deferred);
    bool has_triggers = deferred_keys_has_modes(session->deferred) ||
                        deferred_keys_triggers(session->deferred)->first;
    bytes_put_u8(out, (is_distributed ? TXN_IS_DISTRIBUTED : 0) |
                          (has_checks ? TXN_HAS_CHECKS : 0) |
                          (has_triggers ? TXN_HAS_TRIGGERS : 0));
    if (has_checks)
        deferred_keys_export(session->deferred, out);
    if (has_triggers)
        deferred_keys_export_triggers(session->deferred, out);
    return is_distributed ? txn_depart(session->txn, out) : NULL;
}

void session_export(Session *session, uint32_t twin, bool complete, bool moves, StrBuf *out)
{
    const Settings *initial = session_initial_settings(session);
    Routing *routing = &session->routing;

    ASSERT(!moves || session_can_move(session));
    bytes_put_u8(out, STATE_FORMAT);
    bytes_put_u8(out, complete);
    if (complete)
        put_login(out, session);
    put_roles(out, session->role_state.roles);
    put_roles(out, session->role_state.session_roles);
    settings_put_delta(out, session->settings_before ? session->settings_before : session->settings,
                       initial);
    put_statements(out, session, twin, complete);
    bytes_put_str(out, strbuf_str(&session->reports.sent));
    bytes_put_u64(out, MAX(routing->seen_ts, storage_durable_ts(session->node->storage)));
    bytes_put_u64(out, routing->shard_ts);
    bytes_put_u64(out, txn_manager_newest_ts(session->node->txns));
    put_sequences(out, session);
    bytes_put_u64(out, atomic_load(&session->random_state));
    bytes_put_u32(out, routing->resume_at);
    bytes_put_u8(out, moves ? session->block : BLOCK_NONE);
    bool has_start = moves && session->has_start;
    bool has_number = session->nested.cursors_named != 0;
    bool has_identity = session->system_user.len > 0;
    bool has_literals =
        literals_are_remembered(session) && storage_has_current_format(session->node->storage);
    bytes_put_u8(out, (has_literals ? STATE_HAS_LITERALS : 0) | (moves ? STATE_MOVES : 0) |
                          (has_start ? STATE_HAS_START : 0) |
                          (has_number ? STATE_HAS_CURSOR_NUMBER : 0) |
                          (has_identity ? STATE_HAS_IDENTITY : 0));
    if (has_start)
        bytes_put_u64(out, (uint64_t)session->io.now_us);
    if (has_number)
        bytes_put_u32(out, session->nested.cursors_named);
    if (has_identity)
        bytes_put_str(out, session->system_user);
    if (has_literals)
        literals_export(session, out);
    if (!moves)
        return;
    settings_put_delta(out, session->settings_before ? session->settings : NULL, initial);
    settings_put_delta(out, session->settings_after, initial);
    bytes_put_u8(out, session->isolation);
    bytes_put_u8(out, began_read_only(session));
    bytes_put_u8(out, session->read_only);
    bytes_put_u8(out, session->deferrable);
    bytes_put_u64(out, session->txn ? (uint64_t)session->info.transaction_start_us : 0);
    RemoteTxn *departed = session->txn ? put_transaction(out, session) : NULL;
    session_audit_export(session, out);
    routing->resume_at = 0;
    session_txn_abort(session);
    session_rest(session);
    routing->departed = departed;
}

static void hook_deferred(Session *session)
{
    ARRAY(Savepoint *) all = {0};

    for (Savepoint *at = session->savepoints; at; at = at->outer)
        array_push(session->txn_scope, &all, at);
    while (all.count > 0) {
        Savepoint *outermost = all.data[--all.count];

        deferred_keys_hook(session->deferred, session->txn, outermost->mark.writes);
        outermost->mark.hooks = txn_savepoint(session->txn).hooks;
    }
    deferred_keys_hook(session->deferred, session->txn, UINT64_MAX);
}

static Status take_transaction(Ctx *ctx, ByteReader *reader, Session *session, int64_t start_us)
{
    int64_t left_ns = (int64_t)bytes_take_u64(reader); /* of transaction_timeout; 0: no limit */
    Status st = session_txn_ensure(session);

    if (st != OK && session->txn) { /* it lacks its past here, which each statement will report */
        error_clear(&session->ctx);
        st = OK;
    }
    error_adopt(ctx, &session->ctx);
    TRY(st);
    TRY(take_savepoints(ctx, reader, session));
    cursors_import(session, reader);
    txn_import_drawn(session->txn, reader);
    txn_import_writer_id(session->txn, bytes_take_u64(reader));
    uint8_t flags = bytes_take_u8(reader);
    if (flags & TXN_HAS_CHECKS)
        TRY(deferred_keys_import(ctx, session->deferred, reader));
    if (flags & TXN_HAS_TRIGGERS)
        TRY(deferred_keys_import_triggers(ctx, session->deferred, reader));
    hook_deferred(session);
    session->routing.has_arrived = flags & TXN_IS_DISTRIBUTED;
    for (Savepoint *at = session->savepoints; at && !session->routing.has_arrived; at = at->outer)
        at->mark.locks = 0;
    if (session->routing.has_arrived) {
        session->routing.has_led = true;
        replay_forbid(session); /* its earlier statements have stayed behind */
        txn_arrive(session->txn, reader);
    }
    session->info.transaction_start_us = session->io.now_us = start_us;
    session_set_deadline(&session->transaction_deadline_ns,
                         left_ns ? clock_mono_ns() + left_ns
                                 : session_deadline_of(session, SETTING_TRANSACTION_TIMEOUT));
done:
    return st;
}

static Status take_block(Ctx *ctx, ByteReader *reader, Session *session)
{
    Status st = OK;
    const Settings *initial = session_initial_settings(session);
    Settings *inner = NULL;
    bool changed = false;

    st = settings_take_delta(ctx, reader, initial, &inner, &changed);
    if (inner) {
        session->settings_before = session->settings;
        session->settings = inner;
        session_apply_settings(session);
    }
    TRY(st);
    TRY(settings_take_delta(ctx, reader, initial, &session->settings_after, &changed));
    session->isolation = (Isolation)bytes_take_u8(reader);
    session->read_only = bytes_take_u8(reader);
    bool read_only = bytes_take_u8(reader);
    session->deferrable = bytes_take_u8(reader);
    int64_t start_us = (int64_t)bytes_take_u64(reader);
    if (session->isolation > ISOLATION_SERIALIZABLE || session->block > BLOCK_EXPLICIT)
        return malformed(ctx);
    if (start_us)
        TRY(take_transaction(ctx, reader, session, start_us));
    if (session->txn && read_only != session->read_only)
        txn_suspend_writes(session->txn, read_only);
    session->read_only = read_only;
done:
    return st;
}

Status session_import(Ctx *ctx, Session *session, uint32_t twin, Str state)
{
    Status st = OK;
    ByteReader reader = {.rest = state};
    bool changed = false;

    session_release_departed(session);
    if (bytes_take_u8(&reader) != STATE_FORMAT || session->txn || session->settings_before)
        return malformed(ctx);
    if (bytes_take_u8(&reader))
        TRY(take_login(ctx, &reader, session));
    take_roles(&reader, session, session->role_state.roles, &changed);
    take_roles(&reader, session, session->role_state.session_roles, &changed);
    TRY(settings_take_delta(ctx, &reader, session_initial_settings(session), &session->settings,
                            &changed));
    if (changed) {
        session_apply_settings(session);
        session_txn_abort(session); /* to the new defaults */
    }
    take_statements(&reader, session, twin);
    strbuf_clear(&session->reports.sent);
    strbuf_append_str(&session->reports.sent, bytes_take_str(&reader));
    session->routing.seen_ts = bytes_take_u64(&reader);
    session->routing.shard_ts = bytes_take_u64(&reader);
    Timestamp newest_ts = bytes_take_u64(&reader);
    txn_manager_observe(session->node->txns, MAX(newest_ts, session->routing.seen_ts));
    take_sequences(&reader, session);
    session->random_settled = bytes_take_u64(&reader);
    atomic_store(&session->random_state, session->random_settled);
    session->routing.resume_at = bytes_take_u32(&reader);
    session->block = (Block)bytes_take_u8(&reader);
    uint8_t flags = bytes_take_u8(&reader);
    session->has_start = flags & STATE_HAS_START;
    if (session->has_start)
        session->io.now_us = (int64_t)bytes_take_u64(&reader);
    if (flags & STATE_HAS_CURSOR_NUMBER)
        session->nested.cursors_named = session->nested.cursors_settled = bytes_take_u32(&reader);
    if (flags & STATE_HAS_IDENTITY)
        take_identity(&reader, session);
    if (flags & STATE_HAS_LITERALS)
        literals_import(session, &reader);
    if (flags & STATE_MOVES) {
        TRY(take_block(ctx, &reader, session));
        session_audit_import(session, &reader);
    }
    if (reader.bad)
        TRY(malformed(ctx));
done:
    return st;
}
