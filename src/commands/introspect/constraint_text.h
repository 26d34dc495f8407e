// SPDX-License-Identifier: Apache-2.0
//
// Foreign keys and NOT NULL constraints as pg_get_constraintdef shows them. Partitions get their
// copies by parsing this text. Any thread.
#ifndef DBASPOT_COMMANDS_INTROSPECT_CONSTRAINT_TEXT_H
#define DBASPOT_COMMANDS_INTROSPECT_CONSTRAINT_TEXT_H

#include "sql/sql.h"

void constraint_append_foreign_key(StrBuf *out, const BindEnv *env, const Table *table,
                                   const ForeignKey *key);
/* With NOT VALID unless the column is not_null. */
void constraint_append_not_null(StrBuf *out, const Column *column);
/* " WITH operator", for a column of an exclusion constraint. */
void constraint_append_exclusion(StrBuf *out, const BindEnv *env, const Index *index,
                                 uint32_t column);
/* " NOT ENFORCED", " NOT VALID" or "". */
const char *constraint_state(bool not_enforced, bool not_valid);

#endif
