// SPDX-License-Identifier: Apache-2.0
//
// SQL functions, operators and aggregates as vector kernels. The tables are funcs.def,
// operators.def and aggregates.def (one row each, each function row with an example that is run as
// a test); the binder resolves overloads over them by PostgreSQL's rules; pg_proc, pg_operator and
// pg_aggregate are made from them. Immutable after start; any thread.
#ifndef DBASPOT_FUNC_FUNC_H
#define DBASPOT_FUNC_FUNC_H

#include "func/operator_meaning.h"
#include "func/session_info.h"
#include "func/traits.h"
#include "types/datum.h"

#define FUNC_ARGS_MAX 8

typedef enum Volatility { IMMUTABLE, STABLE, VOLATILE } Volatility;
/* The state that a volatile function shares with other calls, unless it uses a sequence. */
typedef enum Touches { TOUCHES_ANYTHING, TOUCHES_CLOCK, TOUCHES_NOTHING } Touches;

/* Computes rows [0, rows) of the result. Strict functions: a kernel may compute garbage for rows
   with a NULL argument but must not fail on them (look at the arguments' validity before raising);
   the caller has merged the arguments' validity into out->validity. Non-strict: the kernel sets
   validity. `out` comes as a flat vector with room for `rows`; a kernel may turn it into another
   form. Arguments come in any form. Memory from call->scope. */
typedef Status (*FuncKernel)(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out);

/* A set-returning function: called repeatedly, appends rows to `out` until *done. The columns of
   `out` are flat, have room for BATCH_ROWS_MAX rows and no validity at first; a call that finds
   rows_count at BATCH_ROWS_MAX adds nothing. call->state is NULL at the first call of a set, and
   the function keeps its place there, in state_scope. Strict: the caller gives no rows if an
   argument is NULL. */
typedef Status (*SetFunc)(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                          bool *done);

/* The handler of a function that a layer above declares (catalog/declare/). It computes one row,
   as in datum_kernel.h. */
typedef Status (*FuncHandler)(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* All rows of a set, one behind the other, in call->state_scope. */
typedef struct FuncRows {
    Datum *values;
    uint32_t count;
} FuncRows;
typedef Status (*FuncSetHandler)(Session *session, FuncCall *call, const Datum *arg, FuncRows *out);

/* Result type where it depends on the arguments (numeric scales, char lengths, anyelement). */
typedef SqlType (*FuncDerive)(const SqlType *args, uint32_t args_count);
/* The same where it depends on a constant first argument, a text. */
typedef SqlType (*FuncDeriveNamed)(Str name);

/* How a function's running time grows. Only linear work may run on an event loop. */
typedef enum FuncGrowth {
    GROWTH_LINEAR,    /* with the size of the arguments */
    GROWTH_PRODUCT,   /* with the size of the first argument times that of the others */
    GROWTH_UNBOUNDED, /* with the arguments' values */
} FuncGrowth;

typedef struct FuncInfo {
    Oid oid; /* PostgreSQL's where it has one */
    const char *name;
    uint8_t args_count; /* without the variadic tail */
    Oid args[FUNC_ARGS_MAX];
    uint8_t defaults_count; /* trailing arguments that may be left out (defaults from the kernel) */
    Oid variadic;           /* element type of a VARIADIC tail, 0 none; OID_ANY: "any" */
    Oid result;
    FuncKernel kernel; /* NULL for set-returning functions */
    SetFunc set;       /* NULL for scalar functions */
    FuncDerive derive; /* NULL: result with typmod -1 */
    FuncDeriveNamed derive_named;
    Volatility volatility;
    Touches touches;
    FuncGrowth growth;
    int variant; /* tells apart the rows that share a kernel */
    bool strict;
    bool partial; /* raises errors for ordinary arguments: see expr_is_partial */
    bool uses_sequence;
    bool is_routine;   /* user-defined: the first member of a RoutineCall */
    bool template_arg; /* takes its column definition list as a last argument: a record of NULLs */
    bool reads_narrow; /* its arguments may be narrow (FuncCall) */
    bool charges_work; /* calls ctx_charge in proportion to its time, whatever its growth */
    uint16_t cost;     /* relative to an integer comparison = 1 */
    const char
        *column_names;   /* of a set function with several columns: "a,b"; types in `columns` */
    const char *example; /* "expression => text result", run as a test */
    const Oid *columns;  /* types of column_names */
    bool in_session;     /* must run on the session's thread, as a routine does */
    bool runs_model;     /* made for one call of predict(); `variant` identifies the model */
    /* Of a set function: whether one call never repeats a value of its first column. An argument
       is NULL unless it is constant. May be NULL. */
    bool (*has_key)(const Datum *const *args);
    const char *extension; /* that must be installed to call it; NULL for a core function */
    Placement placement;
    Privilege privilege;
    ParallelSafety parallel;
    KnownFunc known;
    bool writes; /* a statement that calls it is not read-only */
    bool blocks; /* it may sleep or wait, so it must not run on an event loop */
    bool leakproof;
    bool is_hidden_from_tenants;
    /* PostgreSQL added it after version 15. Applications may have defined their own, which wins. */
    bool is_newer;
    /* No PostgreSQL has it, so applications may have their own. Only func_extras finds it by name.
     */
    bool is_extra;
    /* Whether the result changes only with SessionInfo.generation. `first` is the first argument if
       that is a constant, else NULL. NULL: it may change at any time. */
    bool (*is_session_constant)(const Datum *first);
    const char *help; /* one sentence, which obj_description() shows; may be NULL */
    FuncHandler handler;
    FuncSetHandler set_handler;
    const void *data; /* for the handler */
} FuncInfo;

struct FuncCall {
    Ctx *ctx;
    Scope *scope; /* result memory: lives as long as the result vectors */
    const FuncInfo *func;
    uint32_t args_count; /* as called: defaults left out, a VARIADIC tail counted */
    SqlType result_type;
    /* The reader looks at the vector for the width of a scaled numeric: one whose type takes 128
       bits may come in 64 where all of its values fit, and a plain numeric as numeric(38,s). */
    bool may_narrow;
    /* Of a set: the reader may stop at any row. A routine may then give batches that are not full.
     */
    bool on_demand;
    const TypeIoContext *io;
    const SessionInfo *session;
    void *state;        /* kept between calls of one expression: compiled patterns, set cursors */
    Scope *state_scope; /* where state lives (the statement) */
};

/* Aggregates: states of state_bytes each, zeroed at first. Kernels see many rows at once. */
typedef struct AggCall {
    Ctx *ctx;
    Scope *scope; /* memory that states point to; one per worker; charged to work_mem */
    const struct AggInfo *agg;
    const SqlType *arg_types;
    SqlType result_type;
    int64_t shift; /* for the finish of integer sums: each value was smaller by this */
    const TypeIoContext *io;
    bool states_are_copied; /* by memcpy, so what they point to must not be overwritten */
} AggCall;

/* Rows of few groups: row i is of group codes[i], and rows_of[group] are there. */
#define AGG_FEW_MAX 256
typedef struct AggFew {
    uint32_t rows_count;
    const uint8_t *codes;
    uint32_t groups_count;
    const uint32_t *rows_of;
} AggFew;

/* Aggregates whose states are the same for the same input: it is added up once for all of them. */
typedef enum AggStateKind { AGG_STATE_OWN, AGG_STATE_SUM, AGG_STATE_SUM_FLOAT } AggStateKind;

typedef struct AggInfo {
    Oid oid;
    const char *name;
    uint8_t args_count;
    Oid args[4]; /* OID_ANY for count("any"), OID_ANYELEMENT … */
    Oid result;
    FuncDerive derive;
    /* Bytes of a state for these argument types (a multiple of 16). */
    uint32_t (*state_bytes)(const SqlType *args);
    /* rows [0, rows) of the arguments go to states[row]; rows whose NULLs the aggregate ignores are
       skipped by the kernel itself. */
    Status (*update)(AggCall *call, const Vector *const *args, uint32_t rows, void *const *states);
    /* All rows go to one state: the fast path without groups. May be NULL. */
    Status (*update_one)(AggCall *call, const Vector *const *args, uint32_t rows, void *state);
    /* states[group] of few groups. False: nothing is done, `update` must do it. May be NULL. */
    bool (*update_few)(const Vector *const *args, const AggFew *few, void *const *states);
    Status (*combine)(AggCall *call, void *into, const void *from);
    /* Writes the result of states[0..count) to out (flat, room for count), sets validity. */
    Status (*finish)(AggCall *call, void *const *states, uint32_t count, Vector *out);
    AggStateKind state_kind;
    KnownAgg known;
    bool is_routine;    /* user-defined: the first member of a RoutineAggregate */
    bool zero_if_empty; /* else NULL */
    bool ordered;     /* the order of input matters (string_agg, array_agg): ORDER BY is honoured */
    bool ordered_set; /* called with WITHIN GROUP: what it is ordered by are the last arguments */
    bool keeps_input; /* every value, in any order; later arguments are the same in all rows */
    bool is_newer, is_extra; /* as in FuncInfo */
    const char *example;     /* "select agg => text" */
    const char *extension;
} AggInfo;

/* Whether the result is the first argument of the row that the second one selects. */
static inline bool agg_picks_by_key(const AggInfo *info)
{
    return info->known == AGG_ARG_EXTREME || info->known == AGG_FIRST_OR_LAST;
}

/* Functions that exist over windows only; the executor computes them (exec/window). */
typedef enum WindowKind {
    WINDOW_ROW_NUMBER,
    WINDOW_RANK,
    WINDOW_DENSE_RANK,
    WINDOW_PERCENT_RANK,
    WINDOW_CUME_DIST,
    WINDOW_NTILE,
    WINDOW_LAG,
    WINDOW_LEAD,
    WINDOW_FIRST_VALUE,
    WINDOW_LAST_VALUE,
    WINDOW_NTH_VALUE
} WindowKind;

typedef struct WindowInfo {
    Oid oid;
    const char *name;
    WindowKind kind;
    uint8_t args_count;
    Oid args[3];
    Oid result;
    const char *example;
} WindowInfo;

typedef struct OperatorInfo {
    Oid oid;
    const char *name; /* "+", "=", "~~" … */
    Oid left;         /* 0: prefix operator */
    Oid right;
    Oid result;
    const FuncInfo *func;
    const char *commutator; /* operator names, NULL if none */
    const char *negator;
    OperatorMeaning means;
} OperatorInfo;

/* E_ORIGIN_IS_SHARED if the session has no one client address. */
Status func_check_origin(const FuncCall *call);
/* Adds a function of a layer above. REQUIRES: no other thread uses the tables yet. */
void func_register(const FuncInfo *info);
/* The kernels of rows with a handler. They check the row's privilege, and then call the handler. */
Status func_call_handler(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out);
Status func_call_set_handler(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                             bool *done);
/* 0A000 without a session, 42501 if its role may not call the function. */
Status func_check_session(FuncCall *call);
/* For FuncInfo.is_session_constant. */
bool func_always_constant(const Datum *first);
bool func_setting_is_constant(const Datum *first);

#define FUNC_ARGS(...) \
    .args = {__VA_ARGS__}, .args_count = sizeof((Oid[]){__VA_ARGS__}) / sizeof(Oid)

/* All overloads of a name; *count 0 if unknown. */
const FuncInfo *const *func_overloads(Str name, uint32_t *count);
const AggInfo *const *agg_overloads(Str name, uint32_t *count);
/* The overloads with is_extra. They serve a call only if no other function fits. */
const FuncInfo *const *func_extras(Str name, uint32_t *count);
/* As agg_overloads, or else those with is_extra, unless a plugin's function has the name. */
const AggInfo *const *agg_overloads_or_extras(Str name, uint32_t *count);
const OperatorInfo *const *operator_overloads(Str name, uint32_t *count);
const WindowInfo *const *window_overloads(Str name, uint32_t *count);
const FuncInfo *func_by_oid(Oid oid);
/* (cursor name, table oid, n): column n of the current row's key, or the whole key for -1. */
extern const FuncInfo cursor_key_func;
const AggInfo *agg_by_oid(Oid oid);
const OperatorInfo *operator_by_oid(Oid oid);
/* The operator with exactly these operand types, NULL if none. */
const OperatorInfo *operator_exact(const char *name, Oid left, Oid right);
const FuncInfo *const *func_rows(uint32_t *count);
const AggInfo *agg_rows(uint32_t *count);
const WindowInfo *window_rows(uint32_t *count);
const OperatorInfo *operator_rows(uint32_t *count);

#endif
