// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN in JSON, YAML and XML, with the structure of PostgreSQL's documents. One walk over the
// tree names the members; a Syntax writes them.
#include "explain/explain.h"

#include "types/json.h"

typedef enum GroupKind { GROUP_OBJECT, GROUP_LIST, GROUP_STRINGS } GroupKind;

/* An object or list that is being written. Members of a list have names only in XML. */
typedef struct Group {
    const struct Syntax *syntax;
    StrBuf *out;
    struct Group *parent; /* NULL for the document */
    const char *name;
    GroupKind kind;
    int depth;
    uint32_t members_count; /* so far */
} Group;

typedef struct Syntax {
    void (*open)(const Group *group);
    void (*close)(const Group *group);
    void (*scalar)(const Group *in, const char *name, Str value, bool is_string);
} Syntax;

static void new_line(StrBuf *out, int depth)
{
    strbuf_printf(out, "\n%*s", 2 * depth, "");
}

static void append_scalar(StrBuf *out, Str value, bool is_string)
{
    if (is_string)
        json_append_string(out, value);
    else
        strbuf_append_str(out, value);
}

// --- JSON ---------------------------------------------------------------------------------------

static void begin_json_member(const Group *in, const char *name)
{
    if (in->members_count)
        strbuf_append_c(in->out, in->kind == GROUP_STRINGS ? ", " : ",");
    if (in->kind != GROUP_STRINGS)
        new_line(in->out, in->depth + 1);
    if (in->kind == GROUP_OBJECT)
        strbuf_printf(in->out, "\"%s\": ", name);
}

static void open_json(const Group *group)
{
    if (group->parent)
        begin_json_member(group->parent, group->name);
    strbuf_append_char(group->out, group->kind == GROUP_OBJECT ? '{' : '[');
}

static void close_json(const Group *group)
{
    if (group->kind != GROUP_STRINGS)
        new_line(group->out, group->depth);
    strbuf_append_char(group->out, group->kind == GROUP_OBJECT ? '}' : ']');
}

static void write_json(const Group *in, const char *name, Str value, bool is_string)
{
    begin_json_member(in, name);
    append_scalar(in->out, value, is_string);
}

// --- YAML ---------------------------------------------------------------------------------------

static void begin_yaml_member(const Group *in, const char *name)
{
    bool continues_line = in->members_count == 0 && (!in->parent || in->parent->kind == GROUP_LIST);

    if (!continues_line)
        new_line(in->out, in->depth);
    if (in->kind == GROUP_OBJECT)
        strbuf_printf(in->out, "%s: ", name);
    else
        strbuf_append_c(in->out, "- ");
}

static void open_yaml(const Group *group)
{
    if (group->parent)
        begin_yaml_member(group->parent, group->name);
}

static void close_yaml(const Group *group UNUSED)
{
}

static void write_yaml(const Group *in, const char *name, Str value, bool is_string)
{
    begin_yaml_member(in, name);
    append_scalar(in->out, value, is_string);
}

// --- XML ----------------------------------------------------------------------------------------

static void append_tag(StrBuf *out, const char *opening, const char *name)
{
    strbuf_append_c(out, opening);
    for (; *name; name++)
        strbuf_append_char(out, *name == ' ' ? '-' : *name);
    strbuf_append_char(out, '>');
}

static void open_xml(const Group *group)
{
    if (group->parent == NULL) {
        strbuf_printf(group->out, "<%s xmlns=\"http://www.postgresql.org/2009/explain\">",
                      group->name);
        return;
    }
    new_line(group->out, group->depth);
    append_tag(group->out, "<", group->name);
}

static void close_xml(const Group *group)
{
    new_line(group->out, group->depth);
    append_tag(group->out, "</", group->name);
}

static void write_xml(const Group *in, const char *name, Str value, bool is_string UNUSED)
{
    new_line(in->out, in->depth + 1);
    append_tag(in->out, "<", name);
    for (size_t i = 0; i < value.len; i++) {
        switch (value.ptr[i]) {
        case '<': strbuf_append_c(in->out, "&lt;"); break;
        case '>': strbuf_append_c(in->out, "&gt;"); break;
        case '&': strbuf_append_c(in->out, "&amp;"); break;
        default: strbuf_append_char(in->out, value.ptr[i]);
        }
    }
    append_tag(in->out, "</", name);
}

// --- the document -------------------------------------------------------------------------------

static Group open_group(Group *in, const char *name, GroupKind kind)
{
    Group group = {in->syntax, in->out, in, name, kind, in->depth + 1, 0};

    in->syntax->open(&group);
    in->members_count++;
    return group;
}

static void close_group(const Group *group)
{
    group->syntax->close(group);
}

static void add_scalar(Group *in, const char *name, Str value, bool is_string)
{
    in->syntax->scalar(in, name, value, is_string);
    in->members_count++;
}

static void add_number(Group *in, const char *name, double value, int decimals)
{
    StrBuf text = {0};

    strbuf_printf(&text, "%.*f", decimals, value);
    add_scalar(in, name, strbuf_str(&text), false);
    strbuf_free(&text);
}

static void add_property(Group *in, const ExplainProperty *property)
{
    if (property->kind != EXPLAIN_LIST) {
        add_scalar(in, property->key, property->value, property->kind == EXPLAIN_TEXT);
        return;
    }
    Group list = open_group(in, property->key, GROUP_STRINGS);
    for (uint32_t i = 0; i < property->items.count; i++)
        add_scalar(&list, "Item", property->items.data[i], true);
    close_group(&list);
}

static void add_title(Group *in, const ExplainNode *node)
{
    StrBuf indexes = {0};

    add_scalar(in, "Node Type", str_from(node->type), true);
    add_scalar(in, "Parallel Aware", STR("false"), false);
    add_scalar(in, "Async Capable", STR("false"), false);
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        strbuf_append_c(&indexes, i ? ", " : "");
        strbuf_append_str(&indexes, node->indexes.data[i]);
    }
    if (indexes.len)
        add_scalar(in, "Index Name", strbuf_str(&indexes), true);
    strbuf_free(&indexes);
    if (node->relation.len) {
        add_scalar(in, "Relation Name", node->relation, true);
        add_scalar(in, "Alias", node->alias, true);
    }
}

static void add_numbers(Group *in, const ExplainNode *node)
{
    if (node->has_estimates) {
        add_number(in, "Startup Cost", 0, 2);
        add_number(in, "Total Cost", node->cost, 2);
        add_number(in, "Plan Rows", node->plan_rows, 0);
        add_number(in, "Plan Width", node->plan_width, 0);
    }
    if (node->run == EXPLAIN_RAN) {
        add_number(in, "Actual Startup Time", 0, 3);
        add_number(in, "Actual Total Time", node->ms, 3);
        add_number(in, "Actual Rows", node->rows, 0);
        add_number(in, "Actual Loops", (double)node->loops, 0);
    }
}

static void add_node(Group *in, const ExplainNode *node, const char *relationship);

static void add_children(Group *in, const ExplainNode *node)
{
    Group list = open_group(in, "Plans", GROUP_LIST);
    uint32_t inputs_count = 0;

    for (uint32_t i = 0; i < node->children.count; i++) {
        const ExplainNode *child = node->children.data[i];
        if (child->role == EXPLAIN_INPUT)
            add_node(&list, child, inputs_count++ ? "Inner" : "Outer");
        else
            add_node(&list, child, child->role == EXPLAIN_SUB_PLAN ? "SubPlan" : "InitPlan");
    }
    close_group(&list);
}

static void add_node(Group *in, const ExplainNode *node, const char *relationship)
{
    Group object = open_group(in, "Plan", GROUP_OBJECT);

    add_title(&object, node);
    if (relationship)
        add_scalar(&object, "Parent Relationship", str_from(relationship), true);
    if (node->name)
        add_scalar(&object, "Subplan Name", str_from(node->name), true);
    add_numbers(&object, node);
    for (uint32_t i = 0; i < node->properties.count; i++)
        add_property(&object, &node->properties.data[i]);
    if (node->children.count)
        add_children(&object, node);
    close_group(&object);
}

static void write_document(StrBuf *out, const ExplainTree *tree, const Syntax *syntax)
{
    Group document = {.syntax = syntax, .out = out, .name = "explain", .kind = GROUP_LIST};

    syntax->open(&document);
    Group query = open_group(&document, "Query", GROUP_OBJECT);
    add_node(&query, tree->root, NULL);
    for (uint32_t i = 0; i < tree->times.count; i++)
        add_number(&query, tree->times.data[i].key, tree->times.data[i].ms, 3);
    close_group(&query);
    close_group(&document);
}

void explain_json(StrBuf *out, const ExplainTree *tree)
{
    write_document(out, tree, &(Syntax){open_json, close_json, write_json});
}

void explain_yaml(StrBuf *out, const ExplainTree *tree)
{
    write_document(out, tree, &(Syntax){open_yaml, close_yaml, write_yaml});
}

void explain_xml(StrBuf *out, const ExplainTree *tree)
{
    write_document(out, tree, &(Syntax){open_xml, close_xml, write_xml});
}
