// SPDX-License-Identifier: Apache-2.0
//
// Applies derived collations: puts keys in place of the values that are ordered, and picks ICU's
// case mapping. See bind_collation.h.
#include "catalog/types/row_type.h"
#include "func/analytics/sketch.h"
#include "func/ascii_twin.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/deparse.h"
#include "sql/plan/collation_key.h"
#include "types/ops.h"

#define COLLATION_FOR_FUNC_OID 3162
#define MODE_AGG_OID           3984
#define MODE_OF_KEYS_AGG_OID   15742

/* The built-in functions that take a collation, by ranges of oids. */
static const struct CollatedFunction {
    Oid first, last;
    Oid maps_case; /* the function that replaces it; 0: it compares its first two arguments */
    bool sorts;    /* instead, it reorders the elements of its first argument */
} collated_functions[] = {
    {241, 244, 0, false},     /* name < text, and the other inequalities */
    {248, 251, 0, false},     /* text < name */
    {391, 393, 0, false},     /* arrays */
    {396, 396, 0, false},     /* array_ge */
    {655, 658, 0, false},     /* name */
    {740, 743, 0, false},     /* text */
    {1049, 1052, 0, false},   /* char(n) */
    {2983, 2986, 0, false},   /* rows */
    {3218, 3218, 0, false},   /* width_bucket */
    {4039, 4042, 0, false},   /* jsonb */
    {6388, 6390, 0, true},    /* array_sort */
    {14451, 14451, 0, false}, /* dbaspot_rows_before */
    {870, 870, COLLATION_LOWER_FUNC_OID, false},
    {871, 871, COLLATION_UPPER_FUNC_OID, false},
    {872, 872, COLLATION_INITCAP_FUNC_OID, false},
    {6412, 6412, COLLATION_FOLD_FUNC_OID, false},
};

static const struct CollatedFunction *collated_function(const FuncInfo *info)
{
    for (size_t i = 0; i < ARRAY_COUNT(collated_functions); i++) {
        if (info->oid >= collated_functions[i].first && info->oid <= collated_functions[i].last)
            return &collated_functions[i];
    }
    return NULL;
}

bool bind_compares_by_order(const FuncInfo *info)
{
    const struct CollatedFunction *function = collated_function(info);

    return function && !function->maps_case;
}

// --- orders --------------------------------------------------------------------------------------

static Oid without_array(Oid type)
{
    const TypeInfo *info = type_info(type);

    return info->element ? info->element : type;
}

static bool holds_rows(const Expr *expr)
{
    return type_phys(expr->type) == PHYS_STRING && type_is_row(without_array(expr->type.oid));
}

static Str locale_of(Binder *b, Oid type, Oid collation)
{
    if (without_array(type) == OID_JSONB) /* its strings always have the database's collation */
        return catalog_collation_locale(b->env->catalog, OID_COLLATION_DEFAULT);
    if (!type_is_collatable(type) || type_info(without_array(type))->extension ||
        collation == COLLATION_CONFLICT || (collation == 0 && without_array(type) == OID_NAME))
        return (Str){0};
    return catalog_collation_locale(b->env->catalog, collation);
}

static Str row_order(Binder *b, const Str *fields, uint32_t count)
{
    StrBuf text = {0};
    bool is_bytewise = true;

    for (uint32_t i = 0; i < count; i++) {
        is_bytewise &= fields[i].len == 0;
        strbuf_append_char(&text, i ? ',' : '(');
        strbuf_append_str(&text, fields[i]);
    }
    strbuf_append_char(&text, ')');
    Str order = is_bytewise ? (Str){0} : str_copy(b->scope, strbuf_str(&text));
    strbuf_free(&text);
    return order;
}

static Str declared_order(Binder *b, Oid type, Oid collation)
{
    if (!type_is_composite(without_array(type)))
        return locale_of(b, type, collation);
    RowType row = catalog_row_type(b->env->catalog, without_array(type));
    Str *fields = scope_new_array(b->scope, Str, row.count + 1);
    for (uint32_t i = 0; i < row.count; i++)
        fields[i] = declared_order(b, row.columns[i].type.oid, row.columns[i].collation);
    return row_order(b, fields, row.count);
}

/* The fields of a record have the collations of the expressions that it was made of. */
static Str value_order(Binder *b, const Expr *value)
{
    if (without_array(value->type.oid) != OID_RECORD)
        return declared_order(b, value->type.oid, bind_collation_of(b, value));
    const Expr *shape = bind_row_shape(b, value);
    if (shape == NULL)
        return (Str){0};
    uint32_t first = shape->func.info->oid == NAMED_ROW_FUNC_OID;
    Str *fields = scope_new_array(b->scope, Str, shape->args_count + 1);
    for (uint32_t i = first; i < shape->args_count; i++)
        fields[i - first] = value_order(b, shape->args[i]);
    return row_order(b, fields, shape->args_count - first);
}

static Status conflict(Binder *b, DerivedCollation derived, int32_t location)
{
    if (derived.is_explicit)
        return bind_at(b, location,
                       error_raise(b->ctx, E_COLLATION_MISMATCH,
                                   "collation mismatch between explicit collations"));
    error_raise(b->ctx, E_INDETERMINATE_COLLATION,
                "could not determine which collation to use for string comparison");
    error_hint(b->ctx, "Use the COLLATE clause to set the collation explicitly.");
    return E_INDETERMINATE_COLLATION;
}

Status bind_order_of(Binder *b, Expr *const *values, uint32_t count, Str *out)
{
    *out = (Str){0};
    if (holds_rows(values[0])) {
        for (uint32_t i = 0; i < count && out->len == 0; i++)
            *out = value_order(b, values[i]);
        return OK;
    }
    if (!b->collated)
        return OK;
    DerivedCollation derived = bind_input_collation(b, values, count);
    if (derived.collation == COLLATION_CONFLICT)
        return conflict(b, derived, values[0]->location);
    *out = locale_of(b, values[0]->type.oid, derived.collation);
    return OK;
}

Status bind_check_collation(Binder *b, const Expr *expr)
{
    DerivedCollation derived = bind_derive_collation(b, expr);

    if (derived.collation != COLLATION_CONFLICT)
        return OK;
    return bind_at(b, expr->location,
                   error_raise(b->ctx, E_COLLATION_MISMATCH,
                               "collation mismatch between %s collations",
                               derived.is_explicit ? "explicit" : "implicit"));
}

Expr *bind_collation_key(Binder *b, Expr *expr)
{
    Str order = b->collated || holds_rows(expr) ? value_order(b, expr) : (Str){0};

    return order.len ? collation_key_new(b->scope, expr, order) : expr;
}

// --- calls ---------------------------------------------------------------------------------------

/* pg_collation_for is a constant, unless the collation is the default of its argument's type. */
static void answer_collation_for(Binder *b, Expr **call)
{
    Oid oid = bind_derive_collation(b, (*call)->args[0]).collation;
    const Collation *collation = catalog_collation(b->env->catalog, oid);
    StrBuf name = {0};

    if (oid == COLLATION_CONFLICT)
        *call = expr_null(b->scope, sql_type(OID_TEXT));
    if (collation == NULL)
        return;
    DerivedCollation derived = bind_derive_collation(b, *call);
    sql_quote_identifier(&name, collation->head.object.name);
    Datum value = datum_string(OID_TEXT, str_copy(b->scope, strbuf_str(&name)));
    strbuf_free(&name);
    *call = expr_const(b->scope, &value);
    bind_force_collation(b, call, derived);
}

enum { ILIKE_FUNC_OID = 1633, NOT_ILIKE_FUNC_OID = 1634 };

/* ILIKE compares lower case, which only these languages map in a way of their own. */
static void lower_by_language(Binder *b, Expr *ilike)
{
    Oid collation = bind_input_collation(b, ilike->args, 2).collation;
    Str locale = collation == COLLATION_CONFLICT ? (Str){0} : locale_of(b, OID_TEXT, collation);
    Str language =
        str_make(locale.ptr, locale.len > 2 && strchr("-_@", locale.ptr[2]) ? 2 : locale.len);

    if (!str_is(language, "tr") && !str_is(language, "az") && !str_is(language, "lt"))
        return;
    for (int i = 0; i < 2; i++)
        ilike->args[i] = collation_call(b->scope, COLLATION_LOWER_FUNC_OID, ilike->args[i], locale);
}

/* A name has the collation "C" even in a statement that has no other. */
static void restrict_to_ascii(Binder *b, Expr *call)
{
    const FuncInfo *twin = func_ascii_twin(call->func.info);
    bool collated = b->collated;

    if (twin == NULL)
        return;
    b->collated = true;
    Oid collation = bind_input_collation(b, call->args, call->args_count).collation;

    b->collated = collated;
    if (catalog_collation_is_ascii(b->env->catalog, collation))
        call->func.info = twin;
}

Status bind_collate_call(Binder *b, Expr **call)
{
    Status st = OK;
    Expr *expr = *call;
    bool chooses = expr->kind == EXPR_GREATEST || expr->kind == EXPR_LEAST;
    Str order;

    if (!chooses)
        restrict_to_ascii(b, expr);
    if (expr->args_count == 0 || (!b->collated && !holds_rows(expr->args[0])))
        return OK;
    if (!chooses &&
        (expr->func.info->oid == ILIKE_FUNC_OID || expr->func.info->oid == NOT_ILIKE_FUNC_OID))
        lower_by_language(b, expr);
    if (!chooses && expr->func.info->oid == COLLATION_FOR_FUNC_OID)
        answer_collation_for(b, call);
    const struct CollatedFunction *function = chooses ? NULL : collated_function(expr->func.info);
    if (!chooses && function == NULL)
        return bind_collate_equality(b, expr);
    bool sorts = function && function->sorts;
    TRY(bind_order_of(b, expr->args, sorts ? 1 : expr->args_count, &order));
    if (order.len == 0)
        return OK;
    if (chooses || sorts || function->maps_case)
        order = collation_order_reversible(b->scope, order);
    if (function && function->maps_case) {
        *call = collation_call(b->scope, function->maps_case, expr->args[0], order);
        return OK;
    }
    bool reports_typmod = bind_reported_typmod(expr) >= 0;
    for (uint32_t i = 0; i < (chooses ? expr->args_count : sorts ? 1 : 2); i++)
        expr->args[i] = collation_key_new(b->scope, expr->args[i], order);
    if (chooses || sorts) {
        SqlType type = expr->type;
        expr->type = expr->args[0]->type;
        *call = collation_key_value(b->scope, expr, order);
        (*call)->type = type;
        (*call)->typmod_use = reports_typmod ? TYPMOD_REPORTED : TYPMOD_HIDDEN;
    }
done:
    return st;
}

// --- aggregates ----------------------------------------------------------------------------------

/* The aggregates that return some of their inputs, chosen by their order. */
static bool picks_by_order(const Expr *agg)
{
    const AggInfo *info = agg->kind == EXPR_AGG ? agg->agg.info : NULL;

    return info && !info->is_routine &&
           (info->ordered_set || info->known == AGG_MIN || info->known == AGG_MAX);
}

/* DISTINCT hands over its values sorted, so it implies ORDER BY all arguments. */
static void spell_out_order(Binder *b, Expr *agg)
{
    bool is_bytewise = true;

    for (uint32_t i = 0; i < agg->args_count; i++)
        is_bytewise &= bind_collation_key(b, agg->args[i]) == agg->args[i];
    if (is_bytewise)
        return;
    agg->agg.order = scope_new_array(b->scope, SortKey, agg->args_count);
    for (; agg->agg.order_count < agg->args_count; agg->agg.order_count++)
        agg->agg.order[agg->agg.order_count].expr = agg->args[agg->agg.order_count];
}

/* Its sort keys must be among its arguments. The executor passes on only the declared ones. */
static void add_argument(Binder *b, Expr *agg, Expr *key)
{
    Expr **args = scope_new_array(b->scope, Expr *, agg->args_count + 1);

    agg->args = memcpy(args, agg->args, agg->args_count * sizeof(Expr *));
    agg->args[agg->args_count++] = key;
}

/* Only count can take keys in place of the values. */
static Status distinct_by_keys(Binder *b, Expr *agg)
{
    for (uint32_t i = 0; i < agg->args_count; i++) {
        Expr *key = bind_equality_key(b, agg->args[i]);
        if (key != agg->args[i] && agg->agg.info->known != AGG_COUNT)
            return bind_unsupported(
                b, agg->location,
                "DISTINCT under a nondeterministic collation in this aggregate is");
        agg->args[i] = key;
    }
    return OK;
}

static Status sketch_by_keys(Binder *b, Expr *agg)
{
    Expr *key = bind_equality_key(b, agg->args[0]);

    if (key != agg->args[0] && sketch_lists_values(agg->agg.info))
        return bind_unsupported(b, agg->location,
                                "this aggregate under a nondeterministic collation is");
    agg->args[0] = key;
    return OK;
}

Status bind_collate_aggregate(Binder *b, Expr *agg)
{
    Status st = OK;

    if (agg->kind != EXPR_AGG)
        return OK;
    if (agg_is_sketch(agg->agg.info))
        TRY(sketch_by_keys(b, agg));
    if (agg->agg.distinct && !picks_by_order(agg))
        TRY(distinct_by_keys(b, agg));
    if (agg->agg.distinct && agg->agg.order_count == 0 && agg->agg.info->ordered)
        spell_out_order(b, agg);
    if (agg->agg.distinct && !agg->agg.info->ordered)
        agg->agg.order_count = 0;
    for (uint32_t i = 0; i < agg->agg.order_count; i++) {
        Expr **key = &agg->agg.order[i].expr, *value = *key;
        TRY(bind_check_collation(b, value));
        *key = bind_collation_key(b, value);
        if (agg->agg.distinct && *key != value)
            add_argument(b, agg, *key);
    }
    if (agg_picks_by_key(agg->agg.info)) {
        TRY(bind_check_collation(b, agg->args[1]));
        agg->args[1] = bind_collation_key(b, agg->args[1]);
    }
    if (picks_by_order(agg)) {
        Expr **value = &agg->args[agg->args_count - 1];
        DerivedCollation derived = bind_derive_collation(b, *value);
        if (derived.collation == COLLATION_CONFLICT)
            return conflict(b, derived, (*value)->location);
        Str order = collation_key_order(bind_collation_key(b, *value));
        if (agg->agg.info->oid == MODE_AGG_OID && collation_order_is_lossy(order)) {
            if (type_info((*value)->type.oid)->category != 'S')
                return bind_unsupported(
                    b, agg->location,
                    "mode() of arrays or rows under a nondeterministic collation is");
            agg->agg.info = agg_by_oid(MODE_OF_KEYS_AGG_OID);
        }
        if (order.len)
            *value =
                collation_key_new(b->scope, *value, collation_order_reversible(b->scope, order));
    }
done:
    return st;
}

Expr *bind_collated_result(Binder *b, const Expr *agg, Expr *column)
{
    Str order =
        picks_by_order(agg) ? collation_key_order(agg->args[agg->args_count - 1]) : (Str){0};

    if (order.len == 0)
        return column;
    Expr *value = collation_key_value(b->scope, column, order);
    value->type = column->type;
    return value;
}
