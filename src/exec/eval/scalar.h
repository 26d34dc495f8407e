// SPDX-License-Identifier: Apache-2.0
//
// Evaluates an expression over parameters for a single row, without a query or batches: the fast
// path of server-side code. A Scalar is reentrant, so a routine may recurse through it. One thread.
#ifndef DBASPOT_EXEC_EVAL_SCALAR_H
#define DBASPOT_EXEC_EVAL_SCALAR_H

#include "exec/exec.h"

typedef struct Scalar Scalar;

typedef struct ScalarEnv {
    Ctx *ctx;
    Scope *scope; /* holds results */
    const TypeIoContext *io;
    const SessionInfo *session;
    const Datum *const *params;
    uint32_t params_count;
    /* By parameter, the editor that has its value, or NULL. The list itself may be NULL. */
    struct ArrayEditor *const *editors;
} ScalarEnv;

/* REQUIRES: no columns or subqueries. */
Scalar *scalar_compile(Scope *scope, const Expr *expr);
/* The result may share the bytes of a parameter. */
Status scalar_run(const ScalarEnv *env, Scalar *scalar, Datum *out);
/* Stores a value, not its out-of-line bytes, in a flat vector that has room for `capacity` rows. */
void scalar_store(Scope *scope, const Datum *value, uint32_t row, uint32_t capacity, Vector *out);

/* Keeps a value that is overwritten many times, in memory proportional to the largest one. */
typedef struct ScalarCell {
    Datum value;
    char *buffer;
    size_t capacity;
    struct ArrayEditor *editor; /* if set, it has the array, and value.string may be stale */
} ScalarCell;

Status scalar_cell_set(Ctx *ctx, Scope *scope, ScalarCell *cell, const Datum *value);
/* Brings cell->value up to date. */
Status scalar_cell_refresh(Ctx *ctx, ScalarCell *cell);
/* Before cell->value is overwritten. */
void scalar_cell_drop_editor(ScalarCell *cell);

/* An expression of integer arithmetic and comparisons alone, which runs in registers. */
typedef struct IntegerExpr IntegerExpr;
/* Instead of a result: scalar_run must decide, because of a NULL, an error or a changed type. */
#define INTEGER_UNDECIDED INT64_MIN

/* Parameter i will be the Datum at offsets[i] from `values`. NULL for other expressions. */
const IntegerExpr *scalar_as_integer(Scope *scope, const Scalar *scalar, const size_t *offsets);
int64_t integer_expr_run(const IntegerExpr *expr, const char *values);

#endif
