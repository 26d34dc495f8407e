// SPDX-License-Identifier: Apache-2.0
//
// What pg_constraint shows of the index behind a constraint, for the writer of its rows.
// Any thread.
#ifndef DBASPOT_CATALOG_TYPES_VIEWS_INDEX_H
#define DBASPOT_CATALOG_TYPES_VIEWS_INDEX_H

#include "catalog/system_views.h"

/* The letter in contype. */
char index_constraint_type(RowWriter *writer, const Index *index);
/* NULL if it has no entry of its own among the operators. */
const struct OperatorInfo *index_exclusion_operator(const Index *index, uint32_t column);
/* Overrides conexclop, if the index enforces an exclusion constraint. */
void index_write_exclusion_operators(RowWriter *writer, const Index *index);

#endif
