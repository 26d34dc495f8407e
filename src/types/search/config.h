// SPDX-License-Identifier: Apache-2.0
//
// The built-in text search configurations: `simple`, and one for each Snowball stemmer, each with
// one dictionary. Also the form in which users' configurations and dictionaries reach the
// functions. Immutable; any thread.
#ifndef DBASPOT_TYPES_SEARCH_CONFIG_H
#define DBASPOT_TYPES_SEARCH_CONFIG_H

#include "types/ops.h"

typedef struct TsConfig {
    Oid oid;
    const char *name;
    Oid dictionary_oid;
    const char *dictionary;
    Oid ascii_dictionary_oid; /* for words in ASCII */
} TsConfig;

#define TS_CONFIG_SIMPLE     3748
#define TS_DICTIONARY_SIMPLE 3765

#define TS_DICTIONARY_UNACCENT 9399

#define TS_TEMPLATE_SIMPLE   3727
#define TS_TEMPLATE_SNOWBALL 9740
#define TS_TEMPLATE_UNACCENT 9741

typedef struct TsMapping {
    uint8_t token; /* TokenType of func/search/token_types.h */
    Oid dictionary;
} TsMapping;

typedef struct TsDefinition {
    /* Of a dictionary. */
    Oid template;   /* 0: it is a configuration */
    Str language;   /* of the stemmer */
    Str stop_words; /* the language of a built-in list; empty: none */
    bool passes_on; /* words other than stop words are left to the next dictionary */
    /* Of a configuration: ordered by token, and then as the dictionaries are tried. */
    uint32_t mappings_count;
    const TsMapping *mappings;
} TsDefinition;

const TsConfig *ts_configs(uint32_t *count);
/* By its own oid or its dictionary's; NULL if there is none. */
const TsConfig *ts_config_by_oid(int64_t oid);

#endif
