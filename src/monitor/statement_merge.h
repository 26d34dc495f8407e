// SPDX-License-Identifier: Apache-2.0
//
// Adds up the statement statistics of several nodes: each encodes its own, and one merges them.
// Implemented in statement_stats.c. Any thread.
#ifndef DBASPOT_MONITOR_STATEMENT_MERGE_H
#define DBASPOT_MONITOR_STATEMENT_MERGE_H

#include "base/bytes.h"
#include "monitor/statement_stats.h"

/* Once `out` has `bytes_max` bytes, further texts are cut short. */
void statement_stats_encode(StatementStats *stats, size_t bytes_max, StrBuf *out);
/* Adds any number of encodings. */
void statement_stats_merge(StatementStats *stats, ByteReader *encoded);

#endif
