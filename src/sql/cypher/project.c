// SPDX-License-Identifier: Apache-2.0
//
// Compiles WITH and RETURN. Grouping, the projection, and ORDER BY with SKIP and LIMIT each close
// the block and open another over it; the optimiser merges them again. See compile_int.h.
#include "sql/cypher/compile_int.h"

#include <stdlib.h>

typedef ARRAY(Projected) Items;

Value compile_export(Compiler *c, Value value, Str alias, Nodes *columns)
{
    const Builder *b = &c->b;
    Value seen = {value.kinds, .sql = build_column(b, alias, build_column_name(b, columns->count))};

    array_push(b->scope, columns, compile_sql(c, value));
    if (value.element || value.id) {
        seen.id = build_column(b, alias, build_column_name(b, columns->count));
        array_push(b->scope, columns, ref_id(c, compile_ref(c, value, AG_VERTEX)));
    }
    return seen;
}

/* Replaces the block by one over a subquery that outputs the variables. The first `keys` of them
 * are grouped by. */
static AstSelect *close_block(Compiler *c, Block *block, VariableList variables, uint32_t keys)
{
    Str alias = compile_alias(c, "with");
    VariableList seen = {0};
    Nodes columns = {0}, group = {0};

    for (uint32_t i = 0; i < variables.count; i++) {
        Variable variable = variables.data[i];
        variable.value = compile_export(c, variable.value, alias, &columns);
        array_push(c->b.scope, &seen, variable);
        while (i < keys && group.count < columns.count) {
            AstConst *position = build_int(&c->b, (int32_t)group.count + 1);
            array_push(c->b.scope, &group, &position->node);
        }
    }
    AstSelect *select = block_select(c, block, build_list(columns));
    select->group = build_list(group);
    *block = (Block){.variables = seen, .outer = block->outer};
    block_add_source(c, block, build_subquery(&c->b, &select->node, alias, false));
    return select;
}

static int compare_names(const void *a, const void *b)
{
    return str_compare(((const Projected *)a)->name, ((const Projected *)b)->name);
}

static Items list_items(Compiler *c, const Block *block, const CypherClause *clause)
{
    Items items = {0};

    for (uint32_t i = 0; clause->star && i < block->variables.count; i++) {
        Term *term = scope_new(c->b.scope, Term);
        *term = (Term){.kind = TERM_VARIABLE, .name = block->variables.data[i].name, .size = 1};
        if (term->name.ptr)
            array_push(c->b.scope, &items, (Projected){.term = term, .name = term->name});
    }
    if (items.count)
        qsort(items.data, items.count, sizeof *items.data, compare_names);
    else if (clause->star && clause->kind == CYPHER_RETURN && clause->items.count == 0)
        compile_fail(c, E_SYNTAX, "RETURN * needs a variable in scope");
    for (uint32_t i = 0; i < clause->items.count && c->status == OK; i++) {
        Projected item = clause->items.data[i];
        if (clause->kind == CYPHER_WITH && !item.is_aliased && item.term->kind != TERM_VARIABLE)
            compile_fail(c, E_SYNTAX, "an expression in WITH needs an alias");
        if (items.count == COLUMNS_MAX)
            compile_fail(c, E_TOO_MANY_COLUMNS, "WITH and RETURN can have at most %d items",
                         COLUMNS_MAX);
        for (uint32_t k = 0; k < items.count; k++) {
            if (str_equal(items.data[k].name, item.name))
                compile_fail(c, E_DUPLICATE_COLUMN, "column `%.*s` occurs twice",
                             (int)item.name.len, item.name.ptr);
        }
        array_push(c->b.scope, &items, item);
    }
    return items;
}

/* The outermost aggregate calls, except in the body of an iteration, where none is allowed. */
static void find_aggregates(Compiler *c, Term *term, Terms *out)
{
    uint32_t count = term->query ? 0 : term->kind >= TERM_COMPREHENSION ? 1 : term->args.count;

    if (term_is_aggregate(term))
        array_push(c->b.scope, out, term);
    for (uint32_t i = 0; !term_is_aggregate(term) && i < count; i++)
        find_aggregates(c, term->args.data[i], out);
}

static bool has_aggregate(Compiler *c, Term *term)
{
    Terms found = {0};

    find_aggregates(c, term, &found);
    return found.count > 0;
}

/* Only such a grouping key may be repeated beside an aggregate. */
static bool is_simple(const Term *term)
{
    return term->kind == TERM_VARIABLE ||
           (term->kind == TERM_PROPERTY && is_simple(term->args.data[0]));
}

void block_allow_distinct(const Compiler *c, const Block *block, Terms aggregates)
{
    bool allowed = !c->is_random;

    for (uint32_t i = 0; i < aggregates.count; i++)
        allowed &= term_ignores_duplicates(aggregates.data[i]);
    for (uint32_t i = 0; allowed && i < block->traverses.count; i++)
        block->traverses.data[i]->flags->integer |= TRAVERSE_DISTINCT;
}

/* Groups the block; returns the items' values over the groups. */
static VariableList group(Compiler *c, Block *block, Items items, Terms aggregates)
{
    VariableList computed = {0}, values = {0};

    for (uint32_t at = 0; at < items.count; at++) {
        const Projected *item = &items.data[at];
        if (!has_aggregate(c, item->term))
            array_push(c->b.scope, &computed,
                       (Variable){item->term->kind == TERM_VARIABLE ? item->term->name : (Str){0},
                                  is_simple(item->term) ? item->term : NULL,
                                  compile_term(c, block, item->term)});
    }
    uint32_t keys = computed.count, key = 0;
    for (uint32_t i = 0; i < aggregates.count; i++)
        array_push(c->b.scope, &computed,
                   (Variable){.term = aggregates.data[i],
                              .value = compile_aggregate(c, block, aggregates.data[i])});
    block_allow_distinct(c, block, aggregates);
    close_block(c, block, computed, keys);
    for (uint32_t at = 0; at < items.count; at++) {
        const Projected *item = &items.data[at];
        bool was_ok = c->status == OK;
        Value value = has_aggregate(c, item->term) ? compile_term(c, block, item->term)
                                                   : block->variables.data[key++].value;
        if (was_ok && c->status == E_UNDEFINED_COLUMN)
            error_hint(c->ctx,
                       "Beside an aggregate, an expression can use only the grouping keys.");
        array_push(c->b.scope, &values, (Variable){item->name, item->term, value});
    }
    return values;
}

static bool is_used_later(const CypherClause *clause, Str name)
{
    bool used = name.ptr && term_mentions(clause->where, name);

    for (uint32_t i = 0; name.ptr && i < clause->order.count; i++)
        used |= term_mentions(clause->order.data[i].term, name);
    return used;
}

static AstNode *row_count(Compiler *c, const Term *term)
{
    if (term == NULL)
        return NULL;
    Value value = compile_term(c, &(Block){0}, term);

    compile_expect(c, value, IS_INT, "SKIP or LIMIT");
    if (term->kind == TERM_CONSTANT && value.kinds == IS_INT && ag_int(term->name) >= 0)
        return build_bigint(&c->b, ag_int(term->name));
    if (term->kind == TERM_CONSTANT)
        compile_fail(c, E_INVALID_PARAMETER_VALUE,
                     "SKIP and LIMIT need an integer that is not negative");
    return CALL_AGE(&c->b, "agtype_row_count", compile_sql(c, value));
}

static bool term_contains(const Term *term, const Term *part)
{
    bool found = part->kind != TERM_CONSTANT && term_equal(term, part);

    for (uint32_t i = 0; !found && !term_is_aggregate(term) && i < term->args.count; i++)
        found = term_contains(term->args.data[i], part);
    return found;
}

static void order_and_limit(Compiler *c, Block *block, const CypherClause *clause)
{
    Nodes keys = {0};

    for (uint32_t i = 0; i < clause->order.count; i++) {
        const Projected *key = &clause->order.data[i];
        /* Beside an aggregate, as in the items themselves, only simple keys stand for their terms.
         */
        for (uint32_t k = 0; k < block->variables.count && has_aggregate(c, key->term); k++) {
            Variable *variable = &block->variables.data[k];
            if (variable->term && !is_simple(variable->term) &&
                !has_aggregate(c, (Term *)variable->term) &&
                term_contains(key->term, variable->term))
                compile_fail(c, E_GROUPING,
                             "an aggregate in ORDER BY is combined with a grouping expression: use "
                             "its alias");
        }
        array_push(c->b.scope, &keys,
                   build_sort_key(&c->b, compile_sql(c, compile_term(c, block, key->term)),
                                  key->descending));
    }
    AstSelect *select = close_block(c, block, block->variables, 0);
    select->order = build_list(keys);
    select->offset = row_count(c, clause->skip);
    select->limit = row_count(c, clause->limit);
}

/* An item stands in for its term in ORDER BY and WHERE, unless an alias has changed what the term's
 * variables mean there. */
static void forget_shadowed_terms(VariableList values, Items items)
{
    for (uint32_t at = 0; at < items.count; at++) {
        const Projected *item = &items.data[at];
        bool renames = item->is_aliased && !(item->term->kind == TERM_VARIABLE &&
                                             str_equal(item->term->name, item->name));
        for (uint32_t i = 0; renames && i < values.count; i++) {
            if (term_mentions(values.data[i].term, item->name))
                values.data[i].term = NULL;
        }
    }
}

void compile_projection(Compiler *c, Block *block, const CypherClause *clause)
{
    Items items = list_items(c, block, clause);
    VariableList values = {0};
    Terms aggregates = {0};

    for (uint32_t i = 0; i < items.count; i++)
        find_aggregates(c, items.data[i].term, &aggregates);
    if (aggregates.count)
        values = group(c, block, items, aggregates);
    for (uint32_t i = 0; aggregates.count == 0 && i < items.count; i++) {
        const Projected *item = &items.data[i];
        array_push(c->b.scope, &values,
                   (Variable){item->name, clause->distinct ? item->term : NULL,
                              compile_term(c, block, item->term)});
    }
    forget_shadowed_terms(values, items);
    /* ORDER BY and WHERE also see the earlier variables, which are kept behind the items. */
    for (uint32_t i = 0; !clause->distinct && i < block->variables.count; i++) {
        Variable earlier = block->variables.data[i];
        if (earlier.term || is_used_later(clause, earlier.name))
            array_push(c->b.scope, &values, earlier);
    }
    if (clause->distinct)
        block_allow_distinct(c, block, aggregates);
    close_block(c, block, values, 0)->distinct = clause->distinct && values.count;
    if (clause->order.count || clause->skip || clause->limit)
        order_and_limit(c, block, clause);
    compile_filter(c, block, clause->where);
    block->variables.count = items.count;
    for (uint32_t i = 0; i < items.count; i++)
        block->variables.data[i].term = NULL;
}
