// SPDX-License-Identifier: Apache-2.0
//
// Collects the keys that commits write into a piece while it is being copied. The list is only in
// the leader's memory: if it is lost, overflows or would need a load, the move starts again.
#include "shard/set/participant.h"
#include "storage/write/load.h"

#define KEYS_BYTES_MAX ((size_t)64 << 20)

typedef struct Watch {
    RelationId piece;
    StrBuf keys;
    bool has_missed_load;
} Watch;

void watch_note_locked(Participant *self, const WriteSet *set)
{
    WriteItem item;

    if (self->watches_count == 0)
        return;
    for (const Branch *branch = self->branches; branch; branch = branch->next) {
        Watch *watch = branch->watch;
        if (watch && writeset_has_load(set, watch->piece))
            watch->has_missed_load = true;
        if (!watch || !writeset_has_relation(set, watch->piece))
            continue;
        Scope *scope = scope_open(NULL, "watched keys");
        WriteIter *iter = writeset_iter_new(scope, set);
        while (watch->keys.len <= KEYS_BYTES_MAX && writeset_iter_next(iter, &item) &&
               item.relation <= watch->piece) {
            if (item.relation == watch->piece)
                bytes_put_str(&watch->keys, item.key);
        }
        scope_close(scope);
    }
}

bool watch_is_active(Participant *self)
{
    mutex_lock(&self->mutex);
    bool is_active = self->watches_count > 0;
    mutex_unlock(&self->mutex);
    return is_active;
}

void watch_end_locked(Branch *branch)
{
    if (!branch->watch)
        return;
    branch->participant->watches_count--;
    strbuf_free(&branch->watch->keys);
    mem_free(branch->watch);
    branch->watch = NULL;
}

Status watch_serve(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    KeyPlace piece = {.relation = bytes_take_u32(&call->body)};

    TRY(call_check(ctx, &call->body));
    TRY(participant_await_reads(ctx, self, call->header.read_ts, &piece, 1));
    mutex_lock(&self->mutex);
    if (!call->branch->watch) {
        call->branch->watch = mem_alloc_zero(sizeof(Watch));
        self->watches_count++;
    }
    Watch *watch = call->branch->watch;
    watch->piece = piece.relation;
    bytes_put_u64(call->reply, self->order.last_ts);
    bytes_put_u8(call->reply, watch->has_missed_load);
    strbuf_append_str(call->reply, strbuf_str(&watch->keys));
    if (watch->keys.len > KEYS_BYTES_MAX)
        st = error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                         "the shard changes faster than it is copied");
    else
        strbuf_clear(&watch->keys);
    mutex_unlock(&self->mutex);
done:
    return st;
}
