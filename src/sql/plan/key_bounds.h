// SPDX-License-Identifier: Apache-2.0
//
// The part of a table's key, or of an index, that a scan reads. The optimiser makes these
// from conjuncts, and the executor turns them into byte ranges. Plain data.
#ifndef DBASPOT_SQL_PLAN_KEY_BOUNDS_H
#define DBASPOT_SQL_PLAN_KEY_BOUNDS_H

#include "catalog/catalog.h"
#include "sql/plan/expr.h"

typedef enum PrefixKind { PREFIX_PLAIN, PREFIX_LIKE, PREFIX_REGEX } PrefixKind;

/* Equalities on the leading columns, then an optional list of values for the next column, then an
   optional range or prefix on the one after that. The expressions read no column of the scan; below
   an index join they may read the outer side's. A NULL matches nothing. */
typedef struct KeyBounds {
    uint32_t equal_count;
    Expr **equal;
    uint64_t null_safe; /* bits by equality: NULL matches NULL */
    Expr **in;
    uint32_t in_count;
    Expr *array;      /* the list as one value, instead of `in` */
    Expr *low, *high; /* NULL: open */
    bool low_inclusive, high_inclusive;
    bool is_rounded; /* low and high are rounded to the column's type; a filter rechecks */
    bool not_null;   /* the range of all values */
    bool is_point;   /* each range is one whole, unique key */
    Expr *prefix;    /* a pattern, of which the literal start counts; a filter rechecks */
    PrefixKind prefix_kind;
    Expr *const *key_exprs; /* for EXPLAIN: the columns of an expression index; may be NULL */
} KeyBounds;

/* One arm of an OR. The branches of a group together find every row that the scan may return. */
typedef struct ScanBranch {
    const Index *index; /* NULL: the clustering key */
    KeyBounds bounds;
    Expr *matches_all; /* instead of bounds: if it is true, the group is of no use */
    uint32_t group;
} ScanBranch;
typedef ARRAY(ScanBranch) ScanBranches;

/* Other indexes that an index scan may turn to if its own range proves long. */
typedef struct ScanRivals {
    ScanBranches branches; /* each is a group of its own, and has no list of values */
    ExprList rechecks;     /* what the scan's bounds say, as `column side <op> value` or reversed */
} ScanRivals;

static inline bool key_bounds_has_list(const KeyBounds *bounds)
{
    return bounds->in_count || bounds->array;
}

void key_bounds_each_expr(KeyBounds *bounds, void (*visit)(void *arg, Expr **expr), void *arg);
/* What every string that matches the pattern starts with. */
Str key_pattern_prefix(Scope *scope, PrefixKind kind, Str pattern);

/* The index that stands for the row's key; NULL if that is hidden. */
const Index *key_clustered_index(const Table *table);
/* The parts of an entry are the index's columns, then those of the row's key. `index` NULL: the
   row's key alone. */
uint32_t key_parts_count(const Table *table, const Index *index);
/* How many of them order the entries. */
uint32_t key_sorted_count(const Table *table, const Index *index);
const KeyColumn *key_part_column(const Table *table, const Index *index, uint32_t part);
/* The position in the table; UINT32_MAX for an expression. */
uint32_t key_part_position(const Table *table, const Index *index, uint32_t part);
/* The part from which a table's column can be decoded exactly; UINT32_MAX if there is none. */
uint32_t key_part_storing(const Table *table, const Index *index, uint32_t position);

#endif
