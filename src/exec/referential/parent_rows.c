// SPDX-License-Identifier: Apache-2.0
//
// The entries are read as the check will find them: at READ COMMITTED with all commits so far.
// See parent_rows.h.
#include "exec/referential/parent_rows.h"

#include "catalog/fill_time.h"
#include "storage/table/table_each.h"
#include "txn/delegated.h"

void parent_entries_add(Worker *worker, ParentEntries *entries, const Table *table,
                        const Index *index, Str key)
{
    uint32_t at = 0;

    if (!table || index->clustered || !relation_is_sharded(index->relation_id))
        return;
    while (at < entries->count && entries->data[at].index->relation_id != index->relation_id)
        at++;
    if (at == entries->count)
        array_push(worker->batch, entries, ((ParentGroup){.table = table, .index = index}));
    ParentGroup *group = &entries->data[at];
    if (group->keys.count == 0 || !str_equal(group->keys.data[group->keys.count - 1], key))
        array_push(worker->batch, &group->keys, str_copy(worker->batch, key));
}

static Status lock_group(Worker *worker, const ParentGroup *group)
{
    Status st = OK;
    const ExecEnv *env = worker->query->env;
    uint32_t count = group->keys.count;
    Str *rows = scope_new_array(worker->batch, Str, count);
    bool *found = scope_new_array(worker->batch, bool, count), exists;
    TxnVerdict verdict = TXN_GRANTED;
    const Snapshot *snapshot;
    Snapshot outer;

    if (txn_isolation(env->txn) != ISOLATION_READ_COMMITTED)
        TRY(table_open_at(worker->ctx, group->table, env->snapshot));
    TRY(txn_exact_consequence_begin(worker->ctx, env->txn, false, &outer, &snapshot));
    st = table_get_each(worker->ctx, worker->batch, snapshot, group->index->relation_id,
                        group->keys.data, count, rows, found);
    txn_consequence_end(env->txn, &outer);
    for (uint32_t i = 0; st == OK && verdict == TXN_GRANTED && i < count; i++) {
        if (found[i])
            st = txn_reference(worker->ctx, env->txn, group->table->relation_id, rows[i], &exists,
                               &verdict);
    }
    if (st == OK && verdict != TXN_GRANTED)
        st = STATUS_RETRY;
done:
    return st;
}

Status parent_entries_lock_rows(Worker *worker, const ParentEntries *entries)
{
    Status st = OK;

    for (uint32_t i = 0; st == OK && i < entries->count; i++)
        st = lock_group(worker, &entries->data[i]);
    return st;
}
