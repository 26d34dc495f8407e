// SPDX-License-Identifier: Apache-2.0
//
// Publishes tables as read-only Iceberg tables in the node's object store. This is what other
// layers need of it: the feature, and its part in an erasure. Any thread that may block.
#ifndef DBASPOT_ICEBERG_ICEBERG_H
#define DBASPOT_ICEBERG_ICEBERG_H

#include "base/array.h"
#include "session/feature/feature.h"

extern Feature iceberg_feature;

/* Gives every published table a snapshot of its present files, and deletes all earlier ones. A
   table that cannot be published is withdrawn until it can.
   REQUIRES: storage has carried out the erasure that was requested at `ts`. */
Status iceberg_erase(Ctx *ctx, Node *node, Timestamp ts);

typedef ARRAY(const char *) IcebergNames;
/* Appends a description of each snapshot that iceberg_erase for `ts` has yet to replace. */
Status iceberg_list_unerased(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, IcebergNames *out);

#endif
