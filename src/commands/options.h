// SPDX-License-Identifier: Apache-2.0
//
// Validation of storage parameters and of maintenance commands' options. Most are PostgreSQL's and
// have no effect here, but an unknown name or a bad value is an error, as it is there. Any thread.
#ifndef DBASPOT_COMMANDS_OPTIONS_H
#define DBASPOT_COMMANDS_OPTIONS_H

#include "sql/ast.h"
#include "types/type.h"

typedef enum OptionUse {
    OPTION_TABLE = 1 << 0,
    OPTION_INDEX = 1 << 1,
    OPTION_COLUMN = 1 << 2,
    OPTION_HNSW = 1 << 3,
    OPTION_IVFFLAT = 1 << 4,
    OPTION_VACUUM = 1 << 5,
    OPTION_ANALYZE = 1 << 6,
    OPTION_REINDEX = 1 << 7,
    OPTION_CLUSTER = 1 << 8,
} OptionUse;

/* 22023 for a storage parameter, 42601 for a command's option. */
Status options_check(Ctx *ctx, Scope *scope, const AstList *options, OptionUse use);
/* Clauses of a column, domain or index key. An absent one (no `ptr`) is valid. */
Status options_check_compression(Ctx *ctx, Str name);
Status options_check_storage(Ctx *ctx, Str name);

#endif
