// SPDX-License-Identifier: Apache-2.0
//
// The fields of row values at bind time. The catalog knows those of composite types. For `record`
// the binder traces a value back to the row constructor that made it: its shape. The executor
// checks each field's type again. One thread.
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
/* The same for a record whose shape, or NULL, the caller knows. */
void bind_shaped_fields(Binder *b, Expr *row, const Expr *shape, TargetList *out);
/* The shape of field `at` of a shape, which may be NULL. */
const Expr *bind_field_shape(Binder *b, const Expr *shape, uint32_t at);
/* (row).name */
Status bind_named_field(Binder *b, Expr *row, Str name, Expr **out);

/* Field `at` of a row, which must be of `type`. */
Expr *bind_field_at(Binder *b, Expr *row, uint32_t at, SqlType type);
/* An anonymous record that carries the names of its fields. */
Status bind_named_row(Binder *b, const TargetList *fields, int32_t location, Expr **out);

/* An entry of a written row: an expression, or one of the columns that a star stands for. */
typedef struct RowEntry {
    const AstNode *ast;
    const Expr *column;
} RowEntry;
typedef ARRAY(RowEntry) RowEntries;

/* bind_row.c. Stored text compares ROW(a.*) and ROW(b.*) as records if a column has no operator. */
bool bind_compares_as_records(const Binder *b, const AstRow *left, const AstRow *right);
Status bind_row_entries(Binder *b, Level *level, const AstRow *row, RowEntries *out);
/* Each call makes a new tree. */
Status bind_row_entry(Binder *b, Level *level, RowEntry entry, Expr **out);
/* The entries of a row of VALUES. Stored text has its stars expanded, so one that an earlier
   release has left there stands for the whole row. */
Status bind_values_entries(Binder *b, Level *level, const AstValuesRow *row, RowEntries *out);
/* Stands for `value`, with its collation, in the body of an expr_with_operand. */
Expr *bind_operand_for(Binder *b, const Expr *value);

/* bind_subquery.c: = or <> between a row and a subquery, which runs once for all its columns. */
Status bind_row_with_query(Binder *b, const RowPair *rows, Str op, Expr **out);
/* A scalar subquery that gives its row as one value. `fields` gets the query's columns. */
Status bind_query_as_row(Binder *b, Level *level, const AstSublink *ast, TargetList *fields,
                         Expr **out);

/* bind_composite.c */
bool bind_is_row_constructor(const Expr *expr);
/* Coerces the fields of a constructor to the attributes of a composite type. */
Status bind_coerce_row(Binder *b, Expr *row, Oid type, CastContext context, int32_t location,
                       Expr **out);
/* Adds the checks of the column's domain, if it has one. */
Status bind_column_domain(Binder *b, const Column *column, Expr **value);
/* (value).* */
bool bind_is_field_star(const AstNode *node);
Status bind_field_star(Binder *b, Level *level, const AstIndirection *ast, TargetList *out);
/* A column definition list, as named NULLs of the columns' types. */
Status bind_column_definitions(Binder *b, const AstList *definitions, TargetList *out);

/* bind_part.c: `whole` with `value` assigned to the part that target->indirection selects. */
Status bind_assign_part(Binder *b, Level *level, const AstTarget *target, Expr *whole, Expr *value,
                        Expr **out);
/* The type of the part that the steps select; text if there is no such part. */
SqlType bind_part_type(Binder *b, SqlType whole, const AstList *steps);
bool bind_is_part_assignment(const Expr *expr);

/* bind_array.c: the lower and upper bound of each step of a slice. */
Status bind_slice_bounds(Binder *b, Level *level, const AstList *steps, Expr **out);
/* An integer or text subscript of jsonb. */
Status bind_json_subscript(Binder *b, Level *level, const AstSubscript *step, Expr **out);
/* value[…][…] */
Status bind_subscripts(Binder *b, Level *level, const AstIndirection *ast, Expr *arg, Expr **out);

#endif
