// SPDX-License-Identifier: Apache-2.0
//
// PLAN_EXCHANGE: where rows cross between nodes. Below a gather is a fragment, which runs on the
// shards; a broadcast or shuffle inside it is an input. An input whose child is another gather goes
// directly from that fragment's nodes, and any other is computed by the coordinator. With every
// exchange left out, the plan still gives the same rows.
#ifndef DBASPOT_SQL_PLAN_EXCHANGE_H
#define DBASPOT_SQL_PLAN_EXCHANGE_H

#include "catalog/catalog.h"
#include "sql/plan/expr.h"

struct Plan;

typedef enum ExchangeKind { EXCHANGE_GATHER, EXCHANGE_BROADCAST, EXCHANGE_SHUFFLE } ExchangeKind;

typedef struct ExchangePlan {
    ExchangeKind kind;
    /* Values of the shard key: of each row of a shuffle, and of a gather that needs one shard. */
    ExprList keys;
    /* Of a gather: the fragment runs on its shards, even if it scans no table. */
    const Table *table;
    bool is_whole; /* of a gather: its fragment needs all rows to be in one shard */
    /* On a data node an input has no child, but says where its rows are: once, or for each shard.
     */
    Str *rows;
} ExchangePlan;

/* It has one value in a statement, which the coordinator can compute for the data nodes. */
bool expr_is_invariant(const Expr *expr);
/* Apart from its invariant parts, it needs neither the session nor the catalog. */
bool expr_is_shippable(const Expr *expr);

/* Equal values of the type go to the same shard. */
bool exchange_can_shuffle_by(SqlType type);

/* The input's rows come from another fragment. */
bool exchange_is_direct(const struct Plan *input);

#endif
