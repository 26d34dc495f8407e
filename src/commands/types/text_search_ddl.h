// SPDX-License-Identifier: Apache-2.0
//
// CREATE and ALTER of text search configurations and dictionaries. The other statements on them are
// those of every object class. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_TEXT_SEARCH_DDL_H
#define DBASPOT_COMMANDS_TYPES_TEXT_SEARCH_DDL_H

#include "commands/ddl_int.h"
#include "sql/ast_define.h"

Status ddl_text_search(Ddl *d, const AstTextSearch *ast);

#endif
