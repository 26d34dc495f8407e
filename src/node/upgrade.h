// SPDX-License-Identifier: Apache-2.0
//
// Migrates catalog objects of earlier releases when a directory is opened for writing.
// Called by node_open, before any session exists.
#ifndef DBASPOT_NODE_UPGRADE_H
#define DBASPOT_NODE_UPGRADE_H

#include "session/node_state.h"

/* Rebuilds the indexes whose date and time literals are unresolved. One that cannot be rebuilt, as
   when it hides duplicates, stays as it is: the directory must open. */
void node_upgrade_indexes(Node *node);

#endif
