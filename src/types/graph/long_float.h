// SPDX-License-Identifier: Apache-2.0
//
// Long floats: agtype numbers with more digits than a double keeps, as `numeric` columns have. They
// are floats to Cypher, but are stored, printed and ordered by their decimal text. Private to this
// folder; any thread.
#ifndef DBASPOT_TYPES_GRAPH_LONG_FLOAT_H
#define DBASPOT_TYPES_GRAPH_LONG_FLOAT_H

#include "types/graph/agtype.h"

/* Whether the text is digits with an optional minus sign and point, in the range of a double. */
bool long_float_is_valid(Str text);
/* Appends the number as a long float. False if a double keeps its digits, or if it is
   not valid. With `is_numeric`, a double keeps only the 15 digits that its cast to numeric gives.
 */
bool long_float_put(StrBuf *out, Str text, bool is_numeric);

/* Where a long float lies among the numbers that have the same nearest double. */
typedef struct LongPlace {
    int64_t rest;    /* as an integer's distance from that double */
    bool is_between; /* it lies above `rest` and below the next */
} LongPlace;

LongPlace long_float_place(Str value);
/* Appends bytes that order the long floats of one sign, and begin with 0xff. */
void long_float_sort_key(StrBuf *out, Str value);

#endif
