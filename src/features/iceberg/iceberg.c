// SPDX-License-Identifier: Apache-2.0
//
// The feature's table and its state, and whether a node can publish.
// See iceberg.h.
#include "features/iceberg/iceberg_int.h"

#include "storage/keys/rotation.h"

IcebergTarget iceberg_node_target(const Node *node)
{
    KeyStatus *keys;

    if (!node->bucket || !bucket_group(node->bucket))
        return (IcebergTarget){.refusal = "the server has no object store"};
    Scope *scope = scope_open(NULL, "keys");
    bool is_encrypted = rotation_status(scope, node->dir, &keys) > 0;
    scope_close(scope);
    if (is_encrypted)
        return (IcebergTarget){.refusal = "the database's files are encrypted"};
    return (IcebergTarget){.group = bucket_group(node->bucket)};
}

static IcebergTarget target_of_session(Session *session)
{
    return iceberg_node_target(session_node(session));
}

static void register_target(void)
{
    iceberg_register_target(target_of_session);
}

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    static Once once = ONCE_INIT;

    once_run(&once, register_target);
    *out = publications_new(node);
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/iceberg/iceberg.def"
#include "catalog/declare/rows.def"
};

Feature iceberg_feature = {.declarations = declarations, .open_node = open_node};
