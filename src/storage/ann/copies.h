// SPDX-License-Identifier: Apache-2.0
//
// Finds the rows of a column file that have equal codes, while its graph is built. Copies would
// fill each other's links and a search's candidates, so only the first becomes a member (ANN-5).
// Private to this folder; any thread.
#ifndef DBASPOT_STORAGE_ANN_COPIES_H
#define DBASPOT_STORAGE_ANN_COPIES_H

#include "base/scope.h"
#include "base/str.h"

typedef struct AnnCopies AnnCopies;

Status ann_copies_new(Ctx *ctx, Scope *scope, uint32_t rows_count, AnnCopies **out);
/* True if the row is the first with its code. Otherwise it joins the chain of that one. */
bool ann_copies_add(AnnCopies *self, uint32_t row, Str code);
/* The chains: for each row the next one, or ANN_NO_ROW. NULL if all codes are distinct. */
const uint32_t *ann_copies_chains(const AnnCopies *self);

#endif
