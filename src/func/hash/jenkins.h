// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's hash of a value, as its hash operator classes compute it. The SQL hash functions and
// hash partitioning call it. Any thread.
#ifndef DBASPOT_FUNC_HASH_JENKINS_H
#define DBASPOT_FUNC_HASH_JENKINS_H

#include "types/datum.h"

bool jenkins_supports(Oid type);
/* With seed 0, the low half is the result of the function without a seed. REQUIRES: not NULL. */
uint64_t jenkins_hash(const Datum *value, uint64_t seed);

#endif
