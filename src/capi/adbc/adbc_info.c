// SPDX-License-Identifier: Apache-2.0
//
// What ADBC asks about the database: driver and versions, schemas, tables, columns and keys, a
// table's Arrow schema. The answers are read from information_schema and put together as nested
// Arrow data with the layouts of the specification.
#include "capi/adbc/adbc.h"
#include "capi/arrow/arrow_build.h"
#include "capi/capi_int.h"

#include "base/memory.h"

#include <stdlib.h>

// --- info ---------------------------------------------------------------------------------------

#define INFO_LAYOUT                                                        \
    "info_name!:I info_value:+ud:0,1,2,3,4,5(string_value:u bool_value:b " \
    "int64_value:l int32_bitmask:i string_list:+l(item:u) "                \
    "int32_to_int32_list_map:+m(entries!:+s(key!:i value:+l(item:i))))"

typedef enum InfoCode {
    INFO_VENDOR_NAME = 0,
    INFO_VENDOR_VERSION = 1,
    INFO_VENDOR_SQL = 3,
    INFO_DRIVER_NAME = 100,
    INFO_DRIVER_VERSION = 101,
    INFO_DRIVER_ADBC_VERSION = 103,
} InfoCode;

static void add_info(ArrowNode *root, uint32_t code)
{
    ArrowNode *value = &root->children[1];
    int8_t kind = code == INFO_VENDOR_SQL ? 1 : code == INFO_DRIVER_ADBC_VERSION ? 2 : 0;

    switch (code) {
    case INFO_VENDOR_NAME: arrow_add_text(&value->children[0], "dbaspot"); break;
    case INFO_DRIVER_NAME: arrow_add_text(&value->children[0], "dbaspot ADBC driver"); break;
    case INFO_VENDOR_VERSION:
    case INFO_DRIVER_VERSION: arrow_add_text(&value->children[0], dbaspot_version()); break;
    case INFO_VENDOR_SQL: arrow_add_integer(&value->children[1], 1); break;
    case INFO_DRIVER_ADBC_VERSION:
        arrow_add_integer(&value->children[2], ADBC_VERSION_1_1_0);
        break;
    default: return; /* unknown codes are left out */
    }
    arrow_add_union(value, kind);
    arrow_add_integer(&root->children[0], code);
    arrow_add_end(root);
}

static AdbcStatusCode get_info(AdbcHandle *handle UNUSED, const uint32_t *codes, size_t count,
                               struct ArrowArrayStream *out, AdbcError *error UNUSED)
{
    static const uint32_t all[] = {INFO_VENDOR_NAME, INFO_VENDOR_VERSION, INFO_VENDOR_SQL,
                                   INFO_DRIVER_NAME, INFO_DRIVER_VERSION, INFO_DRIVER_ADBC_VERSION};
    Scope *scope = scope_open(NULL, "adbc info");
    ArrowNode *root = arrow_node_new(scope, INFO_LAYOUT);

    if (codes == NULL) {
        codes = all;
        count = ARRAY_COUNT(all);
    }
    for (size_t i = 0; i < count; i++)
        add_info(root, codes[i]);
    arrow_node_stream(scope, root, INFO_LAYOUT, out);
    return ADBC_STATUS_OK;
}

// --- objects ------------------------------------------------------------------------------------

#define COLUMN_LAYOUT                                                                      \
    "column_name!:u ordinal_position:i remarks:u xdbc_data_type:s xdbc_type_name:u "       \
    "xdbc_column_size:i xdbc_decimal_digits:s xdbc_num_prec_radix:s xdbc_nullable:s "      \
    "xdbc_column_def:u xdbc_sql_data_type:s xdbc_datetime_sub:s xdbc_char_octet_length:i " \
    "xdbc_is_nullable:u xdbc_scope_catalog:u xdbc_scope_schema:u xdbc_scope_table:u "      \
    "xdbc_is_autoincrement:b xdbc_is_generatedcolumn:b"
#define CONSTRAINT_LAYOUT                                                         \
    "constraint_name:u constraint_type!:u constraint_column_names!:+l(item:u) "   \
    "constraint_column_usage:+l(item:+s(fk_catalog:u fk_db_schema:u fk_table!:u " \
    "fk_column_name!:u))"
#define TABLE_LAYOUT                                                           \
    "table_name!:u table_type!:u table_columns:+l(item:+s(" COLUMN_LAYOUT "))" \
    " table_constraints:+l(item:+s(" CONSTRAINT_LAYOUT "))"
#define OBJECTS_LAYOUT                                               \
    "catalog_name:u catalog_db_schemas:+l(item:+s(db_schema_name:u " \
    "db_schema_tables:+l(item:+s(" TABLE_LAYOUT "))))"

typedef enum ObjectDepth {
    DEPTH_COLUMNS = 0,
    DEPTH_CATALOGS = 1,
    DEPTH_SCHEMAS = 2,
    DEPTH_TABLES = 3
} ObjectDepth;

typedef struct ObjectQuery {
    dbaspot_conn *conn;
    int depth;
    const char *catalog, *schema, *table, *column; /* LIKE patterns; NULL: all */
    const char **table_types;
    bool failed;
} ObjectQuery;

/* A query with texts for parameters; NULL when it fails. */
static dbaspot_stmt *ask(ObjectQuery *query, const char *sql, const char *a, const char *b,
                         const char *c)
{
    dbaspot_stmt *stmt;

    if (dbaspot_prepare(query->conn, sql, DBASPOT_TEXT, &stmt) != DBASPOT_OK) {
        query->failed = true;
        return NULL;
    }
    const char *values[] = {a, b, c};
    for (uint32_t i = 0; i < dbaspot_param_count(stmt); i++)
        dbaspot_bind_text(stmt, i + 1, values[i], DBASPOT_TEXT);
    return stmt;
}

static bool next(ObjectQuery *query, dbaspot_stmt *stmt)
{
    int code = stmt ? dbaspot_step(stmt) : DBASPOT_ERROR;

    query->failed = query->failed || (code != DBASPOT_ROW && code != DBASPOT_DONE);
    return code == DBASPOT_ROW;
}

static void add_columns(ObjectQuery *query, ArrowNode *list, const char *schema, const char *table)
{
    ArrowNode *row = &list->children[0];
    dbaspot_stmt *stmt =
        ask(query,
            "SELECT column_name, ordinal_position, udt_name, is_nullable, column_default"
            " FROM information_schema.columns WHERE table_schema = $1 AND table_name = $2"
            " AND column_name LIKE coalesce($3, '%') ORDER BY ordinal_position",
            schema, table, query->column);

    while (next(query, stmt)) {
        for (uint32_t i = 0; i < row->children_count; i++) {
            ArrowNode *field = &row->children[i];
            if (strcmp(field->name, "column_name") == 0)
                arrow_add_text(field, dbaspot_get_text(stmt, 0, NULL));
            else if (strcmp(field->name, "ordinal_position") == 0)
                arrow_add_integer(field, dbaspot_get_int64(stmt, 1));
            else if (strcmp(field->name, "xdbc_type_name") == 0)
                arrow_add_text(field, dbaspot_get_text(stmt, 2, NULL));
            else if (strcmp(field->name, "xdbc_is_nullable") == 0)
                arrow_add_text(field, dbaspot_get_text(stmt, 3, NULL));
            else if (strcmp(field->name, "xdbc_column_def") == 0)
                arrow_add_text(field, dbaspot_get_text(stmt, 4, NULL));
            else
                arrow_add_null(field);
        }
        arrow_add_end(row);
    }
    dbaspot_stmt_free(stmt);
    arrow_add_end(list);
}

static void add_keys(ObjectQuery *query, ArrowNode *list, const char *schema, const char *name)
{
    dbaspot_stmt *stmt = ask(query,
                             "SELECT column_name FROM information_schema.key_column_usage"
                             " WHERE constraint_schema = $1 AND constraint_name = $2"
                             " ORDER BY ordinal_position",
                             schema, name, NULL);

    while (next(query, stmt))
        arrow_add_text(&list->children[0], dbaspot_get_text(stmt, 0, NULL));
    dbaspot_stmt_free(stmt);
    arrow_add_end(list);
}

static void add_constraints(ObjectQuery *query, ArrowNode *list, const char *schema,
                            const char *table)
{
    ArrowNode *row = &list->children[0];
    dbaspot_stmt *stmt =
        ask(query,
            "SELECT conname, CASE contype WHEN 'p' THEN 'PRIMARY KEY' WHEN 'u' THEN 'UNIQUE'"
            " WHEN 'f' THEN 'FOREIGN KEY' ELSE 'CHECK' END FROM pg_constraint"
            " JOIN pg_class r ON r.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace"
            " WHERE nspname = $1 AND relname = $2 AND contype <> 'n' ORDER BY conname",
            schema, table, NULL);

    while (next(query, stmt)) {
        arrow_add_text(&row->children[0], dbaspot_get_text(stmt, 0, NULL));
        arrow_add_text(&row->children[1], dbaspot_get_text(stmt, 1, NULL));
        add_keys(query, &row->children[2], schema, dbaspot_get_text(stmt, 0, NULL));
        arrow_add_null(&row->children[3]);
        arrow_add_end(row);
    }
    dbaspot_stmt_free(stmt);
    arrow_add_end(list);
}

static bool wants_type(const ObjectQuery *query, const char *type)
{
    const char **at = query->table_types;

    while (at && *at && strcmp(*at, type) != 0)
        at++;
    return at == NULL || *at != NULL;
}

static void add_tables(ObjectQuery *query, ArrowNode *list, const char *schema)
{
    ArrowNode *row = &list->children[0];
    dbaspot_stmt *stmt =
        ask(query,
            "SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = $1"
            " AND table_name LIKE coalesce($2, '%') ORDER BY table_name",
            schema, query->table, NULL);

    while (next(query, stmt)) {
        const char *name = dbaspot_get_text(stmt, 0, NULL);
        if (!wants_type(query, dbaspot_get_text(stmt, 1, NULL)))
            continue;
        arrow_add_text(&row->children[0], name);
        arrow_add_text(&row->children[1], dbaspot_get_text(stmt, 1, NULL));
        if (query->depth == DEPTH_COLUMNS) {
            add_columns(query, &row->children[2], schema, name);
            add_constraints(query, &row->children[3], schema, name);
        } else {
            arrow_add_null(&row->children[2]);
            arrow_add_null(&row->children[3]);
        }
        arrow_add_end(row);
    }
    dbaspot_stmt_free(stmt);
    arrow_add_end(list);
}

static void add_schemas(ObjectQuery *query, ArrowNode *list)
{
    ArrowNode *row = &list->children[0];
    dbaspot_stmt *stmt = ask(query,
                             "SELECT schema_name FROM information_schema.schemata"
                             " WHERE schema_name LIKE coalesce($1, '%') ORDER BY schema_name",
                             query->schema, NULL, NULL);

    while (next(query, stmt)) {
        const char *name = dbaspot_get_text(stmt, 0, NULL);
        arrow_add_text(&row->children[0], name);
        if (query->depth == DEPTH_SCHEMAS)
            arrow_add_null(&row->children[1]);
        else
            add_tables(query, &row->children[1], name);
        arrow_add_end(row);
    }
    dbaspot_stmt_free(stmt);
    arrow_add_end(list);
}

/* Only the connection's own database can be looked into; others are named. */
static void add_catalogs(ObjectQuery *query, ArrowNode *root)
{
    dbaspot_stmt *stmt =
        ask(query,
            "SELECT datname, datname = current_database() FROM pg_database WHERE datallowconn"
            " AND datname LIKE coalesce($1, '%') ORDER BY datname",
            query->catalog, NULL, NULL);

    while (next(query, stmt)) {
        arrow_add_text(&root->children[0], dbaspot_get_text(stmt, 0, NULL));
        if (query->depth == DEPTH_CATALOGS)
            arrow_add_null(&root->children[1]);
        else if (dbaspot_get_int64(stmt, 1))
            add_schemas(query, &root->children[1]);
        else
            arrow_add_end(&root->children[1]);
        arrow_add_end(root);
    }
    dbaspot_stmt_free(stmt);
}

/* tidy: allow parameters -- the signature is ADBC's */
static AdbcStatusCode get_objects(AdbcHandle *handle, int depth, const char *catalog,
                                  const char *schema, const char *table, const char **table_types,
                                  const char *column, struct ArrowArrayStream *out,
                                  AdbcError *error)
{
    AdbcConn *conn = handle->private_data;
    ObjectQuery query = {conn->conn, depth, catalog, schema, table, column, table_types, false};
    Scope *scope = scope_open(NULL, "adbc objects");
    ArrowNode *root = arrow_node_new(scope, OBJECTS_LAYOUT);

    add_catalogs(&query, root);
    if (!query.failed) {
        arrow_node_stream(scope, root, OBJECTS_LAYOUT, out);
        return ADBC_STATUS_OK;
    }
    scope_close(scope);
    return adbc_fail_conn(error, conn->conn);
}

static AdbcStatusCode get_table_types(AdbcHandle *handle UNUSED, struct ArrowArrayStream *out,
                                      AdbcError *error UNUSED)
{
    static const char layout[] = "table_type!:u";
    Scope *scope = scope_open(NULL, "adbc table types");
    ArrowNode *root = arrow_node_new(scope, layout);

    arrow_add_text(&root->children[0], "BASE TABLE");
    arrow_add_end(root);
    arrow_add_text(&root->children[0], "VIEW");
    arrow_add_end(root);
    arrow_node_stream(scope, root, layout, out);
    return ADBC_STATUS_OK;
}

static AdbcStatusCode get_table_schema(AdbcHandle *handle, const char *catalog UNUSED,
                                       const char *schema, const char *table,
                                       struct ArrowSchema *out, AdbcError *error)
{
    AdbcConn *conn = handle->private_data;
    dbaspot_stmt *stmt;
    StrBuf sql;

    strbuf_init(&sql);
    strbuf_append_c(&sql, "SELECT * FROM ");
    append_qualified(&sql, schema && schema[0] ? schema : NULL, table);
    int code = dbaspot_prepare(conn->conn, sql.ptr, sql.len, &stmt);
    strbuf_free(&sql);
    if (code != DBASPOT_OK)
        return adbc_fail_conn(error, conn->conn);
    dbaspot_stmt_schema(stmt, out);
    dbaspot_stmt_free(stmt);
    return ADBC_STATUS_OK;
}

void adbc_info_functions(AdbcDriver *driver)
{
    driver->ConnectionGetInfo = get_info;
    driver->ConnectionGetObjects = get_objects;
    driver->ConnectionGetTableSchema = get_table_schema;
    driver->ConnectionGetTableTypes = get_table_types;
}
