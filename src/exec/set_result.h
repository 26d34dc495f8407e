// SPDX-License-Identifier: Apache-2.0
//
// The values that a set-returning routine hands over one by one. They are collected in full
// batches, which go to a store and so to a temporary file beyond work_mem. One thread at a time.
#ifndef DBASPOT_EXEC_SET_RESULT_H
#define DBASPOT_EXEC_SET_RESULT_H

#include "exec/result_store.h"
#include "types/datum.h"

typedef struct SetResult SetResult;

SetResult *set_result_new(Scope *scope, SqlType type, ResultStore *store);
/* Where the bytes of the next value must lie. */
Scope *set_result_scope(const SetResult *set);
Status set_result_add(Ctx *ctx, SetResult *set, const Datum *value);
/* The next batch; all but the last are full. */
Status set_result_read(Ctx *ctx, Scope *scope, SetResult *set, Batch *out, bool *done);
/* Forgets the rows that were read. REQUIRES: they did not fill a batch. */
void set_result_clear(SetResult *set);

#endif
