// SPDX-License-Identifier: Apache-2.0
//
// Evaluates sort keys for a batch, and writes those of one row in the encoding of index keys. For
// operators that compare rows of different batches. See presorted.h.
#include "exec/demand/presorted.h"

Status sort_keys_compile(Worker *worker, const Plan *input, SortKeys *self)
{
    Status st = OK;
    Visible visible = visible_of(input);

    self->evals = scope_new_array(worker->scope, Eval *, self->count);
    self->values = scope_new_array(worker->scope, const Vector *, self->count);
    for (uint32_t i = 0; i < self->count; i++)
        TRY(eval_compile(worker, self->keys[i].expr, &visible, &self->evals[i]));
done:
    return st;
}

Status sort_keys_evaluate(Worker *worker, SortKeys *self, const Batch *rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->count; i++)
        TRY(eval_run(worker, self->evals[i], rows, &self->values[i]));
done:
    return st;
}

Str sort_keys_encode(const SortKeys *self, uint32_t row, StrBuf *out)
{
    strbuf_clear(out);
    for (uint32_t i = 0; i < self->count; i++) {
        const SortKey *key = &self->keys[i];
        KeyColumn column = {.type = key->expr->type,
                            .descending = key->descending,
                            .nulls_first = key->nulls_first};

        key_append(out, &column, self->values[i], row);
    }
    return strbuf_str(out);
}
