// SPDX-License-Identifier: Apache-2.0
//
// What a sweep (cell_sweep.c) has read of its index, for SERIALIZABLE. The sweep reads without an
// observer, and afterwards reports every range in which a new entry could change its result. One
// thread.
#ifndef DBASPOT_EXEC_INDEX_SWEEP_READS_H
#define DBASPOT_EXEC_INDEX_SWEEP_READS_H

#include "func/index/cells.h"
#include "sql/plan/term_plan.h"
#include "storage/table/table.h"

typedef struct SweepReads SweepReads;

/* From the start of one cell to the end of another, as keys of the index, in `scope`. */
KeyRange sweep_key_range(Scope *scope, const TermPlan *terms, Cell first, Cell last);

SweepReads *sweep_reads_new(Scope *scope, const TermPlan *terms, ReadObserver *observer);
/* The index has entries of this size class. Other classes count as read in full. */
void sweep_reads_add_class(SweepReads *reads, uint8_t size_class);
/* No value of the cell is nearer than `distance`. Returns the bytes that this takes. */
size_t sweep_reads_add_cell(SweepReads *reads, Cell cell, double distance);
/* Reports all places of values within `radius` of the target. The radius may be infinite. */
void sweep_reads_report(SweepReads *reads, const CellTarget *target, double radius);

#endif
