// SPDX-License-Identifier: Apache-2.0
//
// Conversion of MERGE: its WHEN clauses become inserts and updates without a table of their own.
// Part of one sql_parse call; see parse_int.h for the sticky status.
#include "sql/parse/parse_int.h"

static AstNode *convert_when(Parse *p, const Node *node)
{
    static const AstOverriding overriding[] = {
        [OVERRIDING_NOT_SET] = AST_OVERRIDING_NONE,
        [OVERRIDING_USER_VALUE] = AST_OVERRIDING_USER,
        [OVERRIDING_SYSTEM_VALUE] = AST_OVERRIDING_SYSTEM,
    };
    static const AstMergeMatch matches[] = {
        [MERGE_WHEN_MATCHED] = AST_MERGE_MATCHED,
        [MERGE_WHEN_NOT_MATCHED_BY_TARGET] = AST_MERGE_SOURCE_ONLY,
        [MERGE_WHEN_NOT_MATCHED_BY_SOURCE] = AST_MERGE_TARGET_ONLY,
    };
    const MergeWhenClause *when = castNode(MergeWhenClause, node);
    AstMergeWhen *out = PARSE_NEW(p, AST_MERGE_WHEN, AstMergeWhen, -1);

    out->match = matches[when->matchKind];
    out->condition = parse_expr(p, when->condition);
    out->overriding = overriding[when->override];
    out->targets = parse_list(p, when->targetList, parse_target);
    switch (when->commandType) {
    case CMD_INSERT: out->action = AST_MERGE_INSERT; break;
    case CMD_UPDATE: out->action = AST_MERGE_UPDATE; break;
    case CMD_DELETE: out->action = AST_MERGE_DELETE; break;
    default: out->action = AST_MERGE_NOTHING;
    }
    if (when->values != NULL) {
        out->values = PARSE_NEW(p, AST_VALUES_ROW, AstValuesRow, -1);
        out->values->values = parse_list(p, when->values, parse_expr);
    }
    return &out->node;
}

AstNode *parse_merge(Parse *p, const MergeStmt *merge)
{
    AstMerge *out = PARSE_NEW(p, AST_MERGE, AstMerge, -1);

    out->with = parse_with(p, merge->withClause);
    out->table = parse_table_ref(p, merge->relation);
    out->source = parse_from_item(p, merge->sourceRelation);
    out->condition = parse_expr(p, merge->joinCondition);
    out->when = parse_list(p, merge->mergeWhenClauses, convert_when);
    out->returning = parse_returning(p, merge->returningClause, &out->row_names);
    return &out->node;
}
