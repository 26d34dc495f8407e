// SPDX-License-Identifier: Apache-2.0
//
// The queue between a leader's commits and its replicated log. Commits enter it as commit stream
// records, in order; a consumer takes them in chunks and confirms those that a quorum has. Only
// confirmed commits are durable and reach the local WAL. Thread-safe, with one consumer.
#ifndef DBASPOT_STORAGE_REPLICA_OUTBOX_H
#define DBASPOT_STORAGE_REPLICA_OUTBOX_H

#include "storage/replica/stream.h"
#include "storage/storage.h"

#define OUTBOX_CHUNK_BYTES_MAX (STREAM_PIECE_BYTES + STREAM_HEADER_BYTES)

typedef struct Outbox Outbox;

/* Called on committing threads; must be quick. */
typedef struct OutboxConsumer {
    void *arg;
    void (*ready)(void *arg);                      /* the queue is no longer empty */
    void (*failed)(void *arg, const Error *error); /* the local disk takes no commits */
} OutboxConsumer;

Outbox *outbox_new(const OutboxConsumer *consumer);
/* NULL allowed. */
void outbox_free(Outbox *outbox);
/* Replaces the contents of `out` by the oldest chunk of whole records; false: there is none. */
bool outbox_take(Outbox *outbox, bool only_full, StrBuf *out);
bool outbox_is_empty(Outbox *outbox);
/* Small lazy commits are held back to share a chunk with the next commit, until one is awaited or
   this is called. */
void outbox_release(Outbox *outbox);
/* Commits up to this one, which was taken, are durable. */
void outbox_confirm(Outbox *outbox, Timestamp commit_ts);
/* Nothing more will be confirmed: waiting commits get E_OUTCOME_UNKNOWN, later ones
   E_LEADER_CHANGED. Memory may hold unconfirmed commits, so the storage must be closed next. */
void outbox_close(Outbox *outbox);
/* The error of a commit that was waiting then. */
Status outbox_outcome_unknown(Ctx *ctx);

#endif
