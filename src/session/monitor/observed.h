// SPDX-License-Identifier: Apache-2.0
//
// How a session reports to the layer monitor/, and how it looks at others through it.
// The session's thread, but for the functions that take a node.
#ifndef DBASPOT_SESSION_MONITOR_OBSERVED_H
#define DBASPOT_SESSION_MONITOR_OBSERVED_H

#include "base/bytes.h"
#include "monitor/activity.h"
#include "monitor/replication.h"
#include "session/session.h"
#include "sql/ast.h"

MonitoredNode node_monitored(Node *node);
ReplicationMonitor *node_replication(Node *node);
/* On a follower: answers a question of monitor/cluster_activity.h. */
void node_answer_leader(Scope *scope, Node *node, ByteReader *request, StrBuf *answer);

Activity *session_activity(const Session *session);
/* Valid during the running statement. */
Observer session_observer(const Session *session);
void session_enter_activity(Session *session);
/* Its request is done. */
void session_rest(Session *session);
/* Its request has run a statement to its end, in so many nanoseconds. */
void session_count_statement(Session *session, int64_t ns);

/* The planning of a statement, or its run inside a routine, as pg_stat_statements measures it. */
typedef struct TrackedWork {
    int64_t began_ns; /* 0: the settings leave it out */
    bool is_plan;
    uint64_t temp_read_bytes, temp_written_bytes; /* of the session, when it began */
} TrackedWork;

TrackedWork session_track_begin(const Session *session, const AstNode *ast, bool is_plan);
/* Counts work that has succeeded. */
void session_track_end(Session *session, const TrackedWork *work, Str text, uint64_t rows);

/* DdlHooks.vacate_database */
Status session_vacate_database(void *arg, const Object *database, bool force);
/* 42501 unless the session's role is, as of now, a superuser or has REPLICATION. */
Status session_check_replication(Ctx *ctx, const Session *session);

#endif
