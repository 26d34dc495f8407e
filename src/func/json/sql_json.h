// SPDX-License-Identifier: Apache-2.0
//
// What the binder and the kernels of SQL/JSON agree on. The binder builds these calls itself, with
// more arguments than their rows declare. Any thread.
#ifndef DBASPOT_FUNC_JSON_SQL_JSON_H
#define DBASPOT_FUNC_JSON_SQL_JSON_H

#include <stdint.h>

/* Each function that can depend on settings has a stable twin under the next oid. */
enum {
    JSON_BUILD_FUNC_OID = 9760, /* (options, values ...) */
    JSON_QUERY_FUNC_OID = 9762, /* (header, one entry) */
    JSON_TABLE_FUNC_OID = 9764, /* (header, entries): records */
    JSON_IS_FUNC_OID = 9766,    /* (options, text) */
    JSON_UNIQUE_FUNC_OID = 9767 /* (json) */
};

/* The header is the document, the number of variables, and the name and value of each. */
enum { JSON_HEADER_DOCUMENT, JSON_HEADER_VARIABLES_COUNT, JSON_HEADER_VARIABLES };

/* An entry is a path query, a column, or a row path followed by the entries under it. */
enum {
    JSON_ENTRY_OPTIONS,
    JSON_ENTRY_NUMBER, /* the result's typmod; of a row path, how many entries are under it */
    JSON_ENTRY_PATH,
    JSON_ENTRY_NAME, /* of the column, else NULL */
    JSON_ENTRY_ON_EMPTY,
    JSON_ENTRY_ON_ERROR, /* these two have the result's type */
    JSON_ENTRY_ARGS
};

typedef enum JsonOption {
    /* What an entry computes; JSON_VALUE if none of these is set. */
    JSON_GIVES_EXISTS = 1 << 0,
    JSON_GIVES_DOCUMENT = 1 << 1,
    JSON_GIVES_ORDINALITY = 1 << 2,
    JSON_GIVES_ROWS = 1 << 3,
    JSON_RAISES_ON_EMPTY = 1 << 4,
    JSON_RAISES_ON_ERROR = 1 << 5,
    JSON_WRAPS_SEVERAL = 1 << 6,
    JSON_WRAPS_ONE = 1 << 7,
    JSON_OMITS_QUOTES = 1 << 8,
    /* Constructors, and IS JSON, which wants any kind of value if none is set. */
    JSON_AN_OBJECT = 1 << 9,
    JSON_AN_ARRAY = 1 << 10,
    JSON_A_SCALAR = 1 << 11,
    JSON_SKIPS_NULLS = 1 << 12,
    JSON_UNIQUE_KEYS = 1 << 13
} JsonOption;

#endif
