// SPDX-License-Identifier: Apache-2.0
//
// The command lines of the workloads: "--name value", "--name=value" and switches, read by a table
// of them. Any thread.
#ifndef DBASPOT_CLI_WORKLOAD_FLAGS_H
#define DBASPOT_CLI_WORKLOAD_FLAGS_H

#include "base/array.h"

typedef ARRAY(const char *) FlagList;

typedef struct Flag {
    const char *name; /* with its dashes */
    /* One of them is where the value goes; it keeps what it has if the flag is not given. */
    bool *is_given;
    int64_t *number;
    double *fraction;
    const char **text;
    FlagList *list;    /* gets each value of a flag that may be repeated */
    int64_t low, high; /* of a number */
} Flag;

/* E_INVALID_PARAMETER_VALUE for what is not in the table, and for values that are none. Texts live
   as long as argv, or in `scope`. */
Status flags_parse(Ctx *ctx, Scope *scope, const Flag *flags, size_t count, char **argv);

#endif
