// SPDX-License-Identifier: Apache-2.0
//
// SQL/JSON paths. A value of type jsonpath is its canonical text; functions parse it once per
// statement into this tree. Any thread; a tree belongs to one.
#ifndef DBASPOT_TYPES_JSONPATH_JSONPATH_H
#define DBASPOT_TYPES_JSONPATH_JSONPATH_H

#include "types/ops.h"

/* Nesting of parentheses, filters and operators. */
#define JSONPATH_DEPTH_MAX 500

typedef enum PathKind {
    /* Predicates. */
    PATH_OR,
    PATH_AND,
    PATH_EQ,
    PATH_NE,
    PATH_LE,
    PATH_GE,
    PATH_LT,
    PATH_GT,
    PATH_STARTS_WITH,
    PATH_LIKE_REGEX,
    PATH_NOT,
    PATH_IS_UNKNOWN,
    PATH_EXISTS,
    /* Arithmetic. */
    PATH_ADD,
    PATH_SUB,
    PATH_MUL,
    PATH_DIV,
    PATH_MOD,
    PATH_PLUS,
    PATH_MINUS,
    /* Primaries. */
    PATH_LITERAL,
    PATH_VARIABLE,
    PATH_ROOT,
    PATH_CURRENT,
    PATH_LAST,
    /* Accessors. */
    PATH_KEY,
    PATH_ANY_KEY,
    PATH_ANY_INDEX,
    PATH_INDEX,     /* left: PATH_SUBSCRIPT nodes, linked by `next` */
    PATH_SUBSCRIPT, /* left [to right] */
    PATH_DESCEND,
    PATH_FILTER,
    /* Methods. */
    PATH_TYPE,
    PATH_SIZE,
    PATH_ABS,
    PATH_FLOOR,
    PATH_CEILING,
    PATH_DOUBLE,
    PATH_KEYVALUE,
    PATH_BIGINT,
    PATH_INTEGER,
    PATH_NUMBER,
    PATH_DECIMAL,
    PATH_BOOLEAN,
    PATH_STRING,
    /* Methods that read datetimes. */
    PATH_DATETIME,
    PATH_DATE,
    PATH_TIME, /* from here on with a precision */
    PATH_TIME_TZ,
    PATH_TIMESTAMP,
    PATH_TIMESTAMP_TZ,
    PATH_KINDS
} PathKind;

#define PATH_LEVEL_LAST UINT32_MAX

typedef struct PathNode {
    PathKind kind;
    struct PathNode *left, *right;
    struct PathNode *next; /* the accessor that is applied to this node's results */
    Str text;              /* key, variable, pattern or template; of a literal, its jsonb */
    char flags[6];         /* of like_regex, in the order "ismxq" */
    uint32_t first, last;  /* the levels of .** */
    int32_t args[2];       /* a method's precision and scale */
    uint32_t args_count;
    uint32_t height;
    void *regex; /* compiled by the executor */
} PathNode;

typedef struct JsonPath {
    Scope *scope;
    PathNode *root;
    bool strict;
} JsonPath;

/* The spelling of a kind, and the precedence of a binary operator from 1 (else 0). */
typedef struct PathSyntax {
    const char *text;
    int precedence;
} PathSyntax;
extern const PathSyntax jsonpath_syntax[PATH_KINDS];

/* 42601, or 54001 beyond JSONPATH_DEPTH_MAX. */
Status jsonpath_parse(Ctx *ctx, Scope *scope, Str text, JsonPath *out);

#endif
