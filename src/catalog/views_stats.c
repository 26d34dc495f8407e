// SPDX-License-Identifier: Apache-2.0
//
// What ANALYZE knows, as pg_stats shows it: values are printed as arrays of their type. Called for
// system_views.c; any thread that may read the catalog handle.
#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/security/policy.h"
#include "catalog/statistics.h"
#include "catalog/view_int.h"
#include "types/io.h"

/* An anyarray: the text of an array. */
static void write_values(const ViewWalk *walk, SqlType type, const Datum *values, uint32_t count)
{
    RowWriter *w = walk->writer;
    const SessionInfo *session = catalog_session(walk->catalog);
    const TypeInfo *info = type_info(type.oid);
    Datum array = {.type = sql_type(info->array)};
    StrBuf text;

    if (count == 0 || info->array == 0 ||
        array_make_1d(walk->ctx, writer_scope(w), sql_type(type.oid), values, count,
                      &array.string) != OK) {
        writer_null(w);
        return;
    }
    strbuf_init(&text);
    type_output_datum(&text, &array, session ? session->io : NULL);
    writer_text(w, str_copy(writer_scope(w), strbuf_str(&text)));
    strbuf_free(&text);
}

static void write_fractions(const ViewWalk *walk, const double *fractions, uint32_t count)
{
    Datum *items = scope_new_array(writer_scope(walk->writer), Datum, count + 1);

    for (uint32_t i = 0; i < count; i++)
        items[i] = (Datum){.type = sql_type(OID_FLOAT4), .float32 = (float)fractions[i]};
    if (count)
        writer_array(walk->writer, OID_FLOAT4, items, count);
    else
        writer_null(walk->writer);
}

/* PostgreSQL's way: a number of values, or, where it grows with the table, minus their share. */
static double distinct_shown(const TableStatistics *table, const ColumnStatistics *column)
{
    return table->rows > 0 && column->distinct > table->rows * 0.1 ? -column->distinct / table->rows
                                                                   : column->distinct;
}

static bool write_table_stats(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    RowWriter *w = walk->writer;
    const Table *table = (const Table *)object;
    const Object *schema = catalog_by_oid(walk->catalog, object->schema);

    if (row_security_binds_session(walk->catalog, object))
        return true;
    bool reads_all = acl_session_may_read(walk->catalog, object);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        const ColumnStatistics *s = statistics_column(table->statistics, column->id);
        if (s == NULL ||
            !(reads_all || column_acl_held(walk->catalog, catalog_session(walk->catalog)->role,
                                           object->oid, view_attnum(column->id), false) &
                               ACL_SELECT))
            continue;
        writer_text(w, schema ? schema->name : STR(""));
        writer_text(w, object->name);
        writer_text(w, column->name);
        writer_real(w, s->null_fraction);
        writer_int(w, (int64_t)s->width);
        writer_real(w, distinct_shown(table->statistics, s));
        write_values(walk, column->type, s->common, s->common_count);
        write_fractions(walk, s->common_fraction, s->common_count);
        write_values(walk, column->type, s->bounds, s->bounds_count);
        writer_real(w, s->correlation);
        writer_end(w);
    }
    return walk->ctx->error.status == OK;
}

Status view_pg_stats(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};

    catalog_each(catalog, OBJECT_TABLE, write_table_stats, &walk);
    return ctx->error.status;
}
