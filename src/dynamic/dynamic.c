// SPDX-License-Identifier: Apache-2.0
//
// Registers the rows of dynamic.def.
// See dynamic.h.
#include "dynamic/dynamic_int.h"

static const Declaration declarations[] = {
#define DECLARATIONS "dynamic/dynamic.def"
#include "catalog/declare/rows.def"
};

Feature dynamic_feature = {.declarations = declarations};
