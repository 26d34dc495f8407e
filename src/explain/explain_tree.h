// SPDX-License-Identifier: Apache-2.0
//
// A printed plan as a tree again, for the formats of EXPLAIN that are no text: JSON for tools, dot
// for Graphviz, an HTML page to look at. Any thread.
#ifndef DBASPOT_API_EXPLAIN_TREE_H
#define DBASPOT_API_EXPLAIN_TREE_H

#include "base/array.h"
#include "base/str.h"

typedef struct ExplainProperty {
    Str key, value;
} ExplainProperty;

/* Numbers are as printed; empty where the plan has none. */
typedef struct ExplainNode {
    Str type;     /* "Index Scan Backward" */
    Str index;    /* that it uses */
    Str relation; /* that it reads, with the schema if printed */
    Str alias;
    Str name; /* of a subplan or CTE */
    Str startup_cost, total_cost, plan_rows, plan_width;
    Str startup_ms, total_ms, rows, loops; /* of one loop, with the nodes below; EXPLAIN ANALYZE */
    size_t indent;
    ARRAY(ExplainProperty) properties;
    ARRAY(struct ExplainNode *) children;
} ExplainNode;

typedef struct ExplainTree {
    ExplainNode *root;
    ARRAY(ExplainProperty) totals; /* "Planning Time", "0.759 ms" */
} ExplainTree;

/* `text` is plan_print's, and what EXPLAIN ANALYZE puts behind it; the tree refers to it. */
void explain_tree_read(Scope *scope, Str text, ExplainTree *out);
/* What this node alone took in all its loops; 0 if it did not run. */
double explain_own_ms(const ExplainNode *node);

/* The formats. */
void explain_json(StrBuf *out, const ExplainTree *tree);
void explain_yaml(StrBuf *out, const ExplainTree *tree);
void explain_xml(StrBuf *out, const ExplainTree *tree);
void explain_dot(StrBuf *out, const ExplainTree *tree);
void explain_html(StrBuf *out, const ExplainTree *tree);

#endif
