// SPDX-License-Identifier: Apache-2.0
//
// The state of the node's own feature, the job runner, and the handlers of node.def.
// Private to this layer.
#ifndef DBASPOT_NODE_NODE_INT_H
#define DBASPOT_NODE_NODE_INT_H

#include "session/feature/feature.h"

typedef struct Jobs Jobs;

typedef struct NodeUpkeep {
    Jobs *jobs;
    _Atomic bool wants_warming; /* of the hot-row cache */
} NodeUpkeep;

extern Feature upkeep_feature;

static inline NodeUpkeep *node_upkeep(const Node *node)
{
    return node_feature(node, &upkeep_feature);
}

/* job.c: a thread for each job of the registered features. They start in the order of their
   declarations, and stop in the reverse order. The thread that opens, promotes and closes the node.
 */
Jobs *jobs_new(Node *node);
Status jobs_start(Ctx *ctx, Jobs *jobs, JobWhen when);
/* Passes over those that do not run. For `saves`, see JobInfo.finish. */
void jobs_stop(Jobs *jobs, JobWhen when, bool saves);

#define DECLARATIONS "node/node.def"
#include "catalog/declare/prototypes.def"

bool audit_upkeep_is_needed(const Node *node);
Status audit_upkeep_start(Job *job);
Status audit_upkeep_finish(Job *job, bool saves);
bool damage_is_watched(const Node *node);
Status damage_start(Job *job);
Status damage_finish(Job *job, bool saves);
Status scrub_start(Job *job);
Status auto_analyze_start(Job *job);
Status auto_clean_step(Job *job);
Status auto_clean_start(Job *job);
bool replica_graphs_are_needed(const Node *node);
Status replica_graphs_start(Job *job);
Status spot_fold_start(Job *job);
bool prefetcher_is_needed(const Node *node);
Status prefetcher_start(Job *job);
void prefetcher_wake(Job *job);
Status prefetcher_start_saving(Job *job);
Status prefetcher_finish_saving(Job *job, bool saves);
/* Loads the saved hot keys into the cache again. Any thread. */
void prefetcher_warm(Node *node);

/* features.c: once in a process. */
void features_register_all(void);

#endif
