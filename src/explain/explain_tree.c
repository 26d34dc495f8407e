// SPDX-License-Identifier: Apache-2.0
//
// The text is read line by line: a node begins with "->" (the first one without), its depth is the
// indentation, "Key: value" belongs to the node above, and what stands alone ("SubPlan 1", "CTE x")
// names the node that follows. See explain_tree.h.
#include "explain/explain_tree.h"

#include <stdlib.h>

typedef struct Reader {
    Scope *scope;
    Str text;
    ARRAY(ExplainNode *) open; /* from the root to the node of the last line */
    ExplainTree *tree;
    Str name;
} Reader;

static Str next_line(Str *text)
{
    const char *end = memchr(text->ptr, '\n', text->len);
    Str line = {text->ptr, end ? (size_t)(end - text->ptr) : text->len};
    size_t taken = line.len + (end != NULL);

    *text = (Str){text->ptr + taken, text->len - taken};
    return line;
}

static size_t find(Str text, const char *what)
{
    const char *at = memmem(text.ptr, text.len, what, strlen(what));
    return at ? (size_t)(at - text.ptr) : text.len;
}

static bool starts(Str text, const char *what)
{
    size_t length = strlen(what);
    return text.len >= length && memcmp(text.ptr, what, length) == 0;
}

static Str from(Str text, size_t at)
{
    at = MIN(at, text.len);
    return (Str){text.ptr + at, text.len - at};
}

/* The number behind `label`; empty if it is not there. */
static Str number_after(Str text, const char *label)
{
    Str rest = from(text, find(text, label) + strlen(label));
    size_t length = 0;

    while (length < rest.len && ((rest.ptr[length] >= '0' && rest.ptr[length] <= '9') ||
                                 (rest.ptr[length] == '.' && rest.ptr[length + 1] != '.')))
        length++;
    return (Str){rest.ptr, length};
}

/* Like find, but not inside quoted names. */
static size_t find_unquoted(Str text, const char *what)
{
    size_t at = 0;

    for (bool quoted = false; at < text.len && (quoted || !starts(from(text, at), what)); at++)
        quoted ^= text.ptr[at] == '"';
    return at;
}

/* "Index Scan Backward using i on t x": the node's type, and what it reads. */
static void read_title(ExplainNode *node, Str title)
{
    size_t on = find_unquoted(title, " on "), using = find_unquoted(title, " using ");

    node->type = (Str){title.ptr, MIN(on, using)};
    if (using < on)
        node->index = (Str){title.ptr + using + 7, on - using - 7};
    if (on == title.len)
        return;
    Str relation = from(title, on + 4);
    size_t blank = find_unquoted(relation, " ");
    node->relation = (Str){relation.ptr, blank};
    node->alias = blank < relation.len ? from(relation, blank + 1) : node->relation;
}

static ExplainNode *read_node(Reader *r, Str head, size_t indent)
{
    ExplainNode *node = scope_new(r->scope, ExplainNode);
    size_t numbers = MIN(find(head, "  (cost="), find(head, " (actual time="));
    Str cost = from(head, find(head, "(cost="));
    Str actual = from(head, find(head, "(actual "));

    read_title(node, str_trim((Str){head.ptr, MIN(numbers, find(head, " (never"))}));
    node->name = r->name;
    node->indent = indent;
    node->startup_cost = number_after(cost, "(cost=");
    node->total_cost = number_after(cost, "..");
    node->plan_rows = number_after(cost, " rows=");
    node->plan_width = number_after(cost, " width=");
    node->startup_ms = number_after(actual, "time=");
    node->total_ms = number_after(actual, "..");
    node->rows = number_after(actual, " rows=");
    node->loops = number_after(actual, " loops=");
    r->name = (Str){0};
    return node;
}

static void add_node(Reader *r, Str head, size_t indent)
{
    ExplainNode *node = read_node(r, head, indent);

    while (r->open.count && array_last(&r->open)->indent >= indent && r->open.count > 1)
        r->open.count--;
    if (r->tree->root == NULL)
        r->tree->root = node;
    else
        array_push(r->scope, &array_last(&r->open)->children, node);
    array_push(r->scope, &r->open, node);
}

static size_t blanks(Str line)
{
    size_t count = 0;

    while (count < line.len && line.ptr[count] == ' ')
        count++;
    return count;
}

static void read_line(Reader *r, Str line)
{
    size_t indent = blanks(line);
    Str rest = from(line, indent);
    size_t colon = find(rest, ": ");

    if (r->tree->root == NULL || starts(rest, "->  ")) {
        add_node(r, from(rest, r->tree->root ? 4 : 0), indent);
    } else if (starts(rest, "InitPlan ") || starts(rest, "SubPlan ") || starts(rest, "CTE ")) {
        r->name = rest;
        /* Its node stands behind, without an arrow. */
        Str head = next_line(&r->text);
        head = from(head, blanks(head));
        add_node(r, starts(head, "->  ") ? from(head, 4) : head, indent + 1);
    } else if (colon < rest.len) {
        ExplainProperty property = {(Str){rest.ptr, colon}, from(rest, colon + 2)};
        if (indent == 0)
            array_push(r->scope, &r->tree->totals, property);
        else
            array_push(r->scope, &array_last(&r->open)->properties, property);
    }
}

void explain_tree_read(Scope *scope, Str text, ExplainTree *out)
{
    Reader reader = {.scope = scope, .text = text, .tree = out};

    *out = (ExplainTree){0};
    while (reader.text.len)
        read_line(&reader, next_line(&reader.text));
}

/* The numbers end where the text goes on with another character, so strtod may look at it. */
static double all_loops_ms(const ExplainNode *node)
{
    return node->total_ms.len ? strtod(node->total_ms.ptr, NULL) * strtod(node->loops.ptr, NULL)
                              : 0;
}

double explain_own_ms(const ExplainNode *node)
{
    double ms = all_loops_ms(node);

    for (uint32_t i = 0; i < node->children.count; i++)
        ms -= all_loops_ms(node->children.data[i]);
    return MAX(ms, 0);
}
