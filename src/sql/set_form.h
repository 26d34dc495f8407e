// SPDX-License-Identifier: Apache-2.0
//
// Which settings take a list of values in SET, for sessions, routines, roles and databases alike.
// Any thread.
#ifndef DBASPOT_SQL_SET_FORM_H
#define DBASPOT_SQL_SET_FORM_H

#include "base/settings.h"
#include "sql/ast_utility.h"

static inline AstSetForm set_form_of(SettingId id)
{
    switch (id) {
    case SETTING_SEARCH_PATH: return AST_SET_IDENTIFIERS;
    case SETTING_DATESTYLE:
    case SETTING_EXTRA_ERRORS:
    case SETTING_EXTRA_WARNINGS: return AST_SET_LIST;
    default: return AST_SET_SCALAR;
    }
}

#endif
