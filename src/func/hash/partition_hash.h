// SPDX-License-Identifier: Apache-2.0
//
// The hash of hash partitioning. It equals PostgreSQL's, so that a dump, which loads each partition
// directly, restores on either system. Any thread.
#ifndef DBASPOT_FUNC_HASH_PARTITION_HASH_H
#define DBASPOT_FUNC_HASH_PARTITION_HASH_H

#include "types/datum.h"

bool partition_hash_supports(Oid type);
/* Adds one key column to the hash of a row, which starts at 0. */
uint64_t partition_hash_add(uint64_t hash, const Datum *value);

#endif
