// SPDX-License-Identifier: Apache-2.0
//
// Converts the clauses of declarative partitioning. Part of one sql_parse call; see parse_int.h for
// the sticky status.
#include "sql/ast_partition.h"
#include "sql/parse/parse_int.h"

static AstNode *convert_column(Parse *p, const Node *node)
{
    const PartitionElem *element = castNode(PartitionElem, node);

    if (element->collation || element->opclass)
        parse_unsupported(p, element->location, "a collation or operator class in a partition key");
    if (element->expr)
        return parse_expr(p, element->expr);
    AstColumnRef *column = PARSE_NEW(p, AST_COLUMN_REF, AstColumnRef, element->location);
    column->path = (AstNames){scope_new(p->scope, Str), 1};
    column->path.items[0] = parse_str(p, element->name);
    return &column->node;
}

AstPartitionKey *parse_partition_key(Parse *p, const PartitionSpec *spec)
{
    if (spec == NULL)
        return NULL;
    AstPartitionKey *out = PARSE_NEW(p, AST_PARTITION_KEY, AstPartitionKey, spec->location);
    out->strategy = spec->strategy == PARTITION_STRATEGY_LIST    ? STR("list")
                    : spec->strategy == PARTITION_STRATEGY_RANGE ? STR("range")
                                                                 : STR("hash");
    out->columns = parse_list(p, spec->partParams, convert_column);
    return out;
}

AstPartitionBound *parse_partition_bound(Parse *p, const RangeVar *table,
                                         const PartitionBoundSpec *spec)
{
    AstPartitionBound *out = PARSE_NEW(p, AST_PARTITION_BOUND, AstPartitionBound, -1);

    out->table = parse_table_ref(p, table);
    if (spec == NULL)
        return out;
    out->strategy = spec->strategy;
    out->is_default = spec->is_default;
    out->values = parse_exprs(p, spec->listdatums ? spec->listdatums : spec->lowerdatums);
    out->upper = parse_exprs(p, spec->upperdatums);
    out->modulus = spec->modulus;
    out->remainder = spec->remainder;
    return out;
}
