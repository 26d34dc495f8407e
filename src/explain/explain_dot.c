// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN (FORMAT dot): a graph for Graphviz. Rows flow upwards; the wider an arrow, the more rows.
// Nodes are numbered in the order in which they are printed.
#include "explain/explain.h"

#include <math.h>

static void append_escaped(StrBuf *out, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\')
            strbuf_append_char(out, '\\');
        strbuf_append_char(out, text.ptr[i]);
    }
}

/* A line of the label, left-justified. */
static void append_line(StrBuf *out, const char *label, Str text)
{
    if (text.len == 0)
        return;
    strbuf_append_c(out, label);
    append_escaped(out, text);
    strbuf_append_c(out, "\\l");
}

static void write_edge(StrBuf *out, const ExplainNode *child, uint32_t child_id, uint32_t parent_id)
{
    double rows = child->run == EXPLAIN_RAN ? child->rows : child->plan_rows;

    strbuf_printf(out, "  n%u -> n%u [label=\"", child_id, parent_id);
    if (child->run == EXPLAIN_RAN || child->has_estimates)
        strbuf_printf(out, "%.0f", rows);
    strbuf_printf(out, "\", penwidth=%.1f];\n", 1 + log10(1 + rows) / 2);
}

static void write_node(StrBuf *out, const ExplainNode *node, uint32_t *next_id)
{
    uint32_t id = (*next_id)++;

    strbuf_printf(out, "  n%u [label=\"", id);
    if (node->name)
        append_line(out, "", str_from(node->name));
    append_line(out, "", str_from(node->type));
    append_line(out, "on ", node->relation);
    for (uint32_t i = 0; i < node->indexes.count; i++)
        append_line(out, "using ", node->indexes.data[i]);
    for (uint32_t i = 0; i < node->properties.count; i++) {
        strbuf_append_c(out, node->properties.data[i].key);
        append_line(out, ": ", node->properties.data[i].value);
    }
    if (node->run == EXPLAIN_RAN)
        strbuf_printf(out, "%.3f ms\\l", explain_own_ms(node));
    strbuf_append_c(out, "\"];\n");
    for (uint32_t i = 0; i < node->children.count; i++) {
        const ExplainNode *child = node->children.data[i];
        uint32_t child_id = *next_id;
        write_node(out, child, next_id);
        write_edge(out, child, child_id, id);
    }
}

void explain_dot(StrBuf *out, const ExplainTree *tree)
{
    uint32_t next_id = 0;

    strbuf_append_c(out, "digraph plan {\n"
                         "  rankdir=BT;\n"
                         "  node [shape=box, style=rounded, fontname=\"sans-serif\"];\n"
                         "  edge [fontname=\"sans-serif\"];\n");
    write_node(out, tree->root, &next_id);
    strbuf_append_char(out, '}');
}
