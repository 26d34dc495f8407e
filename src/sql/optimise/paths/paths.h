// SPDX-License-Identifier: Apache-2.0
//
// What the parts of the search for access paths share: the keys of a table, and the functions
// that match conjuncts with one key and cost the result. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_PATHS_H
#define DBASPOT_SQL_OPTIMISE_PATHS_PATHS_H

#include "sql/optimise/access.h"

/* A relation to look up in: the table itself by its key, or an ordered index. */
typedef struct KeyInfo {
    const Index *index; /* NULL: the clustering key */
    uint32_t count;     /* of sorted parts; 0: unusable */
    ColumnId *ids;      /* by part; 0: an expression, or not among the scan's columns */
    bool has_exprs;
    Expr **exprs; /* by part, bound on first use */
    bool is_predicate_bound;
    ExprList predicate;
    bool unique;
} KeyInfo;

typedef struct AccessSearch {
    Optimiser *o;
    const Plan *scan;
    const ExprList *conjuncts;
    IdSet own;     /* the scan's columns: bounds must not use them */
    KeyInfo *keys; /* the clustering key, then one for each index */
    uint32_t keys_count;
    bool is_optional;    /* the query might not evaluate the conjuncts, so bounds must not fail */
    bool is_hopeful;     /* unknown values count as selective */
    uint32_t sure_count; /* the first conjuncts, which are not optional after all */
} AccessSearch;

/* keys.c */
AccessSearch access_search(Optimiser *o, const Plan *scan, const ExprList *conjuncts);
/* False also for a partial index that may lack wanted rows. */
bool key_is_usable(const AccessSearch *s, KeyInfo *key);
/* True if the expression has the values of this part of the key. */
bool key_part_matches(const AccessSearch *s, KeyInfo *key, uint32_t part, const Expr *expr);
/* True if it sorts as this part: for a collated part, if it is the part's collation key. */
bool key_part_orders(const AccessSearch *s, KeyInfo *key, uint32_t part, const Expr *expr);
/* Empty if the part is ordered bytewise. */
Str key_part_locale(const AccessSearch *s, const KeyInfo *key, uint32_t part);

/* bounds.c. The path through one key, without its cost; false if it reads every row. */
bool bounds_match(const AccessSearch *s, KeyInfo *key, AccessPath *out);
/* True if it can be evaluated once, before the scan. */
bool bounds_may_use(const AccessSearch *s, const Expr *value);
/* Makes the scan's range empty at run time if a filter wants another value of a part that is fixed,
   as when a query names another tenant than its policy. */
void bounds_check_filters(Optimiser *o, Plan *plan, const ExprList *conjuncts);
/* The expression that the conjunct restricts to one value; NULL if there is none. */
const Expr *bounds_fixed_expr(const AccessSearch *s, const Expr *conjunct);

/* branches.c. A path for the arms of conjunct `at`: all through `key`, or, if that is NULL, each
   through its best. */
bool branches_match(const AccessSearch *s, uint32_t at, KeyInfo *key, AccessPath *out);

/* access.c. bounds_match with rows and cost. */
bool access_by_bounds(const AccessSearch *s, KeyInfo *key, AccessPath *out);
/* The cheapest path through one key, filters included; false if it reads every row. */
bool access_by_key(const AccessSearch *s, KeyInfo *key, AccessPath *out);
/* Of getting one row by its key. */
double access_lookup_cost(Optimiser *o, const Plan *scan);

#endif
