// SPDX-License-Identifier: Apache-2.0
//
// Converts the statements that define server-side code. Part of one sql_parse call; see parse_int.h
// for the sticky status.
#include "sql/ast_routine.h"
#include "sql/lex/lexer.h"
#include "sql/parse/parse_int.h"

static AstNode *convert_param(Parse *p, const Node *node)
{
    const FunctionParameter *param = castNode(FunctionParameter, node);
    AstRoutineParam *out = PARSE_NEW(p, AST_ROUTINE_PARAM, AstRoutineParam, -1);

    out->name = parse_str(p, param->name);
    out->type = parse_type_name(p, param->argType);
    out->mode = (char)(param->mode == FUNC_PARAM_DEFAULT ? FUNC_PARAM_IN : param->mode);
    out->default_value = parse_expr(p, param->defexpr);
    return &out->node;
}

static AstNode *convert_option(Parse *p, const Node *node)
{
    const DefElem *option = castNode(DefElem, node);
    AstOption *out = PARSE_NEW(p, AST_OPTION, AstOption, option->location);

    out->name = parse_str(p, option->defname);
    if (str_is(out->name, "transform"))
        parse_unsupported(p, option->location, "TRANSFORM");
    else if (str_is(out->name, "set"))
        out->value = (AstNode *)parse_set(p, (const VariableSetStmt *)option->arg);
    else
        out->value = parse_value(p, option->arg);
    return &out->node;
}

static AstNode *convert_body_statement(Parse *p, const Node *node)
{
    if (!IsA(node, ReturnStmt))
        return parse_statement(p, node);
    AstSelect *select = PARSE_NEW(p, AST_SELECT, AstSelect, -1);
    AstTarget *target = PARSE_NEW(p, AST_TARGET, AstTarget, -1);
    target->value = parse_expr(p, ((const ReturnStmt *)node)->returnval);
    select->targets = ast_list(p->scope, (AstNode *[]){&target->node}, 1);
    return &select->node;
}

/* The grammar gives the body no location. It follows the parameter list. */
static Str find_standard_body(Parse *p)
{
    Lexer lexer = {.text = p->statement};
    int depth = 0;
    bool after_params = false;

    for (Token token; (token = lexer_next(&lexer)).kind > TOKEN_INVALID;) {
        Lexer ahead = lexer;
        depth += token_is(token, "(") - token_is(token, ")");
        after_params |= depth > 0;
        if (after_params && depth == 0 &&
            (token_is(token, "return") ||
             (token_is(token, "begin") && token_is(lexer_next(&ahead), "atomic"))))
            return str_copy(p->scope,
                            (Str){token.text.ptr, lexer.text.len - lexer.at + token.text.len});
    }
    return (Str){0};
}

static AstNode *convert_create_routine(Parse *p, const CreateFunctionStmt *create)
{
    AstCreateRoutine *out = PARSE_NEW(p, AST_CREATE_ROUTINE, AstCreateRoutine, -1);
    Node *body = create->sql_body;

    out->name = parse_name(p, create->funcname, -1);
    out->is_procedure = create->is_procedure;
    out->replace = create->replace;
    out->params = parse_list(p, create->parameters, convert_param);
    out->result = parse_type_name(p, create->returnType);
    out->options = parse_list(p, create->options, convert_option);
    if (body) {
        out->standard_body = find_standard_body(p);
        out->statements = parse_list(p, IsA(body, List) ? linitial((List *)body) : list_make1(body),
                                     convert_body_statement);
    }
    return &out->node;
}

static AstNode *convert_alter_routine(Parse *p, const AlterFunctionStmt *alter)
{
    AstAlterRoutine *out = PARSE_NEW(p, AST_ALTER_ROUTINE, AstAlterRoutine, -1);

    parse_object_type(alter->objtype, &out->type);
    out->routine = parse_object(p, alter->objtype, (const Node *)alter->func);
    out->options = parse_list(p, alter->actions, convert_option);
    return &out->node;
}

static AstNode *convert_define(Parse *p, const DefineStmt *define)
{
    if (define->kind != OBJECT_AGGREGATE && define->kind != OBJECT_OPERATOR)
        return NULL;
    AstDefineRoutine *out =
        PARSE_NEW(p, define->kind == OBJECT_OPERATOR ? AST_CREATE_OPERATOR : AST_CREATE_AGGREGATE,
                  AstDefineRoutine, -1);
    out->name = parse_name(p, define->defnames, -1);
    out->replace = define->replace;
    out->options = parse_options(p, define->definition);
    if (define->args && intVal(lsecond(define->args)) >= 0)
        return parse_unsupported_statement(p, "CREATE AGGREGATE with ORDER BY");
    if (define->args)
        out->params = parse_list(p, linitial(define->args), convert_param);
    return &out->node;
}

static AstNode *convert_cast(Parse *p, const CreateCastStmt *create)
{
    AstCreateCast *out = PARSE_NEW(p, AST_CREATE_CAST, AstCreateCast, -1);

    out->source = parse_type_name(p, create->sourcetype);
    out->target = parse_type_name(p, create->targettype);
    if (create->func)
        out->function = parse_object(p, OBJECT_FUNCTION, (const Node *)create->func);
    out->inout = create->inout;
    out->context = (char)(create->context == COERCION_IMPLICIT     ? 'i'
                          : create->context == COERCION_ASSIGNMENT ? 'a'
                                                                   : 'e');
    return &out->node;
}

static AstNode *convert_trigger(Parse *p, const CreateTrigStmt *create)
{
    AstCreateTrigger *out = PARSE_NEW(p, AST_CREATE_TRIGGER, AstCreateTrigger, -1);
    ListCell *cell;

    out->name = parse_str(p, create->trigname);
    out->table = parse_table_ref(p, create->relation);
    out->referenced = create->constrrel ? parse_table_ref(p, create->constrrel) : NULL;
    out->function = parse_name(p, create->funcname, -1);
    out->args = parse_names(p, create->args);
    out->columns = parse_names(p, create->columns);
    out->type = (uint32_t)(create->row | create->timing | create->events);
    out->when = parse_expr(p, create->whenClause);
    out->replace = create->replace;
    out->is_constraint = create->isconstraint;
    out->deferrable = create->deferrable;
    out->initially_deferred = create->initdeferred;
    foreach(cell, create->transitionRels) {
        const TriggerTransition *table = lfirst(cell);
        Str *name = table->isNew ? &out->new_table : &out->old_table;
        if (!table->isTable)
            parse_unsupported(p, -1, "ROW variable naming in the REFERENCING clause");
        else if (name->ptr)
            parse_fail(p, E_INVALID_OBJECT_DEFINITION, -1,
                       "%s TABLE cannot be specified multiple times", table->isNew ? "NEW" : "OLD");
        *name = parse_str(p, table->name);
    }
    return &out->node;
}

AstNode *parse_routine_statement(Parse *p, const Node *node)
{
    switch (nodeTag(node)) {
    case T_CreateFunctionStmt: return convert_create_routine(p, (const CreateFunctionStmt *)node);
    case T_AlterFunctionStmt: return convert_alter_routine(p, (const AlterFunctionStmt *)node);
    case T_DefineStmt: return convert_define(p, (const DefineStmt *)node);
    case T_CreateCastStmt: return convert_cast(p, (const CreateCastStmt *)node);
    case T_CreateTrigStmt: return convert_trigger(p, (const CreateTrigStmt *)node);
    default: return NULL;
    }
}
