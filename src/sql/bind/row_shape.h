// SPDX-License-Identifier: Apache-2.0
//
// The fields of record values at bind time. All rows have the one type `record`, so the binder
// traces a value back to the row constructor that made it: its shape. The executor checks each
// field's type again. One thread.
#ifndef DBASPOT_SQL_BIND_ROW_SHAPE_H
#define DBASPOT_SQL_BIND_ROW_SHAPE_H

#include "sql/bind/query_int.h"

/* The functions of func/row.def: ROW(…), the same with the fields' names in front, and one field.
 */
#define ROW_FUNC_OID       9007
#define NAMED_ROW_FUNC_OID 9020
#define ROW_FIELD_FUNC_OID 9060

/* The constructor of a record, or of a record array's elements; NULL if it is not known. */
const Expr *bind_row_shape(Binder *b, const Expr *expr);
/* Appends the fields of a record with their names; none if its shape is not known. */
void bind_row_fields(Binder *b, Expr *row, TargetList *out);
/* (row).name */
Status bind_named_field(Binder *b, Expr *row, Str name, Expr **out);

#endif
