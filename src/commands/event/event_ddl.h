// SPDX-License-Identifier: Apache-2.0
//
// CREATE and ALTER EVENT TRIGGER, and the statements that such triggers fire for. The session fires
// them. One thread.
#ifndef DBASPOT_COMMANDS_EVENT_EVENT_DDL_H
#define DBASPOT_COMMANDS_EVENT_EVENT_DDL_H

#include "commands/ddl.h"
#include "sql/ast_define.h"

struct Ddl;

Status ddl_event_trigger(struct Ddl *d, const AstEventTrigger *ast);
/* False for statements that define nothing, or roles, databases or event triggers. */
bool ddl_fires_events(const AstNode *statement);

#endif
