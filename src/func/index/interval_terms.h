// SPDX-License-Identifier: Apache-2.0
//
// Values as intervals of 64-bit numbers, for indexes and joins that search by overlap.
// Values that overlap have intervals that do, so a search finds a superset. Any thread.
#ifndef DBASPOT_FUNC_INDEX_INTERVAL_TERMS_H
#define DBASPOT_FUNC_INDEX_INTERVAL_TERMS_H

#include "types/datum.h"

typedef struct IntervalExtent {
    uint64_t first, last;
    bool empty;
} IntervalExtent;

/* Of a range, multirange, network or single value that is not NULL. The numbers keep the order of
   integers, floats, numerics, dates and times, but different values may get the same one. All
   values of any other type do. */
IntervalExtent interval_extent(const Datum *value);

#endif
