// SPDX-License-Identifier: Apache-2.0
//
// With sharded tables, every node runs transactions. So the leader adds the table locks, statement
// statistics and usage counters of its followers to its own. On any other node these functions give
// only that node's figures. Any thread that may block; asking can be cancelled.
#ifndef DBASPOT_MONITOR_CLUSTER_FIGURES_H
#define DBASPOT_MONITOR_CLUSTER_FIGURES_H

#include "base/bytes.h"
#include "base/map.h"
#include "exec/usage.h"
#include "monitor/statement_stats.h"
#include "txn/lock.h"

/* Of this node. */
typedef struct FigureSources {
    TxnManager *txns;
    StatementStats *statements;
    UsageStats *usage;
    bool is_alone; /* the other nodes are not asked */
} FigureSources;

/* As lock_list. */
Status cluster_figures_list_locks(Ctx *ctx, Scope *scope, FigureSources node, LockRow **out,
                                  uint32_t *count);
/* *out lives at least as long as `scope`. */
Status cluster_figures_statements(Ctx *ctx, Scope *scope, FigureSources node, StatementStats **out);
Status cluster_figures_reset_statements(Ctx *ctx, Scope *scope, FigureSources node,
                                        StatementFilter filter);

/* Asks for the counters of the objects, an array of Oid. *out is for cluster_figures_read_usage. */
Status cluster_figures_ask_usage(Ctx *ctx, Scope *scope, FigureSources node, Str objects,
                                 U64Map **out);
/* As usage_read. */
void cluster_figures_read_usage(FigureSources node, const U64Map *asked, Oid object,
                                uint64_t out[USAGE_COUNTERS]);
/* As usage_reset. */
Status cluster_figures_reset_usage(Ctx *ctx, Scope *scope, FigureSources node, Oid database,
                                   Oid object);

/* On a follower. The leader has checked the privileges. */
void cluster_figures_serve(Scope *scope, FigureSources node, ByteReader *request, StrBuf *answer);

#endif
