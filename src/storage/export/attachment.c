// SPDX-License-Identifier: Apache-2.0
//
// Each fact is a row of RELATION_TIMELINE that exists or does not.
// See attachment.h.
#include "storage/export/attachment.h"

#include "storage/table/table.h"

#define DETACHED_KEY STR("detached")
#define ROW          STR("\1") /* its format */

typedef struct AbandonedKey {
    char prefix[8];
    uint64_t timeline;
} AbandonedKey;
static_assert(sizeof(AbandonedKey) == 16, "on disk");

static Str abandoned_key(AbandonedKey *key, uint64_t timeline)
{
    *key = (AbandonedKey){"abandon", timeline};
    return str_make((const char *)key, sizeof *key);
}

static Status has_row(Ctx *ctx, Storage *storage, Str key, bool *out)
{
    Timestamp ts;

    return storage_newest(ctx, storage, RELATION_TIMELINE, key, &ts, out);
}

Status attachment_change(Ctx *ctx, Storage *storage, AttachmentChange change)
{
    Status st = OK;
    WriteSet *set = writeset_new();
    AbandonedKey key;
    Timestamp ts;

    if (change.attachment == ATTACHMENT_DETACH)
        TRY(writeset_put(ctx, set, RELATION_TIMELINE, DETACHED_KEY, ROW, TIMESTAMP_MAX));
    if (change.attachment == ATTACHMENT_ATTACH)
        TRY(writeset_delete(ctx, set, RELATION_TIMELINE, DETACHED_KEY, TIMESTAMP_MAX));
    if (change.abandoned_timeline)
        TRY(writeset_put(ctx, set, RELATION_TIMELINE,
                         abandoned_key(&key, change.abandoned_timeline), ROW, TIMESTAMP_MAX));
    if (writeset_is_empty(set))
        goto done;
    TRY(storage_commit(ctx, storage, set, 0, NULL, NULL, &ts));
    TRY(storage_wait_durable(ctx, storage, ts));
done:
    writeset_free(set);
    return st;
}

Status attachment_is_detached(Ctx *ctx, Storage *storage, bool *out)
{
    return has_row(ctx, storage, DETACHED_KEY, out);
}

Status attachment_require(Ctx *ctx, Storage *storage, const char *action)
{
    bool is_detached = false;
    Status st = attachment_is_detached(ctx, storage, &is_detached);

    if (st != OK || !is_detached)
        return st;
    st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "a detached copy cannot %s", action);
    error_hint(ctx, "If this database replaces its original, run SELECT dbaspot_attach().");
    return st;
}

Status attachment_is_abandoned(Ctx *ctx, Storage *storage, uint64_t timeline, bool *out)
{
    AbandonedKey key;

    return has_row(ctx, storage, abandoned_key(&key, timeline), out);
}
