// SPDX-License-Identifier: Apache-2.0
//
// What the binder decided about a tree, recorded while a definition is resolved (stored.h). Views
// and domain checks that the tree refers to are not recorded.
#ifndef DBASPOT_SQL_STORED_TRACE_H
#define DBASPOT_SQL_STORED_TRACE_H

#include "base/map.h"
#include "sql/stored/stored.h"

/* How one node of the tree was bound. */
typedef struct NodeTrace {
    const Expr *expr;
    Oid type;
    Oid domain;                  /* over `type`, else 0 */
    Oid coerced;                 /* the target of its first implicit coercion, else 0 */
    Oid row_type;                /* that a row constructor was coerced to, else 0 */
    Oid converted;               /* the first other type that its value was converted to, else 0 */
    const struct UserCast *cast; /* that did so; NULL: a built-in conversion */
    bool is_explicit;            /* it was written as a cast */
} NodeTrace;

typedef struct BindTrace {
    U64Map *literals;      /* trace_key -> Datum, SQL NULL if the literal was read as two types */
    U64Map *extensions;    /* trace_key of a call -> the Object of its extension */
    U64Map *stars;         /* trace_key -> AstList of AstColumnRef */
    U64Map *natural_joins; /* address of the AstJoin -> AstNames: its resolved USING list */
    U64Map *replacements;  /* address of an AstNode -> the one to store in its place */
    U64Map *routines;      /* trace_key -> the user-defined routine or operator */
    U64Map *keywords;      /* trace_key of a name that is a call, not a column -> the Expr */
    StoredReferences keys; /* primary keys that made other columns functionally dependent */
    /* NULL unless they are wanted: for display (show.h), or for a routine's body. */
    U64Map *nodes;   /* address of an AstNode, and of its Expr -> NodeTrace */
    U64Map *columns; /* trace_key -> the qualified AstColumnRef */
    /* Address of an AstRangeFunction -> an AstAlias with all its columns. Likewise for each of
       several AstRowsFromItems, with a row number as its last column. */
    U64Map *functions;
    U64Map *arguments;  /* trace_key of a parameter's name -> $n, with the fields that follow */
    bool ignores_usage; /* the text is the catalog's, so the reader needs no USAGE on its schemas */
    StoredReferences casts; /* the users' casts that converted a value */
    StoredReferences
        rendering_casts; /* those that built-in functions call (bind/routine/rendering.c) */
} BindTrace;

static inline bool trace_ignores_usage(const BindEnv *env)
{
    return env->trace && env->trace->ignores_usage;
}

static inline uint64_t trace_key(int32_t location)
{
    return (uint64_t)location + 2;
}

/* Makes `env` bind a definition and record into `trace`. */
void stored_trace_init(Scope *scope, BindTrace *trace, BindEnv *env);
/* The operator that LIKE stands for; the node itself with ESCAPE or SIMILAR TO. */
AstNode *stored_like_as_operator(Scope *scope, AstLike *like);

#endif
