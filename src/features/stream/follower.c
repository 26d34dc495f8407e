// SPDX-License-Identifier: Apache-2.0
//
// The publisher's transactions are applied in groups, each with its position in the same commit
// (STREAM-3). The slot is only ever told a committed position. See follower.h.
#include "features/stream/follower.h"

#include "base/network_bytes.h"
#include "features/stream/stream_int.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "session/nested/nested.h"
#include "txn/lock.h"
#include "types/scalar/lsn.h"

#define MS_NS     INT64_C(1000000)
#define GROUP_NS  (20 * MS_NS)
#define STATUS_NS (500 * MS_NS)

typedef struct Following {
    Follower *follower;
    Connection *publisher;
    Applier *applier;
    uint64_t final_lsn; /* of the publisher's open transaction; 0: none */
    uint64_t done_lsn;  /* applied, but perhaps not committed */
    uint64_t lone_lsn;  /* the final position of the group's only transaction; 0: it has several */
    int64_t group_ns;   /* when the local transaction began; 0: there is none */
    int64_t status_ns, heard_ns;
    bool owes_reply;
} Following;

Status follower_adopt(Ctx *ctx, Follower *self, Status st)
{
    self->has_failed_here |= st != OK;
    if (st != OK)
        error_adopt(ctx, session_ctx(self->own.session));
    return st;
}

bool follower_is_current(const Follower *self, Txn *txn, Catalog *catalog)
{
    const Object *known = &self->subscription->head.object;
    bool is_granted = false;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = txn_lock_here(&ctx, txn, &(LockTag){.kind = LOCK_TABLE, .object = known->oid}, 0, 0,
                              &is_granted);
    ctx_free(&ctx);
    catalog_refresh(catalog);
    const Subscription *now = (const Subscription *)catalog_by_oid(catalog, known->oid);
    return st == OK && is_granted && now && now->version == self->subscription->version &&
           now->head.object.owner == known->owner;
}

Status follower_commit(Ctx *ctx, Follower *self, Oid object, uint64_t lsn)
{
    Status st = OK;
    Session *session = self->own.session;

    TRY(follower_adopt(ctx, self, session_txn_ensure(session)));
    if (!follower_is_current(self, session_txn(session), session_catalog(session)))
        return STATUS_RETRY;
    TRY(progress_put(ctx, session_txn(session), object, lsn));
    TRY(follower_adopt(ctx, self, own_session_query(&self->own, "COMMIT")));
done:
    return st;
}

static Status begin_group(Ctx *ctx, Following *self)
{
    if (self->group_ns)
        return OK;
    self->group_ns = clock_mono_ns();
    return follower_adopt(ctx, self->follower, own_session_query(&self->follower->own, "BEGIN"));
}

static Status commit_group(Ctx *ctx, Following *self)
{
    Status st = OK;
    Follower *follower = self->follower;

    if (self->final_lsn || (!self->group_ns && self->done_lsn == follower->applied_lsn))
        return OK;
    TRY(begin_group(ctx, self));
    TRY(follower_commit(ctx, follower, follower->subscription->head.object.oid, self->done_lsn));
    follower->applied_lsn = self->done_lsn;
    self->group_ns = 0;
    self->lone_lsn = 0;
done:
    return st;
}

static Status send_status(Ctx *ctx, Following *self)
{
    Status st = OK;
    int64_t timeout_ns =
        settings_int(session_settings(self->follower->own.session), SETTING_WAL_RECEIVER_TIMEOUT) *
        MS_NS;
    int64_t silent_ns = timeout_ns ? clock_mono_ns() - self->heard_ns : 0;
    StrBuf message = {0};

    if (silent_ns > timeout_ns)
        FAIL(ctx, E_CONNECTION_FAILURE,
             "the publisher has not answered within wal_receiver_timeout");
    TRY(commit_group(ctx, self));
    strbuf_append_char(&message, 'r');
    for (int i = 0; i < 3; i++) /* written, flushed and applied */
        network_put_uint(&message, self->follower->applied_lsn, 8);
    network_put_uint(&message, (uint64_t)(clock_wall_us() - EPOCH_2000_US), 8);
    bytes_put_u8(&message, silent_ns > timeout_ns / 2);
    TRY(connection_send(ctx, self->publisher, strbuf_str(&message)));
    self->status_ns = clock_mono_ns() + STATUS_NS;
    self->owes_reply = false;
done:
    strbuf_free(&message);
    return st;
}

static Status take_change(Ctx *ctx, Following *self, ByteReader *message)
{
    Follower *follower = self->follower;
    Str whole = message->rest;
    char type = (char)bytes_take_u8(message);

    message->bad |= (type == 'B') != (self->final_lsn == 0);
    if (type == 'B') {
        self->final_lsn = network_take_uint(message, 8);
        self->lone_lsn = self->group_ns ? 0 : self->final_lsn;
        origins_receive(follower->origins, STR(""), self->final_lsn + 1);
        return begin_group(ctx, self);
    }
    if (type == 'C') {
        bytes_take(message, 1 + sizeof(uint64_t));
        self->done_lsn = network_take_uint(message, 8);
        /* Deferred triggers must see the rows as their own transaction left them. */
        bool ends_group = self->final_lsn <= follower->careful_lsn ||
                          nested_has_deferred_triggers(follower->own.session);
        self->final_lsn = 0;
        return !message->bad && (ends_group || clock_mono_ns() - self->group_ns > GROUP_NS)
                   ? commit_group(ctx, self)
                   : OK;
    }
    if (message->bad || (type != 'R' && self->final_lsn == follower->subscription->skip_lsn))
        return OK;
    return follower_adopt(ctx, follower, applier_apply(self->applier, whole, self->final_lsn));
}

static Status take_message(Ctx *ctx, Following *self, Str data)
{
    Status st = OK;
    ByteReader message = {.rest = data};
    char type = (char)bytes_take_u8(&message);
    uint64_t lsn = network_take_uint(&message, 8);

    bytes_take(&message, type == 'w' ? sizeof lsn : 0);
    int64_t sent_us = (int64_t)network_take_uint(&message, 8);
    if (type == 'w')
        TRY(take_change(ctx, self, &message));
    else
        self->owes_reply |= bytes_take_u8(&message);
    if (message.bad || (type != 'w' && type != 'k'))
        FAIL(ctx, E_PROTOCOL_VIOLATION, "the publisher sent a malformed message");
    self->heard_ns = clock_mono_ns();
    if (self->final_lsn)
        return OK;
    self->follower->received_lsn = self->done_lsn = MAX(self->done_lsn, lsn);
    self->follower->sent_us = sent_us;
    self->follower->received_us = clock_wall_us() - EPOCH_2000_US;
done:
    return st;
}

/* A slot is ahead after this database was restored, or if another consumer has read it. */
static Status check_slot(Ctx *ctx, Scope *scope, const Following *self)
{
    Status st = OK;
    const Subscription *subscription = self->follower->subscription;
    uint64_t lsn = 0;

    TRY(connection_execute(
        ctx, self->publisher,
        scope_printf(scope,
                     "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = '%s'",
                     str_to_c(scope, subscription->slot))));
    if (*connection_value(self->publisher, 0, 0))
        TRY(lsn_parse(ctx, scope, str_from(connection_value(self->publisher, 0, 0)), &lsn));
    if (self->done_lsn && lsn > self->done_lsn)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "changes are missing: the slot is at %s, but the subscription at %s",
             lsn_text(scope, lsn), lsn_text(scope, self->done_lsn));
done:
    return st;
}

static Status start(Ctx *ctx, Scope *scope, Following *self)
{
    Status st = OK;
    const Subscription *subscription = self->follower->subscription;
    StrBuf names = {0}, *command = scope_new(scope, StrBuf);

    TRY(progress_get(ctx, session_catalog(self->follower->own.session),
                     subscription->head.object.oid, &self->done_lsn));
    self->follower->applied_lsn = self->done_lsn;
    TRY(subscription_connect(ctx, scope, subscription, NULL,
                             session_settings(self->follower->own.session), &self->publisher));
    TRY(check_slot(ctx, scope, self));
    TRY(origins_meet_publisher(ctx, self->follower->origins, self->publisher));
    for (uint32_t i = 0; i < subscription->publications_count; i++)
        connection_append_quoted(&names, i ? "," : "", subscription->publications[i], '"');
    strbuf_init_in(command, scope);
    strbuf_printf(
        command,
        "START_REPLICATION SLOT \"%s\" LOGICAL %s (proto_version '1', %spublication_names '",
        str_to_c(scope, subscription->slot), lsn_text(scope, self->done_lsn),
        origins_stream_options(self->follower->origins));
    for (size_t i = 0; i < names.len; i++) /* its strings have no backslash escapes */
        strbuf_append(command, names.ptr[i] == '\'' ? "''" : &names.ptr[i],
                      1 + (names.ptr[i] == '\''));
    strbuf_append_c(command, "')");
    TRY(connection_execute(ctx, self->publisher, strbuf_c(command)));
    self->heard_ns = clock_mono_ns();
done:
    strbuf_free(&names);
    return st;
}

static Status configure(Ctx *ctx, Session *session)
{
    static const char *const settings[][2] = {
        {"session_replication_role", "replica"},
        {"search_path", ""},
        {"dbaspot.concurrency", "pessimistic"},
        {"default_transaction_isolation", "read committed"},
        {"default_transaction_read_only", "off"},
        {"synchronous_commit", "on"},
        {"statement_timeout", "0"},
        {"transaction_timeout", "0"},
        {"intervalstyle", "postgres"},
        {"extra_float_digits", "1"}, /* rows are also compared as text */
    };
    Status st = OK;

    for (size_t i = 0; st == OK && i < ARRAY_COUNT(settings); i++)
        st = session_parameter(ctx, session, str_from(settings[i][0]), str_from(settings[i][1]));
    return st;
}

Status follower_run(Ctx *ctx, Scope *scope, Follower *self)
{
    Status st = OK;
    Following stream = {.follower = self};
    Str data;

    self->has_failed_here = false;
    TRY(configure(ctx, self->own.session));
    TRY(origins_open(ctx, scope, self->own.session, self->subscription, &self->origins));
    stream.applier =
        applier_new(scope, &self->own, self->subscription->head.object.oid, self->origins);
    TRY(follower_copy_tables(ctx, scope, self));
    TRY(start(ctx, scope, &stream));
    for (;;) {
        bool can_commit = stream.group_ns && !stream.final_lsn;
        TRY(connection_receive(ctx, stream.publisher, can_commit ? 0 : stream.status_ns, &data));
        TRY(data.len ? take_message(ctx, &stream, data) : commit_group(ctx, &stream));
        if (stream.owes_reply || (data.len ? stream.heard_ns : clock_mono_ns()) >= stream.status_ns)
            TRY(send_status(ctx, &stream));
    }
done:
    if (self->has_failed_here && stream.group_ns)
        self->careful_lsn = MAX(stream.final_lsn, stream.done_lsn);
    self->failed_lsn = self->has_failed_here ? MAX(stream.final_lsn, stream.lone_lsn) : 0;
    if (st == STATUS_ENOUGH)
        return error_raise(ctx, E_CONNECTION_FAILURE, "the publisher has ended the stream");
    return st;
}
