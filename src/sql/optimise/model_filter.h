// SPDX-License-Identifier: Apache-2.0
//
// Conditions that run a model cost far more than others, so they are evaluated last, whatever the
// written order. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_MODEL_FILTER_H
#define DBASPOT_SQL_OPTIMISE_MODEL_FILTER_H

#include "sql/optimise/block.h"

/* Moves them to the end of the list, in their order. */
void model_filters_last(Optimiser *o, ExprList *conditions);
/* Moves those of a block's largest relation above the joins, if another relation is filtered. */
void model_filters_after_joins(Block *b);

#endif
