// SPDX-License-Identifier: Apache-2.0
//
// The sets of a cluster and where their replicas should be. The home group stores the table.
// The id of a retired set is used again, by its next incarnation. Plain data.
#ifndef DBASPOT_SHARD_BALANCE_SET_TABLE_H
#define DBASPOT_SHARD_BALANCE_SET_TABLE_H

#include "cluster/members.h"
#include "storage/sharded/shard_key.h"

/* Ids are stored as bytes, of which a standby's feed takes the last two values. */
#define SETS_MAX              254u
#define SETS_MAX_RELEASE_0_2  128u
#define BACKUP_LOCATION_BYTES 1024u
#define NODE_LIST_MAX         (SHARD_REPLICAS_MAX + 3)

/* From 1; it is also the position in arrays. */
typedef uint32_t SetId;

typedef struct NodeList {
    uint32_t count;
    NodeId ids[NODE_LIST_MAX];
} NodeList;

/* The same with room for all nodes. */
typedef struct NodeSet {
    uint32_t count;
    NodeId ids[MEMBERS_MAX];
} NodeSet;

/* The numbers of these two are stored. */
typedef enum SetPhase {
    SET_FOUNDING = 0,
    SET_READY = 1,     /* it has had all its members, and takes shards */
    SET_RETIRING = 2,  /* its shards move away */
    SET_RETIRED = 3,   /* its replicas are deleted */
    SET_REPAIRING = 4, /* it is founded anew, and then its pieces are compared with the catalog */
} SetPhase;

/* What its founder starts from. */
typedef enum SetOrigin {
    ORIGIN_NOTHING = 0,
    ORIGIN_REPLICA = 1,
    ORIGIN_BACKUP = 2,
    ORIGIN_STORE = 3,
} SetOrigin;

typedef struct SetInfo {
    ShardPolicy policy;   /* of the tables that it stores */
    uint64_t database_id; /* under which it is backed up */
    uint64_t born;        /* the table's version when it was added */
    Timestamp founded_ts; /* it had no rows before; 0: it has not been founded yet */
    SetPhase phase;
    uint8_t splits;   /* see planner_splits */
    NodeList members; /* the first should lead */

    uint32_t incarnation;
    SetOrigin origin;
    NodeId founder;  /* 0: the planner will choose one */
    bool is_founded; /* its founder has reported it */
    /* Unless 0, it is restored to exactly this time, as part of a whole cluster's restore. */
    Timestamp restore_ts;
} SetInfo;

typedef struct SetTable {
    uint64_t version;
    /* The last one that began an incarnation other than a first, or to retire a commit log. */
    uint64_t fence_version;
    bool moves_paused;
    char backup[BACKUP_LOCATION_BYTES]; /* for ORIGIN_BACKUP */
    uint32_t restore_nodes;             /* such a restore waits for so many data nodes */
    SetId last;
    SetInfo sets[SETS_MAX];
} SetTable;

/* From a set's leader. */
typedef struct SetReport {
    uint32_t incarnation;
    Timestamp durable_ts;
    uint64_t database_id;
    bool is_settled; /* its members and leader are the wanted ones */
    NodeList voters;
} SetReport;

static inline bool set_id_is_valid(SetId id)
{
    return id > 0 && id < SETS_MAX;
}

static inline bool set_takes_shards(const SetInfo *set)
{
    return set->phase == SET_READY || set->phase == SET_REPAIRING;
}

static inline bool set_may_have_rows(const SetInfo *set)
{
    return set_takes_shards(set) || set->phase == SET_RETIRING;
}

/* Its rows are still only in the backup, as of restore_ts. */
static inline bool set_awaits_restore(const SetInfo *set)
{
    return set->restore_ts && !set->is_founded;
}

/* Begins the set's next incarnation, in the table's next version. `founder` may be 0. */
void set_table_refound(SetTable *table, SetId id, SetOrigin origin, NodeId founder);

bool node_list_has(const NodeList *list, NodeId id);
bool node_set_has(const NodeSet *set, NodeId id);
void node_set_encode(StrBuf *out, const NodeSet *set);
void node_set_decode(ByteReader *reader, NodeSet *out);
void set_table_encode(StrBuf *out, const SetTable *table);
void set_table_decode(ByteReader *reader, SetTable *out);
void set_report_encode(StrBuf *out, const SetReport *report);
void set_report_decode(ByteReader *reader, SetReport *out);

#endif
