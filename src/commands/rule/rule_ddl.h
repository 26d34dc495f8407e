// SPDX-License-Identifier: Apache-2.0
//
// CREATE RULE. Dropping, renaming and comments come with the object class (catalog/rule/rule.h).
// One thread, the statement's.
#ifndef DBASPOT_COMMANDS_RULE_RULE_DDL_H
#define DBASPOT_COMMANDS_RULE_RULE_DDL_H

#include "commands/class/class_ddl.h"

Status ddl_create_rule(Ddl *d, const AstRule *ast);
/* The CREATE RULE of a rule. For a view, the part of it before the query. */
void ddl_append_rule(StrBuf *out, const BindEnv *env, const Object *object, bool is_pretty);

#endif
