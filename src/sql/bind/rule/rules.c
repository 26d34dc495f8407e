// SPDX-License-Identifier: Apache-2.0
//
// As in PostgreSQL, COPY and subscriptions ignore rules, and the action of a foreign key fails
// instead of being skipped. See rules.h.
#include "sql/bind/rule/rules.h"

Status bind_rules(Binder *b, const Table *table, RuleEvent event, bool has_returning, Plan **rows,
                  bool *is_void)
{
    const Rule *rule = catalog_rule(b->env->catalog, b->scope, table->object.oid, (char)event);
    bool is_copy = event == RULE_ON_INSERT && !b->env->routes_late;

    *is_void = rule && !is_copy && !b->env->is_applied && table->object.oid != b->env->edge_table;
    if (!*is_void)
        return OK;
    if (b->env->is_referential)
        return error_raise(b->ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "rule \"%s\" prevents an automatic %s on relation \"%s\"",
                           rule->head.object.name.ptr, rule_event_name(rule->event),
                           table->object.name.ptr);
    if (has_returning)
        return error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cannot perform %s RETURNING on relation \"%s\"",
                           rule_event_name(rule->event), table->object.name.ptr);
    *rows = bind_filter(b, *rows, expr_bool(b->scope, false));
    return OK;
}

Status bind_refuse_rules(Binder *b, const Table *table, char event, const char *what)
{
    if (catalog_rule(b->env->catalog, b->scope, table->object.oid, event) == NULL)
        return OK;
    return error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                       "%s cannot be used with relation \"%s\", which has rules", what,
                       table->object.name.ptr);
}
