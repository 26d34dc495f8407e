// SPDX-License-Identifier: Apache-2.0
//
// The jobs of stream.def. A node without publications and slots is left alone. That includes the
// nodes of sets, whose journals are trimmed by calls from here.
#include "features/stream/stream_int.h"

#include "catalog/stream/publication.h"
#include "features/stream/all_tables.h"
#include "os/resources.h"
#include "storage/export/attachment.h"
#include "storage/journal/journal.h"
#include "txn/journal/journal.h"

#define SUPERVISE_NS INT64_C(100000000)

typedef struct StreamUpkeep {
    Node *node;
    uint64_t catalog_version;
    uint64_t bytes_max;
    bool has_published;  /* at some time since the start */
    bool has_all_tables; /* likewise, a publication for wal2json */
    JournalMeter meter;
} StreamUpkeep;

static bool note_publication(void *arg, const Object *object)
{
    StreamUpkeep *self = arg;

    self->has_published = true;
    self->has_all_tables |= publication_is_for_slots((const Publication *)object);
    return !self->has_all_tables;
}

static Status trim(Ctx *ctx, StreamUpkeep *self, Timestamp floor_ts)
{
    Status st = OK;
    WriteSet *deletions = writeset_new();
    Timestamp ts;

    while ((st = journal_trim(ctx, self->node->storage, &self->meter, floor_ts, deletions)) == OK &&
           !writeset_is_empty(deletions))
        TRY(storage_commit(ctx, self->node->storage, deletions, 0, NULL, NULL, &ts));
done:
    if (st != OK)
        self->meter = (JournalMeter){0};
    writeset_free(deletions);
    return st;
}

Status stream_trim_journal(Job *job)
{
    Status st = OK;
    Ctx *ctx = job->ctx;
    Scope *scope = job->scope;
    StreamUpkeep *self = job->state;
    Node *node = self->node;
    const Catalog *catalog = catalog_open(node->catalogs, scope, 0, NULL);
    Timestamp floor_ts;
    SlotList slots;
    Slot lost;

    if (!self->has_all_tables && self->catalog_version != catalog_version(catalog))
        catalog_each(catalog, OBJECT_PUBLICATION, note_publication, self);
    self->catalog_version = catalog_version(catalog);
    TRY(slots_list(ctx, scope, node, &slots));
    self->has_published |= slots.count > 0;
    if (!self->has_published)
        return OK;
    /* Storing a position is a commit, which moves the positions on; an empty journal needs none. */
    bool stores = stream_node(node)->journal_bytes > 0;
    TRY(slots_settle(ctx, node, stores, &floor_ts));
    TRY(trim(ctx, self, floor_ts));
    stream_node(node)->journal_bytes =
        self->meter.bytes + txn_manager_trim_journals(node->txns, floor_ts);
    uint64_t bytes = stream_node(node)->journal_bytes;
    bool fills_disk = node->dir && disk_space_is_taken_by(resources_disk_space(node->dir), bytes);
    if (!stores || (bytes <= self->bytes_max && !fills_disk))
        return self->has_all_tables ? all_tables_drop_unused(ctx, scope, node, catalog) : OK;
    TRY(slots_lose_oldest(ctx, node, &lost));
    if (*lost.name)
        node_warn(node, scope_printf(scope, "invalidated replication slot \"%s\": its changes %s",
                                     lost.name,
                                     fills_disk ? "have nearly filled the disk"
                                                : "exceed max_slot_wal_keep_size"));
done:
    return st;
}

Status stream_start_journal(Job *job)
{
    StreamUpkeep *self = job->state = scope_new(job->lifetime, StreamUpkeep);

    self->node = job->node;
    self->catalog_version = UINT64_MAX;
    self->bytes_max = (uint64_t)node_setting(job->node, SETTING_MAX_SLOT_WAL_KEEP_SIZE);
    return slots_load(job->ctx, job->node);
}

/* If this fails, some changes will be sent again. */
Status stream_finish_journal(Job *job, bool saves)
{
    const StreamUpkeep *self = job->state;
    Timestamp floor_ts;

    return saves && self->has_published ? slots_settle(job->ctx, job->node, true, &floor_ts) : OK;
}

Status stream_supervise(Job *job)
{
    bool is_detached = false;
    Status st = attachment_is_detached(job->ctx, job->node->storage, &is_detached);

    if (st == OK && !is_detached && job->node->is_served &&
        workers_supervise(stream_node(job->node)->subscriptions))
        job->rest_ns = SUPERVISE_NS;
    return st;
}

Status stream_stop_workers(Job *job, bool saves UNUSED)
{
    workers_stop(stream_node(job->node)->subscriptions);
    return OK;
}
