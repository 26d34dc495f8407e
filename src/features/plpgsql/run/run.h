// SPDX-License-Identifier: Apache-2.0
//
// The interpreter's state during one call, and its steps. Every statement kind has one function,
// listed in statements.def.
#ifndef DBASPOT_PLPGSQL_RUN_RUN_H
#define DBASPOT_PLPGSQL_RUN_RUN_H

#include "exec/eval/scalar.h"
#include "features/plpgsql/plpgsql.h"
#include "features/plpgsql/program.h"

typedef struct PlSlot {
    ScalarCell cell; /* of a row variable only value.is_null is used */
    DeclaredType type;
    const RowShape *shape; /* NULL: a scalar, or a record that has not been assigned */
    ScalarCell *fields;
    Scope *scope; /* of a record's shape and fields; NULL: the call's */
} PlSlot;

typedef enum PlFlow { FLOW_NEXT, FLOW_EXIT, FLOW_CONTINUE, FLOW_RETURN } PlFlow;

typedef struct PlRun {
    Variables variables;
    Invocation *invocation;
    Session *session;
    Ctx *ctx;
    bool is_metered; /* its processor time counts for a tenant */
    PlProgram *program;
    PlSlot *slots;
    Scope *scratch;      /* PL-1 */
    const PlName *names; /* of the expression that is being evaluated */
    PlFlow flow;
    const PlStatement *destination; /* of FLOW_EXIT and FLOW_CONTINUE */
    uint64_t row_count;
    const Error *handled; /* inside an exception handler */
    const PlStatement *current;
    const PlVariable *initializing;
    bool has_context; /* the pending error names this call already */
} PlRun;
#define PL_STATEMENT(kind, run) Status run(PlRun *r, const PlStatement *s);
#include "features/plpgsql/statements.def"
#undef PL_STATEMENT

/* call.c */
void pl_add_context(PlRun *r);

/* control.c */
Status pl_run_statements(PlRun *r, const PlStatements *list);
/* Runs a loop's body once; *more tells whether the loop goes on. */
Status pl_iterate(PlRun *r, const PlStatement *loop, bool *more);

/* errors.c: a block's body under its exception handlers. */
Status pl_run_guarded(PlRun *r, const PlStatement *block);

/* variables.c */
Variables pl_variables(const PlProgram *program);
Status pl_resolve_type(Session *session, PlProgram *program, PlVariable *variable);
/* Gives a slot its type and makes it NULL. `shape` must outlive the call. */
void pl_define(PlRun *r, uint32_t slot, DeclaredType type, const RowShape *shape);
/* The same with a value, whose fields it shares. */
void pl_define_row(PlRun *r, uint32_t slot, DeclaredType type, const RowShape *shape,
                   const Datum *row);
/* The same with the variable's declared type. */
Status pl_reset(PlRun *r, uint32_t slot);
Status pl_read(PlRun *r, Scope *scope, uint32_t slot, Datum *out);
Status pl_read_fields(PlRun *r, Scope *scope, const PlSlot *slot, Datum **out);
Status pl_assign(PlRun *r, PlTarget target, Datum *value);
Status pl_assign_expr(PlRun *r, const PlTarget *target, PlExpr *expr);
/* To one row variable or a list of scalars. `fields` NULL: all are NULL. */
Status pl_assign_row(PlRun *r, const PlTargets *targets, const RowShape *shape,
                     const Datum *fields);
Status pl_eval_as(PlRun *r, PlExpr *expr, Oid type, Datum *out);
Status pl_eval_condition(PlRun *r, PlExpr *expr, bool *out);
/* The value's output form; absent for NULL. */
Str pl_text(PlRun *r, const Datum *value);

static inline Status pl_eval(PlRun *r, PlExpr *expr, Datum *out)
{
    r->names = expr->names;
    return nested_value(r->session, r->scratch, &expr->query, &r->variables, out);
}

static inline void pl_set_found(PlRun *r, bool found)
{
    r->slots[r->program->found].cell.value = (Datum){.type = sql_type(OID_BOOL), .boolean = found};
}

#endif
