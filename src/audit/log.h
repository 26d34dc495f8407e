// SPDX-License-Identifier: Apache-2.0
//
// A node's audit log. Entries are collected in memory, and a thread makes a block of them several
// times a second. While that fails, audit_log_check refuses all work. Any thread.
#ifndef DBASPOT_AUDIT_LOG_H
#define DBASPOT_AUDIT_LOG_H

#include "audit/block.h"
#include "audit/entry.h"

typedef struct AuditLog AuditLog;

typedef struct AuditLogOptions {
    AuditDir dir;
    uint64_t segment_bytes; /* 0: the usual size */
    bool keeps_literals;
    void (*warn)(void *arg, const char *message); /* may be NULL */
    void *warn_arg;
} AuditLogOptions;

/* Returns when the entry of this start is durable. */
Status audit_log_open(Ctx *ctx, const AuditLogOptions *options, AuditLog **out);
/* Every trail must be freed. NULL allowed. */
void audit_log_close(AuditLog *log);

/* E_IO if the last write has failed, or has hung as of `now_ns` (0: not known). */
Status audit_log_check(Ctx *ctx, AuditLog *log, int64_t now_ns);
/* Waits while too much is pending. Returns a ticket for audit_log_await. */
uint64_t audit_log_add(AuditLog *log, const AuditEntry *entry);
/* Adds the entry that a commit has stored, unless the log has it already. Commits come in order. */
Status audit_log_add_commit(Ctx *ctx, AuditLog *log, AuditCommit commit, Str entry);
/* Returns when the ticket's entry is durable; AUDIT_EVERYTHING: all that were added so far. */
#define AUDIT_EVERYTHING UINT64_MAX
Status audit_log_await(Ctx *ctx, AuditLog *log, uint64_t ticket);

typedef struct AuditStatus {
    const char *dir;
    bool is_master_local, keeps_literals;
    AuditCheckpoint last;
    AuditCommit last_commit; /* which may still be pending */
    uint64_t pending_count, failures_count;
    const char *error; /* NULL: it is healthy */
} AuditStatus;
void audit_log_status(AuditLog *log, Scope *scope, AuditStatus *out);

#endif
