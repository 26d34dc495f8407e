// SPDX-License-Identifier: Apache-2.0
//
// What a kind of sketch implements. sketch.c makes the aggregate and its stages of it. A state is
// zeroed at first, and what it points to lies in the call's scope. Private to this folder.
#ifndef DBASPOT_FUNC_ANALYTICS_SKETCH_INT_H
#define DBASPOT_FUNC_ANALYTICS_SKETCH_INT_H

#include "base/bytes.h"
#include "func/agg.h"

#define SKETCH_STATE_BYTES 64u
/* The tables of many groups exceed the processor's cache, so they are fetched this far ahead. */
#define SKETCH_ROWS_AHEAD  16u

/* Row i of the arguments goes to states[i & mask]. */
typedef struct SketchRows {
    const Vector *const *args;
    uint32_t count, mask;
    void *const *states;
} SketchRows;

typedef struct SketchKind {
    Status (*add)(AggCall *call, const SketchRows *rows);
    Status (*combine)(AggCall *call, void *into, const void *from);
    void (*save)(const void *state, StrBuf *out);
    /* Adds a saved state. */
    Status (*merge)(AggCall *call, void *into, ByteReader *saved);
    /* *out comes as a NULL of the result's type. `scratch` is emptied after each call. */
    Status (*finish)(AggCall *call, Scope *scratch, const void *state, Datum *out);
} SketchKind;

extern const SketchKind sketch_distinct, sketch_quantiles, sketch_top_values, sketch_all_values,
    sketch_buckets;

/* As scope_alloc_data in the call's scope, but zeroed. */
Status sketch_alloc(AggCall *call, size_t bytes, void **out);

#endif
