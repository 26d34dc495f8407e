// SPDX-License-Identifier: Apache-2.0
//
// Converts the clauses of declarative partitioning. Part of one sql_parse call; see parse_int.h for
// the sticky status.
#include "sql/ast_partition.h"
#include "sql/parse/parse_int.h"

static AstNode *convert_column(Parse *p, const Node *node)
{
    const PartitionElem *element = castNode(PartitionElem, node);
    AstIndexKey *out = PARSE_NEW(p, AST_INDEX_KEY, AstIndexKey, element->location);
    Node *value = element->expr;

    if (value == NULL) {
        ColumnRef *column = makeNode(ColumnRef);
        column->fields = list_make1(makeString(element->name));
        column->location = element->location;
        value = (Node *)column;
    }
    if (element->collation) {
        CollateClause *collate = makeNode(CollateClause);
        collate->arg = value;
        collate->collname = element->collation;
        collate->location = element->location;
        value = (Node *)collate;
    }
    out->expr = parse_expr(p, value);
    out->opclass = parse_name(p, element->opclass, -1);
    return &out->node;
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
