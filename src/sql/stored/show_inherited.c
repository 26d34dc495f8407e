// SPDX-License-Identifier: Apache-2.0
//
// An alias list names a table's columns by position. A dump restores an inheritance child with its
// parents' columns first, so where that moves its columns, the list is replaced by their names.
#include "catalog/partition/inheritance.h"
#include "sql/ast_walk.h"
#include "sql/stored/capture.h"
#include "sql/stored/show.h"

typedef struct Search {
    Scope *scope;
    const Catalog *catalog;
    const U64Map *objects;
    AstNode *statement; /* the innermost around the node being visited */
    const AstNode *sampled;
} Search;

typedef struct Listed {
    const Table *table;
    const AstAlias *alias;
    uint32_t items_count; /* that go by the alias's name */
    bool needs_list;
} Listed;

static bool begins_with_inherited(const Table *table, const Tables *parents)
{
    uint32_t next = 0;

    for (uint32_t i = 0; i < parents->count; i++) {
        for (uint32_t k = 0; k < parents->data[i]->columns_count; k++) {
            const Column *own = table_column_named(table, parents->data[i]->columns[k].name);

            if (own && own > table->columns + next)
                return false;
            next += own == table->columns + next;
        }
    }
    return true;
}

static bool dump_moves_columns(const Search *s, const Table *table)
{
    Tables family = {0};

    array_push(s->scope, &family, table);
    for (uint32_t i = 0; i < family.count; i++) {
        Tables parents = inheritance_parents(s->catalog, s->scope, family.data[i]->object.oid);

        if (!begins_with_inherited(family.data[i], &parents))
            return true;
        for (uint32_t k = 0; k < parents.count; k++) {
            if (!tables_contain(&family, parents.data[k]->object.oid))
                array_push(s->scope, &family, parents.data[k]);
        }
    }
    return false;
}

/* Whether the list gives the name to a column, or takes it from one. */
static bool is_affected(const Listed *listed, Str name)
{
    for (uint32_t i = 0; i < listed->alias->columns.count; i++) {
        Str given = listed->alias->columns.items[i], own = listed->table->columns[i].name;

        if (!str_equal(given, own) && (str_equal(name, given) || str_equal(name, own)))
            return true;
    }
    return false;
}

static bool find_needs(void *arg, AstNode **node)
{
    Listed *listed = arg;

    listed->items_count += str_equal(capture_item_name(*node), listed->alias->name);
    if ((*node)->kind == AST_COLUMN_REF) {
        const AstColumnRef *ref = (const AstColumnRef *)*node;

        listed->needs_list |=
            ref->path.count == 1 && !ref->star && is_affected(listed, ref->path.items[0]);
    } else if ((*node)->kind == AST_JOIN) {
        const AstJoin *join = (const AstJoin *)*node;

        listed->needs_list |= join->alias != NULL;
        for (uint32_t i = 0; i < join->using_columns.count; i++)
            listed->needs_list |= is_affected(listed, join->using_columns.items[i]);
    }
    return true;
}

static bool use_own_names(void *arg, AstNode **node)
{
    const Listed *listed = arg;
    const AstColumnRef *ref = (const AstColumnRef *)*node;

    if ((*node)->kind != AST_COLUMN_REF || ref->path.count != 2 ||
        !str_equal(ref->path.items[0], listed->alias->name))
        return true;
    for (uint32_t i = 0; i < listed->alias->columns.count; i++) {
        if (str_equal(ref->path.items[1], listed->alias->columns.items[i])) {
            ref->path.items[1] = listed->table->columns[i].name;
            break;
        }
    }
    return true;
}

/* (SELECT t.a, t.b FROM t) alias(x, y) */
static AstNode *as_subquery(Scope *scope, AstTableRef *ref, const Table *table)
{
    AstSelect *select = ast_new(scope, AST_SELECT, AstSelect, -1);
    AstSubselect *subquery = ast_new(scope, AST_SUBSELECT, AstSubselect, -1);

    select->targets.items = scope_new_array(scope, AstNode *, table->columns_count);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        AstTarget *target = ast_new(scope, AST_TARGET, AstTarget, -1);
        AstColumnRef *column = ast_new(scope, AST_COLUMN_REF, AstColumnRef, -1);

        column->path = (AstNames){scope_new_array(scope, Str, 2), 2};
        column->path.items[0] = ref->name.name;
        column->path.items[1] = target->name = table->columns[i].name;
        target->value = &column->node;
        select->targets.items[select->targets.count++] = &target->node;
    }
    select->from = ast_list(scope, (AstNode *[]){&ref->node}, 1);
    subquery->query = &select->node;
    subquery->alias = ref->alias;
    ref->alias = NULL;
    return &subquery->node;
}

static bool has_list(const AstNode *node)
{
    const AstAlias *alias = node->kind == AST_TABLE_REF ? ((const AstTableRef *)node)->alias : NULL;

    return alias && alias->columns.count;
}

static void replace_list(const Search *s, AstNode **node)
{
    AstTableRef *ref = (AstTableRef *)*node;
    const Object *object = u64map_get(s->objects, (uintptr_t)&ref->name);
    AstNode *statement = s->statement;

    if (object == NULL || object->kind != OBJECT_TABLE ||
        ref->alias->columns.count > ((const Table *)object)->columns_count ||
        !dump_moves_columns(s, (const Table *)object))
        return;
    Listed listed = {.table = (const Table *)object, .alias = ref->alias};

    ast_walk(&statement, find_needs, &listed);
    if (!listed.needs_list && listed.items_count == 1) {
        ast_walk(&statement, use_own_names, &listed);
        ref->alias->columns = (AstNames){0};
    } else if (*node != s->sampled) {
        *node = as_subquery(s->scope, ref, listed.table);
    }
}

static bool visit(void *arg, AstNode **node)
{
    Search *s = arg;
    AstNode *outer = s->statement;

    if ((*node)->kind == AST_TABLE_SAMPLE)
        s->sampled = ((const AstTableSample *)*node)->relation;
    if (has_list(*node)) {
        replace_list(s, node);
        return false;
    }
    if (*node == outer || !stored_is_statement(*node))
        return true;
    s->statement = *node;
    ast_walk(node, visit, s);
    s->statement = outer;
    return false;
}

static bool find_list(void *found, AstNode **node)
{
    *(bool *)found |= has_list(*node);
    return true;
}

bool show_has_column_lists(AstNode *tree)
{
    bool found = false;

    ast_walk(&tree, find_list, &found);
    return found;
}

void show_inherited_by_name(Scope *scope, const Catalog *catalog, const U64Map *objects,
                            AstNode **tree)
{
    ast_walk(tree, visit, &(Search){.scope = scope, .catalog = catalog, .objects = objects});
}
