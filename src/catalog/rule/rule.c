// SPDX-License-Identifier: Apache-2.0
//
// The class of rules, and finding them.
// See rule.h.
#include "catalog/rule/rule.h"

static const ClassField rule_fields[] = {CLASS_FIELD(Rule, event), {0}};

const ObjectClass rule_class = {
    .noun = "rule", .catalog = 2618, .bytes = sizeof(Rule), .fields = rule_fields};

const char *rule_event_name(char event)
{
    return event == RULE_ON_INSERT ? "INSERT" : event == RULE_ON_UPDATE ? "UPDATE" : "DELETE";
}

const Rule *catalog_rule(const Catalog *catalog, Scope *scope, Oid table, char event)
{
    ClassObjects all = catalog_parts(catalog, scope, OBJECT_REWRITE_RULE, table);

    for (uint32_t i = 0; i < all.count; i++) {
        const Rule *rule = (const Rule *)all.data[i];

        if (event == 0 || rule->event == event)
            return rule;
    }
    return NULL;
}
