// SPDX-License-Identifier: Apache-2.0
//
// Registers the rows of contrib.def.
// See contrib.h.
#include "features/contrib/contrib_int.h"

static bool binds_to_node(const void *state)
{
    return ((const ContribSession *)state)->links != NULL || hypopg_is_in_use(state);
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/contrib/contrib.def"
#include "catalog/declare/rows.def"
};

Feature contrib_feature = {.declarations = declarations,
                           .session_bytes = sizeof(ContribSession),
                           .binds_to_node = binds_to_node,
                           .add_hypothetical_indexes = hypopg_add_indexes};
