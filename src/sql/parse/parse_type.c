// SPDX-License-Identifier: Apache-2.0
//
// Statements about types: CREATE TYPE … AS ENUM, CREATE DOMAIN, and their ALTERs. Part of one
// sql_parse call; see parse_int.h for the sticky status.
#include "sql/parse/parse_int.h"

static AstNode *convert_create_enum(Parse *p, const CreateEnumStmt *create)
{
    AstCreateEnum *out = PARSE_NEW(p, AST_CREATE_ENUM, AstCreateEnum, -1);

    out->name = parse_name(p, create->typeName, -1);
    out->labels = parse_names(p, create->vals);
    return &out->node;
}

static AstNode *convert_alter_enum(Parse *p, const AlterEnumStmt *alter)
{
    AstAlterEnum *out = PARSE_NEW(p, AST_ALTER_ENUM, AstAlterEnum, -1);

    out->name = parse_name(p, alter->typeName, -1);
    out->from = parse_str(p, alter->oldVal);
    out->value = parse_str(p, alter->newVal);
    out->neighbour = parse_str(p, alter->newValNeighbor);
    out->after = alter->newValIsAfter;
    out->if_not_exists = alter->skipIfNewValExists;
    return &out->node;
}

static AstNode *convert_create_domain(Parse *p, const CreateDomainStmt *create)
{
    AstCreateDomain *out = PARSE_NEW(p, AST_CREATE_DOMAIN, AstCreateDomain, -1);

    out->name = parse_name(p, create->domainname, -1);
    out->type = parse_type_name(p, create->typeName);
    if (create->collClause)
        out->collation = parse_name(p, create->collClause->collname, -1);
    out->constraints = parse_list(p, create->constraints, parse_constraint);
    return &out->node;
}

static AstNode *convert_alter_domain(Parse *p, const AlterDomainStmt *alter)
{
    AstAlterDomain *out = PARSE_NEW(p, AST_ALTER_DOMAIN, AstAlterDomain, -1);

    out->name = parse_name(p, alter->typeName, -1);
    out->constraint_name = parse_str(p, alter->name);
    out->if_exists = alter->missing_ok;
    switch (alter->subtype) {
    case 'T':
        out->kind = AST_DOMAIN_DEFAULT;
        out->expr = parse_expr(p, alter->def);
        break;
    case 'N': out->kind = AST_DOMAIN_DROP_NOT_NULL; break;
    case 'O': out->kind = AST_DOMAIN_SET_NOT_NULL; break;
    case 'C':
        out->kind = AST_DOMAIN_ADD_CONSTRAINT;
        out->constraint = (AstConstraint *)parse_constraint(p, alter->def);
        if (out->constraint->kind == AST_CONSTR_NOT_NULL)
            out->kind = AST_DOMAIN_SET_NOT_NULL;
        break;
    case 'X': out->kind = AST_DOMAIN_DROP_CONSTRAINT; break;
    default: out->kind = AST_DOMAIN_VALIDATE_CONSTRAINT; break;
    }
    return &out->node;
}

static AstNode *convert_create_composite(Parse *p, const CompositeTypeStmt *create)
{
    AstCreateComposite *out = PARSE_NEW(p, AST_CREATE_COMPOSITE, AstCreateComposite, -1);

    out->name = parse_table_ref(p, create->typevar)->name;
    out->columns = parse_list(p, create->coldeflist, parse_column_def);
    return &out->node;
}

static AstNode *convert_create_collation(Parse *p, const DefineStmt *create)
{
    if (create->kind != OBJECT_COLLATION)
        return NULL;
    AstCreateCollation *out = PARSE_NEW(p, AST_CREATE_COLLATION, AstCreateCollation, -1);
    const DefElem *first = linitial(create->definition);
    out->name = parse_name(p, create->defnames, -1);
    out->if_not_exists = create->if_not_exists;
    if (strcmp(first->defname, "from") == 0 && first->arg && IsA(first->arg, List))
        out->from = parse_name(p, (const List *)first->arg, -1);
    else
        out->options = parse_options(p, create->definition);
    return &out->node;
}

static AstNode *convert_create_range(Parse *p, const CreateRangeStmt *create)
{
    AstCreateRange *out = PARSE_NEW(p, AST_CREATE_RANGE, AstCreateRange, -1);

    out->name = parse_name(p, create->typeName, -1);
    out->options = parse_options(p, create->params);
    return &out->node;
}

AstNode *parse_type_statement(Parse *p, const Node *node)
{
    switch (nodeTag(node)) {
    case T_DefineStmt: return convert_create_collation(p, (const DefineStmt *)node);
    case T_CompositeTypeStmt: return convert_create_composite(p, (const CompositeTypeStmt *)node);
    case T_CreateEnumStmt: return convert_create_enum(p, (const CreateEnumStmt *)node);
    case T_CreateRangeStmt: return convert_create_range(p, (const CreateRangeStmt *)node);
    case T_AlterEnumStmt: return convert_alter_enum(p, (const AlterEnumStmt *)node);
    case T_CreateDomainStmt: return convert_create_domain(p, (const CreateDomainStmt *)node);
    case T_AlterDomainStmt: return convert_alter_domain(p, (const AlterDomainStmt *)node);
    default: return NULL;
    }
}
