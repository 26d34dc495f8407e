// SPDX-License-Identifier: Apache-2.0
//
// A sketch is an aggregate whose state is a summary that changes in place, and that can be sent to
// another node. Besides its own row, each has two stages in analytics_aggregates.def: one returns
// the state as a bytea, and one merges such states into the result. Statements cannot name the
// stages, so only the planner decides which bytes they read. All arguments after the first are the
// same in all rows. Any thread.
#ifndef DBASPOT_FUNC_ANALYTICS_SKETCH_H
#define DBASPOT_FUNC_ANALYTICS_SKETCH_H

#include "func/func.h"

/* The numbers are added to the sketch's oid. */
typedef enum SketchStage { SKETCH_WHOLE, SKETCH_SAVE, SKETCH_MERGE, SKETCH_STAGES } SketchStage;

/* True for the stages too. */
bool agg_is_sketch(const AggInfo *info);
bool sketch_is_stage(const AggInfo *info);
/* REQUIRES: `whole` is a sketch, and no stage. */
const AggInfo *sketch_stage(const AggInfo *whole, SketchStage stage);
/* Whether the result has some of the values themselves, in their order. */
bool sketch_lists_values(const AggInfo *info);

#endif
