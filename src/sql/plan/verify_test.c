// SPDX-License-Identifier: Apache-2.0
//
// The plan verifier accepts a sound plan, and rejects each way of breaking it. The plan is
// Filter(Join(Values(c1 int, c2 text), Values(c3 int))), made by hand.
#include "sql/plan/verify.h"

#include "sql/plan/collation_key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

typedef struct Fixture {
    Ctx ctx;
    Scope *scope;
    Plan *left, *right, *join, *filter;
    PlannedStatement statement;
    PlanOutput bound;
} Fixture;

static Plan *node(Fixture *f, PlanKind kind, ColumnId first, uint32_t count)
{
    Plan *plan = plan_new(f->scope, kind, count);

    for (uint32_t i = 0; i < count; i++)
        plan->columns[i] =
            (PlanColumn){first + i, sql_type(first + i == 2 ? OID_TEXT : OID_INT4), "c"};
    return plan;
}

static void add_null_test(Fixture *f, Expr *value)
{
    Expr *test = expr_new(f->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    test->args[0] = value;
    array_push(f->scope, &f->filter->filter.conditions, test);
}

static int set_up(void **state)
{
    Fixture *f = test_calloc(1, sizeof *f);

    ctx_init(&f->ctx);
    f->scope = scope_open(NULL, "verify test");
    f->left = node(f, PLAN_VALUES, 1, 2);
    f->right = node(f, PLAN_VALUES, 3, 1);
    f->join = node(f, PLAN_JOIN, 1, 3);
    f->join->children[0] = f->left;
    f->join->children[1] = f->right;
    f->filter = node(f, PLAN_FILTER, 1, 3);
    f->filter->children[0] = f->join;
    add_null_test(f, expr_column(f->scope, 3, sql_type(OID_INT4), "c"));
    f->statement.plan = f->filter;
    f->bound = plan_output(f->scope, f->filter);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;

    scope_close(f->scope);
    ctx_free(&f->ctx);
    test_free(f);
    return 0;
}

static void expect(Fixture *f, Status of_plan, Status of_output)
{
    assert_int_equal(plan_verify(&f->ctx, f->scope, f->filter, "a test"), of_plan);
    error_clear(&f->ctx);
    assert_int_equal(plan_verify_output(&f->ctx, &f->statement, f->bound, "a test"), of_output);
}

static void a_sound_plan_passes(void **state)
{
    expect(*state, OK, OK);
}

static void swapped_output_columns_are_found(void **state)
{
    Fixture *f = *state;

    f->filter->columns[0] = f->bound.columns[2];
    f->filter->columns[2] = f->bound.columns[0];
    expect(f, OK, E_INTERNAL);
}

static void a_changed_output_type_is_found(void **state)
{
    Fixture *f = *state;

    f->filter->columns[0].type = sql_type(OID_INT8);
    expect(f, E_INTERNAL, E_INTERNAL);
}

static void a_column_from_nowhere_is_found(void **state)
{
    Fixture *f = *state;

    add_null_test(f, expr_column(f->scope, 9, sql_type(OID_INT4), "c"));
    expect(f, E_INTERNAL, OK);
}

static void a_semi_join_cannot_give_its_right_side(void **state)
{
    Fixture *f = *state;

    f->join->join.type = JOIN_SEMI;
    expect(f, E_INTERNAL, OK);
}

static void a_condition_must_be_boolean(void **state)
{
    Fixture *f = *state;

    array_push(f->scope, &f->join->join.conditions, expr_null(f->scope, sql_type(OID_INT4)));
    expect(f, E_INTERNAL, OK);
}

static void keys_of_two_collations_cannot_be_compared(void **state)
{
    Fixture *f = *state;
    Expr *text = expr_column(f->scope, 2, sql_type(OID_TEXT), "c");
    Expr *less = expr_new(f->scope, EXPR_FUNC, sql_type(OID_BOOL), 2);

    less->func.op = operator_exact("<", OID_TEXT, OID_TEXT);
    less->func.info = less->func.op->func;
    less->args[0] = less->args[1] = collation_key_new(f->scope, text, STR("de"));
    array_push(f->scope, &f->filter->filter.conditions, less);
    expect(f, OK, OK);
    less->args[1] = collation_key_new(f->scope, text, STR("sv"));
    expect(f, E_INTERNAL, OK);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_sound_plan_passes),
        TEST(swapped_output_columns_are_found),
        TEST(a_changed_output_type_is_found),
        TEST(a_column_from_nowhere_is_found),
        TEST(a_semi_join_cannot_give_its_right_side),
        TEST(a_condition_must_be_boolean),
        TEST(keys_of_two_collations_cannot_be_compared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
