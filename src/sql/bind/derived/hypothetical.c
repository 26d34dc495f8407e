// SPDX-License-Identifier: Apache-2.0
//
// Hypothetical-set aggregates count the rows that sort before the given one, so they need no sort.
// In the templates, $1 is FILTER, and each sort key follows its hypothetical value.
//
// Grouping sets make a grouped column NULL in some groups, which the input rows do not show. If a
// hypothetical value reads a column there, the rows are collected and counted after grouping. So
// are they if a value or a key is volatile, since that form evaluates each only where it must.
#include "sql/ast_walk.h"
#include "sql/bind/derived/derived.h"

#define KEYS_MAX 32
#define ALL_ROWS "pg_catalog.count(*) FILTER (WHERE $1)"

/* The result is `prefix`, the number of rows before the hypothetical one, and `suffix`. */
typedef struct Ranking {
    const char *name, *prefix, *suffix;
    bool is_distinct, counts_peers;
} Ranking;

static const Ranking rankings[] = {
    {"rank", "1 + ", "", false, false},
    {"dense_rank", "1 + ", "", true, false},
    {"percent_rank", "(", ")::float / greatest(" ALL_ROWS ", 1)", false, false},
    {"cume_dist", "(1 + ", ")::float / (1 + " ALL_ROWS ")", false, true},
};

static const char *collate_words(const OrderKey *order)
{
    return order->by_code_point ? " COLLATE pg_catalog.\"C\"" : "";
}

/* The condition that a row sorts before the hypothetical one; `on_tie` decides among peers. */
static Status precedes(Binder *b, const AstFuncCall *ast, const char *on_tie, const char **out)
{
    Status st = OK;

    *out = on_tie;
    for (uint32_t i = ast->order.count; i > 0; i--) {
        uint32_t value = 2 * i, key = value + 1;
        OrderKey order = {0};
        TRY(bind_sort_options(b, (const AstSortKey *)ast->order.items[i - 1], NULL, &order));
        *out =
            scope_printf(b->scope,
                         "CASE WHEN $%u%s IS DISTINCT FROM $%u "
                         "THEN coalesce($%u%s %c $%u, pg_catalog.num_nulls($%u) = %d) ELSE %s END",
                         key, collate_words(&order), value, key, collate_words(&order),
                         order.descending ? '>' : '<', value, key, order.nulls_first, *out);
    }
done:
    return st;
}

/* The number of rows before the hypothetical one, counted while they are aggregated. */
static Status count_early(Binder *b, const AstFuncCall *ast, const Ranking *ranking,
                          const char **out)
{
    Status st = OK;
    const char *counted = "*", *condition;

    if (ranking->is_distinct) {
        counted = "$3";
        for (uint32_t i = 1; i < ast->order.count; i++)
            counted = scope_printf(b->scope, "%s, $%u", counted, 2 * i + 3);
        counted = scope_printf(b->scope, "DISTINCT ROW(%s)", counted);
    }
    TRY(precedes(b, ast, ranking->counts_peers ? "true" : "false", &condition));
    *out =
        scope_printf(b->scope, "pg_catalog.count(%s) FILTER (WHERE $1 AND %s)", counted, condition);
    /* Naming a direct argument outside the aggregates subjects it to the grouping check. */
    for (uint32_t i = 0; i < ast->args.count; i++)
        *out = scope_printf(b->scope, "%s + 0 * ($%u IS NULL)::int", *out, 2 * i + 2);
done:
    return st;
}

/* The same, counted in an array of the rows. CASE and the empty subscript unify the types. */
static Status count_late(Binder *b, const AstFuncCall *ast, const Ranking *ranking,
                         const char **out)
{
    Status st = OK;
    const char *keys = "", *values = "", *directions = "";

    for (uint32_t i = 0; i < ast->order.count; i++) {
        OrderKey order = {0};
        TRY(bind_sort_options(b, (const AstSortKey *)ast->order.items[i], NULL, &order));
        keys = scope_printf(b->scope, "%s%sCASE WHEN true THEN $%u%s ELSE $%u END", keys,
                            i ? ", " : "", 2 * i + 3, collate_words(&order), 2 * i + 2);
        directions =
            scope_printf(b->scope, "%s%d", directions, order.descending | order.nulls_first << 1);
    }
    const char *rows = scope_printf(b->scope, "pg_catalog.array_agg(%sROW(%s)) FILTER (WHERE $1)",
                                    ranking->is_distinct ? "DISTINCT " : "", keys);
    const char *no_rows =
        scope_printf(b->scope, "pg_catalog.array_agg(ROW(%s)) FILTER (WHERE false AND $1)", keys);

    for (uint32_t i = 0; i < ast->order.count; i++) {
        values = scope_printf(b->scope, "%s%scoalesce((%s)[0].f%u, $%u)", values, i ? ", " : "",
                              no_rows, i + 1, 2 * i + 2);
    }
    *out =
        scope_printf(b->scope, "coalesce(pg_catalog.dbaspot_rows_before(%s, ROW(%s), '%s', %s), 0)",
                     rows, values, directions, ranking->counts_peers ? "true" : "false");
done:
    return st;
}

static bool find_column(void *found, AstNode **node)
{
    *(bool *)found |= ast_is(*node, AST_COLUMN_REF);
    return true;
}

static bool may_become_null(const Level *level, const AstFuncCall *ast)
{
    bool has_sets = false, has_column = false;

    for (; level; level = level->up)
        has_sets |= level->has_grouping_sets;
    for (uint32_t i = 0; has_sets && i < ast->args.count; i++)
        ast_walk(&ast->args.items[i], find_column, &has_column);
    return has_column;
}

static Status find_volatile(Binder *b, Level *level, AstNode *const *args, uint32_t count,
                            bool *out)
{
    Status st = OK;
    Expr *value;

    *out = false;
    for (uint32_t i = 0; i < count && !*out; i++) {
        TRY(bind_again(b, level, args[i], &value));
        *out = expr_is_volatile(value);
    }
done:
    return st;
}

static bool is_function(Binder *b, Str name)
{
    uint32_t functions, aggregates;

    func_overloads(name, &functions);
    agg_overloads(name, &aggregates);
    return functions || aggregates ||
           catalog_named(b->env->catalog, b->scope, OBJECT_ROUTINE, name).count;
}

Status bind_hypothetical(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    AstNode *args[2 * KEYS_MAX + 1];
    AstConst *always = ast_new(b->scope, AST_CONST, AstConst, -1);
    const char *sql;
    bool is_volatile;

    if (ast->args.count != ast->order.count || ast->args.count > KEYS_MAX)
        BIND_FAIL(b, ast->node.location, E_UNDEFINED_FUNCTION,
                  "function %.*s with %u direct arguments and %u ordering columns does not exist",
                  STR_ARGS(ast->name.name), ast->args.count, ast->order.count);
    const Ranking *ranking = rankings;
    while (ranking < rankings + ARRAY_COUNT(rankings) && !str_is(ast->name.name, ranking->name))
        ranking++;
    if (ranking == rankings + ARRAY_COUNT(rankings) && !is_function(b, ast->name.name))
        BIND_FAIL(b, ast->node.location, E_UNDEFINED_FUNCTION, "function %.*s does not exist",
                  STR_ARGS(ast->name.name));
    if (ranking == rankings + ARRAY_COUNT(rankings))
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "WITHIN GROUP specified, but %.*s is not an ordered-set aggregate",
                  STR_ARGS(ast->name.name));
    always->kind = AST_CONST_BOOL;
    always->boolean = true;
    args[0] = ast->filter ? ast->filter : &always->node;
    for (uint32_t i = 0; i < ast->args.count; i++) {
        args[2 * i + 1] = ast->args.items[i];
        args[2 * i + 2] = ((const AstSortKey *)ast->order.items[i])->expr;
    }
    TRY(find_volatile(b, level, args + 1, 2 * ast->args.count, &is_volatile));
    TRY((is_volatile || may_become_null(level, ast) ? count_late : count_early)(b, ast, ranking,
                                                                                &sql));
    sql = scope_printf(b->scope, "%s%s%s", ranking->prefix, sql, ranking->suffix);
    TRY(bind_template(b, level, sql, args, out));
done:
    return st;
}
