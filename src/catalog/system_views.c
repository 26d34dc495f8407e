// SPDX-License-Identifier: Apache-2.0
//
// The table of system views and the writer that their functions fill; see system_views.h.
// The contract, and which thread may call, stands in the header.
#include "catalog/system_views.h"

#include "base/array.h"
#include "base/map.h"
#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/external/external.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/property.h"
#include "catalog/row_stamp.h"
#include "catalog/security/policy.h"
#include "catalog/security/tenant.h"
#include "catalog/types/standard_domains.h"
#include "catalog/view_int.h"
#include "os/thread.h"
#include "types/io.h"
#include "types/public_oid.h"

#define VIEWS_MAX 400

static const SystemView view_rows[] = {
#define ROW(schema_, name_, oid_, columns, ...) \
    {.schema = (schema_), .name = (name_), .oid = (oid_), .columns_text = (columns), __VA_ARGS__},
#define VIEW(schema, name, oid, function, placement_, privilege_, columns, ...)     \
    ROW(schema, name, oid, columns, .write = (function), .placement = (placement_), \
        .privilege = (privilege_), __VA_ARGS__)
#define QUERY(schema, name, oid, privilege_, columns, query, ...) \
    ROW(schema, name, oid, columns, .query_text = (query), .privilege = (privilege_), __VA_ARGS__)
#include "catalog/system_views.def"
#undef ROW
#undef VIEW
#undef QUERY
};

static struct {
    Once once;
    Scope *scope; /* never closed */
    SystemView views[VIEWS_MAX];
    uint32_t count;
    StrMap *by_name; /* "schema.name" */
    U64Map *by_oid;
} tables = {.once = ONCE_INIT};

static Oid column_type(Str name)
{
    const TypeInfo *info;

    if (str_is(name, "char"))
        return OID_CHAR;
    info = type_by_name(name.ptr[0] == '_' ? (Str){name.ptr + 1, name.len - 1} : name);
    ASSERT(info != NULL && "a system view's column has an unknown type");
    return name.ptr[0] == '_' ? info->array : info->oid;
}

/* In information_schema a type stands for the first domain over it. */
static const UserType *column_domain(const SystemView *view, Str type)
{
    const UserType *domain = standard_domain_by_name(type);

    if (domain || strcmp(view->schema, "information_schema") != 0)
        return domain;
    for (uint32_t i = 0; (domain = standard_domain_at(i)); i++) {
        if (domain->base.oid == column_type(type))
            break;
    }
    return domain;
}

/* What stands after '=': nothing for NULL, '' for no text. */
static Datum fixed_value(Oid type, Str text)
{
    Ctx ctx;
    TypeIoContext io = {0};
    Datum out = {.type = sql_type(type), .is_null = true};

    if (text.len == 0)
        return out;
    ctx_init(&ctx);
    Status st =
        type_input(&ctx, tables.scope, out.type, str_is(text, "''") ? STR("") : text, &io, &out);
    ASSERT(st == OK && "a system view's column has a value that its type cannot read");
    ctx_free(&ctx);
    return out;
}

/* "name:type name:type=value …" */
static void parse_columns(const char *text, SystemView *out)
{
    ARRAY(SystemViewColumn) columns = {0};

    while (*text) {
        size_t name = strcspn(text, ":");
        size_t type = strcspn(text, "= ");
        size_t end = strcspn(text, " ");
        Str type_name = {text + name + 1, type - name - 1};
        const UserType *domain = column_domain(out, type_name);
        SystemViewColumn column = {
            .name = scope_strndup(tables.scope, text, name),
            .type = domain ? domain->base.oid : column_type(type_name),
            .domain = domain ? domain->object.oid : OID_INVALID,
            .fixed = text[type] == '=',
        };
        if (column.fixed)
            column.value = fixed_value(column.type, (Str){text + type + 1, end - type - 1});
        array_push(tables.scope, &columns, column);
        text += end + (text[end] == ' ');
    }
    out->columns = columns.data;
    out->columns_count = columns.count;
}

static View *make_relation(const SystemView *view, Oid schema)
{
    View *out = scope_new(tables.scope, View);
    Column *columns = scope_new_array(tables.scope, Column, view->columns_count);

    for (uint32_t i = 0; i < view->columns_count; i++)
        columns[i] = (Column){.id = i,
                              .name = str_from(view->columns[i].name),
                              .type = sql_type(view->columns[i].type),
                              .domain = view->columns[i].domain};
    *out = (View){.object = {.kind = OBJECT_VIEW,
                             .oid = view->oid,
                             .schema = schema,
                             .owner = OID_ROLE_POSTGRES,
                             .name = str_from(view->name)},
                  .columns_count = view->columns_count,
                  .columns = columns};
    return out;
}

/* The query's columns are named as those of `source`, and cast as `view` declares them; tableoid
   follows. */
static View *make_query(const SystemView *view, const SystemView *source)
{
    View *out = make_relation(view, OID_SCHEMA_PG_CATALOG);
    StrBuf text = {0};

    for (uint32_t i = 0; i < view->columns_count; i++) {
        strbuf_append_c(&text, i ? ", " : "SELECT ");
        if (view->columns[i].fixed)
            strbuf_append_c(&text, "NULL");
        else
            strbuf_printf(&text, "\"%s\"", view->columns[i].name);
        strbuf_printf(&text, "::%s", type_format(tables.scope, out->columns[i].type));
    }
    strbuf_printf(&text, ", %u::oid FROM (%s) AS q(", view->oid, view->query_text);
    for (uint32_t i = 0; i < source->columns_count; i++)
        strbuf_printf(&text, "%s\"%s\"", i ? ", " : "", source->columns[i].name);
    strbuf_append_char(&text, ')');
    out->query_sql = str_copy(tables.scope, strbuf_str(&text));
    strbuf_free(&text);
    return out;
}

static const SystemView *make_shape_18(const SystemView *view)
{
    const char *columns = shape_18_columns(tables.scope, view);

    if (columns == NULL && view->query_text_18 == NULL)
        return NULL;
    SystemView *shape = scope_new(tables.scope, SystemView);

    *shape = *view;
    shape->is_18 = true;
    if (columns)
        parse_columns(columns, shape);
    if (view->query_text_18) {
        shape->query_text = view->query_text_18;
        View *query = make_query(shape, shape);
        property_set(tables.scope, &query->object, "", (Property){PROPERTY_POSTGRES_18, "true"});
        shape->query = query;
    } else if (view->query_text) {
        shape->query = make_query(shape, view);
    }
    return shape;
}

/* In place of a schema, so that these views hide no user's relation under version 15. */
#define ONLY_18 "(18)"

static void add(const SystemView *row)
{
    ASSERT(tables.count < VIEWS_MAX && u64map_get(tables.by_oid, row->oid) == NULL);
    SystemView *view = &tables.views[tables.count++];

    *view = *row;
    parse_columns(row->columns_text, view);
    if (row->query_text)
        view->query = make_query(view, view);
    if (strcmp(row->schema, "information_schema") == 0)
        view->row_type = make_relation(view, OID_SCHEMA_INFORMATION);
    else if (strcmp(row->schema, "pg_catalog") == 0 && row->extension == NULL)
        view->row_type = make_relation(view, OID_SCHEMA_PG_CATALOG);
    view->shape_18 = make_shape_18(view);
    /* No schema's name is empty, so only system_view_of_graphs finds these. */
    const char *schema = strcmp(row->schema, GRAPH_VIEWS_SCHEMA) == 0 ? "" : row->schema;
    if (row->is_18)
        schema = ONLY_18;
    strmap_put(tables.by_name, str_from(scope_printf(tables.scope, "%s.%s", schema, row->name)),
               view);
    u64map_put(tables.by_oid, view->oid, view);
}

static void build(void)
{
    tables.scope = scope_open(NULL, "system views");
    tables.by_name = strmap_new(tables.scope);
    tables.by_oid = u64map_new(tables.scope);
    for (uint32_t i = 0; i < ARRAY_COUNT(view_rows); i++)
        add(&view_rows[i]);
}

void system_view_register(const SystemView *row)
{
    once_run(&tables.once, build);
    add(row);
}

bool system_view_allows(const SystemView *view, const Catalog *catalog, Oid role)
{
    return view->is_empty_if_denied || acl_has_privilege(catalog, role, view->privilege);
}

double system_view_estimate(const SystemView *view, const Catalog *catalog)
{
    enum { ROWS_UNKNOWN = 100 };

    return view->rows
               ? view->rows + view->rows_per_object * (catalog ? catalog_objects_count(catalog) : 0)
               : ROWS_UNKNOWN;
}

const SystemView *system_view_find(Str schema, Str name)
{
    char key[2 * NAME_BYTES_MAX + 2];

    once_run(&tables.once, build);
    if (schema.len + name.len + 1 > sizeof key)
        return NULL;
    memcpy(key, schema.ptr, schema.len);
    key[schema.len] = '.';
    memcpy(key + schema.len + 1, name.ptr, name.len);
    return strmap_get(tables.by_name, (Str){key, schema.len + name.len + 1});
}

const SystemView *system_view_find_18(Str name)
{
    return system_view_find(STR(ONLY_18), name);
}

const SystemView *system_view_of_graphs(const Catalog *catalog, Oid schema, Str name)
{
    const SystemView *view = system_view_find(STR(""), name);
    const Object *extension = view ? catalog_extension(catalog, "age") : NULL;

    return extension && extension->schema == schema ? view : NULL;
}

const SystemView *system_view_by_oid(Oid oid)
{
    once_run(&tables.once, build);
    return u64map_get(tables.by_oid, oid);
}

const SystemView *system_view_rows(uint32_t *count)
{
    once_run(&tables.once, build);
    *count = tables.count;
    return tables.views;
}

#define FIRST_BATCH_ROWS 64

struct RowWriter {
    Ctx *ctx;
    Scope *scope;
    const Catalog *catalog;
    const SystemViewScan *scan;
    uint32_t *vector_at; /* by the view's columns: where in a batch, UINT32_MAX: not wanted */
    ARRAY(Batch) batches;
    uint32_t capacity; /* of the last batch */
    uint32_t row;      /* in the last batch */
    uint32_t column;
    const char *override; /* see writer_override */
    uint32_t xmin_at;     /* as vector_at */
    uint32_t xmin;
};

Status view_unsupported(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "%s.%s is not supported",
                       writer->scan->view->schema, writer->scan->view->name);
}

const Catalog *writer_catalog(RowWriter *writer)
{
    return writer->catalog;
}

const SystemViewScan *writer_scan(const RowWriter *writer)
{
    return writer->scan;
}

void writer_set_object(RowWriter *writer, const Object *object)
{
    writer->xmin = MAX(object ? (uint32_t)object->version : 0, ROW_STAMP_FROZEN);
}

bool writer_wants(const RowWriter *writer, const char *column)
{
    const SystemViewScan *scan = writer->scan;

    for (uint32_t i = 0; i < scan->columns_count; i++) {
        if (scan->column_at[i] < scan->view->columns_count &&
            strcmp(scan->view->columns[scan->column_at[i]].name, column) == 0)
            return true;
    }
    return false;
}

Scope *writer_scope(RowWriter *writer)
{
    return writer->scope;
}

static void begin_batch(RowWriter *writer)
{
    const SystemViewScan *scan = writer->scan;
    Batch batch = {.columns_count = scan->columns_count};

    writer->capacity = writer->batches.count ? BATCH_ROWS_MAX : FIRST_BATCH_ROWS;
    batch.columns = scope_new_array(writer->scope, Vector, scan->columns_count + 1);
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        int64_t oid = scan->view->oid;
        if (scan->column_at[i] == SYSTEM_VIEW_TABLEOID) {
            vector_init_const(&batch.columns[i], writer->scope, sql_type(OID_OID), &oid);
            continue;
        }
        if (scan->column_at[i] == SYSTEM_VIEW_XMIN) {
            vector_init_flat(&batch.columns[i], writer->scope, sql_type(OID_XID), writer->capacity);
            continue;
        }
        const SystemViewColumn *column = &scan->view->columns[scan->column_at[i]];
        if (column->fixed)
            vector_init_const(&batch.columns[i], writer->scope, column->value.type,
                              column->value.is_null ? NULL : column->value.bytes);
        else
            vector_init_flat(&batch.columns[i], writer->scope, sql_type(column->type),
                             writer->capacity);
    }
    array_push(writer->scope, &writer->batches, batch);
    writer->row = 0;
}

RowWriter *writer_override(RowWriter *writer, const char *column)
{
    writer->override = column;
    return writer;
}

static uint32_t override_position(const RowWriter *writer)
{
    const SystemView *view = writer->scan->view;
    uint32_t at = 0;

    while (at < view->columns_count && strcmp(view->columns[at].name, writer->override) != 0)
        at++;
    ASSERT(at < view->columns_count);
    return at;
}

static Vector *overridden_column(RowWriter *writer)
{
    uint32_t at = override_position(writer);

    writer->override = NULL;
    if (writer->vector_at[at] == UINT32_MAX)
        return NULL;
    Vector *v = &array_last(&writer->batches).columns[writer->vector_at[at]];
    if (v->form == VECTOR_CONST && vector_copy_flat(writer->ctx, writer->scope, (Vector[]){*v},
                                                    writer->capacity, false, v) != OK)
        return NULL;
    if (v->validity)
        bitmap_set(v->validity, writer->row);
    return v;
}

/* The vector of the next value; NULL if nobody wants it. */
static Vector *next_column(RowWriter *writer)
{
    const SystemView *view = writer->scan->view;

    if (writer->override)
        return overridden_column(writer);
    if (writer->column == 0 && (writer->batches.count == 0 || writer->row == writer->capacity))
        begin_batch(writer);
    while (writer->column < view->columns_count && view->columns[writer->column].fixed)
        writer->column++;
    ASSERT(writer->column < view->columns_count);
    uint32_t at = writer->vector_at[writer->column++];
    return at == UINT32_MAX ? NULL : &array_last(&writer->batches).columns[at];
}

void writer_bool(RowWriter *writer, bool value)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    ASSERT(v->phys == PHYS_BOOL);
    vector_flat(v, uint8_t)[writer->row] = value;
}

/* In these catalogs, an oid in the range of the extensions' types is such a type. Elsewhere it may
   be any number, such as a large object's. */
static int64_t public_value(const RowWriter *writer, Oid type, int64_t value)
{
    static const Oid catalogs[] = {
        1247 /* pg_type */,      1249 /* pg_attribute */, 1255 /* pg_proc */,
        2600 /* pg_aggregate */, 2602 /* pg_amop */,      2603 /* pg_amproc */,
        2605 /* pg_cast */,      2608 /* pg_depend */,    2609 /* pg_description */,
        2616 /* pg_opclass */,   2617 /* pg_operator */,  3541 /* pg_range */};
    bool is_type = type == OID_REGTYPE;

    if ((type != OID_OID && !is_type) || !type_has_public_oid((Oid)value))
        return value;
    for (size_t i = 0; i < ARRAY_COUNT(catalogs); i++)
        is_type |= writer->scan->view->oid == catalogs[i];
    return is_type ? type_public_oid((Oid)value) : value;
}

void writer_int(RowWriter *writer, int64_t value)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    switch (v->phys) {
    case PHYS_INT16: vector_flat(v, int16_t)[writer->row] = (int16_t)value; break;
    case PHYS_INT32: vector_flat(v, int32_t)[writer->row] = (int32_t)value; break;
    default:
        ASSERT(v->phys == PHYS_INT64);
        vector_flat(v, int64_t)[writer->row] = public_value(writer, v->type.oid, value);
        break;
    }
}

void writer_real(RowWriter *writer, double value)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    ASSERT(v->phys == PHYS_FLOAT32 || v->phys == PHYS_FLOAT64);
    if (v->phys == PHYS_FLOAT32)
        vector_flat(v, float)[writer->row] = (float)value;
    else
        vector_flat(v, double)[writer->row] = value;
}

void writer_interval(RowWriter *writer, Interval value)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    ASSERT(v->phys == PHYS_INTERVAL);
    vector_flat(v, Interval)[writer->row] = value;
}

void writer_text(RowWriter *writer, Str text)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    ASSERT(v->phys == PHYS_STRING);
    vector_flat(v, StrView)[writer->row] = strview_make(text.ptr, text.len);
}

void writer_c(RowWriter *writer, const char *text)
{
    writer_text(writer, str_from(text));
}

void writer_null(RowWriter *writer)
{
    Vector *v = next_column(writer);

    if (v == NULL)
        return;
    memset((char *)v->values + (size_t)writer->row * phys_size[v->phys], 0, phys_size[v->phys]);
    bitmap_clear(vector_make_validity(v, writer->scope, writer->capacity), writer->row);
}

/* The next column's type, whether it is wanted or not. */
static Oid next_type(const RowWriter *writer)
{
    const SystemView *view = writer->scan->view;
    uint32_t at = writer->override ? override_position(writer) : writer->column;

    while (!writer->override && at < view->columns_count && view->columns[at].fixed)
        at++;
    ASSERT(at < view->columns_count);
    return view->columns[at].type;
}

void writer_array(RowWriter *writer, Oid element, const Datum *items, uint32_t count)
{
    Oid type = next_type(writer);
    ArrayShape shape = {.dimensions = count > 0,
                        .lengths = {(int32_t)count},
                        /* int2vector and oidvector count from 0 */
                        .lower = {type != OID_INT2VECTOR && type != OID_OIDVECTOR}};
    StrView array;

    if (array_make(writer->ctx, writer->scope, sql_type(element), &shape, items, &array) != OK)
        writer_null(writer);
    else
        writer_text(writer, strview_str(&array));
}

void writer_oids(RowWriter *writer, Oid element, const int64_t *values, uint32_t count)
{
    Datum *items = scope_new_array(writer->scope, Datum, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        items[i].type = sql_type(element);
        if (element == OID_INT2)
            items[i].int16 = (int16_t)values[i];
        else
            items[i].int64 = public_value(writer, element, values[i]);
    }
    writer_array(writer, element, items, count);
}

void writer_acl(RowWriter *writer, const Object *object)
{
    Datum *items = scope_new_array(writer->scope, Datum, object->acl_count + 1);
    StrBuf text;

    if (object->acl == NULL) {
        writer_null(writer);
        return;
    }
    strbuf_init(&text);
    for (uint32_t i = 0; i < object->acl_count; i++) {
        strbuf_clear(&text);
        acl_append(&text, writer->catalog, &object->acl[i]);
        Str item = str_copy(writer->scope, strbuf_str(&text));
        items[i] =
            (Datum){.type = sql_type(OID_ACLITEM), .string = strview_make(item.ptr, item.len)};
    }
    strbuf_free(&text);
    writer_array(writer, OID_ACLITEM, items, object->acl_count);
}

void writer_column_acl(RowWriter *writer, Oid table, int attnum)
{
    const Object *list = column_acl_find(writer->catalog, writer->scope, table, attnum);

    writer_acl(writer, list ? list : &(Object){0});
}

void writer_end(RowWriter *writer)
{
    const SystemView *view = writer->scan->view;

    while (writer->column < view->columns_count && view->columns[writer->column].fixed)
        writer->column++;
    ASSERT(writer->column == view->columns_count);
    if (writer->xmin_at != UINT32_MAX)
        vector_flat(&array_last(&writer->batches).columns[writer->xmin_at], int64_t)[writer->row] =
            writer->xmin;
    writer->column = 0;
    writer->row++;
    array_last(&writer->batches).rows_count = writer->row;
}

static Status write_rows(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    const SystemView *view = writer->scan->view;
    const SessionInfo *session = catalog ? catalog_session(catalog) : NULL;

    if (session && session->tenant && !view->for_tenants && strcmp(view->schema, "dbaspot") == 0)
        return OK;
    if (session && view->is_empty_if_denied &&
        !acl_has_privilege(catalog, session->role, view->privilege))
        return OK;
    if (view->write)
        return view->write(ctx, writer, catalog);
    if (!session || !session->session)
        return OK;
    session->hooks->check_placement(session->session, view->placement, view->name);
    return view->handler(session->session, ctx, writer);
}

Status system_view_batches(Ctx *ctx, Scope *scope, const Catalog *catalog,
                           const SystemViewScan *scan, Batch **batches, uint32_t *count)
{
    Status st = OK;
    uint32_t columns_count = scan->view->columns_count;
    RowWriter writer = {.ctx = ctx,
                        .scope = scope,
                        .catalog = catalog,
                        .scan = scan,
                        .xmin_at = UINT32_MAX,
                        .xmin = ROW_STAMP_FROZEN};

    writer.vector_at = scope_new_array(scope, uint32_t, columns_count);
    memset(writer.vector_at, 0xff, columns_count * sizeof *writer.vector_at);
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        if (scan->column_at[i] == SYSTEM_VIEW_XMIN)
            writer.xmin_at = i;
        else if (scan->column_at[i] != SYSTEM_VIEW_TABLEOID)
            writer.vector_at[scan->column_at[i]] = i;
    }
    TRY(write_rows(ctx, &writer, catalog));
    *batches = writer.batches.data;
    *count = writer.batches.count;
done:
    return st;
}
