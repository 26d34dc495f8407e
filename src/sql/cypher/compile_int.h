// SPDX-License-Identifier: Apache-2.0
//
// What the compiler's files share. Clauses add to an open Block, which is one SELECT; WITH closes
// it and opens the next over it. After the first error the functions return placeholders.
#ifndef DBASPOT_SQL_CYPHER_COMPILE_INT_H
#define DBASPOT_SQL_CYPHER_COMPILE_INT_H

#include "sql/cypher/build.h"
#include "sql/cypher/compile.h"

#define CYPHER_SOURCES_MAX   256 /* items of FROM and subqueries in one SELECT */
#define CYPHER_VARIABLES_MAX 10000
#define CYPHER_TERMS_MAX     500000
#define CYPHER_SQL_NODES_MAX 1000000u

typedef struct Block Block;

/* An id, as the key of a declared graph's table where that is known: joins can then use indexes. */
typedef struct Ref {
    AstNode *key;
    uint32_t table; /* 0: `key` is the id */
    bool is_integer;
} Ref;

/* A vertex or an edge that a pattern matches in the open block. */
typedef struct Element {
    bool is_edge;
    Ref id, start, end;
    Ref near, far; /* an edge's ends in the pattern's order */
    AstNode *labels, *properties;
    const GraphTable *table; /* if it is the only one that can match */
    Str alias;
    /* A traversal's end is joined to its table only if more than its id is needed. */
    Block *unjoined;
    Names wanted_labels;
} Element;

/* A call of cypher_traverse, whose flags are completed as its uses become known. */
typedef struct Traverse {
    AstConst *flags;
    Str alias;
    const PatternItem *edge;
} Traverse;

typedef struct Value Value;
typedef ARRAY(Value) Values;

/* A compiled expression. Its SQL is built on demand, by compile_sql. */
struct Value {
    unsigned kinds; /* that it can have, besides null */
    AstNode *sql;   /* of type agtype */
    AstNode *truth; /* of type boolean */
    AstNode *id;    /* of a vertex or an edge from an earlier block */
    Element *element;
    Traverse *traverse; /* the relationships of a variable-length pattern */
    Values *parts;      /* of a path */
};

/* A name in scope. After grouping, the result of a whole term may stand in for that term. */
typedef struct Variable {
    Str name; /* absent: anonymous, or `term` */
    const Term *term;
    Value value;
} Variable;
typedef ARRAY(Variable) VariableList;

struct Block {
    Nodes from, where;
    VariableList variables;
    Block *outer; /* whose variables are visible too */
    ARRAY(Traverse *) traverses;
};

typedef struct Compiler {
    Builder b;
    Ctx *ctx;
    const Graph *graph;
    AstNode *parameters;
    Status status;
    uint32_t aliases, sources, terms;
    bool is_random;
    bool calls_routines; /* SQL functions outside pg_catalog */
} Compiler;

/* compile.c */
void compile_fail(Compiler *c, Status status, const char *format, ...) PRINTF_LIKE(3, 4);
Str compile_alias(Compiler *c, const char *prefix);
void block_add_source(Compiler *c, Block *block, AstNode *item);
void block_add_condition(Compiler *c, Block *block, AstNode *condition);
AstSelect *block_select(Compiler *c, const Block *block, AstList values);
/* NULL if the name is absent or not in scope. */
Variable *block_find(const Block *block, Str name);
void block_define(Compiler *c, Block *block, Str name, Value value);
/* 42712 if the name is in scope. */
void block_check_new(Compiler *c, const Block *block, Str name);
/* Compiles a clause that only reads. After RETURN, the block's variables are its columns. */
void compile_clause(Compiler *c, Block *block, const CypherClause *clause);
AstNode *compile_query(Compiler *c, Block *outer, const CypherQuery *query, Names *columns);

/* element.c */
/* Adds the tables that can match the item to the block. */
Element *element_scan(Compiler *c, Block *block, const PatternItem *item, bool is_edge);
/* The vertex at which a traversal ends, which must have the labels. */
Element *element_at_end(Compiler *c, Block *block, const Traverse *traverse, Names labels);
AstNode *element_value(Compiler *c, Element *element);
AstNode *element_property(Compiler *c, Element *element, Str key);
/* A condition on a table's own column that `key = value` implies; NULL if there is none. */
AstNode *element_column_equals(Compiler *c, Element *element, Str key, AstNode *value);
/* A query of the vertex with ids[0], or of the edge with that id, start and end. */
AstNode *element_lookup(Compiler *c, AstList ids);
AstNode *ref_id(Compiler *c, Ref ref);
AstNode *ref_equals(Compiler *c, Ref a, Ref b);

/* term.c */
Value compile_term(Compiler *c, Block *block, const Term *term);
AstNode *compile_sql(Compiler *c, Value value);
AstNode *compile_condition(Compiler *c, Block *block, const Term *term);
/* Adds the conjuncts of WHERE, in forms that joins and indexes can use. */
void compile_filter(Compiler *c, Block *block, const Term *term);
void compile_property_filter(Compiler *c, Block *block, Value owner, Str key, Value value);
/* 42804 if the value cannot be of one of the kinds. */
void compile_expect(Compiler *c, Value value, unsigned kinds, const char *what);
Ref compile_ref(Compiler *c, Value value, AgKind kind);
/* A list or map (CY_LIST, CY_MAP) or path (CY_PATH) of any number of items. */
AstNode *compile_container(Compiler *c, CypherOp op, Nodes items);
/* The list of a query's only column. */
AstNode *compile_collected(Compiler *c, AstSelect *query);
bool term_equal(const Term *a, const Term *b);
bool term_mentions(const Term *term, Str name);

/* call.c */
Value compile_call(Compiler *c, Block *block, const Term *term);
Value compile_sql_call(Compiler *c, Block *block, const Term *term);
Value compile_operator(Compiler *c, CypherOp op, Values args);
bool term_is_aggregate(const Term *term);
bool term_ignores_duplicates(const Term *aggregate);
bool term_calls(const Term *term, CypherOp op);
/* The value as an aggregate of the block's rows. */
Value compile_aggregate(Compiler *c, Block *block, const Term *term);

/* match.c */
void compile_match(Compiler *c, Block *block, const CypherClause *clause);
AstNode *traverse_trail(Compiler *c, const Traverse *traverse);
AstNode *traverse_path(Compiler *c, const Traverse *traverse);

/* shortest.c */
/* Whether the pattern is a shortest path on which WHERE has conditions; whether those use a name.
 */
bool shortest_is_restricted(const Pattern *pattern, const Term *where);
bool shortest_needs(const Pattern *pattern, const Term *where, Str name);
/* The filter of cypher_traverse under those conditions. 0A000 if a search cannot obey them. */
AstNode *shortest_filter(Compiler *c, Block *block, const Pattern *pattern, const Term *where,
                         AstNode *properties);

/* project.c */
void compile_projection(Compiler *c, Block *block, const CypherClause *clause);
/* Lets traversals find each end once, where the number of paths to it cannot change the result. */
void block_allow_distinct(const Compiler *c, const Block *block, Terms aggregates);
/* Appends the value to a subquery's columns, and returns it as seen from outside. */
Value compile_export(Compiler *c, Value value, Str alias, Nodes *columns);

/* update.c */
void compile_program(Compiler *c, const CypherQuery *query, CompiledCypher *out);

#endif
