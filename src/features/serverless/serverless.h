// SPDX-License-Identifier: Apache-2.0
//
// What a node with an object store offers in SQL: branches, the state of its uploads and its cache,
// and a record of what it has used.
#ifndef DBASPOT_SERVERLESS_SERVERLESS_H
#define DBASPOT_SERVERLESS_SERVERLESS_H

#include "session/feature/feature.h"

extern Feature serverless_feature;

#endif
