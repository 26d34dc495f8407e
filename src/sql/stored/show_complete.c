// SPDX-License-Identifier: Apache-2.0
//
// Adds what PostgreSQL spells out when it prints a routine's body, and a stored one may lack:
// the columns of stars and of an INSERT. See show.h.
#include "sql/ast_walk.h"
#include "sql/stored/show.h"
#include "sql/stored/trace.h"

typedef struct Completion {
    Scope *scope;
    const BindTrace *trace;
    const U64Map *objects;
} Completion;

static void expand_stars(const Completion *c, AstList *targets)
{
    ARRAY(AstNode *) items = {0};

    for (uint32_t i = 0; i < targets->count; i++) {
        const AstNode *value = ((AstTarget *)targets->items[i])->value;
        const AstList *columns = ast_is(value, AST_COLUMN_REF)
                                     ? u64map_get(c->trace->stars, trace_key(value->location))
                                     : NULL;

        if (columns == NULL)
            array_push(c->scope, &items, targets->items[i]);
        for (uint32_t k = 0; columns && k < columns->count; k++) {
            AstTarget *target = ast_new(c->scope, AST_TARGET, AstTarget, -1);

            target->value = columns->items[k];
            array_push(c->scope, &items, &target->node);
        }
    }
    *targets = (AstList){items.data, items.count};
}

static bool visit(void *arg, AstNode **node)
{
    switch ((*node)->kind) {
    case AST_SELECT: expand_stars(arg, &((AstSelect *)*node)->targets); break;
    case AST_INSERT: expand_stars(arg, &((AstInsert *)*node)->returning); break;
    case AST_UPDATE: expand_stars(arg, &((AstUpdate *)*node)->returning); break;
    case AST_DELETE: expand_stars(arg, &((AstDelete *)*node)->returning); break;
    case AST_MERGE: expand_stars(arg, &((AstMerge *)*node)->returning); break;
    default: break;
    }
    return true;
}

static uint32_t width_of(const AstSelect *select)
{
    while (select->args.count)
        select = (AstSelect *)select->args.items[0];
    return select->values.count ? ((AstValuesRow *)select->values.items[0])->values.count
                                : select->targets.count;
}

static AstList first_columns(Scope *scope, const Object *target, uint32_t width)
{
    const Table *table = target->kind == OBJECT_TABLE ? (const Table *)target : NULL;
    const Column *columns = table ? table->columns : ((const View *)target)->columns;
    uint32_t count =
        MIN(width, table ? table->columns_count : ((const View *)target)->columns_count);
    AstList list = {scope_new_array(scope, AstNode *, count + 1), count};

    for (uint32_t i = 0; i < count; i++) {
        AstTarget *column = ast_new(scope, AST_TARGET, AstTarget, -1);

        column->name = columns[i].name;
        list.items[i] = &column->node;
    }
    return list;
}

static const Object *target_of(const Completion *c, const AstTableRef *table)
{
    const Object *object = u64map_get(c->objects, (uintptr_t)&table->name);

    return object && (object->kind == OBJECT_TABLE || object->kind == OBJECT_VIEW) ? object : NULL;
}

static bool list_columns(void *arg, AstNode **node)
{
    const Completion *c = arg;
    AstInsert *insert = ast_is(*node, AST_INSERT) ? (AstInsert *)*node : NULL;
    const AstMerge *merge = ast_is(*node, AST_MERGE) ? (AstMerge *)*node : NULL;
    const Object *target = insert  ? target_of(c, insert->table)
                           : merge ? target_of(c, merge->table)
                                   : NULL;

    if (target && insert && insert->source && insert->columns.count == 0)
        insert->columns = first_columns(c->scope, target, width_of((AstSelect *)insert->source));
    for (uint32_t i = 0; target && merge && i < merge->when.count; i++) {
        AstMergeWhen *when = (AstMergeWhen *)merge->when.items[i];

        if (when->action == AST_MERGE_INSERT && when->values && when->targets.count == 0)
            when->targets = first_columns(c->scope, target, when->values->values.count);
    }
    return true;
}

void show_complete_statement(Scope *scope, const BindTrace *trace, const U64Map *objects,
                             AstNode **statement)
{
    Completion completion = {scope, trace, objects};

    ast_walk(statement, visit, &completion);
    ast_walk(statement, list_columns, &completion);
}
