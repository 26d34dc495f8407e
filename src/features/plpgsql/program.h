// SPDX-License-Identifier: Apache-2.0
//
// A compiled PL/pgSQL body. Variables are numbered; embedded SQL is parsed at compile time and
// planned at first use. Belongs to one session.
#ifndef DBASPOT_PLPGSQL_PROGRAM_H
#define DBASPOT_PLPGSQL_PROGRAM_H

#include "session/nested/nested.h"

#define PL_NO_SLOT UINT32_MAX

/* The names in scope, innermost first. */
typedef struct PlName {
    const struct PlName *outer;
    Str label; /* of the block that declares it; empty: none */
    Str name;
    uint32_t slot;
} PlName;

typedef struct PlExpr {
    NestedQuery query;
    const PlName *names;
} PlExpr;

typedef ARRAY(PlExpr *) PlExprs;

/* A variable, or a field of one. */
typedef struct PlTarget {
    uint32_t slot;
    Str field; /* empty: the whole variable */
} PlTarget;

typedef ARRAY(PlTarget) PlTargets;

typedef struct PlVariable {
    Str name;
    uint32_t line;
    AstTypeName *type_name; /* NULL once it has been resolved into `type` and `shape` */
    DeclaredType type;
    const RowShape *shape; /* of a composite type */
    PlTarget like;         /* variable%TYPE; else the slot is PL_NO_SLOT */
    AstName collation;     /* as written; absent: that of its type or of the call */
    bool constant, not_null;
    bool is_assigned; /* a statement has it as its target */
    PlExpr *initial;
    PlExpr *cursor_query; /* of a bound cursor, whose arguments are the next slots */
    uint32_t cursor_args_count;
    bool no_scroll;
} PlVariable;

/* A trigger function's first slots. */
enum {
    PL_NEW,
    PL_OLD,
    PL_TG_NAME,
    PL_TG_WHEN,
    PL_TG_LEVEL,
    PL_TG_OP,
    PL_TG_RELID,
    PL_TG_RELNAME,
    PL_TG_TABLE_NAME,
    PL_TG_TABLE_SCHEMA,
    PL_TG_NARGS,
    PL_TG_ARGV,
    PL_TRIGGER_SLOTS
};

/* An event trigger function's first slots. */
enum { PL_TG_EVENT, PL_TG_TAG };

typedef enum PlKind {
#define PL_STATEMENT(kind, run) kind,
#include "features/plpgsql/statements.def"
#undef PL_STATEMENT
} PlKind;

/* What RAISE ... USING sets and GET DIAGNOSTICS reads. */
typedef enum PlItem {
    PL_ITEM_SQLSTATE,
    PL_ITEM_MESSAGE,
    PL_ITEM_DETAIL,
    PL_ITEM_HINT,
    PL_ITEM_COLUMN,
    PL_ITEM_CONSTRAINT,
    PL_ITEM_DATATYPE,
    PL_ITEM_TABLE,
    PL_ITEM_SCHEMA,
    PL_ITEM_ERROR_CONTEXT,
    PL_ITEM_ROW_COUNT,
    PL_ITEM_CONTEXT,
    PL_ITEMS_COUNT
} PlItem;

typedef struct PlOption {
    PlItem item;
    PlExpr *value;   /* RAISE */
    PlTarget target; /* GET DIAGNOSTICS */
} PlOption;

typedef struct PlStatement PlStatement;
typedef ARRAY(PlStatement *) PlStatements;

/* An arm of IF or CASE, or an exception handler. */
typedef struct PlBranch {
    PlExpr *condition;    /* NULL: ELSE */
    ARRAY(Str) sqlstates; /* an empty one stands for OTHERS */
    PlStatements body;
} PlBranch;

typedef struct PlSource {
    PlExpr *query;
    bool dynamic; /* `query` computes the text */
    PlExprs params;
} PlSource;

/* statements.def tells which members each kind uses. */
struct PlStatement {
    PlKind kind;
    const char *words; /* for error context */
    uint32_t line;
    Str label;
    PlExpr *expr;
    PlExprs args;
    PlSource source;
    PlTargets targets;
    PlStatements body;
    ARRAY(PlBranch) branches;
    ARRAY(PlOption) options;
    uint32_t slot;
    bool may_be_left; /* by an EXIT, CONTINUE or RETURN inside it */
    union {
        bool strict, reverse, chain, stacked, no_scroll;
        uint32_t slice;
        const PlStatement *destination;
        AstFetch fetch;
        struct {
            uint32_t first, end;
        } declared;
        struct {
            bool is_error;
            NoticeLevel level;
            Str condition, format;
        } raise;
    };
};

typedef struct PlProgram {
    Scope *scope;
    ARRAY(PlVariable *) variables; /* the routine's parameters come first */
    uint32_t found;                /* the slot of FOUND */
    uint32_t result;               /* of $0, or PL_NO_SLOT */
    VariableConflict conflict;
    bool print_strict_params;
    PlStatement *block;
    bool is_built_in;
    bool is_lenient;      /* see routine_is_lenient */
    ARRAY(Str) shadowing; /* the declared names that hide others */
} PlProgram;

Status pl_compile(Ctx *ctx, Scope *scope, const Routine *routine, PlProgram **out);
/* The variable that the path starts with, or NULL. *used: how many parts of the path name it. */
const PlName *pl_find_name(const PlName *names, const Str *path, uint32_t count, uint32_t *used);
/* The SQLSTATE of a condition name; 42704 if there is none. */
Status pl_condition_sqlstate(Ctx *ctx, Str name, Str *out);
bool pl_is_sqlstate(Str text);
/* The keyword of an option of RAISE. */
const char *pl_option_name(PlItem item);

#endif
