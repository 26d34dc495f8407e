// SPDX-License-Identifier: Apache-2.0
//
// The open limit, which is a function that only plans can name, and what the definition of a vector
// index means for storage. See nearest.h.
#include "sql/plan/nearest.h"

#include "func/datum_kernel.h"
#include "sql/parse/parse.h"
#include "types/contrib/embedding.h"

#include <stdlib.h>

#define OPTION_BYTES_MAX 32

static Status no_limit_row(FuncCall *call UNUSED, const Datum *arg UNUSED, Datum *out)
{
    return kernel_return_null(out);
}

static Status no_limit(KERNEL_PARAMS)
{
    return kernel_each_row(call, args, rows, no_limit_row, out);
}

static const FuncInfo open_limit = {
    .name = "candidates", .result = OID_INT8, .kernel = no_limit, .volatility = STABLE};

Expr *nearest_open_limit(Scope *scope)
{
    Expr *limit = expr_new(scope, EXPR_FUNC, sql_type(OID_INT8), 0);

    limit->func.info = &open_limit;
    return limit;
}

bool nearest_limit_is_open(const Expr *limit)
{
    return limit && limit->kind == EXPR_FUNC && limit->func.info == &open_limit;
}

static const FuncInfo rounds_limit = {
    .name = "rounds", .result = OID_INT8, .kernel = no_limit, .volatility = STABLE};

Expr *nearest_rounds_limit(Scope *scope)
{
    Expr *limit = expr_new(scope, EXPR_FUNC, sql_type(OID_INT8), 0);

    limit->func.info = &rounds_limit;
    return limit;
}

bool nearest_limit_is_of_rounds(const Expr *limit)
{
    return limit && limit->kind == EXPR_FUNC && limit->func.info == &rounds_limit;
}

TermPlan *nearest_terms_with_count(Scope *scope, const TermPlan *terms, Expr *count)
{
    TermPlan *copy = scope_new(scope, TermPlan);

    *copy = *terms;
    copy->nearest = scope_new(scope, NearestPlan);
    *copy->nearest = *terms->nearest;
    copy->nearest->count = count;
    return copy;
}

uint32_t vector_index_option(Str options, const char *name, uint32_t otherwise)
{
    size_t length = strlen(name);

    for (size_t at = 0, end; at < options.len; at = end + 1) {
        char value[OPTION_BYTES_MAX] = "";
        for (end = at; end < options.len && options.ptr[end] != ',';)
            end++;
        if (end - at <= length || memcmp(options.ptr + at, name, length) != 0 ||
            options.ptr[at + length] != '=')
            continue;
        memcpy(value, options.ptr + at + length + 1, MIN(end - at - length - 1, sizeof value - 1));
        otherwise = (uint32_t)strtoul(value, NULL, 10);
    }
    return otherwise;
}

/* The name of the column below the casts; absent for any other expression. */
static Str cast_column(Scope *scope, Str sql)
{
    AstNode *node = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    bool is_parsed = sql_parse_expr(&ctx, scope, sql, &node) == OK;
    ctx_free(&ctx);
    while (is_parsed && node->kind == AST_CAST)
        node = ((AstCast *)node)->arg;
    if (!is_parsed || node->kind != AST_COLUMN_REF || ((AstColumnRef *)node)->star)
        return (Str){0};
    const AstNames *path = &((AstColumnRef *)node)->path;
    return path->items[path->count - 1];
}

bool vector_index_spec(Scope *scope, const Table *table, const Index *index, AnnSpec *out)
{
    if (!index_methods[index->method].nearest)
        return false;
    const IndexColumn *key = &index->columns[0];
    Str name = key->expr_sql.len ? cast_column(scope, key->expr_sql) : (Str){0};

    for (const Column *column = table->columns; column < table->columns + table->columns_count;
         column++) {
        if (column->id != key->column && !(name.len && str_equal(column->name, name)))
            continue;
        *out = (AnnSpec){.column_id = column->id,
                         .metric = (uint32_t)(index_opclass(index, 0)->terms - nearest_terms),
                         .dimensions = (uint32_t)key->key.type.typmod,
                         .m = vector_index_option(index->options, "m", HNSW_M_DEFAULT),
                         .ef_construction = vector_index_option(index->options, "ef_construction",
                                                                HNSW_EF_CONSTRUCTION_DEFAULT)};
        return type_is_embedding(column->type.oid) && !column->is_virtual && ann_spec_is_valid(out);
    }
    return false;
}
