// SPDX-License-Identifier: Apache-2.0
//
// Cypher's arithmetic, comparisons and conversions: bodies of cypher.def, whose arguments have been
// checked. Comparisons are three-valued, also inside lists and maps.
#include "base/find.h"
#include "base/map.h"
#include "func/graph/cypher.h"

#include <math.h>

static Status put_integer(const CypherCall *c, int128_t value)
{
    if (value != (int64_t)value)
        return error_raise(c->ctx, E_NUMERIC_OUT_OF_RANGE, "integer overflow");
    ag_put_int(c->out, (int64_t)value);
    return OK;
}

Status cypher_eval_arithmetic(const CypherCall *c)
{
    double x = ag_float(c->arg[0]), y = ag_float(c->arg[1]);

    if (ag_kind(c->arg[0]) == AG_INT && ag_kind(c->arg[1]) == AG_INT && c->op <= CY_MOD) {
        int128_t a = ag_int(c->arg[0]), b = ag_int(c->arg[1]);
        if (b == 0 && c->op >= CY_DIV)
            return error_raise(c->ctx, E_DIVISION_BY_ZERO, "division by zero");
        return put_integer(c, c->op == CY_ADD   ? a + b
                              : c->op == CY_SUB ? a - b
                              : c->op == CY_MUL ? a * b
                              : c->op == CY_DIV ? a / b
                                                : a % b);
    }
    switch (c->op) {
    case CY_ADD: x += y; break;
    case CY_SUB: x -= y; break;
    case CY_MUL: x *= y; break;
    case CY_DIV: x /= y; break;
    case CY_MOD: x = fmod(x, y); break;
    case CY_POW: x = pow(x, y); break;
    default: x = atan2(x, y);
    }
    ag_put_float(c->out, x);
    return OK;
}

static void put_text_of(StrBuf *out, const Str *values, uint32_t count)
{
    StrBuf text = {0};

    for (uint32_t i = 0; i < count; i++) {
        if (ag_kind(values[i]) == AG_STRING)
            strbuf_append_str(&text, ag_string(values[i]));
        else
            ag_print(&text, values[i], false);
    }
    ag_put_string(out, strbuf_str(&text));
    strbuf_free(&text);
}

Status cypher_eval_add(const CypherCall *c)
{
    Str a = c->arg[0], b = c->arg[1];

    if (ag_is(a, IS_NUMBER) && ag_is(b, IS_NUMBER))
        return cypher_eval_arithmetic(c);
    if (ag_kind(a) == AG_LIST || ag_kind(b) == AG_LIST) {
        size_t opened = ag_open(c->out, AG_LIST);
        strbuf_append_str(c->out, ag_kind(a) == AG_LIST ? ag_items(a) : a);
        strbuf_append_str(c->out, ag_kind(b) == AG_LIST ? ag_items(b) : b);
        ag_close(c->out, opened);
        return OK;
    }
    for (uint32_t i = 0; i < 2; i++) {
        if (!ag_is(c->arg[i], IS_STRING | IS_NUMBER))
            return cypher_type_error(c->ctx, "+", ag_kind(c->arg[i]));
    }
    put_text_of(c->out, c->arg, 2);
    return OK;
}

static void put_with_sign(StrBuf *out, Str long_float, bool is_negative)
{
    Str digits = ag_string(long_float);
    size_t skipped = digits.ptr[0] == '-';
    StrBuf text = {0};

    strbuf_append_c(&text, is_negative ? "-" : "");
    strbuf_append(&text, digits.ptr + skipped, digits.len - skipped);
    ag_put_long_float(out, strbuf_str(&text));
    strbuf_free(&text);
}

Status cypher_eval_math(const CypherCall *c)
{
    static double (*const functions[CYPHER_OPS_COUNT])(double) = {
        [CY_ABS] = fabs,  [CY_CEIL] = ceil,   [CY_FLOOR] = floor, [CY_SQRT] = sqrt, [CY_EXP] = exp,
        [CY_LOG] = log,   [CY_LOG10] = log10, [CY_SIN] = sin,     [CY_COS] = cos,   [CY_TAN] = tan,
        [CY_ASIN] = asin, [CY_ACOS] = acos,   [CY_ATAN] = atan};
    double x = ag_float(c->arg[0]);

    if (c->op == CY_SIGN)
        return put_integer(c, (x > 0) - (x < 0));
    if (ag_kind(c->arg[0]) == AG_INT && (c->op == CY_NEG || c->op == CY_ABS))
        return put_integer(c, (int128_t)ag_int(c->arg[0]) * (c->op == CY_NEG || x < 0 ? -1 : 1));
    if (ag_is_long_float(c->arg[0]) && (c->op == CY_NEG || c->op == CY_ABS)) {
        put_with_sign(c->out, c->arg[0], c->op == CY_NEG && x > 0);
        return OK;
    }
    switch (c->op) {
    case CY_NEG: x = -x; break;
    case CY_ROUND: x = x - floor(x) >= 0.5 ? ceil(x) : floor(x); break;
    case CY_COT: x = 1 / tan(x); break;
    case CY_DEGREES: x = x * 180 / M_PI; break;
    case CY_RADIANS: x = x / 180 * M_PI; break;
    default: x = functions[c->op](x);
    }
    ag_put_float(c->out, x);
    return OK;
}

// --- comparison ---------------------------------------------------------------------------------

typedef enum Outcome { LESS, EQUAL, GREATER, UNEQUAL, UNKNOWN } Outcome;

static bool is_nan(Str value)
{
    return ag_kind(value) == AG_FLOAT && isnan(ag_float(value));
}

static Outcome equality(Str a, Str b)
{
    Outcome result = EQUAL;

    if (ag_is_null(a) || ag_is_null(b))
        return UNKNOWN;
    if (ag_kind(a) != ag_kind(b) || !ag_is(a, IS_LIST | IS_MAP))
        return !is_nan(a) && ag_compare(a, b) == 0 ? EQUAL : UNEQUAL;
    if (ag_count(a) != ag_count(b))
        return UNEQUAL;
    for (Str left = ag_items(a), right = ag_items(b), x, y;
         ag_next(&left, &x) && ag_next(&right, &y);) {
        Outcome item = equality(x, y);
        if (item == UNEQUAL)
            return UNEQUAL;
        result = item == UNKNOWN ? UNKNOWN : result;
    }
    return result;
}

static Outcome order_of(Str a, Str b)
{
    int order;

    if (ag_kind(a) == AG_LIST && ag_kind(b) == AG_LIST) {
        for (Str left = ag_items(a), right = ag_items(b), x, y;
             ag_next(&left, &x) && ag_next(&right, &y);) {
            Outcome item = order_of(x, y);
            if (item != EQUAL)
                return item;
        }
        order = (ag_count(a) > ag_count(b)) - (ag_count(a) < ag_count(b));
    } else if (ag_is(a, IS_NUMBER) ? !ag_is(b, IS_NUMBER)
                                   : ag_kind(a) != ag_kind(b) || !ag_is(a, IS_STRING | IS_BOOL)) {
        return UNKNOWN;
    } else if (is_nan(a) || is_nan(b)) {
        return UNEQUAL;
    } else {
        order = ag_compare(a, b);
    }
    return order < 0 ? LESS : order > 0 ? GREATER : EQUAL;
}

Status cypher_eval_compare(const CypherCall *c)
{
    static const unsigned accepted[] = {1 << EQUAL,   1 << UNEQUAL,
                                        1 << LESS,    1 << LESS | 1 << EQUAL,
                                        1 << GREATER, 1 << GREATER | 1 << EQUAL};
    Outcome outcome = (c->op <= CY_NE ? equality : order_of)(c->arg[0], c->arg[1]);

    if (outcome != UNKNOWN)
        ag_put_bool(c->out, accepted[c->op - CY_EQ] >> outcome & 1);
    return OK;
}

/* Searching a shorter list costs less than hashing. */
#define INDEXED_LIST_BYTES_MIN 256

static void index_list(Scope *scope, ListIndex *index)
{
    index->items = u64map_new(scope);
    for (Str items = ag_items(index->list), item; ag_next(&items, &item);) {
        Str *copy = scope_new(scope, Str);
        *copy = item;
        index->has_null |= ag_is_null(item);
        u64map_put(index->items, ag_hash(item) | 1, copy);
    }
}

/* False if the list must be searched. Containers may hold NULLs, so hashes cannot rule them out. */
static bool look_up(const CypherCall *c, Outcome *out)
{
    ListIndex *index = c->index;
    Str value = c->arg[0], list = c->arg[1];

    if (index == NULL || list.len < INDEXED_LIST_BYTES_MIN || ag_is_null(value) ||
        ag_is(value, IS_LIST | IS_MAP))
        return false;
    if (index->list.ptr != list.ptr || index->list.len != list.len) {
        *index = (ListIndex){.list = list};
        return false;
    }
    if (index->items == NULL)
        index_list(c->scope, index);
    const Str *item = u64map_get(index->items, ag_hash(value) | 1);
    if (item == NULL)
        *out = index->has_null ? UNKNOWN : UNEQUAL;
    else
        *out = equality(value, *item);
    return item == NULL || *out == EQUAL;
}

Status cypher_eval_in_list(const CypherCall *c)
{
    bool unknown = false, found = false;

    if (ag_is_null(c->arg[1]))
        return OK;
    Outcome outcome;
    if (look_up(c, &outcome)) {
        if (outcome != UNKNOWN)
            ag_put_bool(c->out, outcome == EQUAL);
        return OK;
    }
    for (Str items = ag_items(c->arg[1]), item; !found && ag_next(&items, &item);) {
        outcome = equality(c->arg[0], item);
        found = outcome == EQUAL;
        unknown |= outcome == UNKNOWN;
    }
    if (found || !unknown)
        ag_put_bool(c->out, found);
    return OK;
}

Status cypher_eval_has_properties(const CypherCall *c)
{
    Status st = OK;
    bool all = true;

    for (Str items = ag_items(c->arg[1]), key, value;
         all && ag_next(&items, &key) && ag_next(&items, &value);) {
        if (c->arg[0].len > CYPHER_LONG_BYTES)
            TRY(ctx_check_cancel(c->ctx));
        all = equality(ag_member(c->arg[0], ag_string(key)), value) == EQUAL;
    }
    ag_put_bool(c->out, all);
done:
    return st;
}

// --- conversion ---------------------------------------------------------------------------------

static bool fits_integer(double value)
{
    return value >= -0x1p63 && value < 0x1p63;
}

Status cypher_eval_identity(const CypherCall *c)
{
    strbuf_append_str(c->out, c->arg[0]);
    return OK;
}

/* Drops the fraction of a long float's digits. Any other number is returned as it is. */
static Str truncate_digits(Str number, StrBuf *room)
{
    const char *point = ag_is_long_float(number) ? str_find(ag_string(number), STR(".")) : NULL;
    Str whole =
        point ? str_make(ag_string(number).ptr, (size_t)(point - ag_string(number).ptr)) : STR("");

    return whole.len && ag_parse_number(whole, room) ? strbuf_str(room) : number;
}

/* The integer or string that the value equals, if there is one. */
Status cypher_eval_probe(const CypherCall *c)
{
    Str value = c->arg[0];

    if (ag_is(value, cypher_functions[c->op].result))
        return cypher_eval_identity(c);
    if (c->op == CY_IF_INT && ag_is_long_float(value)) {
        Str whole = truncate_digits(value, c->out);
        if (ag_kind(whole) != AG_INT || ag_compare(whole, value) != 0)
            strbuf_clear(c->out);
    } else if (c->op == CY_IF_INT && ag_kind(value) == AG_FLOAT && fits_integer(ag_float(value)) &&
               ag_float(value) == trunc(ag_float(value))) {
        ag_put_int(c->out, (int64_t)ag_float(value));
    }
    return OK;
}

Status cypher_eval_row_count(const CypherCall *c)
{
    if (ag_is_null(c->arg[0]) || ag_int(c->arg[0]) < 0)
        return error_raise(c->ctx, E_INVALID_PARAMETER_VALUE,
                           "SKIP and LIMIT need an integer that is not negative");
    return cypher_eval_identity(c);
}

static Status convert_number(const CypherCall *c, Str value)
{
    Status st = OK;
    StrBuf whole = {0};

    if (c->op == CY_TO_FLOAT) {
        ag_put_float(c->out, ag_float(value));
        return OK;
    }
    value = truncate_digits(value, &whole);
    if (ag_kind(value) != AG_FLOAT)
        ag_put_int(c->out, ag_int(value));
    else if (fits_integer(ag_float(value)))
        ag_put_int(c->out, (int64_t)ag_float(value));
    else if (!is_nan(value))
        st = error_raise(c->ctx, E_NUMERIC_OUT_OF_RANGE, "integer overflow");
    strbuf_free(&whole);
    return st;
}

Status cypher_eval_convert(const CypherCall *c)
{
    Str value = c->arg[0],
        text = ag_kind(value) == AG_STRING ? str_trim(ag_string(value)) : STR("");
    StrBuf parsed = {0};
    Status st = OK;

    if (c->op == CY_TO_STRING) {
        put_text_of(c->out, c->arg, 1);
    } else if (c->op == CY_TO_BOOLEAN && ag_kind(value) != AG_STRING) {
        ag_put_bool(c->out, ag_int(value) != 0);
    } else if (c->op == CY_TO_BOOLEAN) {
        if (str_equal_nocase(text, STR("true")) || str_equal_nocase(text, STR("false")))
            ag_put_bool(c->out, text.len == 4);
    } else if (ag_kind(value) != AG_STRING) {
        st = convert_number(c, value);
    } else if (ag_parse_number(text, &parsed)) {
        st = convert_number(c, strbuf_str(&parsed));
    }
    strbuf_free(&parsed);
    return st;
}

/* An item that cannot be converted becomes null. */
Status cypher_eval_convert_list(const CypherCall *c)
{
    Status st = OK;
    StrBuf converted = {0};
    Str item;
    CypherCall one = {c->ctx,     c->scope, CY_TO_BOOLEAN + (c->op - CY_TO_BOOLEAN_LIST), &item, 1,
                      &converted, NULL};
    size_t list = ag_open(c->out, AG_LIST);

    static_assert(CY_TO_STRING - CY_TO_BOOLEAN == CY_TO_STRING_LIST - CY_TO_BOOLEAN_LIST,
                  "both sets of conversions are in one order");
    for (Str items = ag_items(c->arg[0]); ag_next(&items, &item);) {
        strbuf_clear(&converted);
        if (ag_is(item, cypher_functions[one.op].args[0]))
            TRY(cypher_eval_convert(&one));
        strbuf_append_str(c->out, converted.len ? strbuf_str(&converted) : AG_NULL_VALUE);
    }
    ag_close(c->out, list);
done:
    strbuf_free(&converted);
    return st;
}

/* The list is sorted. */
Status cypher_eval_percentile(const CypherCall *c)
{
    double fraction = ag_float(c->arg[1]), count = ag_count(c->arg[0]);

    if (!(fraction >= 0 && fraction <= 1))
        return error_raise(c->ctx, E_NUMERIC_OUT_OF_RANGE, "a percentile must be between 0 and 1");
    if (count == 0)
        return OK;
    double at =
        c->op == CY_PERCENTILE_DISC ? fmax(ceil(fraction * count) - 1, 0) : fraction * (count - 1);
    Str low = ag_item(c->arg[0], (uint64_t)at), high = ag_item(c->arg[0], (uint64_t)ceil(at));
    if (!ag_is(low, IS_NUMBER) || !ag_is(high, IS_NUMBER))
        return cypher_type_error(c->ctx, "a percentile",
                                 ag_kind(ag_is(low, IS_NUMBER) ? high : low));
    if (c->op == CY_PERCENTILE_DISC)
        strbuf_append_str(c->out, low);
    else
        ag_put_float(c->out, ag_float(low) + (at - floor(at)) * (ag_float(high) - ag_float(low)));
    return OK;
}
