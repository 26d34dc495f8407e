// SPDX-License-Identifier: Apache-2.0
//
// Keeps a change from coming back to a database that it has been in (STREAM-5). The subscriber
// decides, because only it knows its own history. See origins.h.
#include "features/stream/origins.h"

#include "features/stream/stream_int.h"
#include "storage/format.h"
#include "txn/journal/journal.h"

/* A database in memory has no timeline, so a random number stands for one. */
static Status read_history(Ctx *ctx, Scope *scope, Node *node, TimelineHistory *out)
{
    if (node->dir)
        return timeline_read(ctx, scope, node->storage, out);
    *out = (TimelineHistory){scope_new(scope, Timeline), 1};
    out->timelines->id = stream_node(node)->memory_timeline;
    return OK;
}

Status stream_origin_name(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Status st = OK;
    TimelineHistory history;

    TRY(read_history(call->ctx, call->scope, session_node(session), &history));
    *out = datum_string(OID_TEXT, str_from(origin_database_name(call->scope, &history,
                                                                session_database_oid(session))));
done:
    return st;
}

Status origins_open(Ctx *ctx, Scope *scope, Session *session, const Subscription *subscription,
                    Origins **out)
{
    Origins *self = *out = scope_new(scope, Origins);

    *self = (Origins){.scope = scope, .session = session, .choice = origin_choice(subscription)};
    strbuf_init_in(&self->received, scope);
    strbuf_init_in(&self->applied, scope);
    strbuf_init_in(&self->marked, scope);
    return read_history(ctx, scope, session_node(session), &self->history);
}

Status origins_meet_publisher(Ctx *ctx, Origins *self, Connection *publisher)
{
    Status st = OK;

    self->publisher = NULL;
    TRY(connection_execute(ctx, publisher,
                           "SELECT to_regproc('pg_catalog.dbaspot_replication_origin')"));
    if (*connection_value(publisher, 0, 0) == '\0')
        return OK;
    TRY(connection_execute(ctx, publisher, "SELECT pg_catalog.dbaspot_replication_origin()"));
    self->publisher = scope_strdup(self->scope, connection_value(publisher, 0, 0));
done:
    return st;
}

const char *origins_stream_options(const Origins *self)
{
    if (!self->publisher)
        return "";
    return self->choice == ORIGIN_NONE ? "origin 'none', " : "dbaspot_origins 'on', ";
}

void origins_receive(Origins *self, Str origin, Timestamp ts)
{
    strbuf_clear(&self->received);
    /* PostgreSQL's names of origins mean nothing here. */
    strbuf_append_str(&self->received,
                      origin.len && !self->publisher ? STR(ORIGIN_UNNAMED) : origin);
    strbuf_clear(&self->applied);
    strbuf_append_str(&self->applied, strbuf_str(&self->received));
    origin_append(&self->applied, self->publisher, ts);
    self->is_skipped = (origin.len && self->choice == ORIGIN_NONE) ||
                       origin_has_visited(strbuf_str(&self->applied), &self->history,
                                          session_database_oid(self->session));
}

bool origins_need_choice(const Origins *self, Scope *scope, const Table *table)
{
    const Catalog *catalog = session_catalog(self->session);
    bool has_other_route =
        catalog_parts(catalog, scope, OBJECT_SUBSCRIBED_TABLE, table->object.oid).count > 1;

    return self->choice == ORIGIN_UNSTATED && (!self->publisher || has_other_route) &&
           origin_is_republished(catalog, scope, table);
}

Status origins_check_first_hand(Ctx *ctx, const Origins *self, const char *table)
{
    if (self->received.len == 0 || str_is(strbuf_str(&self->received), ORIGIN_TRIGGER))
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "a change to table %s could loop or arrive twice, because the publisher has it "
                "from another database",
                table);
    error_detail(ctx,
                 "Use ALTER SUBSCRIPTION ... SET (origin = none) to leave out such changes, or "
                 "SET (origin = any) to apply them.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status origins_mark_writes(Origins *self, Oid table)
{
    Status st = session_txn_ensure(self->session);

    if (st != OK || !storage_has_current_format(session_node(self->session)->storage))
        return st;
    strbuf_clear(&self->marked);
    strbuf_append_str(&self->marked, strbuf_str(&self->applied));
    txn_journal_set_origin(session_txn(self->session),
                           (JournalOrigin){strbuf_str(&self->marked), table});
    return OK;
}
