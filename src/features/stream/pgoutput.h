// SPDX-License-Identifier: Apache-2.0
//
// Turns journal entries into the messages of PostgreSQL's pgoutput plugin, for some publications.
// A transaction's end position is its commit timestamp; its changes have distinct positions just
// below. One thread at a time.
#ifndef DBASPOT_STREAM_PGOUTPUT_H
#define DBASPOT_STREAM_PGOUTPUT_H

#include "catalog/stream/change_entry.h"
#include "sql/ast.h"

typedef struct Output Output;

/* Checks the plugin's options. `messages` gets the form of message.h.
   `catalog` NULL: the publications need not exist. */
Status pgoutput_open(Ctx *ctx, Scope *scope, const Catalog *catalog,
                     const AstSenderCommand *options, StrBuf *messages, Output **out);
/* Leaves out the tables for which `selects` is false. */
typedef bool (*TableFilter)(const void *arg, Str schema, Str name);
void pgoutput_filter(Output *self, TableFilter selects, const void *arg);
/* No change gets this position; those up to it move down by one. */
void pgoutput_avoid(Output *self, uint64_t lsn);
/* `rows_after`: at least as many as follow the entry in its transaction. */
Status pgoutput_entry(Ctx *ctx, Output *self, const ChangeEntry *entry, Timestamp ts,
                      uint64_t rows_after);
/* Ends the open transaction, if it had any published change. */
void pgoutput_commit(Output *self);

static inline uint32_t pgoutput_xid(Timestamp ts)
{
    return (uint32_t)((ts >> TIMESTAMP_COUNTER_BITS) + (ts << 20));
}
/* Entries of tables whose policies bind this role raise 42501. */
void pgoutput_set_reader(Output *self, const Catalog *catalog, Oid role);

#endif
