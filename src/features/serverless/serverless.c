// SPDX-License-Identifier: Apache-2.0
//
// The feature's table and its state.
// See serverless.h.
#include "features/serverless/serverless_int.h"

static void free_mutex(void *mutex)
{
    mutex_free(mutex);
}

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    NodeServerless *self = *out = scope_new(node->scope, NodeServerless);

    self->live_bytes = self->history_bytes = self->own_bytes = -1;
    self->watched_version = self->holds_version = UINT64_MAX;
    self->meter = meter_new(node->scope);
    mutex_init(&self->mutex);
    scope_defer(node->scope, free_mutex, &self->mutex);
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/serverless/serverless.def"
#include "catalog/declare/rows.def"
};

Feature serverless_feature = {
    .declarations = declarations, .open_node = open_node, .start_branch = usage_start_branch};
