// SPDX-License-Identifier: Apache-2.0
//
// The system columns that applications use to identify rows and detect changes. Rows have no
// physical address here: xmin is the row's stamp (catalog/row_stamp.h), and ctid joins that with
// its key.
#include <ctype.h>

#include "base/hash.h"
#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "catalog/row_stamp.h"
#include "catalog/security/policy.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/partition/partition.h"
#include "sql/plan/ctid.h"

/* Looks only where the word's first letter stands, in the given case. */
static bool mentions_with(Str text, Str word, int first)
{
    for (size_t i = 0; i + word.len <= text.len; i++) {
        const char *at = memchr(text.ptr + i, first, text.len - word.len + 1 - i);

        if (at == NULL)
            break;
        i = (size_t)(at - text.ptr);
        if ((i == 0 || !isalpha((unsigned char)at[-1])) &&
            str_equal_nocase((Str){at, word.len}, word))
            return true;
    }
    return false;
}

/* REQUIRES: `word` begins with a letter in lower case. */
static bool text_mentions(Str text, Str word)
{
    return mentions_with(text, word, word.ptr[0]) ||
           mentions_with(text, word, word.ptr[0] - 'a' + 'A');
}

/* The query that is being bound, without the other statements of its script. */
static Str query_text(const Binder *b)
{
    Str text = b->env->text, running = b->env->running;
    uintptr_t offset = (uintptr_t)running.ptr - (uintptr_t)text.ptr;

    if (b->view)
        return b->view->query_sql;
    return running.len && offset < text.len && running.len <= text.len - offset ? running : text;
}

static bool mentions(const Binder *b, Str word)
{
    return text_mentions(query_text(b), word);
}

static bool text_may_use_stamp(Str text)
{
    return text_mentions(text, STR("xmin")) || text_mentions(text, STR("ctid"));
}

bool bind_may_use_ctid(const Binder *b)
{
    return mentions(b, STR("ctid")) || mentions(b, STR("tableoid")) || mentions(b, STR("xmin")) ||
           mentions(b, STR("xmax"));
}

bool bind_may_use_xmin(const Binder *b, const Table *table)
{
    bool found = text_may_use_stamp(query_text(b));

    if (found || table->object.properties.len == 0 ||
        !property_is_true(&table->object, PROPERTY_ROW_SECURITY))
        return found;
    ClassObjects all =
        catalog_parts(b->env->catalog, b->scope, OBJECT_ROW_POLICY, table->object.oid);
    for (uint32_t i = 0; i < all.count; i++)
        found |= text_may_use_stamp(((const Policy *)all.data[i])->visible.query_sql);
    return found;
}

bool bind_may_use_row_version(const Binder *b)
{
    return mentions(b, STR("xmin")) || mentions(b, STR("xmax")) || mentions(b, STR("cmin")) ||
           mentions(b, STR("cmax"));
}

bool bind_view_may_use_xmin(const View *view)
{
    return text_may_use_stamp(view->query_sql);
}

static Expr *add_column(Binder *b, Level *level, Plan *insert, Oid type, const char *name)
{
    Plan *rows = insert->children[0],
         *wider = plan_new(b->scope, PLAN_PROJECT, rows->columns_count + 1);

    for (uint32_t i = 0; i < rows->columns_count; i++) {
        wider->columns[i] = rows->columns[i];
        array_push(b->scope, &wider->project.exprs,
                   expr_column(b->scope, rows->columns[i].id, rows->columns[i].type,
                               rows->columns[i].name));
    }
    ColumnId id = bind_new_column(b, level);
    wider->columns[rows->columns_count] = (PlanColumn){id, sql_type(type), name};
    array_push(b->scope, &wider->project.exprs,
               expr_const(b->scope, &(Datum){.type = sql_type(type)}));
    wider->children[0] = rows;
    insert->children[0] = wider;
    return expr_column(b->scope, id, sql_type(type), name);
}

void bind_insert_identity(Binder *b, Level *level, RangeItem *item, Plan *insert)
{
    if (insert->modify.conflict && mentions(b, STR("xmax")))
        item->xmax = add_column(b, level, insert, OID_XID, "xmax");
    if (insert->modify.routing && mentions(b, STR("tableoid")))
        item->tableoid = add_column(b, level, insert, OID_OID, "tableoid");
    if (insert->modify.table->object.kind == OBJECT_TABLE && mentions(b, STR("ctid")))
        item->key = add_column(b, level, insert, OID_BYTEA, "ctid")->column.id;
}

Status bind_update_identity(Binder *b, RangeItem *item, const RangeItem *scanned)
{
    if (item->table == NULL || (scanned->tableoid == NULL && !mentions(b, STR("tableoid"))))
        return OK;
    if (!catalog_partition_key(b->env->catalog, b->scope, item->table->object.oid)) {
        item->tableoid = scanned->tableoid; /* a child's row stays in its table */
        return OK;
    }
    return mentions(b, STR("tableoid")) ? bind_leaf_of_row(b, item, &item->tableoid) : OK;
}

static Status hash_row(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    for (uint32_t row = 0; row < rows; row++) {
        uint64_t hash = 0;
        for (uint32_t i = 0; i < call->args_count; i++) {
            Datum value = datum_from_vector(args[i], row);
            Str bytes = datum_flat_bytes(&value);
            hash = hash * 31 + (value.is_null ? 1 : hash_xxh64(bytes.ptr, bytes.len));
        }
        vector_flat(out, int64_t)[row] = (uint32_t)(hash >> 32 ^ hash);
    }
    return OK;
}

/* A row of an incremental view has no stamp. It is written only if its values change. */
static Expr *bind_row_hash(Binder *b, const RangeItem *item)
{
    static const FuncInfo info = {
        .name = "row_version", .result = OID_XID, .kernel = hash_row, .cost = 10};
    Expr *call = expr_new(b->scope, EXPR_FUNC, sql_type(OID_XID), item->columns_count);

    call->func.info = &info;
    for (uint32_t i = 0; i < item->columns_count; i++)
        call->args[i] = bind_range_ref(b, &item->columns[i], 0);
    return call;
}

Expr *bind_if_matched(Binder *b, const RangeItem *item, Expr *value)
{
    if (!item->nullable || item->key == 0)
        return value;
    Target operands[] = {{.expr = expr_column(b->scope, item->key, sql_type(OID_BYTEA), "ctid")},
                         {.expr = value}};

    return bind_over_values(b, "CASE WHEN c0 IS NOT NULL THEN c1 END",
                            &(TargetList){operands, 2, 2}, &value) == OK
               ? value
               : NULL;
}

static Status stamp_to_xid(FuncCall *call UNUSED, const Vector *const *args, uint32_t rows,
                           Vector *out)
{
    for (uint32_t row = 0; row < rows; row++)
        vector_flat(out, int64_t)[row] = (uint32_t)vector_at(args[0], int32_t, row);
    return OK;
}

static Status own_xid(FuncCall *call, const Vector *const *args UNUSED, uint32_t rows, Vector *out)
{
    uint64_t id = call->session->hooks->transaction_id(call->session->session);

    for (uint32_t row = 0; row < rows; row++)
        vector_flat(out, int64_t)[row] = (uint32_t)id;
    return OK;
}

/* As an xid. NULL if the scan does not give it. */
static Expr *bind_stamp(Binder *b, const RangeItem *item)
{
    static const FuncInfo stored = {
        .name = "xid", .result = OID_XID, .kernel = stamp_to_xid, .strict = true, .cost = 1};
    static const FuncInfo own = {.name = "current_xid",
                                 .result = OID_XID,
                                 .kernel = own_xid,
                                 .volatility = STABLE,
                                 .placement = ON_REPLICA,
                                 .cost = 1};

    if (item->scan && item->stamp == 0)
        return NULL;
    Expr *call = expr_new(b->scope, EXPR_FUNC, sql_type(OID_XID), item->stamp != 0);
    call->func.info = item->stamp ? &stored : &own; /* else the statement is writing the row */
    if (item->stamp)
        call->args[0] = expr_column(b->scope, item->stamp, row_stamp_column.type, "xmin");
    return call;
}

static Expr *bind_xmin(Binder *b, const RangeItem *item)
{
    if (!table_has_stamps(item->table))
        return bind_if_matched(b, item, bind_row_hash(b, item));
    for (uint32_t i = 0; i < item->columns_count; i++) /* privileges and policies: as for the row */
        bind_range_ref(b, &item->columns[i], 0);
    return bind_stamp(b, item);
}

static Status refuse_xmax(FuncCall *call, const Vector *const *args UNUSED, uint32_t rows UNUSED,
                          Vector *out UNUSED)
{
    error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                "xmax is supported only in the RETURNING list of INSERT and UPDATE");
    error_hint(call->ctx, "To find the rows that are not locked, use FOR UPDATE SKIP LOCKED.");
    return E_FEATURE_NOT_SUPPORTED;
}

/* A stored row does not record who locks or deletes it. The error comes at run time, so that a view
   with xmax can still be dumped and restored. */
static Expr *bind_xmax(Binder *b, const RangeItem *item)
{
    static const FuncInfo unknown = {
        .name = "xmax", .kernel = refuse_xmax, .volatility = STABLE, .partial = true};

    if (item->xmax)
        return expr_copy(b->scope, item->xmax);
    if (item->scan == NULL && item->stamp == 0 && b->view == NULL) /* it has just been written */
        return expr_const(b->scope, &(Datum){.type = sql_type(OID_XID)});
    Expr *call = expr_new(b->scope, EXPR_FUNC, sql_type(OID_XID), 0);

    call->func.info = &unknown;
    return bind_if_matched(b, item, call);
}

static Status fixed_value(FuncCall *call, const Vector *const *args UNUSED, uint32_t rows,
                          Vector *out)
{
    for (uint32_t row = 0; row < rows; row++)
        vector_flat(out, int64_t)[row] = call->func->variant;
    return OK;
}

/* As a strict function of tableoid, it is NULL where an outer join has found no row. */
Expr *bind_fixed_system_column(Binder *b, const RangeItem *item, Oid type, int value)
{
    FuncInfo *info = scope_new(b->scope, FuncInfo);
    Expr *call = expr_new(b->scope, EXPR_FUNC, sql_type(type), 1);

    *info = (FuncInfo){.name = "system_column",
                       .result = type,
                       .kernel = fixed_value,
                       .variant = value,
                       .strict = true,
                       .cost = 1};
    call->func.info = info;
    call->args[0] = expr_copy(b->scope, item->tableoid);
    return call;
}

static Expr *bind_catalog_identity(Binder *b, const RangeItem *item, Str name)
{
    if (str_is(name, "xmin"))
        return expr_copy(b->scope, item->catalog_xmin);
    if (str_is(name, "xmax"))
        return bind_fixed_system_column(b, item, OID_XID, 0);
    return str_is(name, "cmin") || str_is(name, "cmax")
               ? bind_fixed_system_column(b, item, OID_CID, 0)
               : NULL;
}

/* Such a row is neither scanned nor routed, so its key does not begin with its relation yet. */
static bool is_inserted_into_parent(Binder *b, const RangeItem *item)
{
    return item->scan == NULL && item->tableoid == NULL &&
           !catalog_partition_key(b->env->catalog, b->scope, item->table->object.oid);
}

Expr *bind_row_identity(Binder *b, const RangeItem *item, Str name)
{
    if (item->catalog_xmin)
        return bind_catalog_identity(b, item, name);
    if (item->table == NULL || item->table->object.kind != OBJECT_TABLE || b->is_expression)
        return NULL;
    if (str_is(name, "xmax"))
        return bind_xmax(b, item);
    if (str_is(name, "xmin"))
        return bind_xmin(b, item);
    if (!str_is(name, "ctid") || (item->key == 0 && b->view == NULL))
        return NULL;
    bool is_partitioned = table_spans_relations(b->env->catalog, b->scope, item->table->object.oid);
    if (item->key == 0) /* a column of a view that is written through */
        return ctid_expr(b->scope, item->table, is_partitioned, NULL, NULL);
    bind_need(b, item->table->object.oid, ACL_SELECT);
    bind_column_info(b, item->key)->is_named = true;
    Expr *key = expr_column(b->scope, item->key, sql_type(OID_BYTEA), "ctid");
    if (is_partitioned && is_inserted_into_parent(b, item)) {
        Datum prefix = datum_string(
            OID_BYTEA, partition_join_key(b->scope, item->table->relation_id, STR("")));
        if (bind_apply_op(b, STR("||"), expr_const(b->scope, &prefix), key, -1, &key) != OK)
            return NULL;
    }
    Expr *xmin = table_has_stamps(item->table) ? bind_stamp(b, item) : bind_row_hash(b, item);

    return xmin ? ctid_expr(b->scope, item->table, is_partitioned, key, xmin) : NULL;
}

static bool is_order(Str op)
{
    return str_is(op, "<") || str_is(op, "<=") || str_is(op, ">") || str_is(op, ">=");
}

Status bind_ctid_order(Binder *b, Str op, Expr **left, Expr **right)
{
    Status st = OK;

    if (ctid_is_call(*left) == ctid_is_call(*right) || !is_order(op))
        return OK;
    Expr **ctid = ctid_is_call(*left) ? left : right, **bound = ctid == left ? right : left;

    if ((*bound)->type.oid == OID_UNKNOWN)
        TRY(bind_coerce(b, *bound, (*ctid)->type, CAST_IMPLICIT, -1, bound));
    if ((*bound)->type.oid != OID_TID && (*bound)->type.oid != (*ctid)->type.oid)
        return OK;
    TRY(ctid_order_expr(b->ctx, b->scope, *ctid, *bound, b->changes_rows, ctid));
    *bound = bind_int4(b, 0);
done:
    return st;
}
