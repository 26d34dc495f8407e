// SPDX-License-Identifier: Apache-2.0
//
// Marks, and the conversion of carriers to our nodes; see carrier.h. Part of one sql_parse call;
// see parse_int.h for the sticky status.
#include "sql/parse/extension/carrier.h"

#include "sql/lex/lexer.h"

#include <stdlib.h>

// --- marks -------------------------------------------------------------------------------------

char *carrier_mark(Mark mark, int32_t location, const char *name)
{
    return psprintf("%c%c%d %s", MARK_FIRST_BYTE, 'A' + mark, location, name);
}

static Mark mark_of(const char *name)
{
    return carrier_is_mark(name) ? (Mark)(name[1] - 'A') : MARK_NONE;
}

static int32_t location_of(const char *mark)
{
    return (int32_t)strtol(mark + 2, NULL, 10);
}

void carrier_refuse(Parse *p, const char *mark)
{
    int32_t location = location_of(mark);
    Lexer lexer = {.text = p->text, .at = (size_t)location};
    Str word = lexer_next(&lexer).text;

    parse_fail(p, E_SYNTAX, location, "syntax error at or near \"%.*s\"", (int)word.len, word.ptr);
}

/* The unqualified name of a column, function or table; else NULL. */
static const char *name_of(const Node *node)
{
    const List *path = NIL;

    if (IsA(node, RangeVar))
        return ((const RangeVar *)node)->relname;
    if (IsA(node, ColumnRef))
        path = ((const ColumnRef *)node)->fields;
    else if (IsA(node, FuncCall))
        path = ((const FuncCall *)node)->funcname;
    return list_length(path) == 1 && IsA(linitial(path), String) ? strVal(linitial(path)) : NULL;
}

static bool is_plain_call(const FuncCall *call, Mark mark)
{
    return mark_of(name_of((const Node *)call)) == mark && call->args != NIL && !call->over &&
           !call->agg_filter && call->agg_order == NIL && !call->agg_distinct &&
           !call->func_variadic;
}

// --- expressions -------------------------------------------------------------------------------

AstNode *carrier_try_cast(Parse *p, const FuncCall *call)
{
    if (!is_plain_call(call, MARK_TRY_CAST))
        return NULL;
    const TypeCast *cast = linitial_node(TypeCast, call->args);
    AstTryCast *out = PARSE_NEW(p, AST_TRY_CAST, AstTryCast, call->location);
    AstCast *fallback = PARSE_NEW(p, AST_CAST, AstCast, -1);
    AstConst *null = PARSE_NEW(p, AST_CONST, AstConst, -1);

    null->kind = AST_CONST_NULL;
    fallback->arg = &null->node;
    out->arg = parse_expr(p, cast->arg);
    fallback->type = parse_type_name(p, cast->typeName);
    out->fallback = &fallback->node;
    return &out->node;
}

const List *carrier_null_treatment(const FuncCall *call, AstFuncCall *out)
{
    Mark mark = call->over && call->args ? mark_of(name_of(llast(call->args))) : MARK_NONE;

    if (mark != MARK_IGNORE_NULLS && mark != MARK_RESPECT_NULLS)
        return call->args;
    out->ignores_nulls = mark == MARK_IGNORE_NULLS;
    return list_truncate(list_copy(call->args), list_length(call->args) - 1);
}

// --- SELECT ------------------------------------------------------------------------------------

static void convert_excluded(Parse *p, const FuncCall *call, AstColumnRef *star)
{
    star->excluded = parse_exprs(p, call->args);
    for (uint32_t i = 0; p->status == OK && i < star->excluded.count; i++) {
        const AstNode *name = star->excluded.items[i];

        if (!ast_is(name, AST_COLUMN_REF) || ((const AstColumnRef *)name)->star ||
            ((const AstColumnRef *)name)->path.count > 2)
            parse_fail(p, E_SYNTAX, name->location, "EXCLUDE takes only names of columns");
    }
}

/* NULL unless the last target is a star that has no EXCLUDE yet. */
static AstColumnRef *last_star(const AstList *targets)
{
    AstNode *value = targets->count ? ((AstTarget *)targets->items[targets->count - 1])->value : 0;
    AstColumnRef *ref = ast_is(value, AST_COLUMN_REF) ? (AstColumnRef *)value : NULL;

    return ref && ref->star && ref->excluded.count == 0 ? ref : NULL;
}

AstList carrier_targets(Parse *p, const List *targets)
{
    AstList out = {0};
    ListCell *cell;

    if (targets != NIL)
        out.items = scope_new_array(p->scope, AstNode *, list_length(targets));
    foreach(cell, targets) {
        const ResTarget *target = lfirst_node(ResTarget, cell);
        const FuncCall *call = IsA(target->val, FuncCall) ? (const FuncCall *)target->val : NULL;

        if (call && !target->name && is_plain_call(call, MARK_EXCLUDE) && last_star(&out))
            convert_excluded(p, call, last_star(&out));
        else
            out.items[out.count++] = parse_target(p, (const Node *)target);
        if (p->status != OK)
            return (AstList){0};
    }
    return out;
}

AstNode *carrier_group_by_all(Parse *p, const Node *item)
{
    const char *name = name_of(item);

    if (mark_of(name) != MARK_GROUP_BY_ALL)
        return NULL;
    return &PARSE_NEW(p, AST_STAR, AstStar, location_of(name))->node;
}

const List *carrier_qualify(Parse *p, const List *windows, AstSelect *out)
{
    const WindowDef *last = windows ? llast(windows) : NULL;

    if (last == NULL || mark_of(last->name) != MARK_QUALIFY ||
        (last->frameOptions & FRAMEOPTION_NONDEFAULT))
        return windows;
    out->qualify = parse_expr(p, linitial(last->partitionClause));
    return list_truncate(list_copy(windows), list_length(windows) - 1);
}

// --- FROM --------------------------------------------------------------------------------------

static bool is_cross_join(const JoinExpr *join)
{
    return join->jointype == JOIN_INNER && !join->isNatural && !join->quals &&
           join->usingClause == NIL;
}

const Node *carrier_asof(const JoinExpr *join, AstJoin *out)
{
    const JoinExpr *right = IsA(join->rarg, JoinExpr) ? (const JoinExpr *)join->rarg : NULL;

    if (right == NULL || mark_of(name_of(right->larg)) != MARK_ASOF ||
        (join->jointype != JOIN_INNER && join->jointype != JOIN_LEFT))
        return join->rarg;
    out->asof = true;
    out->node.location = location_of(name_of(right->larg));
    return right->rarg;
}

/* The client's tokens could have added other clauses to a carrier's query. */
static bool has_other_clauses(const SelectStmt *select)
{
    return select->op != SETOP_NONE || select->distinctClause || select->intoClause ||
           select->whereClause || select->groupDistinct || select->havingClause ||
           select->windowClause || select->sortClause || select->limitCount ||
           select->limitOffset || select->lockingClause;
}

static AstNode *convert_key(Parse *p, const Node *item, const char *mark)
{
    const SelectStmt *select =
        IsA(item, RangeSubselect) ? castNode(SelectStmt, ((RangeSubselect *)item)->subquery) : NULL;

    if (select == NULL || has_other_clauses(select) || select->fromClause || select->groupClause ||
        select->targetList == NIL || linitial_node(ResTarget, select->targetList)->name) {
        carrier_refuse(p, mark);
        return NULL;
    }
    AstList targets = carrier_targets(p, select->targetList);
    if (p->status != OK)
        return NULL;
    AstPivotKey *out = PARSE_NEW(p, AST_PIVOT_KEY, AstPivotKey, targets.items[0]->location);

    out->key = ((AstTarget *)targets.items[0])->value;
    out->values = (AstList){targets.items + 1, targets.count - 1};
    if (out->values.count == 0) {
        parse_unsupported(p, out->node.location, "PIVOT without a list of values");
        error_hint(p->ctx, "List the values that become columns, as in: ON year IN (2024, 2025).");
    }
    return &out->node;
}

AstNode *carrier_reshape(Parse *p, const JoinExpr *join)
{
    if (!IsA(join->rarg, RangeSubselect) || !is_cross_join(join))
        return NULL;
    const RangeSubselect *range = (const RangeSubselect *)join->rarg;
    const SelectStmt *select = castNode(SelectStmt, range->subquery);
    const char *name = select->fromClause ? name_of(linitial(select->fromClause)) : NULL;
    Mark mark = mark_of(name);

    if (mark < MARK_PIVOT || has_other_clauses(select))
        return NULL;
    AstReshape *out = PARSE_NEW(p, AST_RESHAPE, AstReshape, location_of(name));

    out->kind = mark == MARK_PIVOT ? AST_PIVOT : AST_UNPIVOT;
    if (mark == MARK_SUMMARIZE)
        out->kind = AST_SUMMARIZE;
    out->includes_nulls = mark == MARK_UNPIVOT_WITH_NULLS;
    out->source = parse_from_item(p, join->larg);
    out->measures = parse_list(p, select->targetList, parse_target);
    out->keys.items = scope_new_array(p->scope, AstNode *, list_length(select->fromClause));
    for (int i = 1; i < list_length(select->fromClause) && p->status == OK; i++)
        out->keys.items[out->keys.count++] = convert_key(p, list_nth(select->fromClause, i), name);
    out->group = parse_exprs(p, select->groupClause);
    out->alias = parse_alias(p, join->alias ? join->alias : range->alias);
    if (out->kind == AST_UNPIVOT &&
        (out->keys.count != 1 || out->measures.count != 1 || out->group.count))
        carrier_refuse(p, name);
    return &out->node;
}

// --- CREATE OR REPLACE TABLE -------------------------------------------------------------------

const RangeVar *carrier_or_replace(const RangeVar *table, bool *or_replace)
{
    RangeVar plain = *table;
    char **first = &plain.relname;

    if (plain.schemaname)
        first = plain.catalogname ? &plain.catalogname : &plain.schemaname;
    *or_replace = mark_of(*first) == MARK_OR_REPLACE;
    if (!*or_replace)
        return table;
    *first = strchr(*first, ' ') + 1;
    return memcpy(palloc(sizeof plain), &plain, sizeof plain);
}
