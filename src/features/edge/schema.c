// SPDX-License-Identifier: Apache-2.0
//
// An edge gets columns, defaults, checks, the primary key and the policy. A copied check has the
// centre's definition as its comment, which tells it from the edge's own. The comment of the
// primary key names the centre's site and table, which tells that table from a later one of the
// same name. See schema.h.
#include "features/edge/schema.h"

#include "base/hash.h"
#include "catalog/sync/versions.h"
#include "foreign/connection.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sync/link.h"

/* The values are terminated. */
typedef struct ColumnRow {
    Str oid, schema, table, sql_table, key, policy, function, has_policies;
    Str key_name, key_comment;
    Str name, type, not_null, default_sql, generated;
} ColumnRow;

typedef struct CheckRow {
    Str table, name, definition, comment;
} CheckRow;

const char edge_columns_query[] =
    "SELECT c.oid::text, nspname::text, relname::text, "
    "format('%I.%I', nspname, relname), pg_get_constraintdef(k.oid), policy, "
    "(SELECT pg_get_functiondef(p.oid) FROM pg_proc p WHERE pronamespace = n.oid AND "
    "'conflict_function=' || proname = ANY (reloptions) AND prorettype = reltype AND pronargs = 2 "
    "AND provolatile = 'i' AND pg_has_role(proowner, relowner, 'MEMBER') ORDER BY p.oid LIMIT 1), "
    "CASE WHEN row_security_active(c.oid) THEN 't' END, "
    "quote_ident(conname), obj_description(k.oid, 'pg_constraint'), "
    "quote_ident(attname), format_type(atttypid, atttypmod), "
    "CASE WHEN attnotnull THEN ' NOT NULL' END, pg_get_expr(adbin, adrelid), "
    "replace(attgenerated::text, 'v', 's') "
    "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
    "JOIN (SELECT oid, string_agg(format('%s = %L', split_part(o, '=', 1), split_part(o, '=', 2)), "
    "', ' ORDER BY o) AS policy FROM pg_class, unnest(reloptions) o "
    "WHERE o ~ '^(multi_writer|conflict_function|counter_columns)=' GROUP BY oid) m "
    "ON m.oid = c.oid AND policy ~ 'multi_writer =' "
    "JOIN pg_constraint k ON conrelid = c.oid AND contype = 'p' "
    "JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped "
    "LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum "
    "WHERE has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE') "
    "ORDER BY c.oid, attnum";

const char edge_checks_query[] =
    "SELECT conrelid::text, quote_ident(conname), "
    "regexp_replace(pg_get_constraintdef(k.oid), ' NOT VALID$', ''), "
    "obj_description(k.oid, 'pg_constraint') FROM pg_constraint k JOIN pg_class c "
    "ON c.oid = conrelid WHERE contype = 'c' AND reloptions::text ~ 'multi_writer=' ORDER BY 1, 2";

const char edge_revoked_query[] =
    "SELECT nspname::text, relname::text FROM pg_class c JOIN pg_namespace n "
    "ON n.oid = relnamespace WHERE reloptions::text ~ 'multi_writer=' AND NOT "
    "(has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'))";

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

// --- statements ----------------------------------------------------------------------------------

typedef struct Planner {
    Scope *scope;
    const EdgeSchemas *schemas;
    EdgeTable *table;
    ColumnRows centre, edge;
} Planner;

static StrBuf *new_text(Scope *scope)
{
    StrBuf *text = scope_new(scope, StrBuf);

    strbuf_init_in(text, scope);
    return text;
}

static void add_step(const Planner *p, StepNeed need, const char *sql)
{
    array_push(p->scope, &p->table->steps, (EdgeStep){sql, need});
}

static void add_alter(const Planner *p, StepNeed need, const char *verb, Str name, const char *rest)
{
    add_step(p, need,
             scope_printf(p->scope, "ALTER TABLE %s %s %s %s", p->centre.rows->sql_table.ptr, verb,
                          name.ptr, rest));
}

static const char *type_of(Scope *scope, const ColumnRow *row)
{
    return row->generated.len ? scope_printf(scope, "%s GENERATED ALWAYS AS (%s) STORED",
                                             row->type.ptr, row->default_sql.ptr)
                              : row->type.ptr;
}

static void plan_creation(const Planner *p)
{
    StrBuf *sql = new_text(p->scope);

    strbuf_printf(sql, "CREATE TABLE %s (", p->centre.rows->sql_table.ptr);
    for (const ColumnRow *row = p->centre.rows; row < p->centre.rows + p->centre.count; row++) {
        strbuf_printf(sql, "%s %s%s", row->name.ptr, type_of(p->scope, row), row->not_null.ptr);
        if (row->default_sql.len && !row->generated.len)
            strbuf_printf(sql, " DEFAULT (%s)", row->default_sql.ptr);
        strbuf_append_c(sql, ", ");
    }
    strbuf_printf(sql, "CONSTRAINT %s %s) WITH (%s)", p->centre.rows->key_name.ptr,
                  p->centre.rows->key.ptr, p->centre.rows->policy.ptr);
    add_step(p, STEP_NEEDED, strbuf_c(sql));
}

/* New columns are added in one statement, as their positions must match the centre's. */
static void plan_columns(const Planner *p)
{
    StrBuf *added = new_text(p->scope);

    for (uint32_t i = p->edge.count; i < p->centre.count; i++)
        strbuf_printf(added, "%s ADD %s %s", added->len ? "," : "", p->centre.rows[i].name.ptr,
                      type_of(p->scope, &p->centre.rows[i]));
    if (added->len)
        add_alter(p, STEP_NEEDED, strbuf_c(added), STR(""), "");
    for (uint32_t i = 0; i < p->centre.count; i++) {
        const ColumnRow *row = &p->centre.rows[i];
        ColumnRow own = i < p->edge.count ? p->edge.rows[i] : (ColumnRow){0};
        if (own.not_null.len > row->not_null.len)
            add_alter(p, STEP_NEEDED, "ALTER", row->name, "DROP NOT NULL");
        if (own.not_null.len < row->not_null.len)
            add_alter(p, STEP_DEFERRED, "ALTER", row->name, "SET NOT NULL");
        if (!row->generated.len && !str_equal(row->default_sql, own.default_sql))
            add_alter(p, STEP_NEEDED, "ALTER", row->name,
                      row->default_sql.len
                          ? scope_printf(p->scope, "SET DEFAULT %s", row->default_sql.ptr)
                          : "DROP DEFAULT");
    }
}

/* The table's next check after `after`, which may be NULL; NULL at the end. */
static const CheckRow *next_check(const Planner *p, SyncSide side, const CheckRow *after)
{
    const TextList *values = &p->schemas->checks[side];
    const CheckRow *rows = (const CheckRow *)values->data;
    ColumnRows table = side == SIDE_EDGE ? p->edge : p->centre;

    for (size_t i = after ? (size_t)(after - rows) + 1 : 0;
         table.count && i < values->count * sizeof(Str) / sizeof(CheckRow); i++) {
        if (str_equal(rows[i].table, table.rows->oid))
            return &rows[i];
    }
    return NULL;
}

static const CheckRow *find_check(const Planner *p, SyncSide side, Str name)
{
    const CheckRow *row = next_check(p, side, NULL);

    while (row && !str_equal(row->name, name))
        row = next_check(p, side, row);
    return row;
}

/* The edge's rows are not validated: the centre judges those that were written offline. */
static void plan_checks(const Planner *p)
{
    const char *table = p->centre.rows->sql_table.ptr;

    for (const CheckRow *own = NULL; (own = next_check(p, SIDE_EDGE, own));) {
        if (check_is_centres(&(CheckConstraint){.comment = own->comment}) &&
            !find_check(p, SIDE_CENTRE, own->name))
            add_alter(p, STEP_REPORTED, "DROP CONSTRAINT", own->name, "");
    }
    for (const CheckRow *row = NULL; (row = next_check(p, SIDE_CENTRE, row));) {
        const CheckRow *own = find_check(p, SIDE_EDGE, row->name);
        Str comment = str_from(scope_printf(p->scope, CENTRES_CHECK "%s", row->definition.ptr));
        StrBuf *sql = new_text(p->scope);
        if (own && str_equal(own->comment, comment))
            continue;
        if (own)
            add_alter(p, STEP_REPORTED, "DROP CONSTRAINT", own->name, "");
        strbuf_printf(sql, "ALTER TABLE %s ADD CONSTRAINT %s %s NOT VALID; ", table, row->name.ptr,
                      row->definition.ptr);
        strbuf_printf(sql, "COMMENT ON CONSTRAINT %s ON %s", row->name.ptr, table);
        connection_append_quoted(sql, " IS ", comment, '\'');
        add_step(p, STEP_REPORTED, strbuf_c(sql));
    }
}

// --- tables --------------------------------------------------------------------------------------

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

static const char *site_comment(const Planner *p)
{
    return scope_printf(p->scope, CENTRES_KEY "%016llx, table ",
                        (unsigned long long)p->schemas->centre_site);
}

static Str origin_comment(const Planner *p)
{
    return str_from(scope_printf(p->scope, "%s%s", site_comment(p), p->centre.rows->oid.ptr));
}

/* Another site has other oids if it was loaded from a dump, and then needs the edge's rows. */
static bool was_created_again(const Planner *p)
{
    const char *site = site_comment(p);

    return p->edge.count && strncmp(p->edge.rows->key_comment.ptr, site, strlen(site)) == 0 &&
           !str_equal(p->edge.rows->key_comment, origin_comment(p));
}

static void plan_origin(const Planner *p)
{
    const ColumnRow *own = p->edge.count ? p->edge.rows : p->centre.rows;
    StrBuf *sql = new_text(p->scope);

    if (p->edge.count && str_equal(own->key_comment, origin_comment(p)))
        return;
    strbuf_printf(sql, "COMMENT ON CONSTRAINT %s ON %s", own->key_name.ptr, own->sql_table.ptr);
    connection_append_quoted(sql, " IS ", origin_comment(p), '\'');
    add_step(p, STEP_NEEDED, strbuf_c(sql));
}

static bool is_revoked(const EdgeSchemas *schemas, const SyncTable *table)
{
    for (uint32_t i = 0; i + 1 < schemas->revoked.count; i += 2) {
        if (is_named(table, schemas->revoked.data[i], schemas->revoked.data[i + 1]))
            return true;
    }
    return false;
}

static const char *find_problem(const Planner *p)
{
    if (p->table->is_revoked)
        return "this role may not read it at the centre";
    if (p->centre.count == 0)
        return "the centre has dropped it, or has no such multi-writer table that this role can "
               "read";
    if (was_created_again(p))
        return "the centre has dropped it and created another; drop it here to get the new one";
    if (!is_prefix(p->edge, p->centre))
        return "it has other columns, another key or another policy at the centre";
    if (strstr(p->centre.rows->policy.ptr, "conflict_function") &&
        p->centre.rows->function.len == 0)
        return "it needs an IMMUTABLE conflict function with the same schema and owner";
    return NULL;
}

static void plan_table(Scope *scope, const EdgeSchemas *schemas, EdgeTable *table)
{
    Planner p = {scope, schemas, table, columns_of(&schemas->columns[SIDE_CENTRE], &table->name),
                 columns_of(&schemas->columns[SIDE_EDGE], &table->name)};

    table->exists = p.edge.count > 0;
    table->is_revoked = p.centre.count == 0 && is_revoked(schemas, &table->name);
    table->problem = find_problem(&p);
    if (table->problem)
        return;
    table->has_policies = p.centre.rows->has_policies.len > 0;
    (table->exists ? plan_columns : plan_creation)(&p);
    if (!str_equal(p.centre.rows->function, table->exists ? p.edge.rows->function : STR("")))
        add_step(&p, STEP_NEEDED, p.centre.rows->function.ptr);
    plan_checks(&p);
    plan_origin(&p);
    Str parts[] = {p.centre.rows->oid, table->exists ? p.edge.rows->oid : STR(""),
                   table->name.filter, p.centre.rows->has_policies};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        table->identity = (uint64_t)hash_xxh128(parts[i].ptr, parts[i].len, table->identity);
}

/* All of the centre's tables, or those that only the edge has. */
static void add_tables(Scope *scope, const EdgeSchemas *schemas, SyncSide side, EdgePlan *plan)
{
    ColumnRows all = columns_of(&schemas->columns[side], NULL);

    for (uint32_t i = 0; i < all.count; i++) {
        EdgeTable table = {.name = {all.rows[i].schema, all.rows[i].table, STR("")},
                           .is_abandoned = side == SIDE_EDGE};
        if (i && str_equal(all.rows[i].oid, all.rows[i - 1].oid))
            continue;
        if (side == SIDE_CENTRE || !columns_of(&schemas->columns[SIDE_CENTRE], &table.name).count)
            array_push(scope, plan, table);
    }
}

EdgePlan edge_plan(Scope *scope, const EdgeSchemas *schemas)
{
    EdgePlan plan = {0};

    for (uint32_t i = 0; i < schemas->wanted.count; i++)
        array_push(scope, &plan, (EdgeTable){.name = schemas->wanted.data[i]});
    if (schemas->wanted.count == 0) {
        add_tables(scope, schemas, SIDE_CENTRE, &plan);
        add_tables(scope, schemas, SIDE_EDGE, &plan);
    }
    for (uint32_t i = 0; i < plan.count; i++)
        plan_table(scope, schemas, &plan.data[i]);
    return plan;
}

/* A table that an ordinary role has made stays that role's, whose rights the edge's role gets.
   That is not possible for strangers: superusers, and roles across a tenant's boundary. */
const char *edge_handover_query(Scope *scope, const EdgePlan *plan, Str role)
{
    StrBuf *sql = new_text(scope);

    connection_append_quoted(sql, "WITH me (me) AS (SELECT ", role, '\'');
    strbuf_append_c(sql, "::name), wanted (s, t) AS (VALUES (NULL::name, NULL::name)");
    for (const EdgeTable *table = plan->data; table < plan->data + plan->count; table++) {
        if (table->problem)
            continue;
        connection_append_quoted(sql, ", (", table->name.schema, '\'');
        connection_append_quoted(sql, ", ", table->name.name, '\'');
        strbuf_append_c(sql, ")");
    }
    strbuf_append_c(
        sql,
        "), tables AS (SELECT c.* FROM wanted JOIN pg_namespace n ON nspname = s JOIN pg_class c "
        "ON relnamespace = n.oid AND relname = t WHERE reloptions::text ~ 'multi_writer='), "
        "tenants AS (SELECT name, tenant FROM dbaspot.tenant_objects WHERE kind = 'role'), "
        "strangers AS (SELECT oid FROM me, pg_roles LEFT JOIN tenants t ON name = rolname "
        "WHERE rolsuper OR t.tenant IS DISTINCT FROM (SELECT tenant FROM tenants WHERE name = me)) "
        "SELECT format('CREATE SCHEMA IF NOT EXISTS %I; GRANT USAGE, CREATE ON SCHEMA %I TO %I', "
        "s, s, me) FROM me, wanted LEFT JOIN pg_namespace n ON nspname = s WHERE s IS NOT NULL AND "
        "(has_schema_privilege(me, n.oid, 'USAGE') AND has_schema_privilege(me, n.oid, 'CREATE')) "
        "IS NOT TRUE "
        "UNION SELECT CASE WHEN relowner IN (TABLE strangers) THEN "
        "format('ALTER TABLE %s OWNER TO %I', c.oid::regclass, me) "
        "ELSE format('GRANT %s TO %I', relowner::regrole, me) END FROM me, tables c "
        "WHERE NOT pg_has_role(me, relowner, 'USAGE') "
        "UNION SELECT format('ALTER FUNCTION %s OWNER TO %I', p.oid::regprocedure, me) "
        "FROM me, tables c JOIN pg_proc p ON pronamespace = relnamespace AND prorettype = reltype "
        "AND 'conflict_function=' || proname = ANY (reloptions) "
        "WHERE proowner IN (TABLE strangers)");
    return strbuf_c(sql);
}
