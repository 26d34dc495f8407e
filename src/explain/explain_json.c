// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN (FORMAT JSON): the document that PostgreSQL gives, for tools that draw plans. Nodes are
// printed recursively.
#include "explain/explain_tree.h"
#include "types/json.h"

static void end_line(StrBuf *out, int depth)
{
    strbuf_append_char(out, '\n');
    for (int i = 0; i < depth; i++)
        strbuf_append_c(out, "  ");
}

/* For the next member of an object or list. */
static void line_start(StrBuf *out, int depth)
{
    char last = out->ptr[out->len - 1];

    if (last != '{' && last != '[')
        strbuf_append_char(out, ',');
    end_line(out, depth);
}

/* "12" or "12.5". */
static bool is_number(Str text)
{
    uint32_t dots = 0;

    for (size_t i = 0; i < text.len; i++) {
        bool inside = i > 0 && i + 1 < text.len;
        if (text.ptr[i] == '.' && inside)
            dots++;
        else if (text.ptr[i] < '0' || text.ptr[i] > '9')
            return false;
    }
    return text.len > 0 && dots <= 1;
}

static void write_property(StrBuf *out, int depth, ExplainProperty property)
{
    line_start(out, depth);
    json_append_string(out, property.key);
    strbuf_append_c(out, ": ");
    if (is_number(property.value))
        strbuf_append_str(out, property.value);
    else
        json_append_string(out, property.value);
}

static void write_text(StrBuf *out, int depth, const char *key, Str value)
{
    write_property(out, depth, (ExplainProperty){str_from(key), value});
}

static void write_number(StrBuf *out, int depth, const char *key, Str number)
{
    if (number.len == 0)
        return;
    line_start(out, depth);
    strbuf_printf(out, "\"%s\": %.*s", key, (int)number.len, number.ptr);
}

static void write_title(StrBuf *out, int depth, const ExplainNode *node)
{
    write_text(out, depth, "Node Type", node->type);
    line_start(out, depth);
    strbuf_append_c(out, "\"Parallel Aware\": false");
    line_start(out, depth);
    strbuf_append_c(out, "\"Async Capable\": false");
    if (node->index.len)
        write_text(out, depth, "Index Name", node->index);
    if (node->relation.len) {
        write_text(out, depth, "Relation Name", node->relation);
        write_text(out, depth, "Alias", node->alias);
    }
}

static bool is_list(Str key)
{
    return str_is(key, "Sort Key") || str_is(key, "Group Key") ||
           str_is(key, "Conflict Arbiter Indexes");
}

/* "a, f(b, c)" as two strings. */
static void write_list(StrBuf *out, int depth, ExplainProperty property)
{
    Str rest = property.value;
    int nested = 0;
    size_t start = 0;

    line_start(out, depth);
    strbuf_printf(out, "\"%.*s\": [", (int)property.key.len, property.key.ptr);
    for (size_t i = 0; i <= rest.len; i++) {
        char c = i < rest.len ? rest.ptr[i] : ',';
        nested += (c == '(') - (c == ')');
        if (c != ',' || (nested && i < rest.len))
            continue;
        strbuf_append_c(out, start ? ", " : "");
        json_append_string(out, str_trim((Str){rest.ptr + start, i - start}));
        start = i + 1;
    }
    strbuf_append_char(out, ']');
}

static void write_node(StrBuf *out, const ExplainNode *node, int depth, const char *relationship);

static void write_children(StrBuf *out, const ExplainNode *node, int depth)
{
    line_start(out, depth);
    strbuf_append_c(out, "\"Plans\": [");
    for (uint32_t i = 0; i < node->children.count; i++) {
        const ExplainNode *child = node->children.data[i];
        const char *relationship = i ? "Inner" : "Outer";
        if (child->name.len)
            relationship = child->name.ptr[0] == 'S' ? "SubPlan" : "InitPlan";
        line_start(out, depth + 1);
        write_node(out, child, depth + 1, relationship);
    }
    end_line(out, depth);
    strbuf_append_char(out, ']');
}

static void write_node(StrBuf *out, const ExplainNode *node, int depth, const char *relationship)
{
    strbuf_append_char(out, '{');
    write_title(out, depth + 1, node);
    if (relationship)
        write_text(out, depth + 1, "Parent Relationship", str_from(relationship));
    if (node->name.len)
        write_text(out, depth + 1, "Subplan Name", node->name);
    write_number(out, depth + 1, "Startup Cost", node->startup_cost);
    write_number(out, depth + 1, "Total Cost", node->total_cost);
    write_number(out, depth + 1, "Plan Rows", node->plan_rows);
    write_number(out, depth + 1, "Plan Width", node->plan_width);
    write_number(out, depth + 1, "Actual Startup Time", node->startup_ms);
    write_number(out, depth + 1, "Actual Total Time", node->total_ms);
    write_number(out, depth + 1, "Actual Rows", node->rows);
    write_number(out, depth + 1, "Actual Loops", node->loops);
    for (uint32_t i = 0; i < node->properties.count; i++) {
        ExplainProperty property = node->properties.data[i];
        if (is_list(property.key))
            write_list(out, depth + 1, property);
        else
            write_property(out, depth + 1, property);
    }
    if (node->children.count)
        write_children(out, node, depth + 1);
    end_line(out, depth);
    strbuf_append_char(out, '}');
}

void explain_json(StrBuf *out, const ExplainTree *tree)
{
    strbuf_append_c(out, "[\n  {\n    \"Plan\": ");
    write_node(out, tree->root, 2, NULL);
    for (uint32_t i = 0; i < tree->totals.count; i++) {
        ExplainProperty total = tree->totals.data[i];
        const char *unit = memchr(total.value.ptr, ' ', total.value.len);
        strbuf_printf(out, ",\n    \"%.*s\": %.*s", (int)total.key.len, total.key.ptr,
                      (int)(unit ? (size_t)(unit - total.value.ptr) : total.value.len),
                      total.value.ptr);
    }
    strbuf_append_c(out, "\n  }\n]");
}
