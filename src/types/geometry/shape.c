// SPDX-License-Identifier: Apache-2.0
//
// Reads and makes geometric values, finds their bounds and centres, and casts between them.
// See shape.h.
#include "types/geometry/shape.h"

#include "types/cast_int.h"

Shape shape_of(const Datum *value)
{
    Str bytes = strview_str(&value->string);
    Shape shape = {value->type.oid, bytes.ptr, (uint32_t)(bytes.len / sizeof(Point)), false};

    shape.is_closed =
        shape.type == OID_POLYGON || (shape.type == OID_PATH && bytes.ptr[bytes.len - 1]);
    return shape;
}

/* As in PostgreSQL, NaN is greater than every number. */
static bool is_greater(double a, double b)
{
    return !isnan(b) && (isnan(a) || a > b);
}

Box box_between(Point a, Point b)
{
    bool x = is_greater(a.x, b.x), y = is_greater(a.y, b.y);

    return (Box){{x ? a.x : b.x, y ? a.y : b.y}, {x ? b.x : a.x, y ? b.y : a.y}};
}

Box shape_bounds(const Shape *shape)
{
    Point first = shape_point(shape, 0);
    Box box = {first, first};

    if (shape->type == OID_CIRCLE) {
        double radius = shape_radius(shape);
        return (Box){{first.x + radius, first.y + radius}, {first.x - radius, first.y - radius}};
    }
    if (shape->type == OID_BOX)
        return (Box){first, shape_point(shape, 1)};
    for (uint32_t i = 1; i < shape->count; i++) { /* of 0 and -0, the first stays */
        box.high = box_between(shape_point(shape, i), box.high).high;
        box.low = box_between(box.low, shape_point(shape, i)).low;
    }
    return box;
}

Point shape_center(const Shape *shape)
{
    Point sum = shape_point(shape, 0);

    for (uint32_t i = 1; i < shape->count; i++) {
        sum.x += shape_point(shape, i).x;
        sum.y += shape_point(shape, i).y;
    }
    return (Point){sum.x / shape->count, sum.y / shape->count};
}

double point_slope(Point a, Point b)
{
    if (shape_is_near(a.x, b.x))
        return HUGE_VAL;
    return shape_is_near(a.y, b.y) ? 0 : (a.y - b.y) / (a.x - b.x);
}

Line line_through(Point point, double slope)
{
    if (isinf(slope))
        return (Line){-1, 0, point.x};
    if (slope == 0)
        return (Line){0, -1, point.y};
    return (Line){slope, -1, point.y - slope * point.x + 0.0}; /* the sum turns -0 into 0 */
}

Status shape_make(Ctx *ctx, Scope *scope, const void *numbers, size_t count, Datum *out)
{
    return type_keep_bytes(ctx, scope, str_make(numbers, count * sizeof(double)), out);
}

Status shape_new_points(Ctx *ctx, Scope *scope, size_t count, Point **out)
{
    if (count > INT32_MAX / 2 / sizeof(Point))
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many points requested");
    return scope_alloc_data(ctx, scope, (count + 1) * sizeof(Point), (void **)out);
}

Status shape_make_path(Ctx *ctx, Scope *scope, const void *points, uint32_t count, bool is_closed,
                       Datum *out)
{
    size_t bytes = count * sizeof(Point);
    Point *copy = NULL;
    Status st = shape_new_points(ctx, scope, count, &copy);

    if (st != OK)
        return st;
    memcpy(copy, points, bytes);
    ((char *)copy)[bytes] = is_closed;
    out->string = strview_make((const char *)copy, bytes + 1);
    return OK;
}

static Status circle_to_polygon(Ctx *ctx, Scope *scope, const Shape *circle, int32_t corners,
                                Datum *out)
{
    Status st = OK;
    Point center = shape_point(circle, 0), *points = NULL;
    double radius = shape_radius(circle);

    if (shape_is_zero(radius))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "cannot convert circle with radius zero to polygon");
    if (corners < 2)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "must request at least 2 points");
    TRY(shape_new_points(ctx, scope, (size_t)corners, &points));
    for (int32_t i = 0; i < corners; i++) {
        double angle = 2 * M_PI / corners * i;

        TRY(ctx_charge(ctx, 8));
        points[i] = (Point){center.x - radius * cos(angle), center.y + radius * sin(angle)};
    }
    out->string = strview_make((const char *)points, (size_t)corners * sizeof *points);
done:
    return st;
}

static Status to_polygon(Ctx *ctx, Scope *scope, const Shape *shape, int32_t corners, Datum *out)
{
    if (shape->type == OID_CIRCLE)
        return circle_to_polygon(ctx, scope, shape, corners, out);
    if (shape->type == OID_BOX) {
        Box box = shape_bounds(shape);
        Point points[] = {box.low, {box.low.x, box.high.y}, box.high, {box.high.x, box.low.y}};
        return shape_make(ctx, scope, points, 2 * ARRAY_COUNT(points), out);
    }
    if (!shape->is_closed)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "open path cannot be converted to polygon");
    return shape_make(ctx, scope, shape->bytes, 2 * (size_t)shape->count, out);
}

/* The box around a polygon, but within a circle. */
static Box to_box(const Shape *shape)
{
    if (shape->type != OID_CIRCLE)
        return shape_bounds(shape);
    Point center = shape_point(shape, 0);
    double half = shape_radius(shape) / sqrt(2);

    return (Box){{center.x + half, center.y + half}, {center.x - half, center.y - half}};
}

static double mean_radius(const Shape *shape, Point center)
{
    uint32_t count = shape->type == OID_BOX ? 1 : shape->count;
    double sum = 0;

    for (uint32_t i = 0; i < count; i++)
        sum += point_distance(shape_point(shape, i), center);
    return sum / count;
}

Status shape_convert(Ctx *ctx, Scope *scope, const Shape *shape, int32_t corners, Datum *out)
{
    Point center = shape_center(shape);

    switch (out->type.oid) {
    case OID_POINT: return point_pack(ctx, scope, center, out);
    case OID_LSEG: return shape_make(ctx, scope, shape->bytes, 4, out);
    case OID_PATH: return shape_make_path(ctx, scope, shape->bytes, shape->count, true, out);
    case OID_BOX: return shape_make(ctx, scope, (Box[]){to_box(shape)}, 4, out);
    case OID_POLYGON: return to_polygon(ctx, scope, shape, corners, out);
    default:
        return shape_make(ctx, scope, (double[]){center.x, center.y, mean_radius(shape, center)}, 3,
                          out);
    }
}

Status cast_shape(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;

    for (uint32_t row = 0; row < rows; row++) {
        Datum result = {.type = call->target};

        if (cast_row_valid(in, row)) {
            Datum value = datum_from_vector(in, row);
            Shape shape = shape_of(&value);
            TRY(shape_convert(call->ctx, call->scope, &shape, CIRCLE_CORNERS, &result));
        }
        vector_flat(out, StrView)[row] = result.string;
    }
done:
    return st;
}
