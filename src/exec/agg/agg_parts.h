// SPDX-License-Identifier: Apache-2.0
//
// Brings the workers' LocalGroups together. Few groups are merged into one table at once. Otherwise
// the work is divided into morsels, each a range of hash parts, which workers take independently:
// a morsel's table starts with the merged tuples of these parts, and then gets their diverted rows.
// Tuples stay where they are, so the workers' tables must outlive the morsels'.
#ifndef DBASPOT_EXEC_AGG_AGG_PARTS_H
#define DBASPOT_EXEC_AGG_AGG_PARTS_H

#include "base/array.h"
#include "exec/agg/local_groups.h"

/* What becomes of tuples whose key was there before; NULL: nothing. */
typedef struct SameKeys {
    Status (*merge)(void *arg, Tuple *into, Tuple *from, uint32_t rows);
    void *arg;
} SameKeys;

typedef struct AggParts {
    Scope *scope;
    const SqlType *key_types;
    ARRAY(LocalGroups *) locals;
    ARRAY(RowParts *) rows; /* all that are read by morsel */
    uint64_t more_work;     /* in rows, beyond the merging, that is worth sharing among workers */
    /* Set by agg_parts_prepare: */
    uint32_t morsels;
    AggTable *whole; /* the complete result, as the only morsel; NULL: it is made by parts */
    Tuple **sorted;  /* by local: its tuples by part */
    _Atomic uint32_t next;
} AggParts;

/* REQUIRES: all tables have the same layout, and have adopted nothing. */
void agg_parts_add(AggParts *self, LocalGroups *local);
/* More rows that are partitioned by the same keys; may be NULL. */
void agg_parts_add_rows(AggParts *self, RowParts *rows);
/* REQUIRES: there is a local; if there are several, `worker` is the query's caller. */
Status agg_parts_prepare(Worker *worker, AggParts *self, const SameKeys *same);
PartRange agg_parts_range(const AggParts *self, uint32_t morsel);

/* One worker's table of the current morsel. */
typedef struct MorselTable {
    Scope *scope; /* set by the owner; reset for each morsel */
    AggTable *table;
} MorselTable;

/* Replaces the table with one of the morsel's merged tuples. */
Status agg_parts_merge(Ctx *ctx, const AggParts *self, uint32_t morsel, const SameKeys *same,
                       MorselTable *into);

#endif
