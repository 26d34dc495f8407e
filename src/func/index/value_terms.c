// SPDX-License-Identifier: Apache-2.0
//
// Terms that are order-preserving keys: of scalars, of the elements of arrays, and of the left
// edges of geometric values and cubes. See opclass.h.
#include "func/datum_kernel.h"
#include "func/index/cells.h"
#include "types/contrib/cube.h"
#include "types/geometry/shape.h"
#include "types/key.h"

/* Beyond the tolerance of the operators on points. */
#define POINT_MARGIN 1e-5

static Status scalar_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Datum plain = element_from_datum(*value);
    StrBuf key;

    /* The operands of a comparison may be integers of different widths. */
    if (plain.type.oid == OID_INT2 || plain.type.oid == OID_INT4)
        plain = (Datum){.type = sql_type(OID_INT8),
                        .int64 = plain.type.oid == OID_INT2 ? plain.int16 : plain.int32};
    strbuf_init(&key);
    key_append_part(&key, &plain);
    Status st = terms_add(call, out, strbuf_str(&key));
    strbuf_free(&key);
    return st;
}

/* Between two values; an operator that starts with < or > leaves one end open. */
static Status search_between(FuncCall *call, const char *op, const Datum *low, const Datum *high,
                             TermSearch *out)
{
    Status st = OK;
    Terms keys = {0};

    TRY(scalar_extract(call, low, &keys));
    TRY(scalar_extract(call, high, &keys));
    search_add_range(call, out, *op == '<' ? STR("") : keys.data[0],
                     *op == '>' ? term_prefix_end(call, STR("")) : keys.data[1]);
    out->needed = 1;
done:
    return st;
}

static Status scalar_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    return search_between(call, op, operand, operand, out);
}

const TermOps scalar_terms = {" = < <= > >= ", scalar_extract, scalar_search};

typedef struct Extent {
    double low, high;
} Extent;

/* Along the first axis. A cube without dimensions lies within every other, and overlaps some. */
static Extent extent_of(const Datum *value)
{
    if (type_info(value->type.oid)->ops == &cube_ops) {
        Cube cube;

        cube_unpack(datum_str(value), &cube);
        return cube.dimensions ? (Extent){cube_low(&cube, 0), cube_high(&cube, 0)}
                               : (Extent){-HUGE_VAL, HUGE_VAL};
    }
    Shape shape = shape_of(value);
    Box box = shape_bounds(&shape);

    return (Extent){box.low.x, box.high.x};
}

static Datum number_of(double number)
{
    return (Datum){.type = sql_type(OID_FLOAT8), .float64 = number};
}

static Status point_extract(FuncCall *call, const Datum *value, Terms *out)
{
    return scalar_extract(call, (Datum[]){number_of(extent_of(value).low)}, out);
}

static Status point_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Extent extent = extent_of(operand);
    Datum low = number_of(extent.low - POINT_MARGIN), high = number_of(extent.high + POINT_MARGIN);
    Datum least = number_of(-HUGE_VAL);

    if (isnan(extent.low) || isnan(extent.high))
        return search_between(call, ">", &least, &least, out);
    /* The terms below `least` are those of cells.h. */
    if (strcmp(op, "&&") == 0 || strcmp(op, "@>") == 0 || strcmp(op, "<<") == 0)
        return search_between(call, "=", &least, &high, out);
    if (strcmp(op, "<@") != 0)
        return search_between(call, op, &low, &high, out);
    Status st = search_between(call, "=", &low, &high, out);

    return st == OK && isfinite(extent.low) ? search_between(call, "=", &least, &least, out) : st;
}

const TermOps point_terms = {POINT_OPERATORS, point_extract, point_search};

static Status add_elements(FuncCall *call, const Datum *array, Terms *out)
{
    Status st = OK;
    ArrayView view;

    array_view(datum_str(array), &view);
    for (uint32_t i = 0; i < view.count && st == OK; i++) {
        Datum element = array_get(&view, i);
        st = element.is_null ? OK : scalar_extract(call, &element, out);
    }
    return st;
}

/* An array without values has the empty term, for <@ to find it. */
static Status array_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Status st = add_elements(call, value, out);

    return st == OK && out->count == 0 ? terms_add(call, out, STR("")) : st;
}

static Status array_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Terms terms = {0};
    Status st = (*op == '=' ? array_extract : add_elements)(call, operand, &terms);

    if (*op == '<')
        array_push(call->scope, &terms, STR(""));
    search_add_terms(call, out, &terms, *op == '<' || *op == '&' ? 1 : terms.count);
    return st;
}

const TermOps array_terms = {" @> <@ && = ", array_extract, array_search};
