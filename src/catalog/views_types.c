// SPDX-License-Identifier: Apache-2.0
//
// pg_catalog's tables of what is built in: types, functions, operators, access methods. Made from
// the tables that the engine itself runs on.
#include "catalog/external/external.h"
#include "catalog/external/function_acl.h"
#include "catalog/external/members.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/routine/builtin.h"
#include "catalog/routine/routine.h"
#include "catalog/routine/views.h"
#include "catalog/types/collation.h"
#include "catalog/types/domain.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "func/extension/extension.h"
#include "func/func.h"
#include "func/index/opclass.h"
#include "func/param_names.h"
#include "types/cast.h"
#include "types/geometry/shape.h"
#include "types/range/range.h"

#include <stdio.h>

enum {
    FUNC_DOMAIN_IN = 2597,
    FUNC_DOMAIN_RECV = 2598,
    ARRAY_SUBSCRIPT_HANDLER = 6179,
};

bool view_type_by_value(const TypeInfo *type)
{
    return type->length == 1 || type->length == 2 || type->length == 4 || type->length == 8;
}

const char *view_type_alignment(const TypeInfo *type)
{
    Oid part = type->element && type->length == -1 ? type->element : type->subtype;
    const TypeInfo *inner = part ? type_info(part) : NULL;

    if (inner) /* of an array or a range */
        return view_type_alignment(inner)[0] == 'd' ? "d" : "i";
    if (type->oid == OID_NAME || type->oid == OID_UUID || type->length == 1 || type->length == -2)
        return "c";
    if (type->oid == OID_TID || type->length == 2)
        return "s";
    return type->length >= 8 || type->oid == OID_ANYARRAY || type_is_row(type->oid) ? "d" : "i";
}

const char *view_type_storage(const TypeInfo *type)
{
    if (type->length != -1 || type->oid == OID_INT2VECTOR || type->oid == OID_OIDVECTOR)
        return "p";
    return type->oid == OID_NUMERIC || type->category == 'I' ? "m" : "x";
}

Oid view_type_collation(const TypeInfo *type)
{
    const TypeInfo *info = type->category == 'A' ? type_info(type->element) : type;

    if (info->oid == OID_NAME)
        return 950;
    return info->category == 'S' || info->oid == OID_PG_NODE_TREE ? 100 : 0;
}

const Object *view_type_extension(const Catalog *catalog, const TypeInfo *type)
{
    return type->extension ? catalog_extension(catalog, type->extension) : NULL;
}

/* The function that reads or writes the type: its name ends in `what`, maybe with an underscore. */
static Oid io_function(const TypeInfo *type, const char *what)
{
    const char *name = type->category == 'C'   ? "record"
                       : type->category == 'E' ? "enum"
                       : type->subtype
                           ? (type_info(type->subtype)->subtype ? "multirange" : "range")
                       : type->category == 'A' && type->length == -1 &&
                               type->oid != OID_INT2VECTOR && type->oid != OID_OIDVECTOR
                           ? "array"
                       : type->oid == OID_MONEY   ? "cash"
                       : type->oid == OID_POLYGON ? "poly"
                                                  : type->name;
    char text[2 * NAME_BYTES_MAX];
    uint32_t count;

    for (int underscore = 0; underscore < 2; underscore++) {
        int length = snprintf(text, sizeof text, "%s%s%s", name, underscore ? "_" : "", what);
        const FuncInfo *const *found = func_overloads((Str){text, (size_t)length}, &count);
        if (count)
            return found[0]->oid;
    }
    return 0;
}

/* typdefault is for people, so it has names in place of the stored oids. */
static Str shown_default(RowWriter *w, Str sql)
{
    enum { PG_GET_EXPR = 1716 };
    Datum args[] = {datum_string(OID_TEXT, sql), {.type = sql_type(OID_OID)}}, shown = {0};
    Ctx ctx = {0};
    FuncCall call = {.ctx = &ctx,
                     .scope = writer_scope(w),
                     .func = func_by_oid(PG_GET_EXPR),
                     .args_count = ARRAY_COUNT(args),
                     .session = catalog_session(writer_catalog(w))};

    if (call.func && func_check_session(&call) == OK &&
        call.func->handler(call.session->session, &call, args, &shown) == OK)
        sql = str_copy(call.scope, datum_str(&shown));
    ctx_free(&ctx);
    return sql;
}

static void write_io_functions(RowWriter *w, const TypeInfo *type, bool is_domain)
{
    writer_int(w, is_domain                     ? FUNC_DOMAIN_IN
                  : writer_wants(w, "typinput") ? io_function(type, "in")
                                                : 0);
    writer_int(w, writer_wants(w, "typoutput") ? io_function(type, "out") : 0);
    writer_int(w, is_domain                       ? FUNC_DOMAIN_RECV
                  : writer_wants(w, "typreceive") ? io_function(type, "recv")
                                                  : 0);
    writer_int(w, writer_wants(w, "typsend") ? io_function(type, "send") : 0);
}

static void write_domain_part(RowWriter *w, const UserType *domain)
{
    writer_bool(w, domain && domain->not_null);
    writer_int(w, domain == NULL        ? 0
                  : domain->base_domain ? domain->base_domain
                                        : domain->base.oid);
    writer_int(w, domain ? domain->base.typmod : -1);
}

void view_write_type(RowWriter *w, const TypeRow *row)
{
    const TypeInfo *t = row->info;
    const UserType *domain =
        row->oid != t->oid && !domain_is_array(row->oid) ? (const UserType *)row->user : NULL;
    char kind = domain               ? 'd'
                : t->category == 'E' ? 'e'
                : t->category == 'C' ? 'c'
                : t->subtype         ? (type_info(t->subtype)->subtype ? 'm' : 'r')
                : t->category == 'P' ? 'p'
                                     : 'b';

    writer_int(w, row->oid);
    writer_text(w, row->name);
    writer_int(w, row->user ? row->user->schema : OID_SCHEMA_PG_CATALOG);
    writer_int(w, row->user ? row->user->owner : OID_ROLE_POSTGRES);
    writer_int(w, t->length);
    writer_bool(w, view_type_by_value(t));
    writer_text(w, (Str){&kind, 1});
    writer_text(w, (Str){&t->category, 1});
    writer_bool(w, t->preferred && kind != 'd');
    if (t->oid == OID_BOX || t->element == OID_BOX)
        writer_c(writer_override(w, "typdelim"), ";");
    writer_int(w, kind == 'c' ? type_relation(t->oid) : 0);
    writer_int(w, t->element && kind != 'd' ? ARRAY_SUBSCRIPT_HANDLER : 0);
    writer_int(w, kind == 'd'                 ? 0
                  : domain_is_array(row->oid) ? domain_without_array(row->oid)
                                              : t->element);
    writer_int(w, kind == 'd' && t->array ? row->oid | DOMAIN_ARRAY_BIT : t->array);
    write_io_functions(w, t, kind == 'd');
    writer_c(w, view_type_alignment(t));
    writer_c(w, view_type_storage(t));
    write_domain_part(w, domain);
    writer_int(w, domain && domain->collation ? domain->collation : view_type_collation(t));
    for (int i = 0; i < 2; i++) {
        if (domain && domain->default_sql.len)
            writer_text(w, i ? shown_default(w, domain->default_sql) : domain->default_sql);
        else
            writer_null(w);
    }
    if (row->user && row->user->kind == OBJECT_TYPE && row->user->oid == row->oid && row->user->acl)
        writer_acl(writer_override(w, "typacl"), row->user);
    writer_end(w);
}

static void write_storage_types(RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const Member *rows = member_rows(&count);

    for (const Member *m = rows; m < rows + count; m++) {
        if (m->class != MEMBER_TYPE || !view_wants(writer, m->oid, m->name))
            continue;
        TypeInfo info = {.oid = m->oid,
                         .name = m->name,
                         .category = 'U',
                         .length = m->length,
                         .extension = m->extension};
        const Object *extension = view_type_extension(catalog, &info);

        if (extension || m->extension == NULL)
            view_write_type(writer, &(TypeRow){m->oid, str_from(m->name), &info, extension});
    }
}

Status view_pg_type(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const TypeInfo *types = type_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (!view_wants(writer, types[i].oid, types[i].name))
            continue;
        const Object *extension = view_type_extension(catalog, &types[i]);
        if (extension || types[i].extension == NULL)
            view_write_type(
                writer, &(TypeRow){types[i].oid, str_from(types[i].name), &types[i], extension});
    }
    write_storage_types(writer, catalog);
    return view_user_types(ctx, writer, catalog);
}

static void write_range(RowWriter *writer, const TypeInfo *type)
{
    if (type->ops != &range_ops)
        return;
    const OpClass *opclass = opclass_of(METHOD_BTREE, 0, type->subtype);

    writer_int(writer, type->oid);
    writer_int(writer, type->subtype);
    writer_int(writer, range_type_over(type->oid));
    writer_int(writer, opclass ? opclass->oid : 0);
    if (type_is_collatable(type->subtype))
        writer_int(writer_override(writer, "rngcollation"), OID_COLLATION_C);
    writer_end(writer);
}

static bool write_user_range(void *writer, const Object *type)
{
    if (user_range_bound_type(type->oid))
        write_range(writer, type_info(type->oid));
    return true;
}

Status view_pg_range(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const TypeInfo *types = type_rows(&count);

    for (uint32_t i = 0; i < count; i++)
        write_range(writer, &types[i]);
    catalog_each(catalog, OBJECT_TYPE, write_user_range, writer);
    return OK;
}

typedef struct ProcRow {
    Oid oid;
    const char *name;
    char kind;
    bool strict;
    bool set;
    char volatility;
    ParallelSafety parallel;
    Oid variadic;
    uint32_t args_count;
    uint32_t defaults_count;
    const Oid *args;
    Oid result;
    double cost;
    const char *extension;
    const FuncInfo *func; /* NULL: it has neither names nor a VARIADIC parameter */
} ProcRow;

static void write_proc(RowWriter *w, const ProcRow *p)
{
    int64_t args[FUNC_ARGS_MAX + 1];
    uint32_t count = p->args_count;

    if (!view_wants(w, p->oid, p->name))
        return;
    for (uint32_t i = 0; i < count; i++)
        args[i] = p->args[i];
    if (p->variadic)
        args[count++] = func_variadic_array(p->func);
    writer_int(w, p->oid);
    writer_c(w, p->name);
    writer_extension(w, p->extension, "pronamespace", "proowner");
    const Routine *holder =
        p->func ? function_acl_find(writer_catalog(w), writer_scope(w), p->func) : NULL;
    if (holder)
        writer_int(writer_override(w, "proowner"), holder->head.object.owner);
    if (p->extension) {
        writer_int(writer_override(w, "prolang"), LANGUAGE_C);
        writer_c(writer_override(w, "probin"), extension_library(writer_scope(w), p->extension));
    }
    if (holder)
        writer_acl(writer_override(w, "proacl"), &holder->head.object);
    writer_real(w, p->cost);
    writer_real(w, p->set ? 1000 : 0);
    writer_int(w, p->variadic);
    writer_text(w, (Str){&p->kind, 1});
    writer_bool(w, p->strict);
    writer_bool(w, p->set);
    writer_text(w, (Str){&p->volatility, 1});
    writer_text(writer_override(w, "proparallel"), (Str){&"sru"[p->parallel], 1});
    writer_int(w, count);
    writer_int(w, p->defaults_count);
    writer_int(w, p->result);
    writer_oids(w, OID_OID, args, count);
    writer_c(w, p->name);
    if (p->func && (writer_wants(w, "proargnames") || writer_wants(w, "proargmodes") ||
                    writer_wants(w, "proallargtypes") || writer_wants(w, "proargdefaults"))) {
        const RoutineParam *params = builtin_function_params(writer_scope(w), p->func, &count);
        view_write_params(w, params, count);
    }
    writer_end(w);
}

/* False for a type of an extension that is not installed. */
static bool is_listed(const Catalog *catalog, Oid type)
{
    return type_info(type)->extension == NULL || view_type_extension(catalog, type_info(type));
}

static void write_handlers(RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const Member *rows = member_rows(&count);

    for (const Member *m = rows; m < rows + count; m++) {
        if (m->result && view_wants(writer, m->oid, m->name) &&
            (m->extension == NULL || catalog_extension(catalog, m->extension)))
            write_proc(writer, &(ProcRow){.oid = m->oid,
                                          .name = m->name,
                                          .kind = 'f',
                                          .strict = true,
                                          .volatility = 'v',
                                          .args_count = member_args_count(m),
                                          .args = m->args,
                                          .result = m->result,
                                          .cost = 1,
                                          .extension = m->extension});
    }
}

Status view_pg_proc(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    Str name = view_wanted_name(writer);
    const FuncInfo *const *funcs = name.ptr ? func_overloads(name, &count) : func_rows(&count);

    if (!view_wants_built_in(writer))
        return view_user_routines(ctx, writer, catalog);
    for (uint32_t i = 0; i < count; i++) {
        const FuncInfo *f = funcs[i];
        if (name.ptr && func_by_oid(f->oid) != f) /* a plugin's */
            continue;
        if (!view_wants(writer, f->oid, f->name) || f->is_extra ||
            (f->is_newer && !writer_is_18(writer)) ||
            (f->extension && !catalog_extension(catalog, f->extension)) ||
            (f->args_count && !is_listed(catalog, f->args[0])))
            continue;
        write_proc(writer, &(ProcRow){.oid = f->oid,
                                      .name = f->name,
                                      .kind = 'f',
                                      .strict = f->strict,
                                      .set = f->set != NULL,
                                      .volatility = "isv"[f->volatility],
                                      .parallel = f->parallel,
                                      .variadic = f->variadic,
                                      .args_count = f->args_count,
                                      .defaults_count = f->defaults_count,
                                      .args = f->args,
                                      .result = f->result,
                                      .cost = f->cost,
                                      .extension = f->extension,
                                      .func = f});
    }
    const AggInfo *aggs = agg_rows(&count);
    for (uint32_t i = 0; i < count; i++) {
        if (view_wants(writer, aggs[i].oid, aggs[i].name) && !aggs[i].is_extra &&
            (!aggs[i].is_newer || writer_is_18(writer)) && is_listed(catalog, aggs[i].result))
            write_proc(writer, &(ProcRow){.oid = aggs[i].oid,
                                          .name = aggs[i].name,
                                          .kind = 'a',
                                          .volatility = 'i',
                                          .args_count = aggs[i].args_count,
                                          .args = aggs[i].args,
                                          .result = aggs[i].result,
                                          .cost = 1});
    }
    const WindowInfo *windows = window_rows(&count);
    for (uint32_t i = 0; i < count; i++)
        write_proc(writer, &(ProcRow){.oid = windows[i].oid,
                                      .name = windows[i].name,
                                      .kind = 'w',
                                      .volatility = 'i',
                                      .args_count = windows[i].args_count,
                                      .args = windows[i].args,
                                      .result = windows[i].result,
                                      .cost = 1});
    write_handlers(writer, catalog);
    return view_user_routines(ctx, writer, catalog);
}

Status view_pg_operator(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const OperatorInfo *operators = operator_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        const OperatorInfo *op = &operators[i];
        if (op->func->extension && !catalog_extension(catalog, op->func->extension))
            continue;
        const OperatorInfo *commutator =
            op->commutator ? operator_exact(op->commutator, op->right, op->left) : NULL;
        const OperatorInfo *negator =
            op->negator ? operator_exact(op->negator, op->left, op->right) : NULL;
        bool equality = strcmp(op->name, "=") == 0;
        writer_int(writer, op->oid);
        writer_c(writer, op->name);
        writer_extension(writer, op->func->extension, "oprnamespace", "oprowner");
        writer_c(writer, op->left ? "b" : "l");
        writer_bool(writer, equality);
        writer_bool(writer, equality);
        writer_int(writer, op->left);
        writer_int(writer, op->right);
        writer_int(writer, op->result);
        writer_int(writer, commutator ? commutator->oid : 0);
        writer_int(writer, negator ? negator->oid : 0);
        writer_int(writer, op->func->oid);
        writer_end(writer);
    }
    return view_user_operators(ctx, writer, catalog);
}

Status view_pg_aggregate(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const AggInfo *aggs = agg_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (aggs[i].is_extra || (aggs[i].is_newer && !writer_is_18(writer)) ||
            !is_listed(catalog, aggs[i].result))
            continue;
        writer_int(writer, aggs[i].oid);
        writer_c(writer, aggs[i].ordered_set ? "o" : "n");
        writer_int(writer, aggs[i].ordered_set ? aggs[i].args_count - 1 : 0);
        writer_end(writer);
    }
    return view_user_aggregates(ctx, writer, catalog);
}

/* A cast has no oid of its own here: its place in the table is one. */
Status view_pg_cast(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const CastInfo *casts = cast_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        const CastInfo *cast = &casts[i];
        if (!is_listed(catalog, cast->from) || !is_listed(catalog, cast->to))
            continue;
        writer_int(writer, 10000 + i);
        writer_int(writer, cast->from);
        writer_int(writer, cast->to);
        writer_c(writer, cast->context == CAST_IMPLICIT     ? "i"
                         : cast->context == CAST_ASSIGNMENT ? "a"
                                                            : "e");
        writer_c(writer, cast->method == CAST_BINARY ? "b" : cast->method == CAST_IO ? "i" : "f");
        writer_end(writer);
    }
    return view_user_casts(ctx, writer, catalog);
}
