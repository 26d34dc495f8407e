// SPDX-License-Identifier: Apache-2.0
//
// The formats of EXPLAIN: text, documents for tools, a graph for Graphviz and a web page. Each is
// printed from the same tree. Any thread.
#ifndef DBASPOT_EXPLAIN_EXPLAIN_H
#define DBASPOT_EXPLAIN_EXPLAIN_H

#include "sql/ast.h"
#include "sql/plan/explain_tree.h"

typedef struct ExplainTime {
    const char *key; /* "Planning Time" */
    double ms;
} ExplainTime;

typedef struct ExplainTree {
    const ExplainNode *root;
    ARRAY(ExplainTime) times;
} ExplainTree;

typedef struct ExplainFormat {
    const char *name;
    void (*write)(StrBuf *out, const ExplainTree *tree);
} ExplainFormat;

typedef struct ExplainOptions {
    bool analyze;
    bool costs;
    bool summary; /* times below the plan */
    const ExplainFormat *format;
} ExplainOptions;

Status explain_read_options(Ctx *ctx, Scope *scope, const AstExplain *ast, ExplainOptions *out);

/* What this node alone took in all its loops; 0 if it did not run. */
static inline double explain_own_ms(const ExplainNode *node)
{
    double ms = node->ms * (double)node->loops;

    for (uint32_t i = 0; i < node->children.count; i++)
        ms -= node->children.data[i]->ms * (double)node->children.data[i]->loops;
    return MAX(ms, 0);
}

/* Each line of the text ends with a newline. */
void explain_text(StrBuf *out, const ExplainTree *tree);
void explain_json(StrBuf *out, const ExplainTree *tree);
void explain_yaml(StrBuf *out, const ExplainTree *tree);
void explain_xml(StrBuf *out, const ExplainTree *tree);
void explain_dot(StrBuf *out, const ExplainTree *tree);
void explain_html(StrBuf *out, const ExplainTree *tree);

#endif
