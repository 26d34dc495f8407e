// SPDX-License-Identifier: Apache-2.0
//
// Whether a key of ORDER BY, GROUP BY or DISTINCT stands for an earlier expression although it has
// volatile subqueries, which expr_equal tells apart. Defined in bind_subquery.c. One thread.
#ifndef DBASPOT_SQL_BIND_EXPR_SAME_KEY_H
#define DBASPOT_SQL_BIND_EXPR_SAME_KEY_H

#include "sql/bind/query_int.h"

/* Both were bound in the level. Subqueries count as equal if they are written alike. */
bool bind_is_same_key(Binder *b, Level *level, const Expr *key, const Expr *earlier);

#endif
