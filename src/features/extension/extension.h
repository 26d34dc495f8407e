// SPDX-License-Identifier: Apache-2.0
//
// The views and functions about extensions that can be installed, as a feature.
// They keep no state.
#ifndef DBASPOT_FEATURES_EXTENSION_EXTENSION_H
#define DBASPOT_FEATURES_EXTENSION_EXTENSION_H

#include "session/feature/feature.h"

extern Feature extension_feature;

#endif
