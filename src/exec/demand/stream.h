// SPDX-License-Identifier: Apache-2.0
//
// A statement whose rows are computed as they are fetched: the executor's side of a cursor. Other
// statements of the transaction may run between two calls, and the stream does not see what they
// write. One thread at a time, which may block.
#ifndef DBASPOT_EXEC_DEMAND_STREAM_H
#define DBASPOT_EXEC_DEMAND_STREAM_H

#include "exec/exec.h"

typedef struct ExecStream ExecStream;

/* Whether the statement modifies nothing, and so can be a stream. */
bool exec_stream_fits(const PlannedStatement *statement);
/* Whether rows that are never fetched must not be computed: they would be locked, call volatile
   functions, raise errors or never end. */
bool exec_stream_matters(const PlannedStatement *statement);

/* Computes no row yet. The statement, and what `env` points to, must live as long as `scope`. */
Status exec_stream_open(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                        const ExecEnv *env, ExecSink sink, ExecStream **out);
/* Gives the sink at least one row, unless the stream ends. See producer_run. After an error the
   stream cannot be used. */
Status exec_stream_run(ExecStream *stream, uint64_t wanted);
bool exec_stream_has_ended(const ExecStream *stream);
/* Reads now what it still needs from tables. *needs_all: that takes running it to its end, which
   is left to the caller. */
Status exec_stream_read_ahead(ExecStream *stream, bool *needs_all);

#endif
