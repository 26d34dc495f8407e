// SPDX-License-Identifier: Apache-2.0
//
// The functions of cypher.def, as the Cypher compiler and their kernels see them. Any thread.
// The compiler uses their kinds to report type errors before a query runs.
#ifndef DBASPOT_FUNC_GRAPH_CYPHER_H
#define DBASPOT_FUNC_GRAPH_CYPHER_H

#include "func/func.h"
#include "types/graph/agtype.h"

/* The id of a row of a declared graph is its table's number above so many bits of its key. */
#define GRAPH_KEY_BITS    48
/* Before each pass over a longer value, a kernel checks for cancellation. */
#define CYPHER_LONG_BYTES 4096

typedef enum CypherOp {
#define CYPHER(id, ...) id,
#include "func/graph/cypher.def"
#undef CYPHER
    CYPHER_OPS_COUNT
} CypherOp;

#define cypher_growth(op)                                                    \
    ((op) == CY_RANGE ? GROWTH_UNBOUNDED                                     \
     : (op) == CY_REPLACE || (op) == CY_DISJOINT || (op) == CY_HAS_LABELS || \
             (op) == CY_HAS_PROPERTIES                                       \
         ? GROWTH_PRODUCT                                                    \
         : GROWTH_LINEAR)

/* One row's call. A body appends its result to `out`; appending nothing means null. */
/* The items of the list that the rows of one batch were last looked up in. */
typedef struct ListIndex {
    Str list;
    struct U64Map *items; /* by hash, a Str; NULL until the list is met a second time */
    bool has_null;
} ListIndex;

typedef struct CypherCall {
    Ctx *ctx;
    Scope *scope;
    CypherOp op;
    const Str *arg;
    uint32_t count;
    StrBuf *out;
    ListIndex *index; /* may be NULL */
} CypherCall;

typedef struct CypherFunction {
    const char *name;
    Status (*body)(const CypherCall *call);
    Oid type;
    int required, all;
    bool strict;
    unsigned result, args[5];
} CypherFunction;

extern const CypherFunction cypher_functions[CYPHER_OPS_COUNT];

#define CYPHER(id, oid, name, body, ...) Status cypher_eval_##body(const CypherCall *c);
#include "func/graph/cypher.def"
#undef CYPHER

/* Raises 42804: `what` cannot take a value of that kind. */
Status cypher_type_error(Ctx *ctx, const char *what, AgKind kind);
/* The map of a map, a vertex or an edge; an error if the entity was deleted. */
Status cypher_properties(Ctx *ctx, Str value, Str *out);
/* 54000 or 53200 unless a result of this size can be built. */
Status cypher_check_size(const CypherCall *c, uint128_t bytes);

/* The flags of cypher_traverse(graph, types, filter, flags, min, max, start, target). The filter is
   a map of properties, or a list of that, the ids of vertices to avoid, and those of edges. */
enum {
    TRAVERSE_OUTGOING = 1 << 0,
    TRAVERSE_INCOMING = 1 << 1,
    TRAVERSE_ONE_SHORTEST = 1 << 2,
    TRAVERSE_ALL_SHORTEST = 1 << 3,
    TRAVERSE_TO_TARGET = 1 << 4,
    TRAVERSE_TRAIL = 1 << 5,    /* the ids along each path are wanted */
    TRAVERSE_REVERSED = 1 << 6, /* and are listed from the end to the start */
    TRAVERSE_DISTINCT = 1 << 7  /* equal rows may be left out */
};

/* Whether a traversal gives each end once, whatever the number of paths to it. */
static inline bool traverse_ends_once(int32_t flags, int64_t min)
{
    return flags & TRAVERSE_ONE_SHORTEST ||
           (flags & TRAVERSE_DISTINCT && !(flags & (TRAVERSE_ALL_SHORTEST | TRAVERSE_TRAIL)) &&
            min <= 1);
}

/* FuncInfo.has_key of cypher_traverse. */
bool traverse_has_key(const Datum *const *args);

/* The rows of a set function that runs in the session, which leaves this in FuncCall.state. */
typedef struct GraphRows {
    Status (*next)(struct GraphRows *self, FuncCall *call, Batch *out, bool *finished);
} GraphRows;

#endif
