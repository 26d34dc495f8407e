// SPDX-License-Identifier: Apache-2.0
//
// Copies the values of a vector of any form into consecutive memory, for operators and writers that
// gather batches into columns. Implemented in vector.c.
#ifndef DBASPOT_TYPES_VECTOR_GATHER_H
#define DBASPOT_TYPES_VECTOR_GATHER_H

#include "types/vector.h"

/* Copies rows [first, first + rows) to `out`. Strings and other payloads stay where they are. */
void vector_gather(const Vector *v, uint32_t first, uint32_t rows, void *out);

#endif
