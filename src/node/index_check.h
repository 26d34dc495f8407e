// SPDX-License-Identifier: Apache-2.0
//
// Compares indexes with their tables, for the scrub and for both forms of `dbaspot check`. Each
// comparison reads one snapshot and blocks no writer. It blocks the calling thread.
#ifndef DBASPOT_NODE_INDEX_CHECK_H
#define DBASPOT_NODE_INDEX_CHECK_H

#include "base/array.h"
#include "node/node.h"

typedef struct ListedIndex {
    Oid database, index;
    uint64_t bytes; /* of its table and itself, about */
} ListedIndex;

typedef ARRAY(ListedIndex) ListedIndexes;

/* Those of all databases that have entries of their own. */
ListedIndexes index_check_list(Scope *scope, Node *node);
/* E_INDEX_CORRUPTED is also noted as an incident. An index that has been dropped passes. With
   `yields`, it ends with E_LOCK_NOT_AVAILABLE instead of delaying another session. */
Status index_check_run(Ctx *ctx, Node *node, const ListedIndex *listed, bool yields);
/* Whether the index of an INCIDENT_DAMAGED_INDEX has been neither dropped nor rebuilt. */
bool index_check_is_current(Node *node, const char *incident_path);

#endif
