// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree of openCypher. It lies in the scope given to cypher_parse, and points into the
// query's text. No expression is deeper than CYPHER_DEPTH_MAX, so readers may recurse.
#ifndef DBASPOT_SQL_CYPHER_SYNTAX_H
#define DBASPOT_SQL_CYPHER_SYNTAX_H

#include "base/array.h"
#include "func/graph/cypher.h"

#define CYPHER_DEPTH_MAX  100
#define CYPHER_TOKENS_MAX 1000000
#define CYPHER_LABELS_MAX 256

typedef struct Term Term;
typedef struct CypherQuery CypherQuery;
typedef ARRAY(Term *) Terms;
typedef ARRAY(Str) Names;

/* A node or a relationship of a pattern. */
typedef struct PatternItem {
    Str name;     /* absent: anonymous */
    Names labels; /* a node has all of them, a relationship one of them */
    Term *properties;
    bool points_left, points_right;
    bool repeats;
    int64_t min, max;
} PatternItem;

typedef enum PathSearch { SEARCH_EVERY_PATH, SEARCH_ONE_SHORTEST, SEARCH_ALL_SHORTEST } PathSearch;

/* Nodes and relationships in turn. */
typedef struct Pattern {
    Str name;
    PathSearch search;
    ARRAY(PatternItem) items;
} Pattern;

typedef enum TermKind {
    TERM_CONSTANT,  /* name: the encoded value */
    TERM_PARAMETER, /* name */
    TERM_VARIABLE,  /* name */
    TERM_PROPERTY,  /* args[0].name */
    TERM_OPERATOR,  /* op(args) */
    TERM_AND,
    TERM_OR,
    TERM_XOR,
    TERM_NOT,
    TERM_IS_NULL,
    TERM_REGEX,
    TERM_CONTAINER, /* one of AGE's operators on maps and lists; the name is its function's */
    TERM_CALL,      /* name(args), in lower case; count(*) has no arguments */
    TERM_SQL_CALL,  /* args[0].name(the other args), where args[0] is a constant with the schema */
    TERM_CASE,      /* conditions and results in turn, then the default; op: CY_EQ with a subject */
    /* These five bind `name` to each item of args[0], for the filter args[1]. */
    TERM_COMPREHENSION, /* args[2] is the result */
    TERM_ALL,
    TERM_ANY,
    TERM_NONE,
    TERM_SINGLE,
    TERM_PATTERN,      /* `query` is one MATCH, which may not bind variables */
    TERM_PATTERN_LIST, /* `query` is one MATCH; args[0] is the result */
    TERM_EXISTS,       /* `query` */
    TERM_COUNT         /* the rows of `query` */
} TermKind;

typedef struct ContainerOperator {
    const char *symbol, *function;
    bool takes_string; /* on its right */
    bool gives_value;  /* instead of a truth value */
} ContainerOperator;

struct Term {
    TermKind kind;
    CypherOp op;
    Str name;
    const ContainerOperator *container; /* of TERM_CONTAINER */
    Terms args;
    bool distinct;
    bool is_random; /* it calls rand(), perhaps in `query` */
    CypherQuery *query;
    uint32_t height;
    uint64_t size; /* in terms, without those of `query` */
};

/* An item of WITH, RETURN or ORDER BY. */
typedef struct Projected {
    Term *term;
    Str name; /* the alias, else the text */
    bool is_aliased, descending;
} Projected;

typedef enum ChangeKind {
    CHANGE_PROPERTY,      /* target.key = value */
    CHANGE_REPLACE,       /* target = value */
    CHANGE_EXTEND,        /* target += value */
    CHANGE_ADD_LABELS,    /* value: a constant list */
    CHANGE_REMOVE_LABELS, /* the same */
    CHANGE_DELETE,
    CHANGE_DETACH_DELETE,
    /* The compiler makes these three from patterns. */
    CHANGE_NEW_VERTEX,
    CHANGE_NEW_EDGE,
    CHANGE_NAME_PATH /* stores a path, or any other value, in a slot */
} ChangeKind;

typedef struct Change {
    ChangeKind kind;
    Term *target, *value;
    Str key;
} Change;
typedef ARRAY(Change) Changes;

typedef enum CypherClauseKind {
    CYPHER_MATCH,
    CYPHER_UNWIND,
    CYPHER_WITH,
    CYPHER_RETURN,
    CYPHER_CREATE, /* this and the following update the graph */
    CYPHER_MERGE,
    CYPHER_CHANGE /* SET, REMOVE, DELETE */
} CypherClauseKind;

typedef struct CypherClause {
    CypherClauseKind kind;
    bool optional, distinct, star;
    ARRAY(Pattern) patterns;
    ARRAY(Projected) items; /* UNWIND has one */
    ARRAY(Projected) order;
    Term *where, *skip, *limit;
    Changes changes, on_create; /* MERGE: `changes` are those of ON MATCH */
} CypherClause;

struct CypherQuery {
    ARRAY(CypherClause) clauses;
    bool updates;
    CypherQuery *next; /* after UNION */
    bool union_all;
};

/* 42601 for a syntax error, 0A000 for what is not supported, 54001 beyond the limits above. */
Status cypher_parse(Ctx *ctx, Scope *scope, Str text, CypherQuery **out);
/* An encoded list of strings. */
Str cypher_name_list(Scope *scope, Names names);

#endif
