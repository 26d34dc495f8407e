// SPDX-License-Identifier: Apache-2.0
//
// Searches in multiranges whose bounds vary in length: they agree with stepping over each span,
// with links and without, and with links they do not read the spans that they pass.
#include "types/range/range.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Ascending with `number`, and of many lengths. */
static RangeBound bound_at(Scope *scope, uint32_t number, bool is_lower)
{
    const char *text = scope_printf(scope, "%06u%.*s", number, (int)(number % 7), "xxxxxxx");

    return (RangeBound){datum_string(OID_TEXT, str_from(text)), true, is_lower};
}

/* Span i reaches from 4i + 1 to 4i + 2. The result may be changed. */
static Str multirange(Scope *scope, uint32_t count)
{
    Datum value = {.type = sql_type(user_range_oid(OID_TEXT, 0) + RANGE_MULTIRANGE_DELTA)};
    RangeSpans spans = {0};
    Ctx ctx;

    ctx_init(&ctx);
    for (uint32_t i = 0; i < count; i++)
        array_push(
            scope, &spans,
            ((RangeSpan){bound_at(scope, 4 * i + 1, true), bound_at(scope, 4 * i + 2, false)}));
    assert_int_equal(range_make(&ctx, scope, &spans, &value), OK);
    ctx_free(&ctx);
    return str_copy(scope, datum_str(&value));
}

/* The same as release 0.2.0 stores it. */
static Str without_links(Scope *scope, uint32_t count)
{
    StrBuf *bytes = scope_new(scope, StrBuf);

    strbuf_init_in(bytes, scope);
    strbuf_append(bytes, &(Oid){OID_TEXT}, sizeof(Oid));
    for (uint32_t i = 0; i < 2 * count; i++) {
        RangeBound bound = bound_at(scope, 4 * (i / 2) + 1 + i % 2, false);
        Str text = datum_str(&bound.value);

        strbuf_append_char(bytes, 1);
        strbuf_append(bytes, &(uint32_t){(uint32_t)text.len}, sizeof(uint32_t));
        strbuf_append_str(bytes, text);
    }
    return strbuf_str(bytes);
}

static RangeReader reader_after(Str bytes, uint32_t count)
{
    RangeReader reader = range_read(bytes);
    RangeSpan span;

    while (count-- > 0)
        range_next(&reader, &span);
    return reader;
}

static void expect_searches(Scope *scope, Str bytes, uint32_t count)
{
    RangeSpan extent;

    for (uint32_t number = 0; number <= 4 * count; number++) {
        RangeBound bound = bound_at(scope, number, true);

        for (uint32_t start = 0; start <= count; start++) {
            RangeReader reader = reader_after(bytes, start);

            range_skip_below(&reader, &bound);
            assert_ptr_equal(reader.rest.ptr,
                             reader_after(bytes, MAX(start, (number + 1) / 4)).rest.ptr);
        }
    }
    assert_int_equal(range_extent(bytes, &extent), count > 0);
    if (count > 0) {
        RangeBound last = bound_at(scope, 4 * count - 2, false);

        assert_int_equal(range_compare_bounds(&extent.upper, &last), 0);
    }
}

static void test_searches_from_any_span(void **state UNUSED)
{
    for (uint32_t count = 0; count <= 70; count++) {
        Scope *scope = scope_open(NULL, "test");
        Str linked = multirange(scope, count), plain = without_links(scope, count);

        assert_int_equal(linked.len, plain.len);
        assert_int_equal(range_compare(linked, plain), 0);
        assert_int_equal(range_hash(linked), range_hash(plain));
        expect_searches(scope, linked, count);
        expect_searches(scope, plain, count);
        scope_close(scope);
    }
}

/* Nearly half of the spans are overwritten, so stepping over them would go astray. */
static void test_passed_spans_are_not_read(void **state UNUSED)
{
    enum { COUNT = 20000 };
    Scope *scope = scope_open(NULL, "test");
    Str bytes = multirange(scope, COUNT);
    const char *wanted = reader_after(bytes, COUNT - 1234).rest.ptr;
    char *first = (char *)reader_after(bytes, 8).rest.ptr;
    RangeBound bound = bound_at(scope, 4 * (COUNT - 1234), true);
    RangeBound last = bound_at(scope, 4 * COUNT - 2, false);
    RangeReader reader = range_read(bytes);
    RangeSpan extent;

    memset(first, 0x11, (size_t)(reader_after(bytes, COUNT / 2 - 8).rest.ptr - first));
    range_skip_below(&reader, &bound);
    assert_ptr_equal(reader.rest.ptr, wanted);
    assert_true(range_extent(bytes, &extent));
    assert_int_equal(range_compare_bounds(&extent.upper, &last), 0);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_searches_from_any_span),
        cmocka_unit_test(test_passed_spans_are_not_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
