// SPDX-License-Identifier: Apache-2.0
//
// The clauses of a statement, as the binder tells them apart.
// Plain data.
#ifndef DBASPOT_SQL_BIND_CLAUSE_H
#define DBASPOT_SQL_BIND_CLAUSE_H

/* Where an expression stands: decides what it may hold, and the words of the errors. */
typedef enum Clause {
    CLAUSE_NONE,
    CLAUSE_TARGETS,
    CLAUSE_WHERE,
    CLAUSE_JOIN_ON,
    CLAUSE_FROM_FUNCTION,
    CLAUSE_FROM_SUBSELECT,
    CLAUSE_GROUP,
    CLAUSE_HAVING,
    CLAUSE_QUALIFY,
    CLAUSE_ORDER,
    CLAUSE_DISTINCT_ON,
    CLAUSE_LIMIT,
    CLAUSE_OFFSET,
    CLAUSE_FILTER,
    CLAUSE_VALUES,
    CLAUSE_UPDATE,
    CLAUSE_RETURNING,
    CLAUSE_CHECK,
    CLAUSE_DEFAULT,
    CLAUSE_INDEX,
    CLAUSE_INDEX_PREDICATE,
    CLAUSE_WINDOW, /* PARTITION BY, ORDER BY of a window */
    CLAUSE_FRAME_RANGE,
    CLAUSE_FRAME_ROWS,
    CLAUSE_FRAME_GROUPS,
    CLAUSE_COUNT
} Clause;

#endif
