// SPDX-License-Identifier: Apache-2.0
//
// Checking a file of tier 5 against its manifest and its own words, for storage_check. One thread a
// file; others may read it meanwhile.
#ifndef DBASPOT_STORAGE_ROS_CHECK_H
#define DBASPOT_STORAGE_ROS_CHECK_H

#include "storage/ros/file.h"

/* `range`: of the file's segment. Decodes all of it, up to the first thing that is wrong. */
Status ros_file_check(Ctx *ctx, RosFile *file, const KeyRange *range);

#endif
