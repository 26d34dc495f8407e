// SPDX-License-Identifier: Apache-2.0
//
// Applies the rules of a modification's table (catalog/rule/rule.h). The statement is bound and
// checked as usual, but gets no rows. Private to the binder; one thread.
#ifndef DBASPOT_SQL_BIND_RULE_RULES_H
#define DBASPOT_SQL_BIND_RULE_RULES_H

#include "catalog/rule/rule.h"
#include "sql/bind/query_int.h"

/* If the table has a rule for the event, removes all rows from *rows and sets *is_void. The caller
   then drops the statement's triggers. */
Status bind_rules(Binder *b, const Table *table, RuleEvent event, bool has_returning, Plan **rows,
                  bool *is_void);
/* 0A000 if the table has a rule for the event, or any if that is 0. `what` names the statement. */
Status bind_refuse_rules(Binder *b, const Table *table, char event, const char *what);

#endif
