// SPDX-License-Identifier: Apache-2.0
//
// States of aggregates that can take more values but give none back: sketches, and the aggregates
// of bits. Changes are netted by value first, so only a value that is really gone makes a state
// unknown. One thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_STATE_SUMMARY_H
#define DBASPOT_EXEC_INCREMENTAL_STATE_SUMMARY_H

#include "base/bytes.h"
#include "exec/exec.h"

typedef struct Summaries Summaries; /* what all groups share for one aggregate */
typedef struct Summary Summary;     /* of one group */

bool summary_suits(const AggInfo *info);
Status summaries_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Expr *agg, Summaries **out);
/* Applies the netted changes. Afterwards values can only be added, and they take effect at once. */
Status summaries_settle(Summaries *all);

/* *self starts as NULL. `sign` is 1 or -1. REQUIRES: the value is not NULL. */
Status summary_add(Summaries *all, Summary **self, Datum value, int sign);
/* These three REQUIRE: the summaries are settled. */
bool summary_is_known(const Summary *self);
Status summary_result(Summaries *all, Summary *self, Scope *scope, Datum *out);
Status summary_encode(Summaries *all, Summary *self, Scope *scratch, StrBuf *out);
/* The result keeps a pointer into the bytes. */
Summary *summary_decode(Summaries *all, ByteReader *in);

#endif
