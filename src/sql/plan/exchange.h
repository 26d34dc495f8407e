// SPDX-License-Identifier: Apache-2.0
//
// PLAN_EXCHANGE: where rows cross between the coordinator and the data nodes. Below a gather is a
// fragment, which runs on the shards; a broadcast or shuffle inside it is an input that the
// coordinator computes. With every exchange left out, the plan still gives the same rows.
#ifndef DBASPOT_SQL_PLAN_EXCHANGE_H
#define DBASPOT_SQL_PLAN_EXCHANGE_H

#include "sql/plan/expr.h"

typedef enum ExchangeKind { EXCHANGE_GATHER, EXCHANGE_BROADCAST, EXCHANGE_SHUFFLE } ExchangeKind;

typedef struct ExchangePlan {
    ExchangeKind kind;
    /* Values of the shard key: of each row of a shuffle, and of a gather that needs one shard. */
    ExprList keys;
    /* On a data node an input has no child, but encoded batches: one list, or one for each shard.
     */
    Str *rows;
} ExchangePlan;

/* It has one value in a statement, which the coordinator can compute for the data nodes. */
bool expr_is_invariant(const Expr *expr);
/* Apart from its invariant parts, it needs neither the session nor the catalog. */
bool expr_is_shippable(const Expr *expr);

#endif
