// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's types of tokens, and what the built-in configurations and dictionaries make of them.
// Any thread.
#ifndef DBASPOT_FUNC_SEARCH_TOKEN_TYPES_H
#define DBASPOT_FUNC_SEARCH_TOKEN_TYPES_H

#include "types/search/config.h"

typedef enum TokenType {
    TYPE_ASCIIWORD = 1,
    TYPE_WORD,
    TYPE_NUMWORD,
    TYPE_EMAIL,
    TYPE_URL,
    TYPE_HOST,
    TYPE_SFLOAT,
    TYPE_VERSION,
    TYPE_HWORD_NUMPART,
    TYPE_HWORD_PART,
    TYPE_HWORD_ASCIIPART,
    TYPE_BLANK,
    TYPE_TAG,
    TYPE_PROTOCOL,
    TYPE_NUMHWORD,
    TYPE_ASCIIHWORD,
    TYPE_HWORD,
    TYPE_URL_PATH,
    TYPE_FILE,
    TYPE_FLOAT,
    TYPE_INT,
    TYPE_UINT,
    TYPE_ENTITY,
    TOKEN_TYPES_END
} TokenType;

/* NULL for a number that is no TokenType. */
const char *ts_token_alias(uint32_t type);
/* The one dictionary for tokens of the type; 0 if they are not indexed. */
Oid ts_built_in_mapping(const TsConfig *config, TokenType type);
bool ts_has_stop_words(Str language);

#endif
