// SPDX-License-Identifier: Apache-2.0
//
// The Raft log on disk: entries, term and vote as records of a WAL in DIR/raft/log, with an index
// and a cache of recent entries in memory. The file only appends; a repeated index replaces the
// tail. One thread changes the log; functions that only read may be called from any.
#ifndef DBASPOT_CLUSTER_LOG_RAFT_LOG_H
#define DBASPOT_CLUSTER_LOG_RAFT_LOG_H

#include "cluster/log/state_file.h"
#include "storage/wal/reader.h"

typedef struct RaftLog RaftLog;

typedef struct RaftLogOptions {
    Files *files;
    const char *dir; /* the data directory */
    KeyProvider keys;
    size_t all_caches_bytes; /* for the logs of the process together; 0: no such limit */
    bool read_only;          /* it is opened only to be checked */
} RaftLogOptions;

/* Makes the directory a member's, with an empty log after `base`. */
Status raftlog_create(Ctx *ctx, const RaftLogOptions *options, NodeId id, const LogPoint *base,
                      const MemberTable *members);
/* *state is as recovered. */
Status raftlog_open(Ctx *ctx, const RaftLogOptions *options, NodeState *state, RaftLog **out);
/* NULL allowed. */
void raftlog_close(RaftLog *log);

/* These three return when the change is synced (CLUSTER-1). */
Status raftlog_append(Ctx *ctx, RaftLog *log, const RaftHardState *hard, const RaftEntry *entries,
                      size_t count);
Status raftlog_set_members(Ctx *ctx, RaftLog *log, uint64_t index, const MemberTable *members);
/* Drops all entries: a snapshot at `base` replaces them. */
Status raftlog_reset(Ctx *ctx, RaftLog *log, const LogPoint *base, const MemberTable *members);
/* Forgets the entries through `index`, a restart point. raftlog_trim then frees their files. */
void raftlog_compact(RaftLog *log, uint64_t index);
/* May be slow. Any thread. */
Status raftlog_trim(Ctx *ctx, RaftLog *log);
/* Continues in a new file, for an erasure. The entries before it are due for compaction at once,
   and after a grace period even if a member still needs them. Any one thread. */
Status raftlog_start_erasing(Ctx *ctx, RaftLog *log);
bool raftlog_is_erased(RaftLog *log);
/* The index through which an erasure needs compaction now; 0: none does. */
uint64_t raftlog_erase_index(RaftLog *log);
/* Entries through `index` will hardly be read again. */
void raftlog_uncache(RaftLog *log, uint64_t index);

LogPoint raftlog_base(RaftLog *log);
uint64_t raftlog_last_index(RaftLog *log);
/* REQUIRES: base <= index <= last. */
LogPoint raftlog_point(RaftLog *log, uint64_t index);
/* The size of the entries after `index`. */
uint64_t raftlog_bytes_after(RaftLog *log, uint64_t index);
/* The first index after which at most `bytes` follow. */
uint64_t raftlog_index_within(RaftLog *log, uint64_t bytes);
/* The last point up to `index_max` after which a database that has the commits through `commit_ts`
   can resume applying: no later commit, and no part of an unfinished one, lies before it. The base
   if there is none. */
LogPoint raftlog_restart_point(RaftLog *log, Timestamp commit_ts, uint64_t index_max);

/* One for each thread that reads entries. Zeros to begin with. */
typedef struct RaftLogCursor {
    WalReader *reader;
    StrBuf copy;
} RaftLogCursor;

/* The data lives until the cursor's next use. E_UNDEFINED_OBJECT if the entry is gone. */
Status raftlog_read(Ctx *ctx, RaftLog *log, RaftLogCursor *cursor, uint64_t index, RaftEntry *out);
void raftlog_cursor_close(RaftLogCursor *cursor);

#endif
