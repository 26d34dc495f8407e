// SPDX-License-Identifier: Apache-2.0
//
// The feature's table, its state and its job.
// See edge.h.
#include "features/edge/edge_int.h"

#include "storage/export/attachment.h"
#include "storage/export/timeline.h"
#include "storage/journal/journal.h"
#include "txn/journal/sync.h"

uint64_t edge_conflicts_count(const Node *node)
{
    return edge_node(node)->conflicts_count;
}

static Status edge_start_job(Job *job)
{
    job->state = scope_new(job->lifetime, JournalMeter);
    return OK;
}

Status edge_keep_sites(Job *job)
{
    Node *node = job->node;
    Status st =
        node->is_served || node->is_embedded ? edge_start(job->ctx, edge_node(node)->edge) : OK;

    if (st != OK || !txn_manager_is_site(node->txns))
        return st;
    return sites_trim_hints(job->ctx, job->scope, node, job->state,
                            node_setting(node, SETTING_HINT_RETENTION) * 1000);
}

static Status edge_finish_job(Job *job, bool saves UNUSED)
{
    edge_stop(edge_node(job->node)->edge);
    return OK;
}

static Status open_node(Ctx *ctx, Node *node, void **out)
{
    EdgeNode *self = *out = scope_new(node->scope, EdgeNode);

    return edge_new(ctx, node->scope, node, &self->edge);
}

/* A branch, or one that was reset, must not get its parent's later writes from edges. */
static Status start_branch(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "branch");
    TimelineHistory history;

    TRY(timeline_read(ctx, scope, node->storage, &history));
    if (history.count > 1)
        TRY(attachment_change(
            ctx, node->storage,
            (AttachmentChange){.abandoned_timeline = history.timelines[history.count - 2].id}));
done:
    scope_close(scope);
    return st;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/edge/edge.def"
#include "catalog/declare/rows.def"
};

Feature edge_feature = {
    .declarations = declarations, .open_node = open_node, .start_branch = start_branch};
