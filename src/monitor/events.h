// SPDX-License-Identifier: Apache-2.0
//
// The rows of a cluster's event log, in RELATION_EVENTS of the home group. A key is the event's
// class, its time and a hash of the row. DDL is a class of its own, so that it displaces nothing
// else when the log is trimmed. Any thread.
#ifndef DBASPOT_MONITOR_EVENTS_H
#define DBASPOT_MONITOR_EVENTS_H

#include "base/str.h"

/* The numbers are stored. */
#define EVENT_KINDS(X)                   \
    X(EVENT_DDL, 0, "ddl")               \
    X(EVENT_JOIN, 1, "join")             \
    X(EVENT_DRAIN, 2, "drain")           \
    X(EVENT_REMOVAL, 3, "removal")       \
    X(EVENT_ELECTION, 4, "election")     \
    X(EVENT_MOVE, 5, "move")             \
    X(EVENT_REPAIR, 6, "repair")         \
    X(EVENT_RETIREMENT, 7, "retirement") \
    X(EVENT_BACKUP, 8, "backup")         \
    X(EVENT_PROBLEM, 9, "problem")       \
    X(EVENT_RESOLUTION, 10, "resolution")

typedef enum ClusterEventKind {
#define X(id, number, name) id = (number),
    EVENT_KINDS(X)
#undef X
} ClusterEventKind;

#define EVENT_CLASSES 2u

typedef struct ClusterEvent {
    ClusterEventKind kind;
    int64_t time_us;    /* since 1970; 0: now */
    uint32_t node, set; /* 0: it is about none */
    Str user, database, message;
} ClusterEvent;

void cluster_event_encode(const ClusterEvent *event, StrBuf *key, StrBuf *row);
/* The texts point into `row`. False: it is of another format. */
bool cluster_event_decode(Str key, Str row, ClusterEvent *out);
const char *cluster_event_kind_name(ClusterEventKind kind);

/* The beginning of a statement, up to anything that may be a value. */
Str cluster_event_statement_head(Str text);

#endif
