// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN's default format, in PostgreSQL's words and indentation: a line for each node, then its
// details, its subplans and its inputs.
#include "explain/explain.h"

#include "func/quote.h"

#define ARROW "->  "

static void write_title(StrBuf *out, const ExplainNode *node)
{
    strbuf_append_c(out, node->type);
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        strbuf_append_c(out, i ? ", " : " using ");
        sql_quote_identifier(out, node->indexes.data[i]);
    }
    if (node->relation.len == 0)
        return;
    strbuf_append_c(out, " on ");
    sql_quote_identifier(out, node->relation);
    if (!str_equal(node->alias, node->relation)) {
        strbuf_append_char(out, ' ');
        sql_quote_identifier(out, node->alias);
    }
}

static void write_numbers(StrBuf *out, const ExplainNode *node)
{
    if (node->has_estimates)
        strbuf_printf(out, "  (cost=0.00..%.2f rows=%.0f width=%d)", node->cost, node->plan_rows,
                      node->plan_width);
    if (node->run == EXPLAIN_NEVER_RAN)
        strbuf_append_c(out, " (never executed)");
    if (node->run == EXPLAIN_RAN)
        strbuf_printf(out, " (actual time=0.000..%.3f rows=%.0f loops=%llu)", node->ms, node->rows,
                      (unsigned long long)node->loops);
}

/* The title continues the current line, at `column`. */
static void write_node(StrBuf *out, const ExplainNode *node, int column)
{
    int indent = column + 2;

    write_title(out, node);
    write_numbers(out, node);
    strbuf_append_char(out, '\n');
    for (uint32_t i = 0; i < node->properties.count; i++) {
        const ExplainProperty *property = &node->properties.data[i];
        strbuf_printf(out, "%*s%s: %.*s\n", indent, "", property->key, (int)property->value.len,
                      property->value.ptr);
    }
    for (uint32_t i = 0; i < node->children.count; i++) {
        const ExplainNode *child = node->children.data[i];
        int arrow_at = child->name ? indent + 2 : indent;
        if (child->name)
            strbuf_printf(out, "%*s%s\n", indent, "", child->name);
        strbuf_printf(out, "%*s" ARROW, arrow_at, "");
        write_node(out, child, arrow_at + (int)strlen(ARROW));
    }
}

void explain_text(StrBuf *out, const ExplainTree *tree)
{
    write_node(out, tree->root, 0);
    for (uint32_t i = 0; i < tree->times.count; i++)
        strbuf_printf(out, "%s: %.3f ms\n", tree->times.data[i].key, tree->times.data[i].ms);
}
