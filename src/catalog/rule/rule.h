// SPDX-License-Identifier: Apache-2.0
//
// Rules of tables. The only kind is DO INSTEAD NOTHING without a condition, which makes every
// INSERT, UPDATE or DELETE of its table do nothing. Plain immutable data; any thread.
#ifndef DBASPOT_CATALOG_RULE_RULE_H
#define DBASPOT_CATALOG_RULE_RULE_H

#include "catalog/class/class.h"

/* The values of pg_rewrite.ev_type. */
typedef enum RuleEvent {
    RULE_ON_UPDATE = '2',
    RULE_ON_INSERT = '3',
    RULE_ON_DELETE = '4'
} RuleEvent;

/* A part of its table. */
typedef struct Rule {
    ClassObject head;
    char event;
} Rule;

const char *rule_event_name(char event);
/* A rule of the table for this event, or for any if that is 0. NULL if there is none. */
const Rule *catalog_rule(const Catalog *catalog, Scope *scope, Oid table, char event);

#endif
