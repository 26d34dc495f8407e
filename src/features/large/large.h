// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's large object functions, as a feature.
// Their storage is in catalog/large/.
#ifndef DBASPOT_LARGE_LARGE_H
#define DBASPOT_LARGE_LARGE_H

#include "session/feature/feature.h"

extern Feature large_feature;

#endif
