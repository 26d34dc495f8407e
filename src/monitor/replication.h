// SPDX-License-Identifier: Apache-2.0
//
// Archiving and standbys as SQL sees them: their threads report here, and the views
// dbaspot.archive, dbaspot.standby and dbaspot.replication_slots read it. Any thread.
#ifndef DBASPOT_MONITOR_REPLICATION_H
#define DBASPOT_MONITOR_REPLICATION_H

#include "catalog/catalog.h"
#include "os/thread.h"

#define ARCHIVE_SLOT "archive"

/* The state of the flow of commits to the archive, or from a primary. Use the functions below. */
typedef struct ReplicationLink {
    Mutex mutex;
    const char *state; /* NULL: not configured */
    bool is_failing;
    StrBuf peer, error;
    Timestamp commit_ts; /* the last one transferred */
    int64_t current_us;  /* when nothing was left to transfer */
    int64_t error_us;
    uint64_t transfers, failures;
    _Atomic bool lacks_backup; /* of an archive: its log can be applied to nothing */
    _Atomic bool is_awaited;   /* somebody waits for the next transfer */
} ReplicationLink;

/* A connected standby. Its sender owns it. */
typedef struct ReplicationStream {
    struct ReplicationStream *next;
    const char *slot;
    Str region; /* as it stated it */
    int32_t pid;
    _Atomic bool has_caught_up; /* it has reached the end of the log at least once */
} ReplicationStream;

typedef struct ReplicationMonitor {
    Mutex streams_mutex;
    ReplicationStream *streams; /* newest first */
    ReplicationLink archive, standby;
    _Atomic bool is_standby; /* a thread follows a primary, and the next fields are in use */
    _Atomic bool wants_promotion, promotion_detaches;
    bool (*is_primary_up)(void *server);             /* asks it, which may take seconds */
    Status (*check_commits)(Ctx *ctx, void *server); /* fails if a promotion could lose some */
    void *server;
} ReplicationMonitor;

ReplicationMonitor *replication_monitor_new(Scope *scope);

void replication_stream_add(ReplicationMonitor *monitor, ReplicationStream *stream);
/* REQUIRES: it was added. */
void replication_stream_remove(ReplicationMonitor *monitor, const ReplicationStream *stream);

/* `peer` must hold no password. */
void replication_link_set_peer(ReplicationLink *link, const char *peer);
/* The link works. `state` is a literal; `is_current`: nothing is left to transfer. */
void replication_link_set_state(ReplicationLink *link, const char *state, bool is_current);
void replication_link_advance(ReplicationLink *link, Timestamp commit_ts, uint32_t transfers);
/* Since it last had all commits up to `source_ts`, but not since before `started_us`. */
double replication_link_lag_seconds(ReplicationLink *link, Timestamp source_ts, int64_t started_us);
/* Whether it works and has yet to transfer the commits up to `ts`. */
bool replication_link_is_behind(ReplicationLink *link, Timestamp ts);
/* True if the problem is new, and so worth logging. */
bool replication_link_fail(ReplicationLink *link, const Error *error);

/* The role is a superuser or has REPLICATION. */
bool replication_is_allowed(const Catalog *catalog, Oid oid);

#endif
