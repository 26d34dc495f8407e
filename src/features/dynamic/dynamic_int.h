// SPDX-License-Identifier: Apache-2.0
//
// The handlers of dynamic.def.
// The thread that runs the statement.
#ifndef DBASPOT_DYNAMIC_DYNAMIC_INT_H
#define DBASPOT_DYNAMIC_DYNAMIC_INT_H

#include "features/dynamic/dynamic.h"

#define DECLARATIONS "features/dynamic/dynamic.def"
#include "catalog/declare/prototypes.def"

#endif
