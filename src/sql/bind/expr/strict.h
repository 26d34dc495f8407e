// SPDX-License-Identifier: Apache-2.0
//
// Restrictions of PostgreSQL that apply only to new statements. The catalog stores definitions as
// text, and those of earlier releases may break the restrictions, so stored text is exempt. Each
// check passes for it. One thread.
#ifndef DBASPOT_SQL_BIND_EXPR_STRICT_H
#define DBASPOT_SQL_BIND_EXPR_STRICT_H

#include "sql/bind/bind_int.h"

/* Whether the restrictions apply to the text that is being bound. */
bool bind_is_strict(const Binder *b);
/* Whether that text is the body of a routine that an earlier release stored as written. */
bool bind_is_in_lenient_body(const Binder *b);

/* 42883 if values of the type cannot be compared for equality, or cannot be ordered. */
Status bind_check_equality(Binder *b, Oid type, int32_t location);
Status bind_check_ordering(Binder *b, Oid type, int32_t location);
/* 42804 if an operand of `construct`, such as AND, calls a set-returning function. */
Status bind_check_no_set(Binder *b, const Level *level, Expr *operand, const char *construct);
/* 42P21 for two explicit collations that meet. */
Status bind_refuse_collations(Binder *b, int32_t location);
/* The same if the arguments of a call within the expression have different explicit collations. */
Status bind_check_explicit_collations(Binder *b, Expr *expr);

/* bind_assign for the value of a stored expression. */
Status bind_assign_stored(Binder *b, const Column *column, Expr **value);

#endif
