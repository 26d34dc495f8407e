// SPDX-License-Identifier: Apache-2.0
//
// The sets of a cluster and where their replicas should be. The home group stores the table; sets
// are only ever added. Plain data.
#ifndef DBASPOT_SHARD_BALANCE_SET_TABLE_H
#define DBASPOT_SHARD_BALANCE_SET_TABLE_H

#include "cluster/members.h"
#include "storage/sharded/shard_key.h"

#define SETS_MAX      128u
#define NODE_LIST_MAX (SHARD_REPLICAS_MAX + 3)

/* From 1; it is also the position in arrays. */
typedef uint32_t SetId;

typedef struct NodeList {
    uint32_t count;
    NodeId ids[NODE_LIST_MAX];
} NodeList;

typedef struct SetInfo {
    ShardPolicy policy;   /* of the tables that it stores */
    uint64_t database_id; /* under which it is backed up */
    NodeId founder;
    Timestamp founded_ts; /* 0: its founder has not reported it yet */
    bool is_ready;        /* it has had all its members, and takes shards */
    uint8_t splits;       /* see planner_splits */
    NodeList members;     /* the first should lead */
} SetInfo;

typedef struct SetTable {
    uint64_t version;
    bool moves_paused;
    SetId last;
    SetInfo sets[SETS_MAX];
} SetTable;

/* From a set's leader. */
typedef struct SetReport {
    Timestamp durable_ts;
    uint64_t database_id;
    bool is_settled; /* its members and leader are the wanted ones */
    NodeList voters;
} SetReport;

static inline bool set_id_is_valid(SetId id)
{
    return id > 0 && id < SETS_MAX;
}

bool node_list_has(const NodeList *list, NodeId id);
void set_table_encode(StrBuf *out, const SetTable *table);
void set_table_decode(ByteReader *reader, SetTable *out);
void set_report_encode(StrBuf *out, const SetReport *report);
void set_report_decode(ByteReader *reader, SetReport *out);

#endif
