// SPDX-License-Identifier: Apache-2.0
//
// Several rows from row files in an object store, in the time of one request. Each search is first
// tried as on an event loop, which answers what is cached. Those that would wait then run on
// threads of their own. Any thread.
#include "storage/rowfile/row_file_int.h"

#include "os/file_wait.h"

typedef struct Waiting {
    RowSearch *search;
    Scope *scope; /* of its row; NULL before it runs */
} Waiting;

bool row_file_can_overlap(const RosFile *file)
{
    return row_file_remote_files(file) && (!file_wait.is_committed || *file_wait.is_committed);
}

static Status find(Ctx *ctx, Scope *scope, RowSearch *search)
{
    return row_file_find(ctx, scope, search->file, search->group, search->key, &search->found);
}

/* STATUS_TO_POOL if it would wait. */
static Status find_cached(Ctx *ctx, Scope *scope, RowSearch *search)
{
    static const bool never = false;
    FileWait outer = file_wait;

    file_wait.is_committed = &never;
    Status st = find(ctx, scope, search);
    file_wait = outer;
    return st;
}

static Status find_waiting(Ctx *ctx, void *arg, uint32_t index)
{
    Waiting *waiting = (Waiting *)arg + index;
    const _Atomic bool *outer_cancel = file_wait_watch(ctx->cancel);

    waiting->scope = scope_open(NULL, "row");
    Status st = find(ctx, waiting->scope, waiting->search);
    file_wait_watch(outer_cancel);
    return st;
}

Status row_files_find_together(Ctx *ctx, Scope *scope, RowSearch *searches, uint32_t count)
{
    Status st = OK;
    Waiting *waiting = scope_new_array(scope, Waiting, count);
    uint32_t waiting_count = 0;

    for (uint32_t i = 0; i < count; i++) {
        st = searches[i].file ? find_cached(ctx, scope, &searches[i]) : OK;
        if (st == STATUS_TO_POOL) {
            error_clear(ctx);
            st = OK;
            waiting[waiting_count++].search = &searches[i];
        }
        TRY(st);
    }
    if (waiting_count == 0)
        goto done;
    const RemoteFiles *remote = row_file_remote_files(waiting->search->file);
    st = remote->overlap(ctx, waiting_count, find_waiting, waiting);
    for (uint32_t i = 0; i < waiting_count; i++) {
        RowFound *found = &waiting[i].search->found;

        if (st == OK && found->is_answered && found->is_exact)
            found->bytes = str_copy(scope, found->bytes);
        scope_close(waiting[i].scope);
    }
done:
    return st;
}
