// SPDX-License-Identifier: Apache-2.0
//
// What plans hold about partitioned tables. A scan is a UNION ALL of the leaf partitions, whose row
// keys are prefixed with their relation ids. A modification routes each row to a leaf's own plan.
// A table with children is treated alike: its leaves are itself and its descendants.
#ifndef DBASPOT_SQL_PLAN_PARTITION_H
#define DBASPOT_SQL_PLAN_PARTITION_H

#include "base/map.h"
#include "catalog/partition/inheritance.h"
#include "catalog/partition/map.h"
#include "sql/plan/plan.h"

#define SATISFIES_HASH_FUNC_OID 5028
#define NO_ROOT_COLUMN          UINT32_MAX
/* So many partitions cost more to lock and skip than a plan for the values at hand. */
#define MANY_PARTITIONS         64u

/* One level above a scanned leaf, for pruning. */
typedef struct ScanPartition {
    const struct ScanPartition *above;
    const PartitionKey *key;
    const Partition *partition;
    ClassObjects siblings; /* those that the statement may need, in order, with `partition` */
    Expr **keys;           /* over the leaf's columns as parameters, by position */
    /* If this is set, nothing else is: the scan stands in for all leaves (partition_survey.h). */
    struct SurveyedTable *surveyed;
} ScanPartition;

typedef struct PartitionLeaf {
    const Table *table;
    /* By leaf column, its position in the root; and the reverse. A child's further columns have
       NO_ROOT_COLUMN. */
    uint32_t *from_root, *to_root;
    /* Of a child under UPDATE, or if any leaf has BEFORE triggers: by column, over its new row. May
     * be NULL. */
    Expr **generated;
    ModifyPlan *plans[MODIFY_MERGE]; /* by ModifyKind; NULL where the statement needs none */
} PartitionLeaf;

typedef struct RoutingNode {
    const Table *table;
    PartitionBounds bounds; /* without a key: a leaf. The targets are RoutingNodes. */
    uint32_t leaf;
    Expr **keys;
    const struct RoutingNode *otherwise;
    /* A statement that writes few rows to one of many partitions has nodes only for those that it
       scans. The executor finds the others in the catalog, and locks and binds each at its first
       row. Such a plan has runs_routines, since any of them may have triggers. */
    bool is_late;
    const PartitionLeaf *late_leaf; /* of a leaf that was bound so; the executor sets `leaf` */
} RoutingNode;

typedef struct PartitionRouting {
    /* Its keys and those below are over the root's columns as parameters. NULL for inheritance. */
    RoutingNode *root;
    ARRAY(PartitionLeaf) leaves;
    U64Map *by_relation; /* RoutingNode */
    bool moves_rows;     /* an UPDATE that may change a key column */
    bool has_triggers, has_before_row;
    /* The statement has runs_routines only because it binds partitions late, and none of them had
       a trigger or a routine when it was planned. */
    bool expects_no_routines;
} PartitionRouting;

/* The nodes that stand between a union of partitions and its arms. Without input they give no rows.
 */
static inline bool plan_passes_guard(const Plan *plan)
{
    return plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER || plan->kind == PLAN_SORT ||
           plan->kind == PLAN_LIMIT;
}

/* The first node below those. */
static inline const Plan *plan_guarded(const Plan *plan)
{
    while (plan_passes_guard(plan))
        plan = plan->children[0];
    return plan;
}

static inline bool plan_is_merged(const Plan *plan)
{
    return plan->kind == PLAN_SETOP && plan->setop.is_merged;
}

/* Whether the sort only has to merge the arms of the unions right below it. */
bool plan_merges_arms(const Plan *sort);

/* The key of a partition's row, as its partitioned table gives it. */
static inline Str partition_join_key(Scope *scope, RelationId relation, Str key)
{
    char *bytes = scope_alloc(scope, sizeof relation + key.len);

    memcpy(bytes, &relation, sizeof relation);
    memcpy(bytes + sizeof relation, key.ptr, key.len);
    return (Str){bytes, sizeof relation + key.len};
}

/* Removes the prefix from the key of a partitioned table's row. */
static inline RelationId partition_split_key(Str *key)
{
    RelationId relation;

    memcpy(&relation, key->ptr, sizeof relation);
    *key = (Str){key->ptr + sizeof relation, key->len - sizeof relation};
    return relation;
}

#endif
