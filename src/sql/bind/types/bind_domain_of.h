// SPDX-License-Identifier: Apache-2.0
//
// The domain that PostgreSQL gives as an expression's type. Plans compute with base types, so this
// serves only pg_typeof, the columns of views and the display of definitions. One thread.
#ifndef DBASPOT_SQL_BIND_TYPES_BIND_DOMAIN_OF_H
#define DBASPOT_SQL_BIND_TYPES_BIND_DOMAIN_OF_H

#include "sql/bind/bind_int.h"

/* 0: the expression has its base type. */
Oid bind_domain_of(Binder *b, const Expr *expr);
/* Marks a newly bound cast, call or variable. A `domain` of 0 hides that of its operand. */
void bind_mark_domain(Expr *expr, Oid domain);

#endif
