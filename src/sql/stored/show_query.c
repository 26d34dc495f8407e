// SPDX-License-Identifier: Apache-2.0
//
// Lays a query out as pg_get_viewdef does: a line for each clause, target and join.
// Rare clauses are left to the plain deparser. See show.h.
#include "sql/stored/show.h"

#include "sql/ast_merge.h"
#include "sql/deparse.h"
#include "sql/parse/call_syntax.h"
#include "sql/stored/show_xml.h"

enum { QUERY_INDENT = 8 };

typedef struct Printer {
    ShowStyle style; /* of expressions and subqueries */
    int margin;      /* of clauses */
    StrBuf *out;
} Printer;

static void put(const Printer *p, const char *text)
{
    strbuf_append_c(p->out, text);
}

static void print_clause(const Printer *p, const char *words, AstNode *expr)
{
    if (expr == NULL)
        return;
    show_line(p->out, p->margin, words);
    show_append(p->out, show_print_expr(p->style, expr));
}

static void print_item(const Printer *p, AstNode *item)
{
    show_print_children(p->style, item);
    sql_deparse_item(p->out, item);
}

static void print_name(const Printer *p, Str name, const AstNames *columns)
{
    sql_quote_identifier(p->out, name);
    put(p, columns->count ? "(" : "");
    sql_deparse_names(p->out, columns);
    put(p, columns->count ? ")" : "");
}

/* The arguments of a call of unnest without a column list; else NULL. */
static const AstList *unnested_arrays(const AstNode *node)
{
    const AstRowsFromItem *item = (const AstRowsFromItem *)node;
    const AstFuncCall *call = (const AstFuncCall *)item->function;

    if (!ast_is(item->function, AST_FUNC_CALL) || item->column_defs.count ||
        call_syntax(call) != CALL_SYNTAX_UNNEST || call->name.schema.ptr)
        return NULL;
    return &call->args;
}

/* unnest(a, b) is shown as two calls beside other functions, and several alone as UNNEST(a, b). */
static void print_functions(const Printer *p, AstRangeFunction *range)
{
    uint32_t arrays_count = 0, printed = 0;
    bool has_others = false;

    for (uint32_t i = 0; i < range->functions.count; i++) {
        const AstList *arrays = unnested_arrays(range->functions.items[i]);

        arrays_count += arrays ? arrays->count : 0;
        has_others |= arrays == NULL;
    }
    if (arrays_count < 2) {
        print_item(p, &range->node);
        return;
    }
    put(p, range->lateral ? "LATERAL " : "");
    put(p, has_others ? "ROWS FROM(" : "UNNEST(");
    for (uint32_t i = 0; i < range->functions.count; i++) {
        const AstList *arrays = unnested_arrays(range->functions.items[i]);

        if (arrays == NULL) {
            AstRangeFunction one = {.node = range->node,
                                    .functions = {&range->functions.items[i], 1}};

            put(p, printed++ ? ", " : "");
            print_item(p, &one.node);
        }
        for (uint32_t k = 0; arrays && k < arrays->count; k++) {
            put(p, printed++ ? ", " : "");
            put(p, has_others ? "unnest(" : "");
            show_append(p->out, show_print_expr(p->style, arrays->items[k]));
            put(p, has_others ? ")" : "");
        }
    }
    put(p, range->ordinality ? ") WITH ORDINALITY" : ")");
}

static void print_from(const Printer *p, AstNode *node, bool is_right);

static void print_join(const Printer *p, AstJoin *join, bool wraps)
{
    put(p, wraps ? "(" : "");
    print_from(p, join->left, false);
    show_line(p->out, p->margin, "     ");
    put(p, join->natural ? "NATURAL " : join->on || join->using_columns.count ? "" : "CROSS ");
    put(p, sql_join_words(join));
    print_from(p, join->right, true);
    if (join->using_columns.count) {
        put(p, " USING (");
        sql_deparse_names(p->out, &join->using_columns);
        put(p, join->using_alias ? ") AS " : ")");
        if (join->using_alias)
            sql_quote_identifier(p->out, join->using_alias->name);
    } else if (join->on) {
        put(p, p->style.pretty ? " ON " : " ON (");
        show_append(p->out, show_print_expr(p->style, join->on));
        put(p, p->style.pretty ? "" : ")");
    }
    put(p, wraps ? ")" : "");
}

static void print_from(const Printer *p, AstNode *node, bool is_right)
{
    const AstAlias *alias = NULL;

    if (node->kind == AST_JOIN) {
        alias = ((AstJoin *)node)->alias;
        print_join(p, (AstJoin *)node, alias || is_right || !p->style.pretty);
    } else if (node->kind == AST_SUBSELECT) {
        AstSubselect *sub = (AstSubselect *)node;

        alias = sub->alias;
        if (!show_print_xml_table(p->style, sub->query, p->out)) {
            put(p, sub->lateral ? "LATERAL (" : "(");
            strbuf_append_str(p->out, show_print_query(p->style, sub->query));
            put(p, ")");
        }
    } else if (node->kind == AST_TABLE_REF) {
        alias = ((AstTableRef *)node)->alias;
        ((AstTableRef *)node)->alias = NULL;
        print_item(p, node);
    } else if (node->kind == AST_RANGE_FUNCTION && !((AstRangeFunction *)node)->column_defs.count) {
        alias = ((AstRangeFunction *)node)->alias;
        ((AstRangeFunction *)node)->alias = NULL;
        print_functions(p, (AstRangeFunction *)node);
    } else {
        print_item(p, node);
    }
    if (alias) {
        /* In a statement with one of our own clauses, these words could be read as keywords. */
        put(p, str_is(alias->name, "asof") || str_is(alias->name, "qualify") ? " AS " : " ");
        print_name(p, alias->name, &alias->columns);
    }
}

static void print_key(const Printer *p, AstNode *node)
{
    if (node->kind == AST_GROUPING_SET || node->kind == AST_STAR) {
        print_item(p, node);
        return;
    }
    bool wraps = node->kind == AST_FUNC_CALL ||
                 (p->style.pretty && node->kind != AST_COLUMN_REF && node->kind != AST_CONST);

    put(p, wraps ? "(" : "");
    show_append(p->out, show_print_expr(p->style, node));
    put(p, wraps ? ")" : "");
}

static void print_sort_key(const Printer *p, AstNode *node)
{
    AstSortKey *key = (AstSortKey *)node;

    if (key->order == AST_SORT_USING) {
        sql_deparse_sort_keys(p->out, &(AstList){&node, 1});
        return;
    }
    print_key(p, key->expr);
    if (key->order == AST_SORT_DESC)
        put(p, key->nulls == AST_NULLS_LAST ? " DESC NULLS LAST" : " DESC");
    else if (key->nulls == AST_NULLS_FIRST)
        put(p, " NULLS FIRST");
}

/* With `words`, the list starts a line. */
static void print_list(const Printer *p, const char *words, const AstList *list,
                       void (*print)(const Printer *, AstNode *))
{
    if (words && list->count)
        show_line(p->out, p->margin, words);
    for (uint32_t i = 0; i < list->count; i++) {
        put(p, i ? ", " : "");
        print(p, list->items[i]);
    }
}

static void print_targets(const Printer *p, const AstList *targets)
{
    for (uint32_t i = 0; i < targets->count; i++) {
        AstTarget *target = (AstTarget *)targets->items[i];
        const AstNames *path =
            ast_is(target->value, AST_COLUMN_REF) ? &((AstColumnRef *)target->value)->path : NULL;
        bool is_constant = ast_is(target->value, AST_CONST);
        Str text = show_print_expr(p->style, target->value);

        put(p, i ? ", " : " ");
        if (i > 0 && text.ptr[0] != '\n')
            show_line(p->out, p->margin, "    ");
        show_append(p->out, text);
        if (target->name.ptr == NULL ||
            ((p->margin > 0 || p->style.is_expression) && is_constant &&
             str_is(target->name, "?column?")) ||
            (path && path->count && str_equal(path->items[path->count - 1], target->name)))
            continue;
        put(p, " AS ");
        sql_quote_identifier(p->out, target->name);
    }
}

static void print_from_list(const Printer *p, const char *words, const AstList *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        put(p, i ? "," : "");
        show_line(p->out, p->margin, i ? "    " : words);
        print_from(p, from->items[i], false);
    }
}

static void print_select(const Printer *p, const AstSelect *select)
{
    put(p, select->distinct ? " SELECT DISTINCT" : " SELECT");
    put(p, select->distinct_on.count ? " ON (" : "");
    print_list(p, NULL, &select->distinct_on, print_key);
    put(p, select->distinct_on.count ? ")" : "");
    print_targets(p, &select->targets);
    print_from_list(p, "   FROM ", &select->from);
    print_clause(p, "  WHERE ", select->where);
    print_list(p, select->group_distinct ? "  GROUP BY DISTINCT " : "  GROUP BY ", &select->group,
               print_key);
    print_clause(p, " HAVING ", select->having);
    print_list(p, "  WINDOW ", &select->windows, print_item);
    print_clause(p, " QUALIFY ", select->qualify);
}

static void print_cte(const Printer *p, AstNode *node)
{
    AstCte *cte = (AstCte *)node;

    print_name(p, cte->name, &cte->columns);
    put(p, cte->materialize == AST_MATERIALIZE_NO ? " AS NOT" : " AS");
    put(p, cte->materialize == AST_MATERIALIZE_DEFAULT ? " (" : " MATERIALIZED (");
    show_line(p->out, p->style.indent, "");
    strbuf_append_str(p->out, show_print_query(p->style, cte->query));
    show_line(p->out, p->style.indent, ")");
    sql_deparse_search_cycle(p->out, cte);
}

static void print_set_operation(const Printer *p, ShowStyle style, const AstSelect *select)
{
    static const char *const words[] = {[AST_SETOP_UNION] = "UNION",
                                        [AST_SETOP_INTERSECT] = "INTERSECT",
                                        [AST_SETOP_EXCEPT] = "EXCEPT"};

    for (uint32_t i = 0; i < select->args.count; i++) {
        AstSelect *arm = (AstSelect *)select->args.items[i];
        bool wraps = arm->with || arm->setop != AST_SETOP_NONE || arm->order.count || arm->limit ||
                     arm->offset || arm->locking.count;

        if (i > 0) {
            show_line(p->out, p->margin, words[select->setop]);
            put(p, select->setop_all ? " ALL" : "");
            show_line(p->out, p->margin, "");
        }
        put(p, wraps ? "(" : "");
        strbuf_append_str(p->out, show_print_query(style, &arm->node));
        put(p, wraps ? ")" : "");
    }
}

static void print_with(const Printer *p, const AstWith *with)
{
    if (with == NULL)
        return;
    put(p, with->recursive ? " WITH RECURSIVE " : " WITH ");
    print_list(p, NULL, &with->ctes, print_cte);
    show_line(p->out, p->margin, "");
}

// --- data changes -------------------------------------------------------------------------------

static void print_changed_table(const Printer *p, const char *words, const AstTableRef *table)
{
    put(p, words);
    put(p, table->only ? "ONLY " : "");
    sql_quote_name(p->out, &table->name);
    if (table->alias) {
        put(p, " AS ");
        sql_quote_identifier(p->out, table->alias->name);
    }
}

static void print_column(const Printer *p, AstNode *node)
{
    sql_quote_identifier(p->out, ((AstTarget *)node)->name);
    sql_deparse_indirection(p->out, &((AstTarget *)node)->indirection);
}

static void print_value(const Printer *p, AstNode *node)
{
    show_append(p->out, show_print_expr(p->style, node));
}

/* The first target of a row has the source; see ast_walk. */
static void print_assignments(const Printer *p, const AstList *set)
{
    for (uint32_t i = 0; i < set->count;) {
        AstNode *value = ((AstTarget *)set->items[i])->value;
        const AstMultiAssign *row =
            ast_is(value, AST_MULTI_ASSIGN) ? (AstMultiAssign *)value : NULL;
        AstList columns = {set->items + i, row ? row->columns : 1};

        put(p, i ? ", " : "");
        put(p, row ? "(" : "");
        print_list(p, NULL, &columns, print_column);
        put(p, row ? ") = " : " = ");
        print_value(p, row ? row->source : value);
        i += columns.count;
    }
}

static void print_returning(const Printer *p, const AstList *targets, const AstRowNames *names)
{
    if (targets->count)
        show_line(p->out, p->margin, "  RETURNING");
    sql_deparse_row_names(p->out, names);
    print_targets(p, targets);
}

static void print_conflict(const Printer *p, const AstOnConflict *conflict)
{
    put(p, conflict->infer.count ? " ON CONFLICT(" : " ON CONFLICT");
    print_list(p, NULL, &conflict->infer, print_item);
    put(p, conflict->infer.count ? ")" : "");
    print_clause(p, "  WHERE ", conflict->infer_where);
    if (conflict->constraint.ptr) {
        put(p, " ON CONSTRAINT ");
        sql_quote_identifier(p->out, conflict->constraint);
    }
    put(p, conflict->update ? " DO UPDATE SET " : " DO NOTHING");
    print_assignments(p, &conflict->set);
    print_clause(p, "  WHERE ", conflict->where);
}

static void print_row(const Printer *p, AstNode *node)
{
    const AstList *values = &((AstValuesRow *)node)->values;

    for (uint32_t i = 0; i < values->count; i++) {
        put(p, i ? "," : "(");
        print_value(p, values->items[i]);
    }
    put(p, ")");
}

static const char *const overriding[] = {[AST_OVERRIDING_NONE] = "",
                                         [AST_OVERRIDING_USER] = " OVERRIDING USER VALUE",
                                         [AST_OVERRIDING_SYSTEM] = " OVERRIDING SYSTEM VALUE"};

static void print_columns(const Printer *p, const AstList *columns)
{
    put(p, columns->count ? " (" : "");
    print_list(p, NULL, columns, print_column);
    put(p, columns->count ? ")" : "");
}

static void print_insert(const Printer *p, const AstInsert *insert)
{
    const AstSelect *source = (AstSelect *)insert->source;

    print_with(p, insert->with);
    print_changed_table(p, " INSERT INTO ", insert->table);
    print_columns(p, &insert->columns);
    put(p, overriding[insert->overriding]);
    put(p, " ");
    if (source == NULL) {
        put(p, "DEFAULT VALUES");
    } else if (!source->values.count || source->with || source->order.count || source->limit ||
               source->offset) {
        strbuf_append_str(p->out, show_print_query(p->style, insert->source));
    } else if (source->values.count > 1) {
        put(p, "VALUES ");
        print_list(p, NULL, &source->values, print_row);
    } else {
        print_list(p, "  VALUES (", &((AstValuesRow *)source->values.items[0])->values,
                   print_value);
        put(p, ")");
    }
    if (insert->on_conflict)
        print_conflict(p, insert->on_conflict);
    print_returning(p, &insert->returning, &insert->row_names);
}

static void print_update(const Printer *p, const AstUpdate *update)
{
    print_with(p, update->with);
    print_changed_table(p, " UPDATE ", update->table);
    put(p, " SET ");
    print_assignments(p, &update->set);
    print_from_list(p, "   FROM ", &update->from);
    print_clause(p, "  WHERE ", update->where);
    print_returning(p, &update->returning, &update->row_names);
}

static void print_delete(const Printer *p, const AstDelete *deletion)
{
    print_with(p, deletion->with);
    print_changed_table(p, " DELETE FROM ", deletion->table);
    print_from_list(p, "   USING ", &deletion->from);
    print_clause(p, "  WHERE ", deletion->where);
    print_returning(p, &deletion->returning, &deletion->row_names);
}

static void print_merge_when(const Printer *p, const AstMergeWhen *when)
{
    static const char *const actions[] = {[AST_MERGE_NOTHING] = "    THEN DO NOTHING",
                                          [AST_MERGE_INSERT] = "    THEN INSERT",
                                          [AST_MERGE_UPDATE] = "    THEN UPDATE SET ",
                                          [AST_MERGE_DELETE] = "    THEN DELETE"};

    show_line(p->out, p->margin, "   ");
    put(p, sql_merge_match_words(when->match));
    print_clause(p, "    AND ", when->condition);
    show_line(p->out, p->margin, actions[when->action]);
    if (when->action != AST_MERGE_INSERT) {
        print_assignments(p, &when->targets);
        return;
    }
    print_columns(p, &when->targets);
    put(p, overriding[when->overriding]);
    if (when->values)
        print_list(p, "     VALUES (", &when->values->values, print_value);
    put(p, when->values ? ")" : " DEFAULT VALUES");
}

static void print_merge(const Printer *p, const AstMerge *merge)
{
    print_with(p, merge->with);
    print_changed_table(p, " MERGE INTO ", merge->table);
    show_line(p->out, p->margin, "   USING ");
    print_from(p, merge->source, false);
    print_clause(p, "   ON ", merge->condition);
    for (uint32_t i = 0; i < merge->when.count; i++)
        print_merge_when(p, (const AstMergeWhen *)merge->when.items[i]);
    print_returning(p, &merge->returning, &merge->row_names);
}

Str show_print_query(ShowStyle style, AstNode *query)
{
    Printer p = {style, style.indent, show_buffer(style)};

    p.style.indent += QUERY_INDENT;
    if (query->kind == AST_INSERT)
        print_insert(&p, (AstInsert *)query);
    else if (query->kind == AST_UPDATE)
        print_update(&p, (AstUpdate *)query);
    else if (query->kind == AST_DELETE)
        print_delete(&p, (AstDelete *)query);
    else if (query->kind == AST_MERGE)
        print_merge(&p, (AstMerge *)query);
    if (query->kind != AST_SELECT)
        return strbuf_str(p.out);
    const AstSelect *select = (AstSelect *)query;

    print_with(&p, select->with);
    if (select->setop != AST_SETOP_NONE) {
        print_set_operation(&p, style, select);
    } else if (select->values.count) {
        put(&p, " VALUES ");
        print_list(&p, NULL, &select->values, print_row);
    } else {
        print_select(&p, select);
    }
    print_list(&p, "  ORDER BY ", &select->order, print_sort_key);
    print_clause(&p, " OFFSET ", select->offset);
    print_clause(&p, select->with_ties ? " FETCH FIRST (" : " LIMIT ", select->limit);
    put(&p, select->with_ties ? ") ROWS WITH TIES" : "");
    for (uint32_t i = 0; i < select->locking.count; i++) {
        show_line(p.out, p.margin, "");
        print_item(&p, select->locking.items[i]);
    }
    return strbuf_str(p.out);
}
