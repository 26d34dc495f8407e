// SPDX-License-Identifier: Apache-2.0
//
// The functions with which the binder fills the gaps between the buckets of a grouped query
// (sql/bind/analytic/gapfill.c). A call that a user has written is only a marker, which the binder
// replaces. It is an error to evaluate one. Any thread.
#ifndef DBASPOT_FUNC_ANALYTICS_GAPFILL_H
#define DBASPOT_FUNC_ANALYTICS_GAPFILL_H

#include "func/func.h"

/* The `variant` of a marker's row. */
typedef enum GapMarker { GAP_NO_MARKER, GAP_BUCKET, GAP_LOCF, GAP_INTERPOLATE } GapMarker;

/* The arguments of the set function gapfill_buckets. For one row of a group it returns the row's
   own bucket and the missing ones after it, and for the group's first row also those before it. */
typedef enum GapArgument {
    GAP_WIDTH,
    GAP_START,
    GAP_BEFORE,  /* the range ends before this time, unless it is NULL */
    GAP_THROUGH, /* or with this one */
    GAP_OWN,
    GAP_PREVIOUS, /* the buckets of the neighbouring rows; NULL: there is none */
    GAP_NEXT,
    GAP_ZONE, /* NULL: none */
    GAP_ARGUMENTS
} GapArgument;

GapMarker gapfill_marker(const FuncInfo *info);

#endif
