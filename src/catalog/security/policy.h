// SPDX-License-Identifier: Apache-2.0
//
// Row-level security policies. A policy is a part of its table; whether policies are enforced is a
// property of the table. The binder applies them (sql/bind/security/). Any thread.
#ifndef DBASPOT_CATALOG_SECURITY_POLICY_H
#define DBASPOT_CATALOG_SECURITY_POLICY_H

#include "catalog/class/class.h"
#include "catalog/system_views.h"

#define PROPERTY_ROW_SECURITY       "row_security"
#define PROPERTY_FORCE_ROW_SECURITY "force_row_security"

/* Starts the pg_node_tree of a condition; the policy's oid and USING or CHECK follow. */
#define POLICY_TEXT_PREFIX "POLICY "

/* As in pg_policy.polcmd. */
enum {
    POLICY_ALL = '*',
    POLICY_SELECT = 'r',
    POLICY_INSERT = 'a',
    POLICY_UPDATE = 'w',
    POLICY_DELETE = 'd'
};

/* Stored as the view "SELECT FROM table WHERE condition", so that it survives renames. */
typedef struct PolicyCondition {
    Str query_sql; /* empty: the policy has no such clause */
    bool has_subquery;
    uint32_t sources_count;
    const ViewSource *sources;
} PolicyCondition;

typedef struct Policy {
    ClassObject head;
    char command;
    bool restrictive;
    uint32_t roles_count;
    const Oid *roles;               /* 0: PUBLIC */
    PolicyCondition visible, check; /* USING and WITH CHECK */
} Policy;

/* Whether the table's policies bind the role. `spares_owner` ignores FORCE ROW LEVEL SECURITY. */
bool row_security_applies(const Catalog *catalog, Oid role, const Object *table, bool spares_owner);
/* The same for the current role of the handle's session. */
bool row_security_binds_session(const Catalog *catalog, const Object *table);
/* 42501 if policies bind the role. For readers that bypass the binder; `what` names the reader. */
Status row_security_refuse(Ctx *ctx, const Catalog *catalog, Oid role, const Object *table,
                           const char *what);
bool policy_covers(const Catalog *catalog, const Policy *policy, char command, Oid role);
bool policy_names_role(const Object *object, Oid role);
/* The condition as a view whose subqueries are checked against `role`. */
View policy_condition_view(const PolicyCondition *condition, Oid role);

Status view_pg_policy(Ctx *ctx, RowWriter *writer, const Catalog *catalog);

#endif
