// SPDX-License-Identifier: Apache-2.0
//
// Many columns of the same few rows of a file of tier 5. Each of their values misses the
// processor's cache, so they are fetched side by side. Any thread.
#ifndef DBASPOT_STORAGE_ROS_WHOLE_ROWS_H
#define DBASPOT_STORAGE_ROS_WHOLE_ROWS_H

#include "storage/ros/rows.h"

/* As ros_rows_read for each of `count` columns, into `out` and `scope`. A column of UINT32_MAX is
   left out. */
Status ros_whole_rows_read(Ctx *ctx, Scope *scope, const FileRows *from, const uint32_t *columns,
                           uint32_t count, Vector *out);

#endif
