// SPDX-License-Identifier: Apache-2.0
//
// A plan for all parameter values expects each to have an average number of rows. This tells when a
// run looks up a value that has far more, so that the statement is planned for it. Any thread.
#ifndef DBASPOT_SQL_OPTIMISE_ESTIMATE_COMMON_VALUE_H
#define DBASPOT_SQL_OPTIMISE_ESTIMATE_COMMON_VALUE_H

#include "sql/plan/plan.h"

typedef struct ParamReader {
    const Datum *(*read)(const void *arg, uint32_t at);
    const void *arg;
    uint32_t count;
} ParamReader;

bool common_value_is_sought(const Plan *plan, const ParamReader *params);

/* <0, 0, >0, also between numbers of two types; false if the two cannot be compared. */
bool estimate_datum_order(const Datum *a, const Datum *b, int *out);

#endif
