// SPDX-License-Identifier: Apache-2.0
//
// For each side that an outer join keeps, the state has the number of rows on the other side with
// each join key. A change to those rows then tells which padded rows come or go, without reading
// the other matches. terms.c has the algebra.
#include "exec/incremental/incremental_int.h"
#include "sql/plan/effects.h"
#include "sql/plan/idset.h"

static bool reads_only(Scope *scope, const Expr *expr, const IdSet *columns)
{
    IdSet used = idset_of_expr(scope, expr);

    return idset_within(&used, columns);
}

/* The operand from the other side, if the condition equates it with one from the kept side. */
static Expr *find_key(Scope *scope, const Expr *condition, const IdSet *own, const IdSet *others)
{
    const OperatorInfo *op = condition->kind == EXPR_FUNC ? condition->func.op : NULL;

    if (!op || op->means.compare != COMPARE_EQ || equality_hash_type(op) == OID_INVALID)
        return NULL;
    for (uint32_t i = 0; i < 2; i++) {
        if (reads_only(scope, condition->args[i], others) &&
            reads_only(scope, condition->args[!i], own))
            return condition->args[i];
    }
    return NULL;
}

bool outer_side_find(Scope *scope, const Plan *join, uint32_t kept, OuterSide *out)
{
    IdSet own = idset_of_plan(scope, join->children[kept]);
    IdSet others = idset_of_plan(scope, join->children[!kept]);

    *out = (OuterSide){.kept = kept};
    for (uint32_t i = 0; i < join->join.conditions.count; i++) {
        Expr *condition = join->join.conditions.data[i];

        if (reads_only(scope, condition, &own)) {
            array_push(scope, &out->own, condition);
            continue;
        }
        bool is_filter = reads_only(scope, condition, &others);
        /* It is evaluated for all rows of that side, which the query need not do. */
        Expr *counted = is_filter ? condition : find_key(scope, condition, &own, &others);
        if (counted == NULL || expr_is_partial(counted))
            return false;
        array_push(scope, is_filter ? &out->others : &out->equalities, condition);
        if (!is_filter)
            array_push(scope, &out->keys, counted);
    }
    return true;
}

typedef struct Counting {
    Maintenance *m;
    uint8_t id; /* of the join and the side */
    uint32_t width;
    const Term *term;
    Scope *scope;         /* of the flips; NULL if they are not wanted */
    ARRAY(Datum *) flips; /* the keys, then the tag */
} Counting;

static Status note_flip(Counting *self, const Batch *batch, uint32_t row, bool has_match)
{
    Datum *values = scope_new_array(self->scope, Datum, self->width + 1);
    size_t bytes = (self->width + 1) * sizeof *values;

    for (uint32_t i = 0; i < self->width; i++) {
        Datum value = datum_from_vector(&batch->columns[i], row);
        values[i] = datum_copy(self->scope, &value);
        bytes += datum_flat_bytes(&value).len;
    }
    values[self->width] = (Datum){.type = sql_type(OID_BOOL), .boolean = has_match};
    array_push(self->scope, &self->flips, values);
    return scope_charge(self->m->ctx, self->scope, bytes);
}

static Status count_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;
    Counting *self = arg;
    Maintenance *m = self->m;

    scope_reset(m->scratch);
    const int8_t *signs = term_signs(m, self->term, batch, self->width);
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        bool has_null = false;
        int change;

        strbuf_clear(&m->key);
        bytes_put_u8(&m->key, STATE_MATCHES);
        bytes_put_u8(&m->key, self->id);
        for (uint32_t i = 0; i < self->width; i++) {
            const Vector *key = &batch->columns[i];
            has_null |= vector_is_null(key, row);
            key_append(&m->key, &(KeyColumn){.type = key->type}, key, row);
        }
        if (has_null)
            continue;
        TRY(tally_add(m, signs[row], &change));
        if (change && self->scope)
            TRY(note_flip(self, batch, row, change > 0));
    }
done:
    return st;
}

Status outer_side_count(Maintenance *m, const Plan *join, uint32_t number, const OuterSide *side,
                        const Terms *terms, Scope *scope, Batch *out)
{
    Status st = OK;
    uint32_t width = side->keys.count;
    Counting self = {.m = m,
                     .id = (uint8_t)(2 * number + side->kept),
                     .width = width,
                     .scope = out ? scope : NULL};
    const Plan *rows = variant_filter(scope, join->children[!side->kept], side->others);

    for (uint32_t i = 0; i < terms->count; i++) {
        self.term = terms->data[i];
        TRY(variant_run(m, rows, self.term, side->keys, &(ExecSink){count_rows, &self}));
    }
    if (out == NULL)
        return OK;
    *out = (Batch){self.flips.count, width + 1, scope_new_array(scope, Vector, width + 1)};
    for (uint32_t i = 0; out->rows_count && i <= width; i++) {
        Vector *column = &out->columns[i];

        vector_init_flat(column, scope, self.flips.data[0][i].type, out->rows_count);
        for (uint32_t row = 0; row < out->rows_count; row++)
            incremental_set_value(scope, column, out->rows_count, row, &self.flips.data[row][i]);
    }
done:
    return st;
}
