// SPDX-License-Identifier: Apache-2.0
//
// The definitions of indexes and of their constraints, as PostgreSQL prints them.
// Any thread that may read the catalog handle.
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "commands/ddl_int.h"
#include "commands/introspect/constraint_text.h"
#include "commands/introspect/describe.h"
#include "commands/introspect/describe_int.h"
#include "commands/partition/partition_ddl.h"
#include "sql/deparse.h"
#include "sql/stored/show.h"

static void append_opclass(Describe *call, const Index *index, const IndexColumn *column)
{
    const OpClass *opclass =
        column->opclass ? opclass_of(index->method, column->opclass, column->key.type.oid) : NULL;

    if (opclass == NULL)
        return;
    strbuf_append_char(&call->out, ' ');
    sql_append_extension_schema(&call->out, call->env, opclass->extension);
    strbuf_append_c(&call->out, opclass->name);
}

static void append_index_options(Describe *call, Str options)
{
    bool quoted = false;

    if (options.len == 0)
        return;
    strbuf_append_c(&call->out, " WITH (");
    for (const char *c = str_to_c(call->scope, options); *c; c++) {
        if (*c == '=')
            quoted = c[1] < 'a' || !strncmp(c + 1, "on", 2) || c[1] == 't' ||
                     c[1] == 'f'; /* a number or a reserved word */
        if (*c == ',')
            strbuf_append_c(&call->out, quoted ? "', " : ", ");
        else
            strbuf_printf(&call->out, "%c%s", *c, *c == '=' && quoted ? "'" : "");
    }
    strbuf_append_c(&call->out, quoted ? "')" : ")");
}

void index_text_append_column(Describe *call, const Table *table, const IndexColumn *column,
                              const Index *index)
{
    const KeyColumn *key = &column->key;
    AstName written = {0};

    if (column->column != UINT32_MAX)
        sql_quote_identifier(&call->out,
                             table->columns[ddl_column_by_id(table, column->column)].name);
    else
        strbuf_append_str(&call->out, describe_index_key(call->scope, call->env, table,
                                                         column->expr_sql, describe_is_pretty(call),
                                                         call->is_copied ? NULL : &written));
    if (index == NULL)
        return;
    const Collation *collation = catalog_collation(call->catalog, column->collation);
    if (collation) {
        strbuf_append_c(&call->out, " COLLATE ");
        if (collation->head.object.schema == OID_SCHEMA_PG_CATALOG)
            sql_quote_identifier(&call->out, collation->head.object.name);
        else
            ddl_append_name(&call->out, call->env, &collation->head.object);
    } else if (written.name.ptr) {
        strbuf_append_c(&call->out, " COLLATE ");
        sql_quote_name(&call->out, &written);
    }
    append_opclass(call, index, column);
    if (key->descending)
        strbuf_append_c(&call->out, key->nulls_first ? " DESC" : " DESC NULLS LAST");
    else if (key->nulls_first)
        strbuf_append_c(&call->out, " NULLS FIRST");
}

static void append_included(Describe *call, const Table *table, const Index *index)
{
    for (uint32_t i = 0; i < index->included_count; i++) {
        strbuf_append_c(&call->out, i ? ", " : " INCLUDE (");
        sql_quote_identifier(&call->out,
                             table->columns[ddl_column_by_id(table, index->included[i])].name);
    }
    if (index->included_count)
        strbuf_append_char(&call->out, ')');
}

void index_text_append_constraint(Describe *call, const Table *table, const Index *index)
{
    bool excludes = index->exclusion && !index->is_temporal;

    if (excludes)
        strbuf_printf(&call->out, "EXCLUDE USING %s", index_methods[index->method].name);
    else
        strbuf_printf(&call->out, "%s%s", index->primary ? "PRIMARY KEY" : "UNIQUE",
                      index->nulls_not_distinct ? " NULLS NOT DISTINCT" : "");
    for (uint32_t i = 0; i < index->columns_count; i++) {
        strbuf_append_c(&call->out, i ? ", " : " (");
        index_text_append_column(call, table, &index->columns[i], excludes ? index : NULL);
        if (excludes)
            constraint_append_exclusion(&call->out, call->env, index, i);
    }
    strbuf_append_c(&call->out, index->is_temporal ? " WITHOUT OVERLAPS)" : ")");
    append_included(call, table, index);
    if (excludes)
        append_index_options(call, index->options);
    if (index->predicate_sql.len) {
        strbuf_append_c(&call->out, " WHERE (");
        describe_append_expr(call, index->predicate_sql);
        strbuf_append_char(&call->out, ')');
    }
    if (index->deferrable)
        strbuf_append_c(&call->out, index->initially_deferred ? " DEFERRABLE INITIALLY DEFERRED"
                                                              : " DEFERRABLE");
}

void index_text_append(Describe *call, const Table *table, const Index *index)
{
    strbuf_printf(&call->out, "CREATE %sINDEX",
                  index_is_unique(index) || index->is_temporal ? "UNIQUE " : "");
    if (index->object.name.len) {
        strbuf_append_char(&call->out, ' ');
        sql_quote_identifier(&call->out, index->object.name);
    }
    strbuf_append_c(&call->out, catalog_partition_key(call->catalog, call->scope, index->table)
                                    ? " ON ONLY "
                                    : " ON ");
    if (describe_is_pretty(call))
        ddl_append_name(&call->out, call->env, &table->object);
    else
        describe_append_qualified(call, &table->object);
    strbuf_printf(&call->out, " USING %s", index_methods[index->method].name);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        strbuf_append_c(&call->out, i ? ", " : " (");
        index_text_append_column(call, table, &index->columns[i], index);
    }
    strbuf_append_char(&call->out, ')');
    append_included(call, table, index);
    if (index->nulls_not_distinct)
        strbuf_append_c(&call->out, " NULLS NOT DISTINCT");
    append_index_options(call, index->options);
    if (index->predicate_sql.len) {
        strbuf_append_c(&call->out, " WHERE ");
        describe_append_expr(call, index->predicate_sql);
    }
}

Str describe_index_definition(Ctx *ctx, Scope *scope, const BindEnv *env, const Index *index)
{
    const Table *table = (const Table *)catalog_by_oid(env->catalog, index->table);
    Describe call = {
        .ctx = ctx, .scope = scope, .env = env, .catalog = env->catalog, .table = table};

    index_text_append(&call, table, index);
    Str text = str_copy(scope, strbuf_str(&call.out));

    strbuf_free(&call.out);
    return text;
}
