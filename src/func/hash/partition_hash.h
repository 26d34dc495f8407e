// SPDX-License-Identifier: Apache-2.0
//
// The hash of hash partitioning. It equals PostgreSQL's, so that a dump, which loads each partition
// directly, restores on either system. Any thread.
#ifndef DBASPOT_FUNC_HASH_PARTITION_HASH_H
#define DBASPOT_FUNC_HASH_PARTITION_HASH_H

#include "types/datum.h"

#define PARTITION_HASH_SEED     INT64_C(0x7A5B22367996DCFD)
/* (value, hash) marks the hash that a user's operator class has computed for the value. */
#define PARTITION_HASH_FUNCTION "dbaspot_partition_hash"
#define PARTITION_HASH_FUNC_OID 14492
/* Its result type. No other key can have it. */
#define PARTITION_HASH_TYPE     5069
/* (value, locale) is partition_hash_collated. */
#define COLLATED_HASH_FUNC_OID  16100

bool partition_hash_supports(Oid type);
/* Adds one key column to the hash of a row, which starts at 0. */
uint64_t partition_hash_add(uint64_t hash, const Datum *value);

/* Replaces a text, or an array of texts, by its hash under a nondeterministic collation. */
Datum partition_hash_collated(const Datum *value, Str locale);

#endif
