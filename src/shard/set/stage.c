// SPDX-License-Identifier: Apache-2.0
//
// A set commits one transaction at a time (SHARD-1), so replicating a large one at its commit would
// stop all others. Its writes are sent when it prepares instead, and its commit adds one record.
// The commit stream has room for one unfinished transaction. If another large commit needs that,
// the staged one gives way, and is sent again at its own commit.
#include "shard/set/participant.h"
#include "storage/sharded/shard_storage.h"
#include "storage/write/load.h"
#include "storage/write/load_image.h"

/* Less is sent within tens of milliseconds. */
#define STAGE_BYTES_MIN ((size_t)4 << 20)

bool stage_is_worthwhile(const WriteSet *writes)
{
    if (writeset_first_load(writes))
        return !loads_are_borrowed(writes);
    return writeset_encoded_bytes(writes) >= STAGE_BYTES_MIN;
}

static bool reserve(Participant *self, const WriteSet *writes)
{
    mutex_lock(&self->mutex);
    while (self->is_writing && self->writes_much)
        condition_wait(&self->changed, &self->mutex);
    bool is_free = self->stage.writes == NULL;
    if (is_free) {
        self->stage.writes = writes;
        self->stage.gives_way = false;
    }
    mutex_unlock(&self->mutex);
    return is_free;
}

void stage_begin(Participant *self, WriteSet *writes)
{
    Stage *stage = &self->stage;
    Ctx ctx = {.cancel = &stage->gives_way};
    StagedCommit *commit;

    if (!stage_is_worthwhile(writes) || !reserve(self, writes))
        return;
    Status st = storage_stage(&ctx, self->node->storage, writes, &commit);
    ctx_free(&ctx); /* a lasting cause fails the commit too */
    mutex_lock(&self->mutex);
    stage->writes = st == OK ? writes : NULL;
    stage->commit = commit;
    condition_broadcast(&self->changed);
    mutex_unlock(&self->mutex);
}

StagedCommit *stage_take_locked(Participant *self, const WriteSet *writes)
{
    Stage *stage = &self->stage;
    StagedCommit *commit = stage->commit;

    if (stage->writes != writes)
        return NULL;
    ASSERT(commit != NULL);
    stage->writes = NULL;
    stage->commit = NULL;
    return commit;
}

void stage_clear_locked(Participant *self)
{
    Stage *stage = &self->stage;

    stage->gives_way = true;
    while (stage->writes && !stage->commit)
        condition_wait(&self->changed, &self->mutex);
    if (stage->writes)
        storage_unstage(stage_take_locked(self, stage->writes));
}
