// SPDX-License-Identifier: Apache-2.0
//
// Each list of columns has an index for each of its key columns. An index has the values that were
// looked up so far, or all. See catalog_rows.h.
#include "commands/introspect/catalog_rows.h"

#include "base/map.h"
#include "catalog/postgres18/shapes.h"

/* A look-up by a key of the catalog costs about as much as reading this many of its rows. Only the
   oid of a user's object spares it a pass over the built-in ones. */
#define ROWS_OF_USER_LOOKUP 3
#define ROWS_OF_LOOKUP      30

typedef struct RowIndex {
    SystemViewScan scan;
    uint32_t column_at[CATALOG_COLUMNS_MAX];
    StrMap *rows;     /* CatalogRows, by the bytes of the key */
    double rows_left; /* that look-ups may cost before the whole catalog is kept */
    bool is_whole;
} RowIndex;

struct CatalogReader {
    Scope *scope;
    Scope *scratch; /* for the batches of one scan */
    const Catalog *catalog;
    uint64_t version;
    Oid role;
    bool is_postgres_18;
    U64Map *indexes; /* RowIndex, by the address of its key's name in the CatalogColumns */
};

CatalogReader *catalog_reader_new(Scope *scope)
{
    CatalogReader *self = scope_new(scope, CatalogReader);

    self->scope = scope_open(scope, "catalog rows");
    self->scratch = scope_open(scope, "catalog scan");
    return self;
}

void catalog_reader_refresh(CatalogReader *self, const Catalog *catalog, Oid role)
{
    if (self->catalog == catalog && self->version == catalog_version(catalog) &&
        self->role == role && self->is_postgres_18 == catalog_is_postgres_18(catalog))
        return;
    scope_reset(self->scope);
    self->catalog = catalog;
    self->version = catalog_version(catalog);
    self->role = role;
    self->is_postgres_18 = catalog_is_postgres_18(catalog);
    self->indexes = u64map_new(self->scope);
}

static uint32_t position_of(const SystemView *view, const char *column)
{
    uint32_t at = 0;

    while (at < view->columns_count && strcmp(view->columns[at].name, column) != 0)
        at++;
    ASSERT(at < view->columns_count);
    return at;
}

static RowIndex *index_of(CatalogReader *self, const CatalogColumns *columns, uint32_t key_at)
{
    RowIndex *index = u64map_get(self->indexes, (uintptr_t)&columns->names[key_at]);

    if (index)
        return index;
    const SystemView *view = system_view_find(STR("pg_catalog"), str_from(columns->relation));
    uint32_t count = 0;

    view = system_view_shape(view, self->is_postgres_18);
    index = scope_new(self->scope, RowIndex);
    for (uint32_t i = 0; i < CATALOG_COLUMNS_MAX; i++) {
        if (columns->names[i])
            index->column_at[count++] = position_of(view, columns->names[i]);
    }
    index->scan = (SystemViewScan){.view = view,
                                   .column_at = index->column_at,
                                   .columns_count = count,
                                   .key_at = position_of(view, columns->names[key_at])};
    index->rows = strmap_new(self->scope);
    index->rows_left =
        system_view_key(view, index->scan.key_at) ? system_view_estimate(view, self->catalog) : 1;
    u64map_put(self->indexes, (uintptr_t)&columns->names[key_at], index);
    return index;
}

static Str key_bytes(const Datum *key)
{
    return key->type.oid == OID_NAME ? datum_str(key)
                                     : str_make((const char *)&key->int64, sizeof key->int64);
}

static CatalogRows *rows_of_key(CatalogReader *self, const RowIndex *index, Str key)
{
    CatalogRows *rows = strmap_get(index->rows, key);

    if (rows == NULL) {
        rows = scope_new(self->scope, CatalogRows);
        strmap_put(index->rows, str_copy(self->scope, key), rows);
    }
    return rows;
}

static const Datum *copy_row(Scope *scope, const CatalogColumns *columns, const Datum *values)
{
    Datum *row = scope_new_array(scope, Datum, CATALOG_COLUMNS_MAX);

    for (uint32_t i = 0; i < CATALOG_COLUMNS_MAX; i++) {
        if (columns->names[i])
            row[i] = datum_copy(scope, &values[i]);
    }
    return row;
}

/* Keeps the rows with that key, or all if it is NULL. */
static void keep_rows(CatalogReader *self, const CatalogColumns *columns, uint32_t key_at,
                      const Datum *key, const Batch *batch)
{
    const RowIndex *index = index_of(self, columns, key_at);
    Datum values[CATALOG_COLUMNS_MAX] = {0};

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        for (uint32_t i = 0, at = 0; i < CATALOG_COLUMNS_MAX; i++) {
            if (columns->names[i])
                values[i] = datum_from_vector(&batch->columns[at++], row);
        }
        if (values[key_at].is_null ||
            (key && !str_equal(key_bytes(key), key_bytes(&values[key_at]))))
            continue;
        const Datum *copy = copy_row(self->scope, columns, values);
        CatalogRows *rows = rows_of_key(self, index, key_bytes(&copy[key_at]));

        array_push(self->scope, rows, copy);
    }
}

static Status find_rows(Ctx *ctx, CatalogReader *self, const CatalogColumns *columns,
                        uint32_t key_at, const Datum *key, CatalogRows *out)
{
    Status st = OK;
    RowIndex *index = index_of(self, columns, key_at);
    const CatalogRows *found = strmap_get(index->rows, key_bytes(key));
    SystemViewScan scan = index->scan;
    Batch *batches;
    uint32_t count;

    *out = found ? *found : (CatalogRows){0};
    if (found || index->is_whole)
        return OK;
    bool keeps_all = index->rows_left <= 0;
    if (!keeps_all && system_view_key(scan.view, scan.key_at))
        scan.key = key;
    TRY(system_view_batches(ctx, self->scratch, self->catalog, &scan, &batches, &count));
    if (keeps_all) {
        index->rows = strmap_new(self->scope);
        index->is_whole = true;
    } else {
        bool is_users = key->type.oid == OID_OID && key->int64 >= OID_USER_MIN;

        index->rows_left -= is_users ? ROWS_OF_USER_LOOKUP : ROWS_OF_LOOKUP;
    }
    for (uint32_t i = 0; i < count; i++)
        keep_rows(self, columns, key_at, keeps_all ? NULL : key, &batches[i]);
    *out = *rows_of_key(self, index, key_bytes(key));
done:
    scope_reset(self->scratch);
    return st;
}

Status catalog_rows_by_oid(Ctx *ctx, CatalogReader *self, const CatalogColumns *columns,
                           uint32_t key_at, Oid oid, CatalogRows *out)
{
    return find_rows(ctx, self, columns, key_at, &(Datum){.type = sql_type(OID_OID), .int64 = oid},
                     out);
}

Status catalog_rows_by_name(Ctx *ctx, CatalogReader *self, const CatalogColumns *columns,
                            uint32_t key_at, Str name, CatalogRows *out)
{
    Datum key = datum_string(OID_NAME, name);

    return find_rows(ctx, self, columns, key_at, &key, out);
}
