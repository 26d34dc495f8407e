// SPDX-License-Identifier: Apache-2.0
//
// Values of FuncInfo.variant, for the kernels that serve several rows of the function tables. Other
// rows use their operator's character, or a boolean.
#ifndef DBASPOT_FUNC_VARIANTS_H
#define DBASPOT_FUNC_VARIANTS_H

#include "types/search/tsquery.h"

/* The outcomes of a comparison for which the result is true; ORDER_CMP gives -1, 0 or 1. */
enum { ORDER_CMP, ORDER_LT, ORDER_EQ, ORDER_LE, ORDER_GT, ORDER_NE, ORDER_GE };
enum { RANGE_BEFORE, RANGE_AFTER, RANGE_OVERLEFT, RANGE_OVERRIGHT, RANGE_ADJACENT };
enum { RANGE_LOWER, RANGE_UPPER };
enum {
    DISTANCE_L2,
    DISTANCE_L2_SQUARED,
    DISTANCE_L1,
    DISTANCE_PRODUCT,
    DISTANCE_NEGATIVE_PRODUCT,
    DISTANCE_COSINE
};
enum { INET_SUB, INET_SUBEQ, INET_SUP, INET_SUPEQ, INET_OVERLAP };
enum { INET_NETWORK, INET_BROADCAST, INET_NETMASK, INET_HOSTMASK };
enum { BITWISE_AND, BITWISE_OR, BITWISE_NOT };
enum {
    POINT_LEFT,
    POINT_RIGHT,
    POINT_BELOW,
    POINT_ABOVE,
    POINT_VERT,
    POINT_HORIZ,
    POINT_EQ,
    POINT_NE
};
/* jsonpath functions: the _tz forms, and the operators, which suppress errors. */
enum { JSONPATH_CALL, JSONPATH_CALL_TZ, JSONPATH_CALL_OPR };
enum { TSQUERY_TO, TSQUERY_PLAINTO, TSQUERY_PHRASETO, TSQUERY_WEBSEARCH_TO };
enum { HSTORE_ARRAY, HSTORE_MATRIX, HSTORE_KEYS, HSTORE_VALS };
/* pg_trgm: bits. */
enum { TRIGRAM_WORD = 1, TRIGRAM_STRICT = 2, TRIGRAM_COMMUTED = 4, TRIGRAM_DISTANCE = 8 };

#endif
