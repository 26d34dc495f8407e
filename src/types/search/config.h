// SPDX-License-Identifier: Apache-2.0
//
// The text search configurations, which are built in: `simple`, and one for each Snowball stemmer.
// Each has one dictionary. Immutable; any thread.
#ifndef DBASPOT_TYPES_SEARCH_CONFIG_H
#define DBASPOT_TYPES_SEARCH_CONFIG_H

#include "types/ops.h"

typedef struct TsConfig {
    Oid oid;
    const char *name;
    Oid dictionary_oid;
    const char *dictionary;
} TsConfig;

#define TS_CONFIG_SIMPLE       3748
/* Only a name for the first argument of unaccent(). */
#define TS_DICTIONARY_UNACCENT 9399

const TsConfig *ts_configs(uint32_t *count);
/* By its own oid or its dictionary's; NULL if there is none. */
const TsConfig *ts_config_by_oid(int64_t oid);

#endif
