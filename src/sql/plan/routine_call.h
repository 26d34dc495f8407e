// SPDX-License-Identifier: Apache-2.0
//
// What plans hold about server-side code: resolved calls, the variables that a statement reads, and
// the triggers of a modified relation. The session runs the code through RoutineHooks, on its own
// thread.
#ifndef DBASPOT_SQL_PLAN_ROUTINE_CALL_H
#define DBASPOT_SQL_PLAN_ROUTINE_CALL_H

#include "catalog/routine/shape.h"
#include "sql/plan/plan.h"

/* A parameter of a plan that stands for a variable or for one of its fields. */
typedef struct VariableRef {
    uint32_t slot;
    Str field;         /* empty: the whole variable */
    uint32_t field_at; /* where the field was when the plan was made */
    SqlType type;
    const RowShape *shape; /* of a whole record when the plan was made; NULL: it had none */
    bool needs_shape;      /* the plan holds for no other */
} VariableRef;

typedef struct VariableRefs {
    VariableRef *data;
    uint32_t count, cap;
} VariableRefs;

/* One call site. Expr.func.info points at `info`, whose is_routine is set. */
typedef struct RoutineCall {
    FuncInfo info;
    const Routine *routine;
    DeclaredType *param_types; /* by parameter, with polymorphism resolved */
    uint32_t args_count;
    DeclaredType result;
    Oid collation;           /* of the arguments; 0: the default */
    const RowShape *columns; /* of a row result; NULL if scalar or not known */
    const Expr *shape;       /* the same for bind_row_shape */
    const AstNode **written; /* of a procedure, by parameter; NULL: the default */
    Oid role;                /* that it runs as, unless it is SECURITY DEFINER; 0: the caller */
} RoutineCall;

/* A call of a support function, over the state as parameter 0 and then the other arguments. */
typedef struct AggregateStep {
    Expr *call; /* NULL: there is none */
    bool strict;
    struct Scalar *compiled;
    struct CellChange *change; /* if the call appends its argument to the state; else NULL */
} AggregateStep;

/* Expr.agg.info points at `info`, whose is_routine is set. */
typedef struct RoutineAggregate {
    AggInfo info;
    Scope *scope;
    const SessionInfo *session;
    Datum initial;
    AggregateStep transition, final, combine;
} RoutineAggregate;

typedef struct TransitionScan {
    FuncInfo info;
    bool is_new;
} TransitionScan;

enum { TRIGGER_NEW_ROW, TRIGGER_OLD_ROW };

typedef struct BoundTrigger {
    const Trigger *trigger;
    uint32_t events;     /* those of its events that this statement can cause */
    Expr *when;          /* NULL: always */
    VariableRefs refs;   /* of `when`: the slots are TRIGGER_NEW_ROW and TRIGGER_OLD_ROW */
    bool reads_settings; /* it is a legal hold, and settings may change the value of `when` */
    bool guards_columns; /* it is a legal hold on columns that only other triggers can change */
} BoundTrigger;

typedef struct TriggerSet {
    const Object *relation;
    RowShape shape;
    uint32_t events;              /* of the statement */
    ARRAY(BoundTrigger) triggers; /* in firing order */
    uint32_t before_row;          /* the events that have BEFORE ROW or INSTEAD OF triggers */
    Expr **generated; /* by column, over the row as parameters; NULL for other columns */
    /* Of a foreign table: where its rows are written, in place of an INSTEAD OF trigger. */
    const struct ForeignTarget *foreign;
} TriggerSet;

typedef struct TriggerFiring {
    const Trigger *trigger;
    const Object *relation;
    const RowShape *shape;
    uint32_t event;
    const Datum *rows[2];             /* by TRIGGER_NEW_ROW and TRIGGER_OLD_ROW; NULL: none */
    const struct RowStore *tables[2]; /* the transition tables */
    Datum *result; /* out, unless it fires afterwards: the returned row or NULL */
} TriggerFiring;

/* Kept between the rows that are tested against one legal hold. */
typedef struct HoldTest {
    Scope *scope;
    const Trigger *hold;
    struct HoldState *state; /* NULL at first */
} HoldTest;

/* Rows that have passed their BEFORE triggers, but are not written yet (exec/modify/row_hold.c). */
typedef struct HeldRows {
    Oid table;
    bool are_waiting; /* there are some, so a routine fails with 57014 before it could tell */
    bool are_needed;  /* out: a routine would read the table or have an effect */
} HeldRows;

typedef struct ActiveStatement {
    struct ActiveStatement *outer;
    const PlannedStatement *statement;
    Scope *scope;           /* outlasts its AFTER triggers; set if it may bind partitions late */
    ARRAY(Oid) late_tables; /* those partitions */
} ActiveStatement;

typedef struct RoutineHooks {
    FuncKernel call;
    SetFunc call_set, read_transition;
    const AggInfo *aggregate; /* the kernels of every RoutineAggregate */
    /* Runs the trigger's function, or queues it if its constraint is deferred. */
    Status (*fire)(void *session, Scope *scope, TriggerFiring *firing);
    bool (*is_enabled)(void *session, const Trigger *trigger);
    /* Routines mind these rows from now on, which may be NULL. Returns the previous ones. */
    HeldRows *(*mind_rows)(void *session, HeldRows *rows);
    /* Tests the condition of a legal hold that reads settings. */
    Status (*is_held)(void *session, HoldTest *test, const Datum *row, bool *out);
    /* Compiles a body in a procedural language. */
    Status (*validate)(void *session, const Routine *routine);
    /* Around the execution of a plan that has runs_routines. */
    void (*enter)(void *session, ActiveStatement *active);
    void (*leave)(void *session);
    /* Calls `fn` with the role's privileges, as a SECURITY DEFINER routine would. */
    Status (*as_role)(void *session, Oid role, Status (*fn)(void *arg), void *arg);
} RoutineHooks;

#endif
