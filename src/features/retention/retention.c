// SPDX-License-Identifier: Apache-2.0
//
// The feature's table and its state.
// See retention.h.
#include "features/retention/retention_int.h"

static void free_mutex(void *mutex)
{
    mutex_free(mutex);
}

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    NodeRetention *self = *out = scope_new(node->scope, NodeRetention);

    self->scope = scope_open(node->scope, "expiry");
    self->expiries = u64map_new(self->scope);
    self->wait = ERASE_REQUEST;
    mutex_init(&self->mutex);
    scope_defer(node->scope, free_mutex, &self->mutex);
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/retention/retention.def"
#include "catalog/declare/rows.def"
};

Feature retention_feature = {.declarations = declarations,
                             .open_node = open_node,
                             .sleep_us_max = retention_sleep_us_max,
                             .erasure = &(const Erasure){session_erase, erase_describe_node}};
