// SPDX-License-Identifier: Apache-2.0
//
// The graph functions that read and write tables (graph.def), as a feature. They use nested
// statements, so privileges, policies, locks and triggers apply as to any other statement.
#ifndef DBASPOT_GRAPH_GRAPH_H
#define DBASPOT_GRAPH_GRAPH_H

#include "session/feature/feature.h"

extern Feature graph_feature;

#endif
