// SPDX-License-Identifier: Apache-2.0
//
// Conversion of CREATE POLICY and ALTER POLICY. Part of one sql_parse call; see parse_int.h for the
// sticky status.
#include "sql/parse/parse_int.h"

static AstNode *convert_role(Parse *p, const Node *node)
{
    return &parse_role(p, castNode(RoleSpec, node))->node;
}

static char command_letter(const char *name)
{
    static const char *const names[] = {"select", "insert", "update", "delete"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (strcmp(name, names[i]) == 0)
            return "rawd"[i];
    }
    return '*';
}

AstNode *parse_policy_statement(Parse *p, const Node *node)
{
    CreatePolicyStmt create;

    if (IsA(node, AlterPolicyStmt)) {
        const AlterPolicyStmt *alter = (const AlterPolicyStmt *)node;
        create = (CreatePolicyStmt){.policy_name = alter->policy_name,
                                    .table = alter->table,
                                    .cmd_name = "all",
                                    .roles = alter->roles,
                                    .qual = alter->qual,
                                    .with_check = alter->with_check};
    } else {
        create = *(const CreatePolicyStmt *)node;
    }
    AstPolicy *out = PARSE_NEW(p, AST_POLICY, AstPolicy, -1);
    out->alters = IsA(node, AlterPolicyStmt);
    out->name = parse_str(p, create.policy_name);
    out->table = parse_table_ref(p, create.table);
    out->command = command_letter(create.cmd_name);
    out->restrictive = !create.permissive;
    out->roles = parse_list(p, create.roles, convert_role);
    out->visible = parse_expr(p, create.qual);
    out->check = parse_expr(p, create.with_check);
    return &out->node;
}
