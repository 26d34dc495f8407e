// SPDX-License-Identifier: Apache-2.0
//
// Domains: a value of one is a value of the type below it, for which conditions were checked. A
// cast checks them at once; columns have them among the table's (bind_row_checks). One thread.
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "func/domain.h"
#include "sql/bind/query_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"

#define FIELDS_MAX 65536

/* VALUE in a condition is a column of this one item. It has the collation of the type below the
   domain, wherever the value comes from. */
static void value_level(Binder *b, Level *level, const UserType *domain, Expr *value)
{
    const UserType *base = (const UserType *)catalog_by_oid(
        b->env->catalog, domain_without_array(domain->base_domain));

    bind_force_collation(b, &value, (DerivedCollation){.collation = base ? base->collation : 0});

    level_init(level, NULL);
    RangeItem *item = bind_add_item(b, level, (Str){0}, 1);
    item->columns[0] = (RangeColumn){.name = STR("value"), .expr = value};
}

static Expr *element_of(Binder *b, const Expr *array)
{
    return expr_element(b->scope, sql_type(type_info(array->type.oid)->element));
}

/* The checks from `first` on, which are about one element, are made for all of the array's. */
static void check_each_element(Binder *b, const Expr *array, uint32_t first, CheckList *checks)
{
    for (uint32_t i = first; i < checks->count; i++)
        checks->data[i].expr =
            expr_each_element(b->scope, expr_copy(b->scope, array), checks->data[i].expr);
}

static const DomainNames *names_of(Binder *b, const Object *domain)
{
    const Object *schema = catalog_by_oid(b->env->catalog, domain->schema);
    DomainNames *names = scope_new(b->scope, DomainNames);

    *names = (DomainNames){.shown = bind_type_name(b, domain->oid),
                           .schema = schema ? bind_c(b, schema->name) : NULL,
                           .name = bind_c(b, domain->name)};
    return names;
}

/* Those of the domains below come first, told as the outermost one's. */
static Status add_checks(Binder *b, Oid domain, const DomainNames *name, const Expr *value,
                         CheckList *out)
{
    Status st = OK;
    const UserType *type =
        domain ? (const UserType *)catalog_by_oid(b->env->catalog, domain) : NULL;
    Level *level = scope_new(b->scope, Level);

    if (domain_is_array(domain)) {
        uint32_t first = out->count;
        TRY(add_checks(b, domain_without_array(domain), NULL, element_of(b, value), out));
        check_each_element(b, value, first, out);
    }
    if (type == NULL)
        return OK;
    name = name ? name : names_of(b, &type->object);
    TRY(add_checks(b, type->base_domain, name, value, out));
    value_level(b, level, type, (Expr *)value);
    if (type->not_null) {
        Expr *test = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);
        test->args[0] = expr_copy(b->scope, value);
        test->test.negated = true;
        array_push(b->scope, out, (CheckExpr){.domain = name, .expr = test});
    }
    for (uint32_t i = 0; i < type->checks_count; i++) {
        CheckExpr check = {.name = bind_c(b, type->checks[i].name), .domain = name};
        TRY(bind_stored_expr(b, level, CLAUSE_CHECK, type->checks[i].expr_sql, &check.expr));
        TRY(bind_coerce_bool(b, check.expr, "CHECK", &check.expr));
        array_push(b->scope, out, check);
    }
done:
    return st;
}

/* The domains of a composite value's attributes, also in an array. They do not apply to NULL. */
static Status add_field_checks(Binder *b, Expr *row, uint32_t *visited, CheckList *out)
{
    RowType type = catalog_row_type(b->env->catalog, row->type.oid);
    uint32_t first = out->count;
    Status st = bind_enter(b, -1);

    if (st != OK)
        return st;
    if (type_is_composite(type_info(row->type.oid)->element)) {
        TRY(add_field_checks(b, element_of(b, row), visited, out));
        check_each_element(b, row, first, out);
    }
    *visited += type.count;
    if (*visited > FIELDS_MAX)
        FAIL(b->ctx, E_PROGRAM_LIMIT_EXCEEDED, "composite type has more than %d nested attributes",
             FIELDS_MAX);
    for (uint32_t i = 0; i < type.count; i++) {
        Expr *field = bind_field_at(b, row, i, type.columns[i].type);
        TRY(add_checks(b, type.columns[i].domain, NULL, field, out));
        TRY(add_field_checks(b, field, visited, out));
    }
    for (uint32_t i = first; i < out->count; i++) {
        Expr *either = expr_new(b->scope, EXPR_OR, sql_type(OID_BOOL), 2);
        either->args[0] = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);
        either->args[0]->args[0] = expr_copy(b->scope, row);
        either->args[1] = out->data[i].expr;
        out->data[i].expr = either;
    }
done:
    bind_leave(b);
    return st;
}

Status bind_domain_checks(Binder *b, Oid domain, const Expr *value, CheckList *out)
{
    Status st = value->type.oid >= OID_ROW_TYPE_MIN
                    ? add_field_checks(b, (Expr *)value, &(uint32_t){0}, out)
                    : OK;

    return st == OK ? add_checks(b, domain, NULL, value, out) : st;
}

static Expr *text_const(Binder *b, const char *text)
{
    Datum datum = {.type = sql_type(OID_TEXT), .is_null = text == NULL};

    if (text)
        datum.string = strview_make(text, strlen(text));
    return expr_const(b->scope, &datum);
}

Status bind_domain_value(Binder *b, Oid domain, Expr *value, Expr **out)
{
    Status st = OK;
    CheckList checks = {0};
    int32_t location = value->location;

    TRY(bind_domain_checks(b, domain, value, &checks));
    Expr *once = checks.count && expr_is_volatile(value) ? value : NULL;
    if (once) {
        value = expr_operand(b->scope, once);
        checks.count = 0;
        TRY(bind_domain_checks(b, domain, value, &checks));
    }
    for (uint32_t i = 0; i < checks.count; i++) {
        Expr *call = expr_new(b->scope, EXPR_FUNC, value->type, 6);
        call->args[0] = value;
        call->args[1] = checks.data[i].expr;
        call->args[2] = text_const(b, checks.data[i].domain->shown);
        call->args[3] = text_const(b, checks.data[i].name);
        call->args[4] = text_const(b, checks.data[i].domain->schema);
        call->args[5] = text_const(b, checks.data[i].domain->name);
        call->func.info = func_by_oid(DOMAIN_FUNC_OID);
        call->location = location;
        value = call;
    }
    *out = once ? expr_with_operand(b->scope, once, value) : value;
done:
    return st;
}
