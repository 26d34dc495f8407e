// SPDX-License-Identifier: Apache-2.0
//
// Tells from a path which set of shards a file belongs to, since each set has a folder of its own
// in the node's data directory. Any thread.
#ifndef DBASPOT_NODE_SET_PATH_H
#define DBASPOT_NODE_SET_PATH_H

#include "session/session.h"

#include <stdlib.h>

/* The id of the set of the node in `dir` whose folder is or contains `path`; 0: none. */
static inline uint32_t node_set_of_path(const char *dir, const char *path)
{
    static const char sets[] = "/" NODE_SETS_DIR "/";
    size_t length = strlen(dir);

    if (strncmp(path, dir, length) != 0 || strncmp(path + length, sets, sizeof sets - 1) != 0)
        return 0;
    return (uint32_t)strtoul(path + length + sizeof sets - 1, NULL, 10);
}

#endif
