// SPDX-License-Identifier: Apache-2.0
//
// What users' types add to the system views: enums and domains are rows of pg_type, their labels
// are pg_enum, their conditions are in pg_constraint. The rows of built-in types are
// views_types.c's.
#include "catalog/constraint/not_null.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "catalog/types/standard_domains.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

static bool write_user_type(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    Oid oid = catalog_object_type(object);
    const TypeInfo *info =
        type_info(type_is_user(oid) ? oid : ((const UserType *)object)->base.oid);

    view_write_type(w, &(TypeRow){oid, object->name, info, object});
    if (info->array) {
        Str name = str_from(
            scope_printf(writer_scope(w), "_%.*s", (int)object->name.len, object->name.ptr));
        view_write_type(w, &(TypeRow){type_is_user(oid) ? info->array : oid | DOMAIN_ARRAY_BIT,
                                      name, type_info(info->array), object});
    }
    return true;
}

static void write_built_in_type(ViewWalk *walk, const Object *object)
{
    const SystemViewScan *scan = writer_scan(walk->writer);
    Oid oid = catalog_object_type(object);

    if (view_wants(walk->writer, oid, object->name.ptr) ||
        (scan->view->columns[scan->key_at].type == OID_NAME
             ? datum_str(scan->key).len == object->name.len + 1 &&
                   datum_str(scan->key).ptr[0] == '_'
             : view_wants(walk->writer, type_is_user(oid) ? oid + 1 : oid | DOMAIN_ARRAY_BIT, "")))
        write_user_type(walk, object);
}

Status view_user_types(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};
    uint32_t count;
    const SystemView *views = system_view_rows(&count);

    for (uint32_t i = 0; standard_domain_at(i); i++)
        write_built_in_type(&walk, &standard_domain_at(i)->object);
    for (uint32_t i = 0; i < count; i++) {
        if (views[i].row_type)
            write_built_in_type(&walk, &views[i].row_type->object);
    }
    view_each(writer, OBJECT_TYPE, write_user_type, &walk);
    view_each(writer, OBJECT_TABLE, write_user_type, &walk);
    view_each(writer, OBJECT_VIEW, write_user_type, &walk);
    return ctx->error.status;
}

static bool write_labels(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const UserType *type = (const UserType *)object;

    for (uint32_t i = 0; i < type->labels_count; i++) {
        writer_int(w, type->labels[i].oid);
        writer_int(w, object->oid);
        writer_real(w, i + 1);
        writer_text(w, type->labels[i].name);
        writer_end(w);
    }
    return true;
}

Status view_pg_enum(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};

    view_each(writer, OBJECT_TYPE, write_labels, &walk);
    return ctx->error.status;
}

/* Without an expression it is NOT NULL. */
static void write_constraint(RowWriter *w, const Object *object, const CheckConstraint *check)
{
    writer_int(w, check->oid);
    writer_text(w, check->name);
    writer_int(w, object->schema);
    writer_c(w, check->expr_sql.len ? "c" : "n");
    writer_bool(w, false);
    writer_bool(w, false);
    writer_bool(w, !check->not_valid);
    writer_int(w, 0);
    writer_int(w, object->oid);
    writer_int(w, 0);
    writer_int(w, 0);
    for (int k = 0; k < 3; k++)
        writer_c(w, " ");
    writer_bool(w, false);
    view_nulls(w, 3);
    if (check->expr_sql.len)
        writer_text(w, check->expr_sql);
    else
        view_nulls(w, 1);
    writer_end(w);
}

static bool write_checks(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const UserType *type = (const UserType *)object;

    writer_set_object(w, object);
    for (uint32_t i = 0; i < type->checks_count; i++)
        write_constraint(w, object, &type->checks[i]);
    if (type->not_null && writer_is_18(w))
        write_constraint(w, object,
                         &(CheckConstraint){.oid = domain_not_null_oid(type),
                                            .name = domain_not_null_name(writer_scope(w), type)});
    return true;
}

Status view_domain_checks(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk walk = {ctx, writer, catalog};

    if (!view_wants(writer, OID_INVALID, "")) /* the key is conrelid */
        return OK;
    for (uint32_t i = 0; standard_domain_at(i); i++)
        write_checks(&walk, &standard_domain_at(i)->object);
    catalog_each(catalog, OBJECT_TYPE, write_checks, &walk);
    writer_set_object(writer, NULL);
    return ctx->error.status;
}
