// SPDX-License-Identifier: Apache-2.0
//
// Looks names up in the catalog. Privileges are checked later, when the statement that
// COPY makes from them is planned. See copy_target.h.
#include "copy/copy_target.h"
#include "catalog/external/external.h"
#include "catalog/partition/partition.h"
#include "catalog/routine/routine.h"
#include "func/quote.h"

/* The columns of a view whose trigger takes inserted rows, or of a writable foreign table, as a
   table; NULL for other relations. */
static const Table *trigger_target(Scope *scope, const Catalog *catalog, const Object *object)
{
    const uint32_t wanted = TRIGGER_INSTEAD | TRIGGER_INSERT;
    ClassObjects triggers = catalog_parts(catalog, scope, OBJECT_TRIGGER, object->oid);
    bool takes_rows = foreign_table_is_writable(catalog, object);

    for (uint32_t i = 0; i < triggers.count; i++)
        takes_rows |= (((const Trigger *)triggers.data[i])->type & wanted) == wanted;
    if (!takes_rows)
        return NULL;
    const View *view = (const View *)object;
    Table *table = scope_new(scope, Table);

    catalog_pin(catalog, scope);
    *table =
        (Table){.object = *object, .columns = view->columns, .columns_count = view->columns_count};
    return table;
}

Status copy_find_table(Ctx *ctx, Scope *scope, const Catalog *catalog, const Object *object,
                       const AstCopy *ast, const Table **out)
{
    int length = (int)ast->table->name.name.len;
    const char *name = ast->table->name.name.ptr;

    if (object == NULL) {
        bool no_schema =
            ast->table->name.schema.ptr && catalog_schema(catalog, ast->table->name.schema) == NULL;
        if (no_schema)
            return error_raise(ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                               (int)ast->table->name.schema.len, ast->table->name.schema.ptr);
        return error_raise(ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist", length,
                           name);
    }
    *out = object->kind == OBJECT_TABLE ? (const Table *)object
           : ast->is_from               ? trigger_target(scope, catalog, object)
                                        : NULL;
    if (*out == NULL) {
        error_raise(ctx, E_WRONG_OBJECT_TYPE, "cannot copy %s %s \"%.*s\"",
                    ast->is_from ? "to" : "from",
                    object->kind == OBJECT_VIEW ? "view" : "non-table relation", length, name);
        if (!ast->is_from)
            error_hint(ctx, "Try the COPY (SELECT ...) TO variant.");
        else if (object->kind == OBJECT_VIEW)
            error_hint(ctx, "To enable copying to a view, provide an INSTEAD OF INSERT trigger.");
        return E_WRONG_OBJECT_TYPE;
    }
    return OK;
}

static Status generated_column(Ctx *ctx, Str name)
{
    Status st = error_raise(ctx, E_INVALID_COLUMN_REFERENCE,
                            "column \"%.*s\" is a generated column", (int)name.len, name.ptr);

    error_detail(ctx, "Generated columns cannot be used in COPY.");
    return st;
}

Status copy_find_columns(Ctx *ctx, Scope *scope, const Table *table, const AstNames *names,
                         uint32_t **out, uint32_t *count)
{
    *count = 0;
    *out = scope_new_array(scope, uint32_t, MAX(names->count, table->columns_count) + 1);
    for (uint32_t i = 0; i < table->columns_count && names->count == 0; i++) {
        if (table->columns[i].generated != GENERATED_STORED)
            (*out)[(*count)++] = i;
    }
    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = 0;
        while (at < table->columns_count && !str_equal(table->columns[at].name, names->items[i]))
            at++;
        if (at == table->columns_count)
            return error_raise(ctx, E_UNDEFINED_COLUMN,
                               "column \"%.*s\" of relation \"%.*s\" does not exist",
                               (int)names->items[i].len, names->items[i].ptr,
                               (int)table->object.name.len, table->object.name.ptr);
        if (table->columns[at].generated == GENERATED_STORED)
            return generated_column(ctx, names->items[i]);
        for (uint32_t k = 0; k < i; k++) {
            if ((*out)[k] == at)
                return error_raise(ctx, E_DUPLICATE_COLUMN,
                                   "column \"%.*s\" specified more than once",
                                   (int)names->items[i].len, names->items[i].ptr);
        }
        (*out)[(*count)++] = at;
    }
    return OK;
}

const char *copy_from_words(const Catalog *catalog, Scope *scope, const Table *table)
{
    return catalog_partition_key(catalog, scope, table->object.oid) ? " FROM " : " FROM ONLY ";
}

/* DuckDB would take an offset with its top bit set for a negative one, and change another row. */
static bool is_plain_tid(int64_t tid)
{
    return (uint64_t)tid >> 48 == 0 && (tid & UINT16_MAX) <= INT16_MAX;
}

Status copy_check_row_ids(Ctx *ctx, const PlannedStatement *plan, const Batch *rows)
{
    for (uint32_t i = 0; i < plan->result_columns_count; i++) {
        const Vector *ids = &rows->columns[i];
        bool fits = true;

        if (strcmp(plan->result_columns[i].name, "ctid") != 0)
            continue;
        for (uint32_t row = 0; fits && row < rows->rows_count; row++)
            fits = vector_is_null(ids, row) ||
                   (ids->type.oid == OID_TID ? is_plain_tid(vector_at(ids, int64_t, row))
                                             : ids->type.oid != OID_TEXT);
        if (fits)
            continue;
        error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                    "the ctid of this table does not fit the six bytes of a binary tid");
        error_hint(ctx, "Identify the rows by their primary key. In DuckDB, send the UPDATE or "
                        "DELETE with postgres_execute.");
        return E_FEATURE_NOT_SUPPORTED;
    }
    return OK;
}

void copy_append_table(const Catalog *catalog, StrBuf *out, const Table *table)
{
    const Object *schema = catalog_by_oid(catalog, table->object.schema);

    sql_quote_identifier(out, schema->name);
    strbuf_append_char(out, '.');
    sql_quote_identifier(out, table->object.name);
}

static void append_row(StrBuf *text, const char *value, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(text, "%s%s", i ? ", " : "(", value);
    strbuf_append_char(text, ')');
}

Str copy_insert_text(const Catalog *catalog, Scope *scope, const Table *table,
                     const uint32_t *column_at, uint32_t count, bool has_marker)
{
    StrBuf text;

    strbuf_init(&text);
    strbuf_append_c(&text, "INSERT INTO ");
    copy_append_table(catalog, &text, table);
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(&text, i ? ", " : " (");
        sql_quote_identifier(&text, table->columns[column_at[i]].name);
    }
    if (count == 0) {
        strbuf_append_c(&text, " DEFAULT VALUES");
    } else {
        /* A NULL stands for any value, since it excludes no partition. */
        strbuf_append_c(&text, ") OVERRIDING SYSTEM VALUE VALUES ");
        append_row(&text, "NULL", count);
        if (has_marker) {
            strbuf_append_c(&text, ", ");
            append_row(&text, "DEFAULT", count);
        }
    }
    Str sql = str_copy(scope, strbuf_str(&text));
    strbuf_free(&text);
    return sql;
}

Status copy_check_no_policies(Ctx *ctx, const PlannedStatement *insert)
{
    if (!insert->plan->modify.has_policies)
        return OK;
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM not supported with row-level security");
    error_hint(ctx, "Use INSERT statements instead.");
    return E_FEATURE_NOT_SUPPORTED;
}

typedef struct GeneratedSearch {
    const Table *table;
    bool found;
} GeneratedSearch;

/* sql_bind_expr numbers the table's columns from 1. */
static bool find_generated(void *arg, Expr *expr)
{
    GeneratedSearch *search = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.id - 1 < search->table->columns_count)
        search->found |= search->table->columns[expr->column.id - 1].generated == GENERATED_STORED;
    return true;
}

Status copy_check_filter(Ctx *ctx, const Table *table, Expr *filter)
{
    GeneratedSearch search = {.table = table};

    expr_walk(filter, find_generated, &search);
    if (!search.found)
        return OK;
    return error_raise(ctx, E_INVALID_COLUMN_REFERENCE,
                       "generated columns are not supported in COPY FROM WHERE conditions");
}
