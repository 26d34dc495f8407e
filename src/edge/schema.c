// SPDX-License-Identifier: Apache-2.0
//
// An edge gets columns, defaults, the primary key and the policy. Like a dump, the centre's
// definitions are trusted. See schema.h.
#include "edge/schema.h"

#include "base/hash.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sync/link.h"

/* The values are terminated. */
typedef struct ColumnRow {
    Str oid, schema, table, sql_schema, sql_table, key, policy, function;
    Str name, type, not_null, default_sql, generated;
} ColumnRow;

const char edge_schema_query[] =
    "SELECT c.oid::text, nspname::text, relname::text, quote_ident(nspname), "
    "format('%I.%I', nspname, relname), pg_get_constraintdef(k.oid), policy, "
    "(SELECT pg_get_functiondef(p.oid) FROM pg_proc p WHERE pronamespace = n.oid AND "
    "'conflict_function=' || proname = ANY (reloptions) AND prorettype = reltype AND pronargs = 2 "
    "AND provolatile = 'i' AND pg_has_role(proowner, relowner, 'MEMBER') ORDER BY p.oid LIMIT 1), "
    "quote_ident(attname), format_type(atttypid, atttypmod), "
    "CASE WHEN attnotnull THEN ' NOT NULL' END, pg_get_expr(adbin, adrelid), attgenerated::text "
    "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
    "JOIN (SELECT oid, string_agg(format('%s = %L', split_part(o, '=', 1), split_part(o, '=', 2)), "
    "', ' ORDER BY o) AS policy FROM pg_class, unnest(reloptions) o "
    "WHERE o ~ '^(multi_writer|conflict_function)=' GROUP BY oid) m "
    "ON m.oid = c.oid AND policy ~ 'multi_writer =' "
    "JOIN pg_constraint k ON conrelid = c.oid AND contype = 'p' "
    "JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped "
    "LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum "
    "WHERE has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE') "
    "ORDER BY c.oid, attnum";

typedef struct ColumnRows {
    const ColumnRow *rows;
    uint32_t count;
} ColumnRows;

static bool is_named(const SyncTable *table, Str schema, Str name)
{
    return str_equal(table->schema, schema) && str_equal(table->name, name);
}

Status edge_parse_tables(Ctx *ctx, Scope *scope, Str text, SyncTables *out)
{
    AstList list = {0};

    *out = (SyncTables){0};
    if (str_trim(text).len == 0)
        return OK;
    bool is_valid = sql_parse(ctx, scope,
                              str_from(scope_printf(scope, "CREATE PUBLICATION p FOR TABLE %s",
                                                    str_to_c(scope, text))),
                              &list) == OK &&
                    list.count == 1;
    const AstReplication *ast =
        is_valid ? (const AstReplication *)((const AstStatement *)list.items[0])->body : NULL;
    for (uint32_t i = 0; is_valid && i < ast->objects_count; i++) {
        const AstPublished *item = &ast->objects[i];
        StrBuf filter = {0};
        is_valid = item->table && item->columns.count == 0 && ast->options.count == 0;
        if (!is_valid)
            break;
        if (item->filter)
            sql_deparse_expr(&filter, item->filter);
        SyncTable table = {item->table->name.schema.len ? item->table->name.schema : STR("public"),
                           item->table->name.name, str_copy(scope, strbuf_str(&filter))};
        for (uint32_t k = 0; k < i; k++)
            is_valid &= !is_named(&out->data[k], table.schema, table.name);
        array_push(scope, out, table);
        strbuf_free(&filter);
    }
    if (is_valid)
        return OK;
    error_clear(ctx);
    return error_raise(
        ctx, E_INVALID_PARAMETER_VALUE,
        "edge_tables must be a list of different tables, such as: item, sale WHERE (store = 3)");
}

/* `table` NULL: of all tables. */
static ColumnRows columns_of(const TextList *values, const SyncTable *table)
{
    const ColumnRow *rows = (const ColumnRow *)values->data;
    ColumnRows found = {0};

    for (size_t i = values->count * sizeof(Str) / sizeof(ColumnRow); i-- > 0;) {
        if (!table || is_named(table, rows[i].schema, rows[i].table))
            found = (ColumnRows){&rows[i], found.count + 1};
    }
    return found;
}

static void put_column(StrBuf *sql, const ColumnRow *row)
{
    strbuf_printf(sql, "%s %s", row->name.ptr, row->type.ptr);
    if (row->generated.len)
        strbuf_printf(sql, " GENERATED ALWAYS AS (%s) STORED", row->default_sql.ptr);
}

static void put_table(StrBuf *sql, ColumnRows centre)
{
    strbuf_printf(sql, "CREATE SCHEMA IF NOT EXISTS %s; CREATE TABLE %s (",
                  centre.rows->sql_schema.ptr, centre.rows->sql_table.ptr);
    for (uint32_t i = 0; i < centre.count; i++) {
        put_column(sql, &centre.rows[i]);
        strbuf_printf(sql, "%s, ", centre.rows[i].not_null.ptr);
    }
    strbuf_printf(sql, "%s) WITH (%s);", centre.rows->key.ptr, centre.rows->policy.ptr);
}

static void put_changes(StrBuf *sql, ColumnRows centre, ColumnRows edge)
{
    const char *table = centre.rows->sql_table.ptr;

    if (edge.count == 0)
        put_table(sql, centre);
    for (uint32_t i = 0; i < centre.count; i++) {
        const ColumnRow *row = &centre.rows[i], *own = i < edge.count ? &edge.rows[i] : NULL;
        if (edge.count && !own) {
            strbuf_printf(sql, "ALTER TABLE %s ADD ", table);
            put_column(sql, row);
            strbuf_append_c(sql, ";");
        }
        if (own && own->not_null.len > row->not_null.len)
            strbuf_printf(sql, "ALTER TABLE %s ALTER %s DROP NOT NULL;", table, row->name.ptr);
        if (!row->generated.len && !str_equal(row->default_sql, own ? own->default_sql : STR("")))
            strbuf_printf(sql, "ALTER TABLE %s ALTER %s %s DEFAULT %s;", table, row->name.ptr,
                          row->default_sql.len ? "SET" : "DROP", row->default_sql.ptr);
    }
    if (!str_equal(centre.rows->function, edge.count ? edge.rows->function : STR("")))
        strbuf_printf(sql, "%s;", centre.rows->function.ptr);
}

static bool is_prefix(ColumnRows edge, ColumnRows centre)
{
    bool is = edge.count <= centre.count;

    for (uint32_t i = 0; is && i < edge.count; i++) {
        const ColumnRow *a = &edge.rows[i], *b = &centre.rows[i];
        is = str_equal(a->name, b->name) && str_equal(a->type, b->type) &&
             str_equal(a->generated, b->generated) && str_equal(a->key, b->key) &&
             str_equal(a->policy, b->policy);
    }
    return is;
}

static Status plan_table(Ctx *ctx, const EdgeSchemas *schemas, const SyncTable *table,
                         EdgePlan *out)
{
    Status st = OK;
    ColumnRows centre = columns_of(&schemas->rows[SIDE_CENTRE], table),
               edge = columns_of(&schemas->rows[SIDE_EDGE], table);

    if (centre.count == 0)
        FAIL(ctx, E_UNDEFINED_TABLE,
             "the centre has no multi-writer table \"%s\" that this role can read",
             table->name.ptr);
    if (!is_prefix(edge, centre))
        FAIL(ctx, E_INVALID_TABLE_DEFINITION,
             "table \"%s\" has other columns, another key or another policy at the centre",
             table->name.ptr);
    if (strstr(centre.rows->policy.ptr, "conflict_function") && centre.rows->function.len == 0)
        FAIL(ctx, E_UNDEFINED_FUNCTION,
             "table \"%s\" needs an IMMUTABLE conflict function with the same schema and owner",
             table->name.ptr);
    put_changes(out->sql, centre, edge);
    Str parts[] = {centre.rows->oid, edge.count ? edge.rows->oid : STR(""), table->filter};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        out->selection = (uint64_t)hash_xxh128(parts[i].ptr, parts[i].len, out->selection);
done:
    return st;
}

Status edge_plan(Ctx *ctx, Scope *scope, const EdgeSchemas *schemas, EdgePlan *out)
{
    Status st = OK;
    ColumnRows all = columns_of(&schemas->rows[SIDE_CENTRE], NULL);

    *out = (EdgePlan){.tables = schemas->wanted, .sql = scope_new(scope, StrBuf)};
    strbuf_init_in(out->sql, scope);
    for (uint32_t i = 0; schemas->wanted.count == 0 && i < all.count; i++) {
        if (i == 0 || !str_equal(all.rows[i].oid, all.rows[i - 1].oid))
            array_push(scope, &out->tables,
                       (SyncTable){all.rows[i].schema, all.rows[i].table, STR("")});
    }
    if (out->tables.count == 0)
        FAIL(ctx, E_UNDEFINED_TABLE,
             "the centre has no multi-writer table that this role can read");
    for (uint32_t i = 0; i < out->tables.count; i++)
        TRY(plan_table(ctx, schemas, &out->tables.data[i], out));
done:
    return st;
}
