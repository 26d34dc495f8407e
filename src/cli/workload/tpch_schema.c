// SPDX-License-Identifier: Apache-2.0
//
// SQL statements of the TPC-H schema (see tpch_schema.h), put together from tpch_schema.def, which
// is read once for the columns, once for the primary keys and once for the foreign keys. Called by
// the loader; any thread.
#include "cli/workload/tpch_schema.h"

#include "cli/workload/tpch_csv.h"

static const struct {
    TpchTable table;
    const char *name;
    const char *type;
} COLUMNS[] = {
#define TPCH_TABLE(id, name, key, stream)
#define TPCH_COLUMN(id, name, type) {id, name, type},
#define TPCH_FOREIGN_KEY(id, columns, table, keys)
#include "cli/workload/tpch_schema.def"
#undef TPCH_TABLE
#undef TPCH_COLUMN
#undef TPCH_FOREIGN_KEY
};

static const char *const PRIMARY_KEYS[] = {
#define TPCH_TABLE(id, name, key, stream) [id] = key,
#define TPCH_COLUMN(id, name, type)
#define TPCH_FOREIGN_KEY(id, columns, table, keys)
#include "cli/workload/tpch_schema.def"
#undef TPCH_TABLE
#undef TPCH_COLUMN
#undef TPCH_FOREIGN_KEY
};

static const struct {
    TpchTable table;
    const char *columns;
    const char *other;
    const char *keys;
} FOREIGN_KEYS[] = {
#define TPCH_TABLE(id, name, key, stream)
#define TPCH_COLUMN(id, name, type)
#define TPCH_FOREIGN_KEY(id, columns, table, keys) {id, columns, table, keys},
#include "cli/workload/tpch_schema.def"
#undef TPCH_TABLE
#undef TPCH_COLUMN
#undef TPCH_FOREIGN_KEY
};

char *tpch_schema_create_sql(Scope *scope, TpchTable table)
{
    char *columns = scope_strdup(scope, "");

    ASSERT(table < TPCH_TABLES);
    for (size_t i = 0; i < ARRAY_COUNT(COLUMNS); i++)
        if (COLUMNS[i].table == table)
            columns = scope_printf(scope, "%s%s %s NOT NULL, ", columns, COLUMNS[i].name,
                                   COLUMNS[i].type);
    return scope_printf(scope, "CREATE TABLE %s (%sPRIMARY KEY (%s))", tpch_table_name(table),
                        columns, PRIMARY_KEYS[table]);
}

char *tpch_schema_foreign_key_sql(Scope *scope, int index)
{
    ASSERT(index >= 0);
    if ((size_t)index >= ARRAY_COUNT(FOREIGN_KEYS))
        return NULL;
    return scope_printf(scope, "ALTER TABLE %s ADD FOREIGN KEY (%s) REFERENCES %s (%s)",
                        tpch_table_name(FOREIGN_KEYS[index].table), FOREIGN_KEYS[index].columns,
                        FOREIGN_KEYS[index].other, FOREIGN_KEYS[index].keys);
}

static void put_header(const FillTable *table, CsvEol eol, StrBuf *out)
{
    tpch_csv_put_header((TpchTable)table->which, eol, out);
}

static int64_t put_units(const FillTable *table, CsvEol eol, int64_t first, int64_t count,
                         StrBuf *out)
{
    return tpch_csv_put_units(table->maker, (TpchTable)table->which, eol, first, count, out);
}

void tpch_schema_data(Scope *scope, const Tpch *tpch, FillData *out)
{
    const char **finish =
        scope_new_array(scope, const char *, ARRAY_COUNT(FOREIGN_KEYS) + TPCH_TABLES + 1);
    size_t count = 0;

    for (; count < ARRAY_COUNT(FOREIGN_KEYS); count++)
        finish[count] = tpch_schema_foreign_key_sql(scope, (int)count);
    *out = (FillData){.tables_count = TPCH_TABLES, .finish_sql = finish};
    out->tables = scope_new_array(scope, FillTable, TPCH_TABLES);
    for (TpchTable table = 0; table < TPCH_TABLES; table++) {
        finish[count++] = scope_printf(scope, "ANALYZE %s", tpch_table_name(table));
        out->tables[table] = (FillTable){.name = tpch_table_name(table),
                                         .create_sql = tpch_schema_create_sql(scope, table),
                                         .units_count = tpch_units_count(tpch, table),
                                         .rows_expected = tpch_rows_expected(tpch, table),
                                         .put_header = put_header,
                                         .put_units = put_units,
                                         .maker = tpch,
                                         .which = (int)table};
    }
}

const char *tpch_schema_shard_key(TpchTable table)
{
    return table <= TPCH_SUPPLIER ? "" : PRIMARY_KEYS[table];
}
