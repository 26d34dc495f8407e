// SPDX-License-Identifier: Apache-2.0
//
// Turns a subtree of the schema into fields with their levels. Source: LogicalTypes.md of
// parquet-format, "Nested Types", including its backward-compatibility rules.
#include "storage/parquet/nested.h"

/* Bounds recursion, and keeps levels within a byte. */
#define DEPTH_MAX 100

typedef struct Levels {
    uint8_t definition, repetition, depth;
} Levels;

typedef struct SchemaWalk {
    Scope *scope;
    const SchemaNode *next;
    NestedColumn *column;
    uint32_t first_chunk;
    const char *reason;
} SchemaWalk;

static NestedField *read_field(SchemaWalk *walk, Levels levels);

static bool is_group(const SchemaNode *node)
{
    return node->leaf.physical == PHYSICAL_GROUP;
}

static void add_leaf(SchemaWalk *walk, Leaf leaf, Levels levels)
{
    leaf.value_level = levels.definition;
    leaf.repeat_level = levels.repetition;
    leaf.chunk = walk->first_chunk + walk->column->leaves.count;
    if (!leaf_from_schema(&leaf))
        walk->reason = leaf.reason;
    array_push(walk->scope, &walk->column->leaves, leaf);
}

/* In two-level lists the repeated group is the element instead of a wrapper around it. */
static bool wraps_element(const SchemaNode *list, const SchemaNode *repeated, Scope *scope)
{
    return is_group(repeated) && repeated->children == 1 &&
           repeated[1].repetition != REPETITION_REPEATED && !str_is(repeated->name, "array") &&
           !str_is(repeated->name, scope_printf(scope, "%s_tuple", str_to_c(scope, list->name)));
}

/* Removes the wrapper groups of an annotated list or map, which was read as a plain struct. */
static NestedField *apply_annotation(SchemaWalk *walk, const SchemaNode *node, NestedField *field)
{
    const SchemaNode *repeated = node + 1;
    bool is_map = node->leaf.logical == LOGICAL_MAP;

    if ((!is_map && node->leaf.logical != LOGICAL_LIST) || node->children != 1 ||
        repeated->repetition != REPETITION_REPEATED)
        return field;
    NestedField *list = field->child, *item = list->child;
    list->name = field->name;
    list->field_id = field->field_id;
    if (item->kind != NESTED_STRUCT)
        return list;
    /* Maps with composite keys stay lists of key-value structs. */
    if (is_map && repeated->children == 2 && item->child->kind == NESTED_VALUE)
        list->kind = NESTED_MAP;
    if (list->kind == NESTED_MAP || wraps_element(node, repeated, walk->scope))
        list->child = item->child;
    return list;
}

/* One occurrence of the node. */
static NestedField *read_item(SchemaWalk *walk, const SchemaNode *node, Levels levels)
{
    NestedField *field = scope_new(walk->scope, NestedField);
    NestedField **link = &field->child;

    *field = (NestedField){.kind = is_group(node) ? NESTED_STRUCT : NESTED_VALUE,
                           .name = node->name,
                           .field_id = node->field_id,
                           .definition = levels.definition,
                           .first_leaf = walk->column->leaves.count};
    if (levels.depth > DEPTH_MAX)
        walk->reason = "nested too deeply";
    else if (!str_utf8_valid(node->name, NULL))
        walk->reason = "a structure with a field name that is not UTF-8";
    else if (!is_group(node))
        add_leaf(walk, node->leaf, levels);
    else if (node->children == 0)
        walk->reason = "a structure without fields";
    for (int32_t i = 0; is_group(node) && i < node->children && !walk->reason; i++) {
        *link = read_field(walk, levels);
        link = &(*link)->next;
    }
    field->leaves_end = walk->column->leaves.count;
    return field->child && !walk->reason ? apply_annotation(walk, node, field) : field;
}

static NestedField *read_field(SchemaWalk *walk, Levels levels)
{
    const SchemaNode *node = walk->next++;

    levels.depth++;
    levels.definition += node->repetition != REPETITION_REQUIRED;
    levels.repetition += node->repetition == REPETITION_REPEATED;
    NestedField *item = read_item(walk, node, levels);
    if (node->repetition != REPETITION_REPEATED)
        return item;
    NestedField *list = scope_new(walk->scope, NestedField);
    *list = *item;
    list->kind = NESTED_LIST;
    list->definition = (uint8_t)(levels.definition - 1);
    list->repetition = levels.repetition;
    list->child = item;
    return list;
}

const NestedColumn *nested_schema_describe(Scope *scope, const SchemaNode *node,
                                           uint32_t first_chunk, const char **reason)
{
    SchemaWalk walk = {scope, node, scope_new(scope, NestedColumn), first_chunk, NULL};

    walk.column->root = read_field(&walk, (Levels){0});
    *reason = walk.reason;
    return walk.reason ? NULL : walk.column;
}
