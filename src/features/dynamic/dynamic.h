// SPDX-License-Identifier: Apache-2.0
//
// The functions that take a query or the name of a type as text, as a feature.
// They keep no state.
#ifndef DBASPOT_DYNAMIC_DYNAMIC_H
#define DBASPOT_DYNAMIC_DYNAMIC_H

#include "session/feature/feature.h"

extern Feature dynamic_feature;

#endif
