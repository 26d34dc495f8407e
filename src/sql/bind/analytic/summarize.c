// SPDX-License-Identifier: Apache-2.0
//
// SUMMARIZE: one aggregation computes all statistics of all columns. Each statistic is an array
// with an element for each column, and the arrays are unnested side by side.
#include "sql/bind/analytic/reshape.h"

/* What can be computed of a type. Each class has the statistics of those before it. */
typedef enum ValueClass { AS_TEXT, ORDERED, MEASURABLE, NUMBER } ValueClass;

typedef struct Statistic {
    const char *name;
    const char *type;
    ValueClass needs;
    const char *sql; /* over the column $1 */
} Statistic;

#define QUARTILES "(pg_catalog.percentile_disc(ARRAY[0.25, 0.5, 0.75]) WITHIN GROUP (ORDER BY $1))"

static const Statistic statistics[] = {
    {"min", "text", AS_TEXT, "pg_catalog.min($1)::pg_catalog.text"},
    {"max", "text", AS_TEXT, "pg_catalog.max($1)::pg_catalog.text"},
    {"approx_unique", "int8", AS_TEXT, "pg_catalog.count(DISTINCT $1)"},
    {"avg", "text", NUMBER, "pg_catalog.avg($1::double precision)::pg_catalog.text"},
    {"std", "text", NUMBER, "pg_catalog.stddev_samp($1::double precision)::pg_catalog.text"},
    {"q25", "text", MEASURABLE, QUARTILES "[1]::pg_catalog.text"},
    {"q50", "text", MEASURABLE, QUARTILES "[2]::pg_catalog.text"},
    {"q75", "text", MEASURABLE, QUARTILES "[3]::pg_catalog.text"},
    {"count", "int8", AS_TEXT, "pg_catalog.count(*)"},
    {"null_percentage", "numeric", AS_TEXT,
     "(100.0 * (pg_catalog.count(*) - pg_catalog.count($1)) / nullif(pg_catalog.count(*), 0))"
     "::numeric(9, 2)"},
};

static ValueClass class_of(Oid type)
{
    switch (type) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_NUMERIC: return NUMBER;
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INTERVAL: return MEASURABLE;
    case OID_MONEY:
    case OID_OID:
    case OID_INET:
    case OID_TIMETZ: return ORDERED;
    default: return type_info(type)->category == 'E' ? ORDERED : AS_TEXT;
    }
}

static AstNode *statistic_of(Reshaping *r, const Statistic *statistic, uint32_t at)
{
    ValueClass class = class_of(r->source->columns[at].expr->type.oid);
    AstNode *value = reshape_column(r, at);

    if (class == AS_TEXT)
        value = reshape_template(r, "$1::pg_catalog.text", value, NULL);
    return reshape_template(r, class >= statistic->needs ? statistic->sql : "NULL", value, NULL);
}

static void add_output(Reshaping *r, const char *name, const char *type, const AstNodes *values)
{
    AstArray *array = ast_new(r->b->scope, AST_ARRAY, AstArray, -1);
    const char *sql = scope_printf(r->b->scope, "pg_catalog.unnest($1::pg_catalog.%s[])", type);

    array->elements = (AstList){values->data, values->count};
    reshape_add_target(r, reshape_template(r, sql, &array->node, NULL), str_from(name));
}

void reshape_summarize(Reshaping *r)
{
    Binder *b = r->b;
    AstNodes names = {0}, types = {0}, values[ARRAY_COUNT(statistics)] = {0};

    for (uint32_t i = 0; i < r->source->columns_count; i++) {
        const RangeColumn *column = &r->source->columns[i];
        SqlType type = {column->expr->type.oid, bind_reported_typmod(column->expr)};

        array_push(b->scope, &names, reshape_text(r, column->name));
        array_push(b->scope, &types,
                   reshape_text(r, str_from(sql_type_format(b->env, b->scope, type))));
        for (size_t k = 0; k < ARRAY_COUNT(statistics); k++)
            array_push(b->scope, &values[k], statistic_of(r, &statistics[k], i));
    }
    add_output(r, "column_name", "text", &names);
    add_output(r, "column_type", "text", &types);
    for (size_t k = 0; k < ARRAY_COUNT(statistics); k++)
        add_output(r, statistics[k].name, statistics[k].type, &values[k]);
}
