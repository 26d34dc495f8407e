// SPDX-License-Identifier: Apache-2.0
//
// What the home leader tells all nodes in each round, and their answers. It calls the nodes of its
// own region, and one node in each other region, which calls the rest there and returns their
// answers together. A node that it cannot reach is called through another in the same way.
// A node gets the set table only when it answers that it lacks the present version.
#ifndef DBASPOT_SHARD_BALANCE_DIRECTIVE_H
#define DBASPOT_SHARD_BALANCE_DIRECTIVE_H

#include "shard/coord/coordinator.h"

typedef struct Directive {
    Timestamp horizon;
    Timestamp tick_ts;  /* every set should log a record at or above it */
    Timestamp reach_ts; /* the node should first catch up with the home group until there */
    NodeSet unreachable;
    NodeLoads loads;
    SetTable table;
    NodeId leaders[SETS_MAX];
    Timestamp durable_ts[SETS_MAX];
    Str sizes; /* see status_encode_sizes; may be empty */
} Directive;

/* Of the table, a brief one has only `version` and `last`. */
void directive_encode(StrBuf *out, const Directive *directive, bool is_brief);
void directive_decode(ByteReader *reader, bool is_brief, Directive *out);
/* Appends (node, answer) for each node that answers. An answer is the node's horizon, its load,
   whether it stores shards, and (set, SetReport) for the sets that it leads. */
void directive_broadcast(Coordinator *self, const Directive *directive, StrBuf *answers);

#endif
