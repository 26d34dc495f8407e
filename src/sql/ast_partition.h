// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's clauses for declarative partitioning: PARTITION BY, FOR VALUES, ATTACH and
// DETACH. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_PARTITION_H
#define DBASPOT_SQL_AST_PARTITION_H

#include "sql/ast_query.h"

typedef struct AstPartitionKey {
    AstNode node;
    Str strategy;
    AstList columns; /* AstIndexKey, each with its `expr` */
} AstPartitionKey;

typedef struct AstPartitionBound {
    AstNode node;
    AstTableRef *table; /* of ATTACH and DETACH */
    char strategy;      /* as in pg_partitioned_table; 0 without FOR VALUES */
    bool is_default, concurrently, finalizes;
    AstList values, upper; /* IN (values), or FROM (values) TO (upper) */
    int32_t modulus, remainder;
} AstPartitionBound;

#endif
