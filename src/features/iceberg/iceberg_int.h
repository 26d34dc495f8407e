// SPDX-License-Identifier: Apache-2.0
//
// The handlers of iceberg.def, and what they share.
// Private to this layer.
#ifndef DBASPOT_ICEBERG_ICEBERG_INT_H
#define DBASPOT_ICEBERG_ICEBERG_INT_H

#include "catalog/iceberg/option.h"
#include "features/iceberg/iceberg.h"
#include "features/iceberg/publication.h"

#define DECLARATIONS "features/iceberg/iceberg.def"
#include "catalog/declare/prototypes.def"

static inline Publications *node_publications(const Node *node)
{
    return node_feature(node, &iceberg_feature);
}

IcebergTarget iceberg_node_target(const Node *node);

Status publisher_finish(Job *job, bool saves);
/* Publishes what has been committed to one table. 55000 if it is not to be published. */
Status publisher_publish(Ctx *ctx, Node *node, Oid table, int64_t *snapshot_id);
/* Makes sure that the states have been read from the store. */
Status publisher_load(Ctx *ctx, Node *node);

#endif
