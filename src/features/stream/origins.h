// SPDX-License-Identifier: Apache-2.0
//
// What a subscription knows of the origins of the changes that it receives
// (catalog/stream/origin.h). The subscription's thread.
#ifndef DBASPOT_STREAM_ORIGINS_H
#define DBASPOT_STREAM_ORIGINS_H

#include "catalog/stream/origin.h"
#include "session/own_session.h"

typedef struct Origins {
    Scope *scope;
    Session *session;
    OriginChoice choice;
    TimelineHistory history; /* of this database */
    const char *publisher;   /* its origin_database_name; NULL: it has none */
    /* Of the changes at hand. */
    StrBuf received; /* their origin at the publisher */
    StrBuf applied;  /* their origin here */
    bool is_skipped;
    StrBuf marked; /* what the open transaction points at */
} Origins;

Status origins_open(Ctx *ctx, Scope *scope, Session *session, const Subscription *subscription,
                    Origins **out);
/* Asks a new connection for the publisher's name. */
Status origins_meet_publisher(Ctx *ctx, Origins *self, Connection *publisher);
/* Options of START_REPLICATION, each followed by a comma. */
const char *origins_stream_options(const Origins *self);
/* The next changes are from the publisher's commit at `ts`, and have this origin there. */
void origins_receive(Origins *self, Str origin, Timestamp ts);

/* Whether only the user can tell if changes that the publisher forwards belong in this table. That
   is so if they are published again, and either lack a history or may also come another way. */
bool origins_need_choice(const Origins *self, Scope *scope, const Table *table);
/* For such a table: 55000 if the changes at hand are forwarded ones. */
Status origins_check_first_hand(Ctx *ctx, const Origins *self, const char *table);
/* Gives the open transaction's next writes the origin of the changes at hand. `table` as in
   JournalOrigin. An error is left in the session's context. */
Status origins_mark_writes(Origins *self, Oid table);

#endif
