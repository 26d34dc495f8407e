// SPDX-License-Identifier: Apache-2.0
//
// Sets of column ids as bitmaps, and the columns that plans make and expressions use. Memory comes
// from the statement's scope. A bitmap covers only the range of its ids, since a query over many
// partitions has tens of thousands, and those of one node lie close together.
#include "sql/plan/idset.h"

static uint32_t end_word(const IdSet *set)
{
    return set->first_word + set->words_count;
}

static uint64_t word_at(const IdSet *set, uint32_t at)
{
    return at - set->first_word < set->words_count ? set->words[at - set->first_word] : 0;
}

/* Makes room for the words from `first` to before `end`. */
static void grow(Scope *scope, IdSet *set, uint32_t first, uint32_t end)
{
    if (set->words_count == 0)
        set->first_word = first;
    if (first >= set->first_word && end <= end_word(set))
        return;
    first = MIN(first, set->first_word);
    end = end > end_word(set) ? end + MAX(set->words_count, 1) : end_word(set);
    uint64_t *grown = scope_new_array(scope, uint64_t, end - first);
    if (set->words_count)
        memcpy(grown + (set->first_word - first), set->words, set->words_count * sizeof *grown);
    *set = (IdSet){grown, first, end - first};
}

void idset_add(Scope *scope, IdSet *set, ColumnId id)
{
    grow(scope, set, id / 64, id / 64 + 1);
    set->words[id / 64 - set->first_word] |= UINT64_C(1) << (id % 64);
}

void idset_union(Scope *scope, IdSet *set, const IdSet *other)
{
    if (other->words_count)
        grow(scope, set, other->first_word, end_word(other));
    for (uint32_t i = 0; i < other->words_count; i++)
        set->words[other->first_word + i - set->first_word] |= other->words[i];
}

void idset_subtract(IdSet *set, const IdSet *other)
{
    for (uint32_t i = 0; i < set->words_count; i++)
        set->words[i] &= ~word_at(other, set->first_word + i);
}

bool idset_has(const IdSet *set, ColumnId id)
{
    return word_at(set, id / 64) >> (id % 64) & 1;
}

ColumnId idset_next(const IdSet *set, ColumnId after)
{
    for (uint32_t at = MAX(after / 64, set->first_word); at < end_word(set); at++) {
        uint64_t word = word_at(set, at);
        if (at == after / 64)
            word &= ~UINT64_C(1) << (after % 64);
        if (word)
            return at * 64 + (uint32_t)__builtin_ctzll(word);
    }
    return 0;
}

bool idset_empty(const IdSet *set)
{
    for (uint32_t i = 0; i < set->words_count; i++) {
        if (set->words[i])
            return false;
    }
    return true;
}

bool idset_within(const IdSet *a, const IdSet *b)
{
    for (uint32_t i = 0; i < a->words_count; i++) {
        if (a->words[i] & ~word_at(b, a->first_word + i))
            return false;
    }
    return true;
}

bool idset_overlaps(const IdSet *a, const IdSet *b)
{
    for (uint32_t at = MAX(a->first_word, b->first_word); at < MIN(end_word(a), end_word(b));
         at++) {
        if (word_at(a, at) & word_at(b, at))
            return true;
    }
    return false;
}

IdSet idset_of_plan(Scope *scope, const Plan *plan)
{
    IdSet set = {0};

    for (uint32_t i = 0; i < plan->columns_count; i++)
        idset_add(scope, &set, plan->columns[i].id);
    return set;
}

typedef struct UseSearch {
    Scope *scope;
    IdSet *set;
} UseSearch;

static bool note_use(void *arg, Expr *expr)
{
    UseSearch *search = arg;

    if (expr->kind == EXPR_COLUMN)
        idset_add(search->scope, search->set, expr->column.id);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        idset_add(search->scope, search->set, expr->subquery.outer[i]);
    return true;
}

void idset_add_expr(Scope *scope, IdSet *set, const Expr *expr)
{
    UseSearch search = {scope, set};

    expr_walk((Expr *)expr, note_use, &search);
}

IdSet idset_of_expr(Scope *scope, const Expr *expr)
{
    IdSet set = {0};

    idset_add_expr(scope, &set, expr);
    return set;
}
