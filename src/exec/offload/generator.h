// SPDX-License-Identifier: Apache-2.0
//
// The state of generating one kernel, shared by fuse.c and expression.c. Functions return false for
// what a device cannot compute. No text or constant of the user's enters the source. One thread.
#ifndef DBASPOT_EXEC_OFFLOAD_GENERATOR_H
#define DBASPOT_EXEC_OFFLOAD_GENERATOR_H

#include "base/map.h"
#include "exec/offload/fused.h"

typedef struct Generator {
    Scope *scope;
    Fused *fused;
    StrBuf *code; /* where statements go: one of the next two */
    StrBuf pipeline, builds;
    U64Map *input_of;  /* by ColumnId: the input's number plus one */
    U64Map *projected; /* by ColumnId: an expression over the inputs */
    uint32_t values_count, loops;
    uint64_t max_states, float_states;
    ARRAY(const Plan *) excluded; /* nodes that failed in earlier attempts */
    const Plan *failed;
} Generator;

#define EMIT(g, ...) strbuf_printf((g)->code, __VA_ARGS__)

/* With projected columns replaced by their expressions; NULL if it is too large. */
Expr *generate_inline(Generator *g, const Expr *expr);
/* The next three take inlined expressions. */
bool generate_number(Generator *g, Expr *expr, Value *out);
bool generate_column(Generator *g, Expr *expr, WordForm form, uint32_t dictionary, Value *out);
/* Skips the row unless the condition is true. */
bool generate_filter(Generator *g, Expr *expr);
/* Multiplies a decimal up to a larger scale. */
bool generate_rescale(Generator *g, Value *value, int scale);
/* How a column of that type is sent as a number; false if it cannot be. */
bool number_form(SqlType type, WordForm *form, int *scale);

#endif
