// SPDX-License-Identifier: Apache-2.0
//
// What ANALYZE knows, as pg_stats and pg_statistic show it: values are printed as arrays of their
// type. Called for system_views.c; any thread that may read the catalog handle.
#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/security/policy.h"
#include "catalog/statistics.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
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

static void write_stats_row(const ViewWalk *walk, const Table *table, const Column *column,
                            const ColumnStatistics *s)
{
    RowWriter *w = walk->writer;
    const Object *schema = catalog_by_oid(walk->catalog, table->object.schema);

    writer_text(w, schema ? schema->name : STR(""));
    writer_text(w, table->object.name);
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

/* What a slot of pg_statistic holds. */
typedef struct Slot {
    enum { SLOT_EMPTY, SLOT_COMMON, SLOT_HISTOGRAM, SLOT_CORRELATION } kind;
    const double *numbers;
    uint32_t numbers_count;
    const Datum *values;
    uint32_t values_count;
} Slot;

static void write_statistic_row(const ViewWalk *walk, const Table *table, const Column *column,
                                const ColumnStatistics *s)
{
    enum { SLOTS = 5 };
    RowWriter *w = walk->writer;
    Oid type = column->type.oid == OID_VARCHAR ? OID_TEXT : column->type.oid;
    Slot slots[SLOTS] = {0}, *next = slots;

    if (s->common_count)
        *next++ =
            (Slot){SLOT_COMMON, s->common_fraction, s->common_count, s->common, s->common_count};
    if (s->bounds_count)
        *next++ = (Slot){SLOT_HISTOGRAM, .values = s->bounds, .values_count = s->bounds_count};
    *next = (Slot){SLOT_CORRELATION, &s->correlation, .numbers_count = 1};
    writer_int(w, table->object.oid);
    writer_int(w, view_attnum(column->id));
    writer_real(w, s->null_fraction);
    writer_int(w, (int64_t)s->width);
    writer_real(w, distinct_shown(table->statistics, s));
    for (int i = 0; i < SLOTS; i++)
        writer_int(w, slots[i].kind);
    for (int i = 0; i < SLOTS; i++) {
        const OperatorInfo *op =
            operator_exact(slots[i].kind == SLOT_COMMON ? "=" : "<", type, type);
        writer_int(w, slots[i].kind && op ? op->oid : 0);
    }
    for (int i = 0; i < SLOTS; i++)
        writer_int(w, !slots[i].kind      ? 0
                      : column->collation ? column->collation
                                          : view_type_collation(type_info(type)));
    for (int i = 0; i < SLOTS; i++)
        write_fractions(walk, slots[i].numbers, slots[i].numbers_count);
    for (int i = 0; i < SLOTS; i++)
        write_values(walk, column->type, slots[i].values, slots[i].values_count);
    writer_end(w);
}

typedef struct StatsWalk {
    ViewWalk view;
    void (*write)(const ViewWalk *, const Table *, const Column *, const ColumnStatistics *);
} StatsWalk;

/* Only the columns whose values the session may read. */
static bool write_table_stats(void *arg, const Object *object)
{
    const StatsWalk *walk = arg;
    const Catalog *catalog = walk->view.catalog;
    const Table *table = (const Table *)object;

    if (row_security_binds_session(catalog, object))
        return true;
    bool reads_all = acl_session_may_read(catalog, object);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        const ColumnStatistics *s = statistics_column(table->statistics, column->id);
        if (s && (reads_all || column_acl_held(catalog, catalog_session(catalog)->role, object->oid,
                                               view_attnum(column->id), false) &
                                   ACL_SELECT))
            walk->write(&walk->view, table, column, s);
    }
    return walk->view.ctx->error.status == OK;
}

Status view_pg_stats(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    view_each(writer, OBJECT_TABLE, write_table_stats,
              &(StatsWalk){{ctx, writer, catalog}, write_stats_row});
    return ctx->error.status;
}

Status view_pg_statistic(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    view_each(writer, OBJECT_TABLE, write_table_stats,
              &(StatsWalk){{ctx, writer, catalog}, write_statistic_row});
    return ctx->error.status;
}
