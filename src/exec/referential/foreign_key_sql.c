// SPDX-License-Identifier: Apache-2.0
//
// See foreign_key_sql.h. The referencing table is `fk`, the referenced one `pk`, the keys in
// question `k`, whose columns are k1 … kn (and n1 … nn, the new keys).
#include "exec/referential/foreign_key_sql.h"
#include "catalog/external/external.h"
#include "catalog/partition/inheritance.h"
#include "catalog/types/collation.h"

#include "sql/deparse.h"
#include "types/cast.h"

/* Every name is qualified: the session's search path may have functions and operators of anyone. */
#define EQUALS   " OPERATOR(pg_catalog.=) "
#define OVERLAPS " OPERATOR(pg_catalog.&&) "

typedef struct Writer {
    StrBuf out;
    const ForeignKeyTables *tables;
    const ForeignKey *key;
} Writer;

const Column *foreign_key_column(const Table *table, uint32_t column_id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == column_id)
            return &table->columns[i];
    }
    ASSERT(false); /* a column goes with the foreign keys that use it */
    return NULL;
}

void foreign_key_names(StrBuf *out, const Table *table, const uint32_t *columns, uint32_t count)
{
    strbuf_append_char(out, '(');
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0)
            strbuf_append_c(out, ", ");
        sql_quote_identifier(out, foreign_key_column(table, columns[i])->name);
    }
    strbuf_append_char(out, ')');
}

/* Types of one B-tree operator family, which compare without a cast. */
static int operator_family(Oid type)
{
    static const Oid families[][3] = {{OID_INT2, OID_INT4, OID_INT8},
                                      {OID_FLOAT4, OID_FLOAT8},
                                      {OID_DATE, OID_TIMESTAMP, OID_TIMESTAMPTZ},
                                      {OID_TEXT, OID_VARCHAR, OID_NAME},
                                      {OID_INET, OID_CIDR}};

    for (int i = 0; i < (int)ARRAY_COUNT(families); i++) {
        if (type == families[i][0] || type == families[i][1] || type == families[i][2])
            return i;
    }
    return -1;
}

bool foreign_key_compares_directly(Oid own, Oid referenced)
{
    return own == referenced ||
           (operator_family(own) >= 0 && operator_family(own) == operator_family(referenced));
}

/* `=` would ignore the equality of citext, or give a time the session's zone. */
static bool converts_by_assignment(Oid own, Oid referenced)
{
    return (referenced == OID_CITEXT && own != referenced && type_info(own)->category == 'S') ||
           (referenced == OID_TIME && own == OID_TIMETZ);
}

bool foreign_key_converts(Oid own, Oid referenced)
{
    return !foreign_key_compares_directly(own, referenced) && !type_info(own)->element &&
           (cast_find(own, referenced, CAST_IMPLICIT) != CAST_NONE ||
            converts_by_assignment(own, referenced));
}

static bool is_string(Oid type)
{
    return type_info(type)->category == 'S' || type == OID_CHAR;
}

/* `=` casts the referenced value to a wider type. */
static bool widens_referenced(Oid own, Oid referenced)
{
    if (foreign_key_compares_directly(own, referenced) || foreign_key_converts(own, referenced))
        return false;
    if (type_info(own)->category == 'N' && type_info(referenced)->category == 'N')
        return cast_find(referenced, own, CAST_IMPLICIT) != CAST_NONE;
    return (own == OID_INTERVAL && referenced == OID_TIME) ||
           (is_string(own) && is_string(referenced));
}

bool foreign_key_is_lax(Oid own, Oid referenced)
{
    return converts_by_assignment(own, referenced) || widens_referenced(own, referenced);
}

static void add_name(Writer *w, const Table *table, const char *alias)
{
    const Object *schema = catalog_by_oid(w->tables->catalog, table->object.schema);

    sql_quote_name(&w->out, &(AstName){.schema = schema->name, .name = table->object.name});
    strbuf_printf(&w->out, " %s", alias);
}

/* A foreign key covers a table's partitions, but not its children. */
static void add_table(Writer *w, const Table *table, const char *alias)
{
    Scope *scope = scope_open(NULL, "children");

    if (inheritance_has_children(w->tables->catalog, scope, table->object.oid))
        strbuf_append_c(&w->out, "ONLY ");
    scope_close(scope);
    add_name(w, table, alias);
}

static void add_column(Writer *w, const char *alias, const Table *table, uint32_t column_id)
{
    strbuf_printf(&w->out, "%s.", alias);
    sql_quote_identifier(&w->out, foreign_key_column(table, column_id)->name);
}

static void add_own(Writer *w, uint32_t at)
{
    add_column(w, "fk", w->tables->table, w->key->columns[at]);
}

/* Where the two collations disagree about equality, the referenced column's decides. */
static void add_collation(Writer *w, Oid own, Oid referenced)
{
    const Catalog *catalog = w->tables->catalog;

    if (own == referenced)
        return;
    if (catalog_is_nondeterministic(catalog, referenced))
        strbuf_printf(&w->out, " COLLATE \"#%u\"", referenced);
    else if (catalog_is_nondeterministic(catalog, own))
        strbuf_append_c(&w->out, " COLLATE pg_catalog.\"C\"");
}

static void add_cast(Writer *w, const TypeInfo *type)
{
    const Object *extension =
        type->extension ? catalog_extension(w->tables->catalog, type->extension) : NULL;

    if (extension)
        strbuf_printf(&w->out, "::\"#%u\".\"%s\"", extension->oid, type->name);
    else
        strbuf_printf(&w->out, "::pg_catalog.\"%s\"", type->name);
}

/* Left to itself, `=` would compare a real with a numeric as double precision, for example. */
static void add_conversion(Writer *w, uint32_t at)
{
    const Column *own = foreign_key_column(w->tables->table, w->key->columns[at]);
    const Column *other = foreign_key_column(w->tables->referenced, w->key->referenced_columns[at]);

    if (foreign_key_converts(own->type.oid, other->type.oid))
        add_cast(w, type_info(other->type.oid));
    add_collation(w, own->collation, other->collation);
}

static void add_converted(Writer *w, uint32_t at)
{
    add_own(w, at);
    add_conversion(w, at);
}

static void add_referenced(Writer *w, uint32_t at)
{
    add_column(w, "pk", w->tables->referenced, w->key->referenced_columns[at]);
}

bool foreign_key_has_array(const Table *table, const ForeignKey *key)
{
    for (uint32_t i = 0; i < key->columns_count; i++) {
        if (type_info(foreign_key_column(table, key->columns[i])->type.oid)->element)
            return true;
    }
    return false;
}

/* (SELECT unnest($1) AS k1, …) k */
static void add_keys(Writer *w, bool new_keys)
{
    uint32_t count = w->key->columns_count;
    const char *expand = foreign_key_has_array(w->tables->table, w->key) ? "" : "pg_catalog.unnest";

    strbuf_append_c(&w->out, "(SELECT ");
    for (uint32_t i = 0; i < count * (new_keys ? 2 : 1); i++)
        strbuf_printf(&w->out, "%s%s($%u) AS %c%u", i ? ", " : "", expand, i + 1,
                      i < count ? 'k' : 'n', i % count + 1);
    strbuf_append_c(&w->out, ") k");
}

/* fk.a = k.k1 AND … */
static void add_match(Writer *w, void (*side)(Writer *w, uint32_t at))
{
    for (uint32_t i = 0; i < w->key->columns_count; i++) {
        strbuf_append_c(&w->out, i ? " AND " : "");
        side(w, i);
        strbuf_printf(&w->out, EQUALS "k.k%u", i + 1);
        add_conversion(w, i);
    }
}

static void add_list(Writer *w, const char *before, uint32_t count,
                     void (*item)(Writer *w, uint32_t at))
{
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(&w->out, i ? ", " : before);
        item(w, i);
    }
}

static void add_has_reference(Writer *w)
{
    for (uint32_t i = 0; i < w->key->columns_count; i++) {
        strbuf_append_c(&w->out, i == 0 ? "(" : w->key->match_full ? " OR " : " AND ");
        add_own(w, i);
        strbuf_append_c(&w->out, " IS NOT NULL");
    }
    strbuf_append_char(&w->out, ')');
}

/* The condition that the referenced rows leave a gap in the period of `fk`. With `locks`, those
   that cover it stay until the transaction ends. */
static void add_has_gap(Writer *w, bool locks)
{
    uint32_t last = w->key->columns_count - 1;

    strbuf_append_char(&w->out, '(');
    add_own(w, last);
    strbuf_append_c(&w->out,
                    " OPERATOR(pg_catalog.<@) (SELECT pg_catalog.range_agg(r) FROM (SELECT ");
    add_referenced(w, last);
    strbuf_append_c(&w->out, " AS r FROM ");
    add_table(w, w->tables->referenced, "pk");
    for (uint32_t i = 0; i <= last; i++) {
        strbuf_append_c(&w->out, i ? " AND " : " WHERE ");
        add_referenced(w, i);
        strbuf_append_c(&w->out, i == last ? OVERLAPS : EQUALS);
        add_converted(w, i);
    }
    strbuf_printf(&w->out, "%s) p)) IS NOT TRUE", locks ? " FOR KEY SHARE OF pk" : "");
}

static void add_writer(Writer *w)
{
    if (w->tables->of_one_writer)
        strbuf_printf(&w->out, " AND fk.xmin" EQUALS "$%u", w->key->columns_count + 1);
}

static void begin_search(Writer *w)
{
    strbuf_printf(&w->out, "SELECT k.*%s FROM ", w->tables->lists_rows ? ", fk.ctid" : "");
    add_keys(w, false);
    strbuf_append_c(&w->out, " JOIN ");
    add_table(w, w->tables->table, "fk");
}

static void end_search(Writer *w)
{
    strbuf_printf(&w->out, "%s FOR KEY SHARE OF fk", w->tables->lists_rows ? "" : " LIMIT 1");
}

/* There is no LIMIT, which would have the plan expect an early orphan and look up row after row.
   The reader stops at the first. A detached partition has the column names of its former parent. */
static void end_validate(Writer *w)
{
    uint32_t last = w->key->columns_count - 1;

    if (w->tables->detached) {
        strbuf_append_c(&w->out, " AND EXISTS (SELECT 1 FROM ");
        add_table(w, w->tables->detached, "pk");
        for (uint32_t i = 0; i <= last; i++) {
            strbuf_append_c(&w->out, i ? " AND " : " WHERE ");
            add_referenced(w, i);
            strbuf_append_c(&w->out, i == last && w->key->has_period ? OVERLAPS : EQUALS);
            add_converted(w, i);
        }
        strbuf_append_char(&w->out, ')');
    }
}

static void add_validate_period(Writer *w)
{
    add_list(w, "SELECT ", w->key->columns_count, add_own);
    strbuf_append_c(&w->out, " FROM ONLY ");
    add_name(w, w->tables->table, "fk");
    strbuf_append_c(&w->out, " WHERE ");
    add_has_reference(w);
    strbuf_append_c(&w->out, " AND ");
    add_has_gap(w, false);
    end_validate(w);
}

/* The keys are new references, or referenced rows that went. */
static void add_search_period(Writer *w, bool are_references)
{
    uint32_t last = w->key->columns_count - 1;

    begin_search(w);
    for (uint32_t i = 0; i <= last; i++) {
        strbuf_append_c(&w->out, i ? " AND " : " ON ");
        add_converted(w, i);
        strbuf_printf(&w->out, "%sk.k%u", i == last && !are_references ? OVERLAPS : EQUALS, i + 1);
        add_conversion(w, i);
    }
    add_writer(w);
    strbuf_append_c(&w->out, " WHERE ");
    add_has_gap(w, true);
    end_search(w);
}

static void add_validate(Writer *w)
{
    uint32_t count = w->key->columns_count;

    add_list(w, "SELECT ", count, add_own);
    strbuf_append_c(&w->out, " FROM ONLY "); /* each partition validates its own copy */
    add_name(w, w->tables->table, "fk");
    strbuf_append_c(&w->out, " LEFT JOIN ");
    add_table(w, w->tables->referenced, "pk");
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(&w->out, i ? " AND " : " ON ");
        add_referenced(w, i);
        strbuf_append_c(&w->out, EQUALS);
        add_converted(w, i);
    }
    strbuf_append_c(&w->out, " WHERE ");
    add_referenced(w, 0);
    strbuf_append_c(&w->out, " IS NULL AND ");
    add_has_reference(w);
    end_validate(w);
}

static void add_search_mixed(Writer *w)
{
    uint32_t count = w->key->columns_count;

    add_list(w, "SELECT ", count, add_own);
    strbuf_printf(&w->out, "%s FROM ", w->tables->lists_rows ? ", fk.ctid" : "");
    add_table(w, w->tables->table, "fk");
    add_list(w, " WHERE pg_catalog.num_nulls(", count, add_own);
    strbuf_printf(&w->out, ") OPERATOR(pg_catalog.%%) %u OPERATOR(pg_catalog.>) 0", count);
    add_writer(w);
    strbuf_append_c(&w->out, w->tables->lists_rows ? "" : " LIMIT 1");
}

/* A rounded value can equal a row that the look-up in the index has not found, and so not locked.
 */
static bool may_round(const Writer *w)
{
    for (uint32_t i = 0; i < w->key->columns_count; i++) {
        Oid own = foreign_key_column(w->tables->table, w->key->columns[i])->type.oid;
        const Column *other =
            foreign_key_column(w->tables->referenced, w->key->referenced_columns[i]);

        if (widens_referenced(own, other->type.oid) && own != OID_NUMERIC)
            return true;
    }
    return false;
}

/* The lock waits for who is about to take a reference away, as PostgreSQL does. */
static void add_search(Writer *w, bool orphans)
{
    begin_search(w);
    strbuf_append_c(&w->out, " ON ");
    add_match(w, add_converted);
    add_writer(w);
    if (orphans) {
        strbuf_append_c(&w->out, " WHERE NOT EXISTS (SELECT 1 FROM ");
        add_table(w, w->tables->referenced, "pk");
        strbuf_append_c(&w->out, " WHERE ");
        add_match(w, add_referenced);
        strbuf_append_c(&w->out, may_round(w) ? " FOR KEY SHARE OF pk)" : ")");
    }
    end_search(w);
}

static void add_update(Writer *w, ForeignKeyStatement kind, bool deleted)
{
    const ForeignKey *key = w->key;
    bool some = deleted && key->delete_columns_count && kind != FOREIGN_KEY_FOLLOW;
    uint32_t count = some ? key->delete_columns_count : key->columns_count;

    strbuf_append_c(&w->out, "UPDATE ");
    add_table(w, w->tables->table, "fk");
    for (uint32_t i = 0; i < count; i++) {
        uint32_t column = some ? key->delete_columns[i] : key->columns[i];
        strbuf_append_c(&w->out, i ? ", " : " SET ");
        sql_quote_identifier(&w->out, foreign_key_column(w->tables->table, column)->name);
        if (kind == FOREIGN_KEY_FOLLOW)
            strbuf_printf(&w->out, " = k.n%u", i + 1);
        else
            strbuf_append_c(&w->out, kind == FOREIGN_KEY_NULLIFY ? " = NULL" : " = DEFAULT");
    }
    strbuf_append_c(&w->out, " FROM ");
    add_keys(w, kind == FOREIGN_KEY_FOLLOW);
    strbuf_append_c(&w->out, " WHERE ");
    add_match(w, add_converted);
}

static void add_delete(Writer *w)
{
    strbuf_append_c(&w->out, "DELETE FROM ");
    add_table(w, w->tables->table, "fk");
    strbuf_append_c(&w->out, " USING ");
    add_keys(w, false);
    strbuf_append_c(&w->out, " WHERE ");
    add_match(w, add_converted);
}

Str foreign_key_sql(Scope *scope, const ForeignKeyTables *tables, const ForeignKey *key,
                    ForeignKeyStatement kind, bool deleted)
{
    Writer w = {.tables = tables, .key = key};

    strbuf_init(&w.out);
    switch (kind) {
    case FOREIGN_KEY_VALIDATE: (key->has_period ? add_validate_period : add_validate)(&w); break;
    case FOREIGN_KEY_ORPHANS: (key->has_period ? add_search_period : add_search)(&w, true); break;
    case FOREIGN_KEY_UNCOVERED: add_search_period(&w, false); break;
    case FOREIGN_KEY_MIXED: add_search_mixed(&w); break;
    case FOREIGN_KEY_USERS: add_search(&w, false); break;
    case FOREIGN_KEY_DELETE: add_delete(&w); break;
    case FOREIGN_KEY_NULLIFY:
    case FOREIGN_KEY_DEFAULT:
    case FOREIGN_KEY_FOLLOW: add_update(&w, kind, deleted); break;
    }
    Str text = str_copy(scope, strbuf_str(&w.out));
    strbuf_free(&w.out);
    return text;
}
