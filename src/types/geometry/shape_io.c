// SPDX-License-Identifier: Apache-2.0
//
// The text and binary forms of the geometric types other than point. In text, most brackets are
// optional, as in PostgreSQL. See shape.h.
#include "types/geometry/numbers.h"
#include "types/geometry/shape.h"

// --- text ---------------------------------------------------------------------------------------

static Point read_point(NumberReader *reader)
{
    bool is_enclosed = numbers_accept(reader, '(');
    Point point = {.x = numbers_next(reader)};

    numbers_require(reader, numbers_accept(reader, ','));
    point.y = numbers_next(reader);
    numbers_require(reader, !is_enclosed || numbers_accept(reader, ')'));
    return point;
}

/* Takes a parenthesis that encloses the whole value. With `if_alone` also the only one. */
static bool accept_outer(NumberReader *reader, bool if_alone)
{
    NumberReader inner = *reader;

    if (!numbers_accept(&inner, '('))
        return false;
    if (numbers_peek(&inner) != '(' &&
        !(if_alone && (inner.rest.len == 0 || !memchr(inner.rest.ptr, '(', inner.rest.len))))
        return false;
    *reader = inner;
    return true;
}

/* Returns whether they stand in square brackets. */
static bool read_points(NumberReader *reader, Point *points, uint32_t count)
{
    bool is_open = numbers_accept(reader, '[');
    bool is_enclosed = !is_open && accept_outer(reader, true);

    for (uint32_t i = 0; i < count && reader->state == FLOAT_OK; i++) {
        points[i] = read_point(reader);
        numbers_accept(reader, ',');
    }
    if (is_open || is_enclosed)
        numbers_require(reader,
                        numbers_accept(reader, ')') || (is_open && numbers_accept(reader, ']')));
    return is_open;
}

static Status make_line(Ctx *ctx, Scope *scope, Line line, Status status, Datum *out)
{
    if (shape_is_zero(line.a) && shape_is_zero(line.b))
        return error_raise(ctx, status, "invalid line specification: A and B cannot both be zero");
    return shape_make(ctx, scope, &line, 3, out);
}

static Status line_input(Ctx *ctx, Scope *scope, Str text, Datum *out)
{
    Status st = OK;
    NumberReader reader = {text, FLOAT_OK};
    Point points[2] = {0};
    double numbers[3];

    if (numbers_accept(&reader, '{')) {
        for (int i = 0; i < 3; i++) {
            numbers[i] = numbers_next(&reader);
            numbers_require(&reader, numbers_accept(&reader, i < 2 ? ',' : '}'));
        }
        TRY(numbers_finish(&reader, ctx, "line", text));
        return make_line(ctx, scope, (Line){numbers[0], numbers[1], numbers[2]}, E_INVALID_TEXT,
                         out);
    }
    read_points(&reader, points, 2);
    TRY(numbers_finish(&reader, ctx, "line", text));
    if (points_are_near(points[0], points[1]))
        FAIL(ctx, E_INVALID_TEXT, "invalid line specification: must be two distinct points");
    TRY(make_line(ctx, scope, line_through(points[0], point_slope(points[0], points[1])),
                  E_INVALID_TEXT, out));
done:
    return st;
}

static Status circle_input(Ctx *ctx, Scope *scope, Str text, Datum *out)
{
    NumberReader reader = {text, FLOAT_OK};
    bool is_enclosed = numbers_accept(&reader, '<') || accept_outer(&reader, false);
    Point center = read_point(&reader);

    numbers_accept(&reader, ',');
    double radius = numbers_next(&reader);

    numbers_require(&reader, !(radius < 0));
    numbers_require(&reader,
                    !is_enclosed || numbers_accept(&reader, '>') || numbers_accept(&reader, ')'));
    Status st = numbers_finish(&reader, ctx, "circle", text);

    return st == OK ? shape_make(ctx, scope, (double[]){center.x, center.y, radius}, 3, out) : st;
}

static Status make_from_points(Ctx *ctx, Scope *scope, const Point *points, uint32_t count,
                               bool is_closed, Datum *out)
{
    if (out->type.oid == OID_PATH)
        return shape_make_path(ctx, scope, points, count, is_closed, out);
    if (out->type.oid == OID_BOX)
        return shape_make(ctx, scope, (Box[]){box_between(points[0], points[1])}, 4, out);
    return shape_make(ctx, scope, points, 2 * (size_t)count, out);
}

static Status shape_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    NumberReader reader = {text, FLOAT_OK};
    size_t commas = 0;
    Point *points = NULL;

    if (type.oid == OID_LINE)
        return line_input(ctx, scope, text, out);
    if (type.oid == OID_CIRCLE)
        return circle_input(ctx, scope, text, out);
    for (size_t i = 0; i < text.len; i++)
        commas += text.ptr[i] == ',';
    bool is_pair = type.oid == OID_LSEG || type.oid == OID_BOX;
    uint32_t count = is_pair ? 2 : (uint32_t)(commas / 2 + 1);

    numbers_require(&reader, is_pair || commas % 2 == 1);
    TRY(shape_new_points(ctx, scope, count, &points));
    bool is_open = read_points(&reader, points, count);

    numbers_require(&reader, !is_open || type.oid == OID_LSEG || type.oid == OID_PATH);
    TRY(numbers_finish(&reader, ctx, type_info(type.oid)->name, text));
    TRY(make_from_points(ctx, scope, points, count, !is_open, out));
done:
    return st;
}

static void shape_output(TYPE_WRITE_PARAMS)
{
    Datum value = datum_from_vector(v, row);
    Shape shape = shape_of(&value);
    int shorter = io ? io->float_shorter : 0;
    const char *brackets = shape.type == OID_CIRCLE ? "<>" : shape.is_closed ? "()" : "[]";

    if (shape.type == OID_LINE) {
        for (size_t i = 0; i < 3; i++) {
            strbuf_append_char(out, i ? ',' : '{');
            float_print(out, shape_number(&shape, i), shorter);
        }
        strbuf_append_char(out, '}');
        return;
    }
    if (shape.type != OID_BOX)
        strbuf_append_char(out, brackets[0]);
    for (uint32_t i = 0; i < shape.count; i++) {
        strbuf_append_c(out, i ? ",(" : "(");
        float_print(out, shape_point(&shape, i).x, shorter);
        strbuf_append_char(out, ',');
        float_print(out, shape_point(&shape, i).y, shorter);
        strbuf_append_char(out, ')');
    }
    if (shape.type == OID_CIRCLE) {
        strbuf_append_char(out, ',');
        float_print(out, shape_radius(&shape), shorter);
    }
    if (shape.type != OID_BOX)
        strbuf_append_char(out, brackets[1]);
}

// --- binary -------------------------------------------------------------------------------------

/* A path begins with a byte that says whether it is closed; it and a polygon have their count. */
static size_t header_bytes(Oid type)
{
    if (type == OID_PATH)
        return 5;
    return type == OID_POLYGON ? 4 : 0;
}

static Status shape_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    size_t header = header_bytes(type.oid);
    size_t count = type.oid == OID_LINE || type.oid == OID_CIRCLE ? 3 : 4;
    Point *points = NULL;

    if (header && text.len >= header)
        count = 2 * (size_t)io_get_be(text.ptr + header - 4, 4);
    if (count == 0 || count > INT32_MAX / sizeof(double))
        FAIL(ctx, E_INVALID_BINARY, "invalid number of points in external \"%s\" value",
             type_info(type.oid)->name);
    TRY(io_want_bytes(ctx, text, header + count * sizeof(double)));
    TRY(shape_new_points(ctx, scope, count / 2 + 1, &points));
    for (size_t i = 0; i < count; i++) {
        uint64_t bits = io_get_be(text.ptr + header + i * sizeof bits, sizeof bits);
        double number;

        memcpy(&number, &bits, sizeof bits);
        number = isnan(number) ? (double)NAN : number; /* as text input gives it */
        memcpy((char *)points + i * sizeof bits, &number, sizeof bits);
    }
    if (type.oid == OID_LINE)
        return make_line(ctx, scope, (Line){points[0].x, points[0].y, points[1].x},
                         E_INVALID_BINARY, out);
    if (type.oid == OID_CIRCLE && points[1].x < 0)
        FAIL(ctx, E_INVALID_BINARY, "invalid radius in external \"circle\" value");
    if (type.oid == OID_CIRCLE)
        return shape_make(ctx, scope, points, count, out);
    TRY(make_from_points(ctx, scope, points, (uint32_t)(count / 2), text.ptr[0] != 0, out));
done:
    return st;
}

static void shape_send(TYPE_WRITE_PARAMS)
{
    Datum value = datum_from_vector(v, row);
    Shape shape = shape_of(&value);
    uint64_t bits;

    if (shape.type == OID_PATH)
        io_put_be(out, shape.is_closed, 1);
    if (header_bytes(shape.type))
        io_put_be(out, shape.count, 4);
    for (size_t i = 0; i < value.string.len / sizeof bits; i++) {
        memcpy(&bits, shape.bytes + i * sizeof bits, sizeof bits);
        io_put_be(out, bits, sizeof bits);
    }
}

const TypeOps shape_ops = {.io = {shape_input, shape_output, shape_receive, shape_send},
                           .unordered = true};
