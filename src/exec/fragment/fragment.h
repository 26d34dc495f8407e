// SPDX-License-Identifier: Apache-2.0
//
// Query fragments between the executor and the shard layer, which only carries their bytes: the
// coordinator's gather calls FragmentOps, and a data node calls fragment_run.
#ifndef DBASPOT_EXEC_FRAGMENT_FRAGMENT_H
#define DBASPOT_EXEC_FRAGMENT_FRAGMENT_H

#include "base/bytes.h"
#include "exec/fragment/filtered_scan.h"

/* batch_codec.c. A batch is led by its length; long values of a decoded one stay in the bytes. */
Status batch_encode(Ctx *ctx, Scope *scratch, const Batch *batch, uint32_t columns_count,
                    StrBuf *out);
Status batch_decode(Ctx *ctx, Scope *scope, ByteReader *reader, Batch *out);

/* The common shards of a fragment's relations. */
typedef struct FragmentShards {
    uint32_t count;        /* 0: the fragment must run on the coordinator */
    bool can_exchange;     /* the data nodes reach each other */
    bool can_filter;       /* they take filtered scans from this thread */
    uint64_t writes_count; /* about as many as the transaction has made to the relations */
    uint32_t *end_slots, *sets;
    RelationId *pieces; /* by shard, then by relation */
} FragmentShards;

/* The work of one set. */
typedef struct FragmentTask {
    uint32_t set;
    StrBuf pieces; /* their ids, by shard, then by relation */
    StrBuf request;
    bool wants_device;
    bool exchanges;    /* it fills an outbox or reads one */
    bool reads_writes; /* the transaction has written to its relations, in any set */
    uint32_t node;     /* set by `start`, as is the rest */
    uint64_t lent_id;  /* of the set's copy of those writes; 0: none */
    bool is_running;   /* of one that is tried */
    void *call;
    Str output;      /* all of it, if it has no `call` */
    bool has_output; /* from its start, not yet fetched */
} FragmentTask;

struct RemoteScan;

typedef struct FragmentOps {
    Status (*locate)(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const RelationId *relations,
                     uint32_t count, FragmentShards *out);
    /* Before the start in a single set. *is_near: fetching the rows costs less than a fragment. */
    Status (*steer)(Ctx *ctx, const Snapshot *snapshot, uint32_t set, bool *is_near);
    /* They run until they are done or the scope ends, and pause while their output is not fetched.
     */
    Status (*start)(Ctx *ctx, Scope *scope, const Snapshot *snapshot, FragmentTask *tasks,
                    uint32_t count);
    /* Instead of `start`, without a copy of the transaction's writes: they run to their end while
       it waits. *is_done is false if one fails or has much output. None exchanges. */
    Status (*try_at_once)(Ctx *ctx, Scope *scope, const Snapshot *snapshot, FragmentTask *tasks,
                          uint32_t count, bool *is_done);
    /* Whole outputs, perhaps none, valid until the next call. One thread for each task at a time.
     */
    Status (*fetch)(Ctx *ctx, FragmentTask *task, Str *out, bool *is_last);
    /* REQUIRES: `locate` has found the relations colocated, and `can_filter`. */
    Status (*scan)(Ctx *ctx, const FilteredRead *read, struct RemoteScan **out);
} FragmentOps;

/* The rows that a fragment keeps for other fragments: lists of chunks. */
typedef struct FragmentOutbox FragmentOutbox;

typedef struct ChunkAddress {
    uint64_t outbox;
    uint32_t node, list, index;
} ChunkAddress;

/* What a fragment needs of its node. */
typedef struct FragmentHost {
    /* Output for the coordinator. */
    Status (*put)(void *arg, Ctx *ctx, Str output);
    /* Lets other nodes read the outbox until the fragment's scope ends; returns its id. */
    uint64_t (*offer)(void *arg, FragmentOutbox *outbox);
    /* Appends a chunk of any node's outbox. Any thread. */
    Status (*pull)(void *arg, Ctx *ctx, const ChunkAddress *chunk, StrBuf *out);
    void *arg;
} FragmentHost;

/* `env` needs a snapshot and the resources of a query, but no session, catalog or transaction. */
Status fragment_run(Ctx *ctx, Scope *scope, const ExecEnv *env, Str pieces, Str request,
                    const FragmentHost *host);
/* Appends a chunk of an outbox that was offered. Any thread. */
Status fragment_outbox_read(Ctx *ctx, FragmentOutbox *outbox, uint32_t list, uint32_t index,
                            StrBuf *out);

#endif
