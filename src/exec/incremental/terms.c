// SPDX-License-Identifier: Apache-2.0
//
// Writes the change of a plan as a sum of terms. Only the tables' present rows can be read, so with
// L and R for the rows of a join's sides and dL and dR for their signed changes, an inner join has
// changed by L R - (L - dL)(R - dR), which is dL R + L dR - dL dR.
//
// An outer join adds a padded row for each row of L without a match. For dL, making its term an
// outer join gives those. The former rows, L - dL, lose or gain their padded rows where dR takes
// the number of matches to or from zero (outer_join.c).
#include "exec/incremental/incremental_int.h"

/* More terms cost more than computing the view anew. Seven changed tables give 127. */
#define TERMS_MAX 200

typedef struct Walk {
    Maintenance *m;
    Scope *scope;
    const Batch *deltas;  /* NULL in a rebuild */
    uint32_t joins_count; /* so far; the number identifies a join in the stored state */
} Walk;

static bool keeps_side(JoinType type, uint32_t side)
{
    return type == JOIN_FULL || type == (side ? JOIN_RIGHT : JOIN_LEFT);
}

/* NULL unless the node gives the rows of a source. */
static const Batch *delta_of(const Maintenance *m, const Batch *deltas, const Plan *node)
{
    Oid table = view_query_table_of(m->env.catalog, m->scratch, node);

    return table ? &deltas[incremental_source_number(&m->sources, table)] : NULL;
}

static Status give_up(Walk *walk)
{
    return error_raise(walk->m->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                       "the changes cannot be applied incrementally");
}

/* The term takes on the signs of its sides. */
static Status add_term(Walk *walk, Terms *terms, Term term)
{
    Term *added = scope_new(walk->scope, Term);

    for (uint32_t i = 0; i < 2; i++)
        term.is_negated ^= term.sides[i] && term.sides[i]->is_negated;
    *added = term;
    array_push(walk->scope, terms, added);
    return terms->count > TERMS_MAX ? give_up(walk) : OK;
}

static Status add_padding_terms(Walk *walk, const Plan *join, uint32_t number, uint32_t kept,
                                const Terms sides[2], Terms *out)
{
    Status st = OK;
    Padding *padding = scope_new(walk->scope, Padding);
    Term term = {.node = join, .padding = padding};

    if (!outer_side_find(walk->scope, join, kept, &padding->side))
        return give_up(walk);
    TRY(outer_side_count(walk->m, join, number, &padding->side, &sides[!kept], walk->scope,
                         &padding->keys));
    if (padding->keys.rows_count == 0)
        return OK;
    TRY(add_term(walk, out, term));
    term.is_negated = true;
    for (uint32_t i = 0; i < sides[kept].count; i++) {
        term.sides[kept] = sides[kept].data[i];
        TRY(add_term(walk, out, term));
    }
done:
    return st;
}

static Status add_join_terms(Walk *walk, const Plan *join, uint32_t number, const Terms sides[2],
                             Terms *out)
{
    Status st = OK;

    for (uint32_t side = 0; side < 2; side++) {
        bool is_kept = keeps_side(join->join.type, side);
        Term term = {.node = join, .type = JOIN_INNER};

        if (is_kept)
            term.type = side ? JOIN_RIGHT : JOIN_LEFT;
        for (uint32_t i = 0; i < sides[side].count; i++) {
            term.sides[side] = sides[side].data[i];
            TRY(add_term(walk, out, term));
        }
        if (is_kept && sides[!side].count)
            TRY(add_padding_terms(walk, join, number, side, sides, out));
    }
    for (uint32_t l = 0; l < sides[0].count; l++) {
        for (uint32_t r = 0; r < sides[1].count; r++)
            TRY(add_term(walk, out,
                         (Term){.node = join,
                                .is_negated = true,
                                .type = JOIN_INNER,
                                .sides = {sides[0].data[l], sides[1].data[r]}}));
    }
done:
    return st;
}

static Status count_all_matches(Walk *walk, const Plan *join, uint32_t number)
{
    Status st = OK;
    Terms whole = {0};
    OuterSide side;

    array_push(walk->scope, &whole, NULL);
    for (uint32_t kept = 0; kept < 2; kept++) {
        if (keeps_side(join->join.type, kept) && outer_side_find(walk->scope, join, kept, &side))
            TRY(outer_side_count(walk->m, join, number, &side, &whole, walk->scope, NULL));
    }
done:
    return st;
}

/* Filters and projections have the terms of their input. */
static Status walk_node(Walk *walk, const Plan *node, Terms *out)
{
    Status st = OK;
    const Batch *delta = walk->deltas ? delta_of(walk->m, walk->deltas, node) : NULL;
    Terms sides[2] = {0};

    if (delta)
        return delta->rows_count ? add_term(walk, out, (Term){.node = node, .rows = delta}) : OK;
    if (node->kind != PLAN_JOIN)
        return node->children[0] ? walk_node(walk, node->children[0], out) : OK;
    uint32_t number = walk->joins_count++;
    TRY(walk_node(walk, node->children[0], &sides[0]));
    TRY(walk_node(walk, node->children[1], &sides[1]));
    TRY(walk->deltas ? add_join_terms(walk, node, number, sides, out)
                     : count_all_matches(walk, node, number));
done:
    return st;
}

Status terms_of_changes(Maintenance *m, Scope *scope, const Batch *deltas, Terms *out)
{
    *out = (Terms){0};
    return walk_node(&(Walk){.m = m, .scope = scope, .deltas = deltas}, m->input, out);
}

Status terms_count_all_matches(Maintenance *m)
{
    return walk_node(&(Walk){.m = m, .scope = m->scope}, m->input, &(Terms){0});
}

static uint32_t append_scans(const Maintenance *m, const Batch *deltas, const Plan *node,
                             uint32_t bits)
{
    const Batch *delta = delta_of(m, deltas, node);

    if (delta)
        return bits << 1 | (delta->rows_count > 0);
    for (uint32_t i = 0; i < 2 && node->children[i]; i++)
        bits = append_scans(m, deltas, node->children[i], bits);
    return bits;
}

uint32_t terms_changed_scans(const Maintenance *m, const Batch *deltas)
{
    return append_scans(m, deltas, m->input, 0);
}

int8_t *term_signs(Maintenance *m, const Term *term, const Batch *batch, uint32_t width)
{
    int8_t *signs = scope_new_array(m->scratch, int8_t, batch->rows_count + 1);

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        bool is_negative = term && term->is_negated;
        for (uint32_t i = width; i < batch->columns_count; i++)
            is_negative ^= vector_at(&batch->columns[i], uint8_t, row);
        signs[row] = is_negative ? -1 : 1;
    }
    return signs;
}
