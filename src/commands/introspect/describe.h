// SPDX-License-Identifier: Apache-2.0
//
// The SQL functions that describe catalog objects: pg_get_viewdef, obj_description,
// pg_relation_size, has_table_privilege and their relatives. An object that does not exist gives
// NULL, as in PostgreSQL. They only read; any thread that may read the catalog handle.
#ifndef DBASPOT_EXEC_DDL_DESCRIBE_H
#define DBASPOT_EXEC_DDL_DESCRIBE_H

#include "catalog/declare/declare.h"
#include "sql/sql.h"

extern const Declaration describe_text_functions[], describe_number_functions[],
    describe_privilege_functions[];

typedef enum DefinitionKind {
    DEFINITION_CONSTRAINT,
    DEFINITION_INDEX,
    DEFINITION_TRIGGER
} DefinitionKind;

/* What pg_get_constraintdef, pg_get_indexdef or pg_get_triggerdef gives, in `scope`. */
Status describe_definition(Ctx *ctx, Scope *scope, const BindEnv *env, DefinitionKind kind,
                           Oid object, Str *out);
/* The same for an index that need not be in the catalog, nor have a name. */
Str describe_index_definition(Ctx *ctx, Scope *scope, const BindEnv *env, const Index *index);

#endif
