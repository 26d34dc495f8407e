// SPDX-License-Identifier: Apache-2.0
//
// Names of models, and calls of predict() and its variants. A stored expression qualifies such a
// call with "#oid" of the model, which makes it depend on the model. One thread.
#ifndef DBASPOT_SQL_BIND_MODEL_BIND_MODEL_H
#define DBASPOT_SQL_BIND_MODEL_BIND_MODEL_H

#include "catalog/model/model.h"
#include "sql/sql.h"

struct Binder;
struct Level;

/* Parses "[schema.]name[@version]"; *version is 0 if it is absent. */
Status model_parse_name(Ctx *ctx, Scope *scope, Str text, AstName *out, int32_t *version);
/* By the search path; 42704 if there is none. */
Status model_find(Ctx *ctx, Scope *scope, const BindEnv *env, const AstName *name,
                  const Model **out);
/* Leaves *out NULL if the call is to another function. */
Status bind_model_call(struct Binder *b, struct Level *level, const AstFuncCall *ast, Expr **out);

#endif
