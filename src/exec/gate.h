// SPDX-License-Identifier: Apache-2.0
//
// Pipelines whose rows must arrive in order, at the calling thread, while several workers make
// them. Private to this room.
#ifndef DBASPOT_EXEC_GATE_H
#define DBASPOT_EXEC_GATE_H

#include "exec/exec_int.h"

/* Whether the query's rows go to the writer of a table (modify/feed.h). */
static inline bool query_feeds_writer(const Query *query)
{
    return query->written != NULL;
}

/* A stage to stand before `next`, the first that wants its batches in order. */
Stage *gate_new(Query *query, Stage *next);
/* The chain's; NULL: it has none. */
Gate *gate_find(const Stage *first);
/* All morsels by so many workers, more than one. */
Status gate_run(Pipeline *pipeline, Gate *gate, uint32_t workers);
/* Whether a pipeline that pipeline_run_batch has begun is between two morsels, and has come far
   enough for several workers. */
bool gate_can_continue(const Pipeline *pipeline);
/* Runs as many morsels as have run so far, so that at most half of the work is in vain. */
Status gate_continue(Pipeline *pipeline, bool *has_ended);
/* For a stage behind the gate: waits until no other worker is in the midst of reading, and keeps
   them all waiting until gate_resume. Nothing happens if the caller works alone. */
void gate_pause(Query *query);
void gate_resume(Query *query);

#endif
