// SPDX-License-Identifier: Apache-2.0
//
// The session's random numbers, which setseed() makes repeatable.
// Private to this layer; any thread.
#ifndef DBASPOT_FUNC_SCALAR_RANDOM_H
#define DBASPOT_FUNC_SCALAR_RANDOM_H

#include "func/func.h"

/* Reserves `count` steps of the generator, and gives its state before them. */
Status func_take_random(FuncCall *call, uint32_t count, uint64_t *out);

#endif
