// SPDX-License-Identifier: Apache-2.0
//
// Binds the constructs of SQL/JSON as calls of the kernels in func/json/sql_json.h.
// One thread.
#ifndef DBASPOT_SQL_BIND_JSON_BIND_JSON_H
#define DBASPOT_SQL_BIND_JSON_BIND_JSON_H

#include "sql/bind/query_int.h"

/* bind_json.c. REQUIRES: ast->json. */
Status bind_json(Binder *b, Level *level, const AstFuncCall *ast, Expr **out);
Status bind_json_format(Binder *b, Level *level, const AstJsonFormat *ast, Expr **out);
/* The NULL of the RETURNING type, with its domain; of `otherwise` if there is no such clause. */
Status bind_json_returning(Binder *b, const AstJson *ast, Oid otherwise, Expr **out);
/* Makes a value one of that type and domain. */
Status bind_json_result(Binder *b, const Expr *returning, Expr **value);
/* A call of the function, or of its twin if the type of an argument depends on settings. */
Expr *bind_json_call(Binder *b, Oid function, SqlType type, const ExprList *args);

/* bind_json_query.c */
Status bind_json_query(Binder *b, Level *level, const AstFuncCall *ast, Expr **out);
Status bind_json_table(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out);

#endif
