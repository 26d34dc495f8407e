// SPDX-License-Identifier: Apache-2.0
//
// Which changes a view accepts, for pg_relation_is_updatable and information_schema. The binder
// follows the view down to its table, one level at a time. Any thread.
#ifndef DBASPOT_SQL_BIND_UPDATABLE_H
#define DBASPOT_SQL_BIND_UPDATABLE_H

#include "sql/sql.h"

/* A mask of TRIGGER_INSERT, TRIGGER_UPDATE and TRIGGER_DELETE. `columns` has a flag for each of the
   view's columns, and restricts the question to those; NULL: any column. INSTEAD OF triggers count
   only `with_triggers`. */
uint32_t sql_view_changes(Scope *scope, const BindEnv *env, const View *view, const bool *columns,
                          bool with_triggers);

#endif
