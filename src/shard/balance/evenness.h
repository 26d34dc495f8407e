// SPDX-License-Identifier: Apache-2.0
//
// Which placed database should move, so that the sets of one policy carry equal loads. A database's
// load is its share of the work, plus its share of the bytes, plus a little for being there. A pure
// function.
#ifndef DBASPOT_SHARD_BALANCE_EVENNESS_H
#define DBASPOT_SHARD_BALANCE_EVENNESS_H

#include "shard/balance/set_table.h"

typedef struct DatabaseLoad {
    Oid database;
    SetId set;
    double work; /* transactions per second, or their equivalent in rows */
    double bytes;
} DatabaseLoad;

typedef struct EvenSets {
    bool are_open[SETS_MAX]; /* only their databases are considered */
    uint32_t busy[SETS_MAX]; /* the NodeLoad.load of each one's leader */
} EvenSets;

/* NULL: none should move; else *to is its new set. */
const DatabaseLoad *evenness_choose(const DatabaseLoad *loads, uint32_t count, const EvenSets *sets,
                                    SetId *to);

#endif
