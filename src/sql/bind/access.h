// SPDX-License-Identifier: Apache-2.0
//
// The privileges that a statement needs. A need for single columns is also met by a grant on their
// table. Implemented in bind_access.c. One thread.
#ifndef DBASPOT_SQL_BIND_ACCESS_H
#define DBASPOT_SQL_BIND_ACCESS_H

#include "sql/bind/query_int.h"

void bind_need_any_column(Binder *b, Oid relation, uint32_t privileges);
/* A relation in FROM needs SELECT on any column, and on each that is referred to. */
void bind_need_scan(Binder *b, Oid relation, const RangeItem *item);
/* SELECT on what the index holds. */
void bind_need_index(Binder *b, const Index *index);
/* SELECT on the table, or on that system column. */
void bind_need_tableoid(Binder *b, Oid table);
/* `is_written`: the reference is in the client's text. */
void bind_need_column(Binder *b, const RangeColumn *column, bool is_written);
/* Sets ColumnInfo.is_named, which decides whether a data change gets the SELECT policies. */
void bind_note_named(Binder *b, Expr *reference);
/* Tells BindEnv.named_column of a column, unless it is named by another object's definition. */
void bind_note_dependency(Binder *b, Oid relation, uint32_t column_id);
/* bind_range_ref for a column that the text names, alone or with `*`, but not as a whole row. */
Expr *bind_named_ref(Binder *b, const RangeColumn *column, int32_t location);
/* For the assigned columns; with an empty list, for any one; without a list, for all. */
void bind_need_targets(Binder *b, const Object *relation, const AstList *targets,
                       uint32_t privilege);
/* The columns that an INSERT gives values for: those `listed`, or else the first `given`. */
AstList bind_inserted_columns(Binder *b, const Object *relation, const AstList *listed,
                              uint32_t given);

/* Whether the past is being read with the rights of a view's owner. The view's conditions then test
   old rows, which may grant what has since been revoked, so the reader needs those rights too. */
bool bind_view_lends_past(const Binder *b, Oid role);

#endif
