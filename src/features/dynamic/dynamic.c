// SPDX-License-Identifier: Apache-2.0
//
// Registers the rows of dynamic.def.
// See dynamic.h.
#include "features/dynamic/dynamic_int.h"

static const Declaration declarations[] = {
#define DECLARATIONS "features/dynamic/dynamic.def"
#include "catalog/declare/rows.def"
};

Feature dynamic_feature = {.declarations = declarations};
