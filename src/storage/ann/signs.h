// SPDX-License-Identifier: Apache-2.0
//
// One bit a dimension for each member of a graph. Scanning these bits costs less than a broad
// search of the graph, and cannot get stuck in a cluster of it. They are derived from the codes
// when a graph is opened. Private to this folder; any thread.
#ifndef DBASPOT_STORAGE_ANN_SIGNS_H
#define DBASPOT_STORAGE_ANN_SIGNS_H

#include "storage/ann/codes.h"

typedef struct Signs Signs;

/* The memory that signs_new takes. */
size_t signs_bytes(const Quantizer *quantizer, uint32_t count);
/* The quantizer and the codes must last as long as `scope`. *out is NULL unless they are bytes. */
Status signs_new(Ctx *ctx, Scope *scope, const Quantizer *quantizer, const char *codes,
                 uint32_t count, const Signs **out);
/* Whether a scan is cheaper than searching the graph with this breadth. NULL is allowed. */
bool signs_pay(const Signs *self, uint32_t breadth);
/* Raises a breadth that would scan a smaller graph, until a scan pays or the graph finds about as
   much. Otherwise recall would fall when files are merged or grow. NULL is allowed. */
uint32_t signs_widen(const Signs *self, uint32_t breadth);
/* The slots of the `count` nearest members, nearest first. False if signs tell too little about the
   target's neighbours (ANN-4). REQUIRES: there are so many members, and signs_pay. */
bool signs_search(Scope *scratch, const Signs *self, const void *code, uint32_t count,
                  uint32_t *out);

#endif
