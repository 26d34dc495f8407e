// SPDX-License-Identifier: Apache-2.0
//
// The features that every node has. Their jobs stop in the reverse of this order, so the audit job
// takes the entries that the others have left.
#include "features/admin/admin.h"
#include "features/contrib/contrib.h"
#include "features/cron/cron.h"
#include "features/dynamic/dynamic.h"
#include "features/edge/edge.h"
#include "features/extension/extension.h"
#include "features/files/files.h"
#include "features/graph/graph.h"
#include "features/iceberg/iceberg.h"
#include "features/large/large.h"
#include "features/plpgsql/plpgsql.h"
#include "features/retention/retention.h"
#include "features/serverless/serverless.h"
#include "features/sqlfunc/sqlfunc.h"
#include "features/stream/stream.h"
#include "node/node_int.h"

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    NodeUpkeep *self = *out = scope_new(node->scope, NodeUpkeep);

    self->jobs = jobs_new(node);
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "node/node.def"
#include "catalog/declare/rows.def"
};

Feature upkeep_feature = {.declarations = declarations, .open_node = open_node};

static void register_all(void)
{
    Feature *const features[] = {&upkeep_feature,     &admin_feature,   &large_feature,
                                 &dynamic_feature,    &graph_feature,   &stream_feature,
                                 &edge_feature,       &iceberg_feature, &retention_feature,
                                 &serverless_feature, &files_feature,   &extension_feature,
                                 &contrib_feature,    &cron_feature};

    session_register_declarations();
    routine_register_languages(&sql_language, &plpgsql_language);
    package_register(&cron_package);
    for (size_t i = 0; i < ARRAY_COUNT(features); i++)
        feature_register(features[i]);
}

void features_register_all(void)
{
    static Once once = ONCE_INIT;

    once_run(&once, register_all);
}
