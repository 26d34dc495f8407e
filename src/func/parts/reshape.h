// SPDX-License-Identifier: Apache-2.0
//
// Row values hold their fields by position, so those that outlast a new or dropped attribute of
// their type are converted. Any thread.
#ifndef DBASPOT_FUNC_PARTS_RESHAPE_H
#define DBASPOT_FUNC_PARTS_RESHAPE_H

#include "types/datum.h"

typedef struct Reshape {
    Oid type;
    uint32_t at;
    Oid added; /* the type of a new last attribute; 0: attribute `at` is dropped */
} Reshape;

/* Converts the type's rows at any depth of the value. The result lies in `scope`. */
Status row_reshape(Ctx *ctx, Scope *scope, const Reshape *change, Datum *value);

#endif
