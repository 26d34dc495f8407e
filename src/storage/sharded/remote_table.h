// SPDX-License-Identifier: Apache-2.0
//
// Reads of sharded relations. table.h passes them on to the snapshot's RemoteReader, which the
// shard layer implements, and decodes the rows that come back. Any thread.
#ifndef DBASPOT_STORAGE_SHARDED_REMOTE_TABLE_H
#define DBASPOT_STORAGE_SHARDED_REMOTE_TABLE_H

#include "storage/table/table.h"

typedef struct RemoteRead {
    Scope *scope; /* of the results */
    const Snapshot *snapshot;
    RelationId relation;
    KeyRange range; /* of scans and splits */
    bool descending;
    const Str *keys; /* of look-ups */
    uint32_t keys_count;
    const RelationId
        *relations; /* by key, or by range of start_scans; NULL: all are of `relation` */
} RemoteRead;

typedef struct RemoteScan RemoteScan;
struct RemoteScan {
    /* As table_raw_scan_next. */
    Status (*next)(Ctx *ctx, RemoteScan *scan, Str *keys, Str *values, uint32_t max,
                   uint32_t *count);
};

/* The first rows of a scan. */
typedef struct ScanStart {
    Str *keys, *values;
    uint32_t count;
    bool has_more;
} ScanStart;

/* A plan that reads more rows runs faster at the shards than on copies of them. */
#define COPIED_PLAN_ROWS_MAX 1024.0

/* Whether the coordinator has copies of the shards that some work would ask other nodes for. */
typedef struct CopyQuestion {
    const Snapshot *snapshot;
    const RelationId *relations; /* colocated, unless the work reads all their shards */
    uint32_t relations_count;
    uint32_t first_shard, end_shard; /* zeros: all */
    const KeyRange *range;           /* instead of those, a range of the first relation; or NULL */
    /* The work is a small plan, which is sent to the shards if the answer is no. That counts as a
       probe, so a plan that is repeated gets its copies. */
    bool replaces_plan;
} CopyQuestion;

typedef struct RemoteReadOps {
    /* With `rows` NULL, found[i] is table_is_rewritten of the key. */
    Status (*get)(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found);
    Status (*scan)(Ctx *ctx, const RemoteRead *request, RemoteScan **out);
    /* About `rows` rows of each range, in one round of calls; one at least if `has_more`. */
    Status (*start_scans)(Ctx *ctx, const RemoteRead *request, const KeyRange *ranges,
                          uint32_t count, uint32_t rows, ScanStart *out);
    /* Whether another node leads any of the relation's shards. */
    Status (*is_far)(Ctx *ctx, const RemoteRead *request, bool *out);
    Status (*has_copies)(Ctx *ctx, const CopyQuestion *question, bool *out);
    Status (*split)(Ctx *ctx, const RemoteRead *request, uint32_t parts_max, KeyRange **out,
                    uint32_t *count);
    /* As table_changed_keys, but in no order. REQUIRES: SHARD_HOLD before the snapshot at `since`.
     */
    Status (*changes)(Ctx *ctx, const RemoteRead *request, Timestamp since,
                      Status (*each)(void *arg, const Str *keys, uint32_t count), void *arg);
    /* A system relation of all sets; NULL if there is no set. */
    RemoteScan *(*scan_sets)(const RemoteRead *request);
    const struct FragmentOps *fragments; /* for the executor */
} RemoteReadOps;

typedef struct RemoteReader {
    const RemoteReadOps *ops;
} RemoteReader;

/* Raises the error for a server that has a sharded table's definition but no cluster. */
Status remote_table_unreachable(Ctx *ctx);

Status remote_table_get(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found);
Status remote_table_get_many(Ctx *ctx, const RemoteRead *request, const RowCodec *codec,
                             bool *found, Batch *out);
Status remote_table_split(Ctx *ctx, const RemoteRead *request, uint32_t parts_max, KeyRange **out,
                          uint32_t *count);
Status remote_table_raw_scan(Ctx *ctx, const RemoteRead *request, RemoteScan **out);

typedef struct RemoteTableScan RemoteTableScan;
Status remote_table_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot,
                              const ScanSpec *spec, RemoteTableScan **out);
Status remote_table_scan_next(Ctx *ctx, RemoteTableScan *scan, uint32_t rows_max, Batch *out);
Status remote_table_scan_rest(Ctx *ctx, RemoteTableScan *scan, const uint32_t *rows, uint32_t count,
                              Batch *out);

/* True if `writes`, the transaction's, has a version of the key that the snapshot does not see. */
bool table_is_rewritten(const Snapshot *snapshot, const WriteSet *writes, RelationId relation,
                        Str key);

#endif
