// SPDX-License-Identifier: Apache-2.0
//
// The changed groups of a view with aggregation. groups.c loads, updates and writes them, and
// reread.c fills the states that a change has left unknown. One thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_GROUPS_H
#define DBASPOT_EXEC_INCREMENTAL_GROUPS_H

#include "exec/incremental/incremental_int.h"
#include "exec/incremental/state/accumulator.h"

/* Bounds on the column from which a GROUP BY expression, such as a time bucket, is computed. They
   hold for all rows of a group, and never shrink. */
typedef struct Span {
    int64_t low, high;
} Span;

typedef struct Group {
    Str key;
    uint64_t row_id;
    int64_t rows;
    bool is_stored, has_row;
    Datum *values;        /* of the GROUP BY expressions */
    Span *spans;          /* by Groups.spanned */
    Accumulator states[]; /* by column of the aggregate */
} Group;

typedef ARRAY(Group *) GroupList;

typedef struct Groups {
    uint32_t keys_count, width;
    AccumulatorSpec *specs; /* by column of the aggregate */
    ExprList spanned;       /* columns; they are the last of Maintenance.outputs */
    GroupList all;
    Group **writing; /* the groups that tags count from */
} Groups;

static inline bool group_exists(const Groups *groups, const Group *group)
{
    return group->rows > 0 || groups->keys_count == 0;
}

/* Puts the key of the row's group into m->key. The batch starts with the GROUP BY expressions. */
Status group_encode_key(Maintenance *m, const Batch *batch, uint32_t row);

/* The columns that get spans. */
ExprList spans_choose(Scope *scope, const ExprList *keys);
/* Spans without any row. */
Span *spans_new(Scope *scope, const Groups *groups);
/* The batch has Maintenance.outputs. */
void spans_widen(const Maintenance *m, Group *group, const Batch *batch, uint32_t row, int sign);
/* Makes all states known, by reading the rows of the groups that have others. */
Status reread_groups(Maintenance *m);

#endif
