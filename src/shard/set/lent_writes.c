// SPDX-License-Identifier: Apache-2.0
//
// How a query fragment sees its transaction's writes. The branch copies its writes to the
// fragment's pieces, and keeps the copy under a random id. The fragment then starts on the same
// node and takes the copy over, so the branch can go on writing while it runs.
#include "shard/set/lent_writes.h"

#include "os/random.h"
#include "storage/overflow/overflow.h"
#include "storage/write/copy.h"
#include "txn/hidden.h"

static WriteSet *replace(Branch *branch, uint64_t id, WriteSet *writes)
{
    mutex_lock(&branch->mutex);
    WriteSet *before = branch->lent_writes;
    branch->lent_writes = writes;
    branch->lent_id = id;
    mutex_unlock(&branch->mutex);
    return before;
}

void lent_writes_drop(Branch *branch)
{
    writeset_free(replace(branch, 0, NULL));
}

Status lent_writes_serve(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteMark own_mark = bytes_take_u64(&call->body);
    WriteSet *copy = writeset_new();
    const Snapshot *snapshot;
    uint64_t id;

    lent_writes_drop(call->branch);
    writeset_use_pool(copy, storage_pool(call->participant->node->storage));
    TRY(reads_open_own(ctx, call, own_mark, NULL, 0, &snapshot));
    while (snapshot->own && call->body.rest.len && !call->body.bad) {
        RelationId piece = bytes_take_u32(&call->body);

        TRY(writeset_copy_relation(ctx, copy, snapshot->own, piece, own_mark));
        TRY(writeset_copy_relation(ctx, copy, snapshot->own, piece | RELATION_OVERFLOW_BIT,
                                   own_mark));
    }
    TRY(call_check(ctx, &call->body));
    TRY(random_entropy(ctx, &id, sizeof id));
    id = writeset_is_empty(copy) ? 0 : id | 1;
    if (id)
        copy = replace(call->branch, id, copy);
    bytes_put_u64(call->reply, id);
done:
    writeset_free(copy);
    return st;
}

Status lent_writes_take(Ctx *ctx, Participant *participant, uint64_t id, WriteSet **out)
{
    *out = NULL;
    mutex_lock(&participant->mutex);
    for (Branch *branch = participant->branches; branch && !*out; branch = branch->next) {
        mutex_lock(&branch->mutex);
        if (branch->lent_id == id) {
            *out = branch->lent_writes;
            branch->lent_writes = NULL;
            branch->lent_id = 0;
        }
        mutex_unlock(&branch->mutex);
    }
    mutex_unlock(&participant->mutex);
    return *out ? OK
                : error_raise(ctx, E_SERIALIZATION_FAILURE,
                              "a shard has lost the transaction's writes");
}
