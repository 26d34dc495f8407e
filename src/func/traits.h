// SPDX-License-Identifier: Apache-2.0
//
// The properties that every declaration of a function or system view states: where it runs in a
// cluster, who may use it, and whether worker threads may evaluate it. Plain data.
#ifndef DBASPOT_FUNC_TRAITS_H
#define DBASPOT_FUNC_TRAITS_H

typedef enum Placement {
    ON_ANY_NODE,    /* it needs only its arguments and the state that moves with a session */
    ON_REPLICA,     /* it reads the catalog or the node's state, wherever the statement reads */
    ON_LEADER,      /* it changes something, or needs state that only the leader has */
    ON_CLIENT_NODE, /* it is about the client's node; elsewhere it warns, or fails if it writes */
} Placement;

/* Superusers have all of these. See acl_has_privilege. */
typedef enum Privilege {
    FOR_PUBLIC, /* the handler still checks the privileges on the objects that it touches */
    FOR_SUPERUSER,
    FOR_BINDER, /* only superusers may write a call, but the binder adds calls for any role */
    FOR_MONITOR,
    FOR_READ_ALL_DATA, /* except for a tenant's roles */
    FOR_READ_ALL_SETTINGS,
    FOR_READ_ALL_STATS,
} Privilege;

/* As in pg_proc.proparallel. Only safe functions are evaluated by worker threads. */
typedef enum ParallelSafety { PARALLEL_SAFE, PARALLEL_RESTRICTED, PARALLEL_UNSAFE } ParallelSafety;

/* The functions whose meaning the planner or the executor exploits. */
typedef enum KnownFunc {
    KNOWN_NONE,
    KNOWN_UNNEST,
    KNOWN_SERIES,
    KNOWN_REGEX_MATCH,
    KNOWN_FIRST_MATCH,
    KNOWN_STARTS_WITH,
    KNOWN_SUBNET, /* its first argument lies within its second */
    KNOWN_SUPERNET,
    KNOWN_NEXTVAL,
    KNOWN_DATE_PART,
    KNOWN_SUBSTRING,
    KNOWN_FORMAT,
    KNOWN_NUMERIC_ARITHMETIC,
    KNOWN_PART_ASSIGNMENT,
} KnownFunc;

/* The same for aggregates. */
typedef enum KnownAgg {
    AGG_OTHER,
    AGG_COUNT,
    AGG_SUM,
    AGG_AVG,
    AGG_MIN,
    AGG_MAX,
    AGG_BOOL_AND,
    AGG_BOOL_OR,
    AGG_BIT_AND,
    AGG_BIT_OR,
    AGG_RANGE_UNION,
    AGG_BIT_XOR,
    AGG_ANY_VALUE,
    AGG_COUNT_IF,
    AGG_ARG_EXTREME,
    AGG_FIRST_OR_LAST,
} KnownAgg;

#endif
