// SPDX-License-Identifier: Apache-2.0
//
// Steps that commit random writes, or are refused.
#include "model.h"

enum { WRITES_MAX = 150 };

void commit(void)
{
    WriteSet *set = writeset_new();
    uint32_t keys[WRITES_MAX];
    uint32_t values[WRITES_MAX];
    uint32_t count = 1 + below(below(100) ? 8 : WRITES_MAX); /* some get their own generation */
    char key[16];
    char row[ROW_BYTES_MAX + 200];
    Timestamp ts;

    for (uint32_t i = 0; i < count; i++) {
        keys[i] = below(4) ? below(KEYS) : below(10);
        values[i] = below(5) ? ++model.next_value : 0;
        if (values[i])
            check(
                writeset_put(&ctx, set, RELATION, key_of(keys[i], key), row_of(values[i], row), 0));
        else
            check(writeset_delete(&ctx, set, RELATION, key_of(keys[i], key), 0));
    }
    if (!went_well(storage_commit(&ctx, model.storage, set, 1, NULL, NULL, &ts)))
        count = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool again = false;

        for (uint32_t j = i + 1; j < count; j++)
            again = again || keys[j] == keys[i];
        if (!again)
            model_put(keys[i], ts, values[i]);
    }
    writeset_free(set);
    if (count && below(8) == 0 && went_well(storage_wait_durable(&ctx, model.storage, ts)))
        model.acknowledged = ts;
}

static Status refuse(Ctx *to, void *arg, Timestamp ts)
{
    (void)arg, (void)ts;
    return error_raise(to, E_SERIALIZATION_FAILURE, "no");
}

/* A commit that gets a time and is refused then. */
void commit_in_vain(void)
{
    WriteSet *set = writeset_new();
    char key[16];
    Timestamp ts;

    check(writeset_delete(&ctx, set, RELATION, key_of(below(KEYS), key), 0));
    Status st = storage_commit(&ctx, model.storage, set, 1, refuse, NULL, &ts);
    if (st == E_SERIALIZATION_FAILURE)
        error_clear(&ctx);
    else
        assert_false(went_well(st));
    writeset_free(set);
}
