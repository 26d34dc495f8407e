// SPDX-License-Identifier: Apache-2.0
//
// pg_catalog's tables of objects: namespaces, classes, attributes, indexes, constraints, databases.
// Columns in the order of system_views.def. See PostgreSQL 15, chapter 53.
#include "base/array.h"
#include "catalog/class/class.h"
#include "catalog/constraint/not_null.h"
#include "catalog/external/foreign_check.h"
#include "catalog/external/members.h"
#include "catalog/external/own_schema.h"
#include "catalog/external/wrapper.h"
#include "catalog/iceberg/option.h"
#include "catalog/partition/partition.h"
#include "catalog/partition/views.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/property.h"
#include "catalog/retention/policy.h"
#include "catalog/routine/views.h"
#include "catalog/rule/rule.h"
#include "catalog/security/policy.h"
#include "catalog/table_layout.h"
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "catalog/types/system_column.h"
#include "catalog/types/typed_table.h"
#include "catalog/types/views_index.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

#include <ctype.h>
#include <stdlib.h>

Status view_empty(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    (void)ctx;
    (void)writer;
    (void)catalog;
    return OK;
}

int view_attnum(uint32_t column_id)
{
    return (int)column_id + 1;
}

void view_nulls(RowWriter *writer, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        writer_null(writer);
}

static Status walk(Ctx *ctx, RowWriter *writer, const Catalog *catalog, ObjectKind kind,
                   bool (*visit)(void *arg, const Object *))
{
    ViewWalk walk = {ctx, writer, catalog};

    view_each(writer, kind, visit, &walk);
    return ctx->error.status;
}

static bool write_namespace(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;

    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_int(w, object->owner);
    writer_acl(w, object);
    writer_end(w);
    return true;
}

Status view_pg_namespace(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Object own = own_views_schema.object;

    own.acl = NULL; /* a dump must not grant anything on it */
    own.acl_count = 0;
    if (catalog_extension(catalog, OWN_VIEWS_EXTENSION))
        write_namespace(&(ViewWalk){ctx, writer, catalog}, &own);
    return walk(ctx, writer, catalog, OBJECT_SCHEMA, write_namespace);
}

typedef struct ClassRow {
    const Object *object;
    Oid am;
    double tuples;
    bool has_index;
    bool shared;
    bool lacks_type;
    RelationId storage; /* 0: it has no pages, or they have not been counted */
    char kind;
    uint32_t columns;
    uint32_t checks;
    bool has_triggers; /* foreign keys from or to it: tools look for them then */
    Str options;       /* "name=value,…" */
} ClassRow;

/* In quotes unless it is all small letters, digits and underscores. */
static void append_name(StrBuf *out, Str name)
{
    bool plain = true;

    for (size_t i = 0; i < name.len; i++)
        plain = plain && (islower(name.ptr[i]) || isdigit(name.ptr[i]) || name.ptr[i] == '_');
    if (plain) {
        strbuf_append_str(out, name);
        return;
    }
    strbuf_append_char(out, '"');
    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] == '"')
            strbuf_append_char(out, '"');
        strbuf_append_char(out, name.ptr[i]);
    }
    strbuf_append_char(out, '"');
}

/* "bloom=3 7" as it was given: by names. */
static Str bloom_option(Scope *scope, const Table *table, Str prefix, Str ids)
{
    StrBuf text;
    uint32_t id;

    strbuf_init(&text);
    strbuf_append_str(&text, prefix);
    for (bool first = true; table_layout_next_id(&ids, &id);) {
        for (uint32_t i = 0; i < table->columns_count; i++) {
            if (table->columns[i].id != id)
                continue;
            strbuf_append_c(&text, first ? "" : ", ");
            append_name(&text, table->columns[i].name);
            first = false;
        }
    }
    Str shown = str_copy(scope, strbuf_str(&text));
    strbuf_free(&text);
    return shown;
}

/* `table` NULL: the options are an index's. */
static void write_options(RowWriter *w, const Table *table, Str options)
{
    ARRAY(Datum) items = {0};

    while (options.len) {
        const char *comma = memchr(options.ptr, ',', options.len);
        size_t length = comma ? (size_t)(comma - options.ptr) : options.len;
        Str item = {options.ptr, length};
        const char *equals = memchr(item.ptr, '=', length);
        Str prefix = {item.ptr, equals ? (size_t)(equals + 1 - item.ptr) : 0};
        if (table && equals && table_layout_lists_columns(str_make(prefix.ptr, prefix.len - 1)))
            item = bloom_option(writer_scope(w), table, prefix,
                                (Str){item.ptr + prefix.len, length - prefix.len});
        array_push(writer_scope(w), &items,
                   (Datum){.type = sql_type(OID_TEXT), .string = strview_make(item.ptr, item.len)});
        options =
            (Str){options.ptr + length + (comma != NULL), options.len - length - (comma != NULL)};
    }
    if (items.count)
        writer_array(w, OID_TEXT, items.data, items.count);
    else
        writer_null(w);
}

/* In PostgreSQL's pages, so that it agrees with pg_relation_size. */
static int64_t pages_of(const Catalog *catalog, RelationId relation)
{
    enum { PAGE_BYTES = 8192 };
    uint64_t rows, bytes = 0;

    storage_relation_size(catalog_storage(catalog), relation, &rows, &bytes);
    return (int64_t)MIN((bytes + PAGE_BYTES - 1) / PAGE_BYTES, INT32_MAX);
}

static void write_class_row(const ViewWalk *walk, const ClassRow *row)
{
    RowWriter *w = walk->writer;

    writer_int(w, row->object->oid);
    writer_text(w, row->object->name);
    writer_int(w, row->object->schema);
    writer_int(w,
               row->lacks_type || strchr("iS", row->kind) ? 0 : type_of_relation(row->object->oid));
    writer_int(w, row->object->owner);
    writer_int(w, row->am);
    writer_int(w, row->kind == 'v' || row->kind == 'c' ? 0 : row->object->oid);
    writer_int(w, row->storage && writer_wants(w, "relpages")
                      ? pages_of(walk->catalog, row->storage)
                      : row->kind == 'S');
    writer_real(w, row->tuples);
    writer_bool(w, row->has_index);
    writer_bool(w, row->shared);
    writer_c(w, relation_persistence(walk->catalog, row->object));
    writer_text(w, (Str){&row->kind, 1});
    writer_int(w, row->columns);
    writer_int(w, row->checks);
    writer_bool(w, row->kind == 'v' || row->kind == 'm' || /* its query is a rule */
                       catalog_rule(walk->catalog, writer_scope(w), row->object->oid, 0));
    writer_bool(
        w,
        row->has_triggers ||
            catalog_parts(walk->catalog, writer_scope(w), OBJECT_TRIGGER, row->object->oid).count);
    writer_bool(w, property_is_true(row->object, PROPERTY_ROW_SECURITY));
    writer_bool(w, property_is_true(row->object, PROPERTY_FORCE_ROW_SECURITY));
    writer_bool(w, row->kind != 'm' || ((const Table *)row->object)->definition->populated);
    const char *identity = property_get(row->object, PROPERTY_REPLICA_IDENTITY);
    if (!strchr("rm", row->kind) || row->object->schema == OID_SCHEMA_PG_CATALOG)
        identity = "n";
    writer_c(w, identity ? identity : "d");
    writer_acl(w, row->object);
    write_options(w, row->object->kind == OBJECT_TABLE ? (const Table *)row->object : NULL,
                  row->options);
    if (typed_table_type(row->object))
        writer_int(writer_override(w, "reloftype"), typed_table_type(row->object));
    view_partition_class(w, row->object);
    writer_end(w);
}

/* Version 15 shows a NOT NULL that awaits validation as a check, which pg_dump restores rightly. */
static bool is_shown_as_check(RowWriter *w, const CheckConstraint *check)
{
    return check->not_null_attnum == 0 || !writer_is_18(w);
}

static uint32_t count_checks(RowWriter *w, const Table *table)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->checks_count; i++)
        count += is_shown_as_check(w, &table->checks[i]);
    return count;
}

static bool write_table_class(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    Scope *scope = writer_scope(((ViewWalk *)arg)->writer);
    const Table *table = (const Table *)object;

    write_class_row(
        arg, &(ClassRow){
                 .object = object,
                 .am = 2,
                 .tuples = table->rows_estimate,
                 .storage = table->rows_estimate > 0 ? table->relation_id : 0,
                 .has_index = table->indexes_count > 0,
                 .has_triggers = table->foreign_keys_count + table->referrers_count > 0,
                 .kind = table->definition ? 'm' : 'r',
                 .columns = table->columns_count,
                 .checks = count_checks(((ViewWalk *)arg)->writer, table),
                 .options = iceberg_shown_options(
                     walk->catalog, scope, retention_shown_options(walk->catalog, scope, table))});
    return true;
}

static bool write_index_class(void *arg, const Object *object)
{
    const Index *index = (const Index *)object;
    const Table *table = (const Table *)catalog_by_oid(((ViewWalk *)arg)->catalog, index->table);
    double rows = table ? MAX(table->rows_estimate, 0) : 0;

    write_class_row(arg,
                    &(ClassRow){.object = object,
                                .tuples = rows,
                                .storage = rows > 0 && !index->clustered ? index->relation_id : 0,
                                .am = index_methods[index->method].oid,
                                .options = index->options,
                                .kind = 'i',
                                .columns = index->columns_count + index->included_count});
    return true;
}

static bool write_sequence_class(void *arg, const Object *object)
{
    write_class_row(arg, &(ClassRow){.object = object, .tuples = 1, .kind = 'S', .columns = 3});
    return true;
}

/* Options have no written form if an earlier release set them, or WITH CHECK OPTION. */
static Str view_options(Scope *scope, const View *view)
{
    static const char *const checks[] = {NULL, "local", "cascaded"};
    Object all = view->object;
    const char *list = "";
    Property option;

    for (Str rest = view->object.properties; property_next(&rest, PROPERTY_OPTION, &option);) {
        if (!property_get(&all, scope_printf(scope, PROPERTY_WRITTEN "%s", option.name)))
            property_set(scope, &all, PROPERTY_WRITTEN, option);
    }
    property_set(scope, &all, PROPERTY_WRITTEN,
                 (Property){"check_option", checks[view->check_option]});
    for (Str rest = all.properties; property_next(&rest, PROPERTY_WRITTEN, &option);)
        list = scope_printf(scope, "%s%s%s=%s", list, *list ? "," : "", option.name, option.value);
    return str_from(list);
}

static bool write_view_class(void *arg, const Object *object)
{
    const View *view = (const View *)object;
    Scope *scope = writer_scope(((ViewWalk *)arg)->writer);
    bool foreign = is_foreign_table(object);

    write_class_row(arg,
                    &(ClassRow){.object = object,
                                .tuples = -1,
                                .kind = foreign ? 'f' : 'v',
                                .columns = foreign ? foreign_as_table(scope, view)->next_column_id
                                                   : view->columns_count,
                                .checks = foreign ? foreign_checks(scope, object).count : 0,
                                .options = foreign ? STR("") : view_options(scope, view)});
    return true;
}

static bool write_composite_class(void *arg, const Object *object)
{
    Object relation = *object;

    relation.oid = type_relation(object->oid);
    if (type_is_composite(object->oid))
        write_class_row(arg, &(ClassRow){.object = &relation,
                                         .tuples = -1,
                                         .kind = 'c',
                                         .columns = ((const UserType *)object)->columns_count});
    return true;
}

/* Views that PostgreSQL lacks always work, but are listed only with their extension: migration
   tools would take them for the application's. */
static bool is_hidden(const Catalog *catalog, const SystemView *view)
{
    if (strcmp(view->schema, "dbaspot") == 0)
        return !catalog_extension(catalog, OWN_VIEWS_EXTENSION);
    if (strcmp(view->schema, GRAPH_VIEWS_SCHEMA) == 0)
        return true;
    if (view->is_18 && !catalog_is_postgres_18(catalog))
        return true;
    return view->extension && !catalog_extension(catalog, view->extension);
}

static Oid schema_of(const SystemView *view)
{
    if (strcmp(view->schema, "dbaspot") == 0)
        return OID_SCHEMA_OWN_VIEWS;
    return strcmp(view->schema, "pg_catalog") == 0 ? OID_SCHEMA_PG_CATALOG : OID_SCHEMA_INFORMATION;
}

Status view_pg_class(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = OK;
    uint32_t count = 0;
    const SystemView *views = view_wants_built_in(writer) ? system_view_rows(&count) : NULL;
    const ViewWalk self = {ctx, writer, catalog};

    for (uint32_t i = 0; i < count; i++) {
        if (!view_wants(writer, views[i].oid, views[i].name) || is_hidden(catalog, &views[i]))
            continue;
        Object object = {.oid = views[i].oid,
                         .schema = schema_of(&views[i]),
                         .owner = OID_ROLE_POSTGRES,
                         .name = str_from(views[i].name)};
        bool table = system_view_is_table(&views[i]);
        write_class_row(
            &self,
            &(ClassRow){
                .object = &object,
                .am = table ? 2 : 0,
                .shared = views[i].is_shared,
                .lacks_type = views[i].row_type == NULL,
                .kind = table ? 'r' : 'v',
                .tuples = -1,
                .columns =
                    system_view_shape(&views[i], catalog_is_postgres_18(catalog))->columns_count});
    }
    TRY(walk(ctx, writer, catalog, OBJECT_TABLE, write_table_class));
    TRY(walk(ctx, writer, catalog, OBJECT_INDEX, write_index_class));
    TRY(walk(ctx, writer, catalog, OBJECT_SEQUENCE, write_sequence_class));
    TRY(walk(ctx, writer, catalog, OBJECT_VIEW, write_view_class));
    TRY(walk(ctx, writer, catalog, OBJECT_TYPE, write_composite_class));
done:
    return st;
}

typedef struct AttributeRow {
    Oid relation;
    Str name;
    SqlType type;
    int number;
    bool not_null;
    bool has_default;
    char identity; /* 'a', 'd' or 0 */
    bool generated, is_virtual;
    bool dropped;
    Oid domain;
    Oid collation;
    bool is_uncollated; /* although its type has a collation */
} AttributeRow;

static void write_tuning(RowWriter *w, const AttributeRow *row)
{
    static const char *const names[] = {"attstattarget", "attndims", "attstorage",
                                        "attcompression"};
    const Object *table = catalog_by_oid(writer_catalog(w), row->relation);

    for (size_t i = 0; table && table->properties.len && i < ARRAY_COUNT(names); i++) {
        const char *value = property_get(table, scope_printf(writer_scope(w), PROPERTY_COLUMN,
                                                             (uint32_t)row->number - 1, names[i]));
        if (value && i < 2)
            writer_int(writer_override(w, names[i]), strtol(value, NULL, 10));
        else if (value)
            writer_c(writer_override(w, names[i]), value);
    }
    if (table && is_foreign_table(table))
        writer_properties(writer_override(w, "attfdwoptions"), table,
                          foreign_column_options(writer_scope(w), (uint32_t)row->number - 1));
}

static void write_attribute_row(RowWriter *w, const AttributeRow *row)
{
    const TypeInfo *info = type_info(row->type.oid);

    writer_int(w, row->relation);
    writer_text(w, row->name);
    writer_int(w, row->domain ? row->domain : row->type.oid);
    writer_int(w, info ? info->length : 0);
    writer_int(w, row->number);
    writer_int(w, info && info->element && info->length == -1 ? 1 : 0);
    writer_int(w, row->domain ? -1 : row->type.typmod);
    writer_bool(w, info && view_type_by_value(info));
    writer_c(w, info ? view_type_alignment(info) : "i");
    writer_c(w, info ? view_type_storage(info) : "p");
    writer_bool(w, row->not_null);
    writer_bool(w, row->has_default);
    writer_text(w, (Str){&row->identity, row->identity != 0});
    /* pg_dump 15 would take the expression of a virtual column for a default. */
    writer_c(w, row->is_virtual && writer_is_18(w) ? "v" : row->generated ? "s" : "");
    writer_bool(w, row->dropped);
    writer_int(w, row->collation                ? row->collation
                  : info && !row->is_uncollated ? view_type_collation(info)
                                                : 0);
    if (row->relation >= OID_USER_MIN && row->number > 0) {
        write_tuning(w, row);
        view_partition_attribute(w, row->relation, row->name);
        writer_column_acl(w, row->relation, row->number);
    } else if (row->relation >= OID_USER_MIN && row->number == TABLEOID_ATTNUM) {
        writer_column_acl(w, row->relation, row->number);
    } else {
        writer_null(w);
    }
    writer_end(w);
}

static void write_columns(RowWriter *w, Oid relation, const Column *columns, uint32_t count)
{
    const Object *object = writer_is_18(w) ? catalog_by_oid(writer_catalog(w), relation) : NULL;
    const Table *table = object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;

    for (uint32_t i = 0; i < count; i++) {
        const Column *c = &columns[i];
        write_attribute_row(
            w, &(AttributeRow){.relation = relation,
                               .name = c->name,
                               .type = c->type,
                               .number = view_attnum(c->id),
                               .not_null = c->not_null || (table && not_null_pending(table, c)),
                               .is_virtual = c->is_virtual,
                               .has_default = c->default_sql.len > 0 && !column_is_identity(c),
                               .generated = c->generated == GENERATED_STORED,
                               .domain = c->domain,
                               .collation = c->collation,
                               .identity = c->generated == GENERATED_ALWAYS_IDENTITY       ? 'a'
                                           : c->generated == GENERATED_BY_DEFAULT_IDENTITY ? 'd'
                                                                                           : 0});
    }
}

static const Column *column_by_id(const Table *table, uint32_t id)
{
    for (uint32_t i = 0; table && i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return &table->columns[i];
    }
    return NULL;
}

/* The numbers that no column has any more. */
static void write_dropped_columns(RowWriter *w, const Table *table)
{
    for (uint32_t id = 0; id < table->next_column_id; id++) {
        if (column_by_id(table, id))
            continue;
        Str name = str_from(
            scope_printf(writer_scope(w), "........pg.dropped.%d........", view_attnum(id)));
        write_attribute_row(w, &(AttributeRow){.relation = table->object.oid,
                                               .name = name,
                                               .type = {OID_INVALID, -1},
                                               .number = view_attnum(id),
                                               .dropped = true});
    }
}

static void write_system_columns(RowWriter *w, Oid relation)
{
    static const struct {
        const char *name;
        Oid type;
    } columns[] = {{"ctid", OID_TID}, {"xmin", OID_XID}, {"cmin", OID_CID},
                   {"xmax", OID_XID}, {"cmax", OID_CID}, {"tableoid", OID_OID}};

    for (int i = 0; i < (int)ARRAY_COUNT(columns); i++)
        write_attribute_row(w, &(AttributeRow){.relation = relation,
                                               .name = str_from(columns[i].name),
                                               .type = sql_type(columns[i].type),
                                               .number = -1 - i,
                                               .not_null = true});
}

static bool write_sequence_attributes(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Column columns[] = {{0, STR("last_value"), {OID_INT8, -1}, .not_null = true},
                              {1, STR("log_cnt"), {OID_INT8, -1}, .not_null = true},
                              {2, STR("is_called"), {OID_BOOL, -1}, .not_null = true}};

    write_columns(w, object->oid, columns, ARRAY_COUNT(columns));
    write_system_columns(w, object->oid);
    return true;
}

static bool write_table_attributes(void *arg, const Object *object)
{
    const Table *table = (const Table *)object;
    RowWriter *w = ((ViewWalk *)arg)->writer;

    write_columns(w, object->oid, table->columns, table->columns_count);
    write_dropped_columns(w, table);
    write_system_columns(w, object->oid);
    return true;
}

static bool write_view_attributes(void *arg, const Object *object)
{
    const View *view = (const View *)object;
    RowWriter *w = ((ViewWalk *)arg)->writer;

    if (is_foreign_table(object)) {
        write_columns(w, object->oid, view->columns, view->columns_count);
        write_dropped_columns(w, foreign_as_table(writer_scope(w), view));
        return true;
    }
    Column *columns = scope_new_array(writer_scope(w), Column, view->columns_count + 1);

    for (uint32_t i = 0; i < view->columns_count; i++) {
        columns[i] = view->columns[i];
        columns[i].id = i;
    }
    write_columns(((ViewWalk *)arg)->writer, object->oid, columns, view->columns_count);
    return true;
}

static bool write_composite_attributes(void *arg, const Object *object)
{
    const UserType *type = (const UserType *)object;
    Column *columns =
        scope_new_array(writer_scope(((ViewWalk *)arg)->writer), Column, type->columns_count + 1);

    for (uint32_t i = 0; i < type->columns_count; i++) {
        columns[i] = type->columns[i];
        columns[i].id = i;
    }
    write_columns(((ViewWalk *)arg)->writer, type_relation(object->oid), columns,
                  type->columns_count);
    return true;
}

/* What PostgreSQL calls a column that is an expression: its function, else expr. */
static Str expression_name(const Index *index, uint32_t at)
{
    Str sql = index->columns[at].expr_sql;
    size_t length = 0;

    const char *dot = sql.len > 2 && sql.ptr[1] == '#' ? memchr(sql.ptr, '.', sql.len) : NULL;
    if (dot) /* "#oid".routine(...) */
        sql = (Str){dot + 1, sql.len - (size_t)(dot + 1 - sql.ptr)};
    while (length < sql.len && (sql.ptr[length] == '_' || isalnum((unsigned char)sql.ptr[length])))
        length++;
    if (length > 0 && length < sql.len && sql.ptr[length] == '(')
        return (Str){sql.ptr, length};
    return STR("expr");
}

/* The type that PostgreSQL stores in such an index; 0: the column's. */
static Oid entry_type(const Index *index, uint32_t at)
{
    const OpClass *opclass = index_opclass(index, at);
    Oid stored = opclass ? opclass_storage(opclass) : OID_INVALID;

    if (index->method == METHOD_HASH)
        return OID_INT4;
    return stored == OID_ANYELEMENT ? type_info(index->columns[at].key.type.oid)->element : stored;
}

static bool write_index_attributes(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    const Index *index = (const Index *)object;
    const Table *table = (const Table *)catalog_by_oid(walk->catalog, index->table);
    uint32_t keys = index->columns_count, count = keys + index->included_count;
    Str *names = scope_new_array(writer_scope(walk->writer), Str, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        const Column *column =
            column_by_id(table, i < keys ? index->columns[i].column : index->included[i - keys]);
        SqlType type = i < keys ? index->columns[i].key.type : column->type;
        Oid stored = i < keys ? entry_type(index, i) : OID_INVALID;

        names[i] = index_distinct_name(writer_scope(walk->writer), names, i,
                                       column ? column->name : expression_name(index, i));
        write_attribute_row(
            walk->writer,
            &(AttributeRow){.relation = object->oid,
                            .name = names[i],
                            .type = stored && stored != type.oid ? (SqlType){stored, -1} : type,
                            .domain = column && !stored ? column->domain : 0,
                            .collation = i < keys && index->columns[i].collation
                                             ? index->columns[i].collation
                                         : column && i < keys ? column->collation
                                                              : 0,
                            .is_uncollated = view_type_collation(type_info(type.oid)) == 0,
                            .number = (int)i + 1});
    }
    return true;
}

Status view_pg_attribute(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = OK;
    uint32_t count = 0;
    const SystemView *views = view_wants_built_in(writer) ? system_view_rows(&count) : NULL;

    for (uint32_t i = 0; i < count; i++) {
        if (!view_wants(writer, views[i].oid, views[i].name))
            continue;
        const SystemView *view = system_view_shape(&views[i], catalog_is_postgres_18(catalog));
        for (uint32_t k = 0; k < view->columns_count && !is_hidden(catalog, view); k++)
            write_attribute_row(writer, &(AttributeRow){.relation = view->oid,
                                                        .name = str_from(view->columns[k].name),
                                                        .type = sql_type(view->columns[k].type),
                                                        .domain = view->columns[k].domain,
                                                        .number = (int)k + 1});
        if (system_view_is_table(&views[i]))
            write_system_columns(writer, views[i].oid);
    }
    TRY(walk(ctx, writer, catalog, OBJECT_TABLE, write_table_attributes));
    TRY(walk(ctx, writer, catalog, OBJECT_INDEX, write_index_attributes));
    TRY(walk(ctx, writer, catalog, OBJECT_SEQUENCE, write_sequence_attributes));
    TRY(walk(ctx, writer, catalog, OBJECT_VIEW, write_view_attributes));
    TRY(walk(ctx, writer, catalog, OBJECT_TYPE, write_composite_attributes));
done:
    return st;
}

static bool write_attrdefs(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Table holder = view_column_holder(object), *table = &holder;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        if (column->default_sql.len == 0 || column_is_identity(column))
            continue;
        writer_int(w, view_default_oid(table, column));
        writer_int(w, object->oid);
        writer_int(w, view_attnum(column->id));
        writer_text(w, column->default_sql);
        writer_end(w);
    }
    return true;
}

Status view_pg_attrdef(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = walk(ctx, writer, catalog, OBJECT_TABLE, write_attrdefs);

    return st == OK ? walk(ctx, writer, catalog, OBJECT_VIEW, write_attrdefs) : st;
}

static void write_index_vectors(RowWriter *w, const Index *index)
{
    uint32_t all = index->columns_count + index->included_count;
    int64_t *vectors =
        scope_new_array(writer_scope(w), int64_t, 3 * index->columns_count + all + 1);
    int64_t *keys = vectors, *collations = keys + all;
    int64_t *classes = collations + index->columns_count, *options = classes + index->columns_count;

    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        const TypeInfo *type = type_info(column->key.type.oid);
        keys[i] = column->column == UINT32_MAX ? 0 : view_attnum(column->column);
        collations[i] = column->collation ? column->collation : view_type_collation(type);
        classes[i] = index_opclass(index, i) ? index_opclass(index, i)->oid : 0;
        options[i] = (column->key.descending ? 1 : 0) | (column->key.nulls_first ? 2 : 0);
    }
    for (uint32_t i = 0; i < index->included_count; i++)
        keys[index->columns_count + i] = view_attnum(index->included[i]);
    writer_oids(w, OID_INT2, keys, all);
    writer_oids(w, OID_OID, collations, index->columns_count);
    writer_oids(w, OID_OID, classes, index->columns_count);
    writer_oids(w, OID_INT2, options, index->columns_count);
}

/* Of the expressions among its columns, one after the other. */
static void write_index_exprs(RowWriter *w, const Index *index)
{
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        if (index->columns[i].column != UINT32_MAX)
            continue;
        strbuf_append_c(&text, strbuf_str(&text).len ? ", " : "");
        strbuf_append_str(&text, index->columns[i].expr_sql);
    }
    if (strbuf_str(&text).len)
        writer_text(w, str_copy(writer_scope(w), strbuf_str(&text)));
    else
        writer_null(w);
    strbuf_free(&text);
}

static bool write_index(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Index *index = (const Index *)object;

    writer_int(w, object->oid);
    writer_int(w, index->table);
    writer_int(w, index->columns_count + index->included_count);
    writer_int(w, index->columns_count);
    writer_bool(w, index_is_unique(index) || (index->is_temporal && writer_is_18(w)));
    writer_bool(w, index->nulls_not_distinct);
    writer_bool(w, index->primary);
    writer_bool(w, index->exclusion);
    writer_bool(w, !index->deferrable);
    writer_bool(writer_override(w, "indisclustered"),
                property_is_true(object, PROPERTY_CLUSTER_ON));
    writer_bool(writer_override(w, "indisvalid"),
                partition_index_is_valid(writer_catalog(w), writer_scope(w), index));
    writer_bool(writer_override(w, "indisreplident"),
                property_is_true(object, PROPERTY_REPLICA_IDENTITY));
    write_index_vectors(w, index);
    write_index_exprs(w, index);
    if (index->predicate_sql.len)
        writer_text(w, index->predicate_sql);
    else
        writer_null(w);
    writer_end(w);
    return true;
}

Status view_pg_index(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_INDEX, write_index);
}

typedef struct ConstraintRow {
    const Table *table;
    Oid oid;
    Str name;
    char type;
    bool valid;
    const Index *index;
    Str expr;
    const ForeignKey *key;
    bool not_enforced, has_period;
    const Column *column; /* of NOT NULL */
} ConstraintRow;

static void write_attnums(RowWriter *w, const uint32_t *ids, uint32_t count)
{
    int64_t *attnums = scope_new_array(writer_scope(w), int64_t, count + 1);

    for (uint32_t i = 0; i < count; i++)
        attnums[i] = view_attnum(ids[i]);
    if (count)
        writer_oids(w, OID_INT2, attnums, count);
    else
        writer_null(w);
}

static void write_constraint_row(RowWriter *w, const ConstraintRow *row)
{
    static const ForeignKey none = {0};
    const ForeignKey *key = row->key ? row->key : &none;
    int64_t *keys = scope_new_array(writer_scope(w), int64_t, row->table->columns_count + 32);
    uint32_t count = 0;

    if (row->index)
        count = row->index->columns_count;
    else if (row->column)
        keys[count++] = view_attnum(row->column->id);
    else if (row->key == NULL)
        count = view_text_columns(row->table, row->expr, keys);
    for (uint32_t i = 0; row->index && i < count; i++)
        keys[i] = view_attnum(row->index->columns[i].column);
    writer_int(w, row->oid);
    writer_text(w, row->name);
    writer_int(w, row->table->object.schema);
    writer_text(w, (Str){&row->type, 1});
    writer_bool(w, row->index ? row->index->deferrable : key->deferrable);
    writer_bool(w, row->index ? row->index->initially_deferred : key->initially_deferred);
    writer_bool(w, row->valid);
    writer_int(w, row->table->object.oid);
    writer_int(w, 0);
    writer_int(w, row->index ? row->index->object.oid : key->index);
    writer_int(w, key->references);
    writer_text(w, row->key ? (Str){(const char *)&key->on_update, 1} : STR(" "));
    writer_text(w, row->key ? (Str){(const char *)&key->on_delete, 1} : STR(" "));
    writer_c(w, row->key == NULL ? " " : key->match_full ? "f" : "s");
    writer_bool(w, row->type != 'c' && row->type != 'n');
    if (row->key)
        write_attnums(w, key->columns, key->columns_count);
    else if (count)
        writer_oids(w, OID_INT2, keys, count);
    else
        writer_null(w);
    write_attnums(w, key->referenced_columns, key->columns_count);
    write_attnums(w, key->delete_columns, key->delete_columns_count);
    if (row->expr.len && row->type == 'c')
        writer_text(w, row->expr);
    else
        writer_null(w);
    if (row->column)
        view_partition_not_null(w, row->table, row->column);
    else
        view_partition_constraint(w, row->table, row->name, row->type == 'c');
    if (writer_is_18(w)) {
        writer_bool(writer_override(w, "conenforced"), !row->not_enforced);
        writer_bool(writer_override(w, "conperiod"), row->has_period);
    }
    if (row->index)
        index_write_exclusion_operators(w, row->index);
    writer_end(w);
}

static void write_not_nulls(RowWriter *w, const Table *table)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        if (column->not_null)
            write_constraint_row(
                w, &(ConstraintRow){.table = table,
                                    .oid = not_null_oid(table->object.oid, column),
                                    .name = not_null_name(writer_scope(w), table, column),
                                    .type = 'n',
                                    .valid = true,
                                    .column = column});
    }
}

static bool write_constraints(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Table *table = (const Table *)object;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->constraint)
            write_constraint_row(w, &(ConstraintRow){.table = table,
                                                     .oid = index->constraint_oid,
                                                     .name = index->object.name,
                                                     .type = index_constraint_type(w, index),
                                                     .has_period = index->is_temporal,
                                                     .valid = true,
                                                     .index = index});
    }
    for (uint32_t i = 0; i < table->checks_count; i++) {
        const CheckConstraint *check = &table->checks[i];
        write_constraint_row(w, &(ConstraintRow){.table = table,
                                                 .column = not_null_column(table, check),
                                                 .oid = check->oid,
                                                 .name = check->name,
                                                 .type = is_shown_as_check(w, check) ? 'c' : 'n',
                                                 .not_enforced = check->not_enforced,
                                                 .valid = !check->not_valid,
                                                 .expr = check->expr_sql});
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        const ForeignKey *key = &table->foreign_keys[i];
        write_constraint_row(w, &(ConstraintRow){.table = table,
                                                 .oid = key->oid,
                                                 .name = key->name,
                                                 .type = 'f',
                                                 .valid = !key->not_valid,
                                                 .not_enforced = key->not_enforced,
                                                 .has_period = key->has_period,
                                                 .key = key});
    }
    if (writer_is_18(w))
        write_not_nulls(w, table);
    return true;
}

static bool write_foreign_constraints(void *arg, const Object *object)
{
    Scope *scope = writer_scope(((ViewWalk *)arg)->writer);

    return !is_foreign_table(object) ||
           write_constraints(arg, &foreign_as_table(scope, (const View *)object)->object);
}

Status view_pg_constraint(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = walk(ctx, writer, catalog, OBJECT_TABLE, write_constraints);

    if (st == OK)
        st = walk(ctx, writer, catalog, OBJECT_VIEW, write_foreign_constraints);
    if (st == OK)
        st = view_trigger_constraints(ctx, writer, catalog);
    return st == OK ? view_domain_checks(ctx, writer, catalog) : st;
}

static bool write_database(void *arg, const Object *object)
{
    DatabaseLocale locale = database_locale(object);
    RowWriter *w = ((ViewWalk *)arg)->writer;

    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_int(w, object->owner);
    writer_c(w, locale.icu.len ? "i" : "c");
    writer_bool(w, database_is_template(object));
    writer_bool(w, database_allows_connections(object));
    writer_int(w, ((const Database *)object)->connection_limit);
    writer_text(w, locale.collate);
    writer_text(w, locale.ctype);
    if (locale.icu.len)
        writer_text(w, locale.icu);
    else
        writer_null(w);
    writer_acl(w, object);
    writer_end(w);
    return true;
}

Status view_pg_database(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_DATABASE, write_database);
}

static bool write_sequence(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Sequence *s = (const Sequence *)object;

    writer_int(w, object->oid);
    writer_int(w, s->type);
    writer_int(w, s->start);
    writer_int(w, s->increment);
    writer_int(w, s->max);
    writer_int(w, s->min);
    writer_int(w, s->cache);
    writer_bool(w, s->cycle);
    writer_end(w);
    return true;
}

static bool write_identity_columns(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    const Table *table = (const Table *)object;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        const Object *sequence = column->generated == GENERATED_NONE
                                     ? NULL
                                     : catalog_by_oid(walk->catalog, column->sequence);
        if (sequence == NULL)
            continue;
        writer_int(walk->writer, object->oid);
        writer_int(walk->writer, view_attnum(column->id));
        write_sequence(arg, sequence);
    }
    return true;
}

Status view_identity_columns(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_TABLE, write_identity_columns);
}

Status view_pg_sequence(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_SEQUENCE, write_sequence);
}
