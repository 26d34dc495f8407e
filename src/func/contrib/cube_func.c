// SPDX-License-Identifier: Apache-2.0
//
// The extensions cube and earthdistance. The latter takes the Earth for a sphere, and measures in
// metres, or in miles between points of longitude and latitude. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/geometry/variants.h"
#include "types/contrib/cube.h"
#include "types/scalar/point.h"

#include <math.h>
#include <stdlib.h>

#define RADIANS_PER_DEGREE 0.0174532925199432957692
#define EARTH_RADIUS_MILES 3958.747716

static Cube cube_of(const Datum *value)
{
    Cube cube;

    cube_unpack(datum_str(value), &cube);
    return cube;
}

static Status add_dimension(FuncCall *call, Cube *cube, double first, double second)
{
    if (cube->dimensions == CUBE_DIMENSIONS_MAX)
        return error_raise(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a cube cannot have more than %d dimensions", CUBE_DIMENSIONS_MAX);
    cube->first[cube->dimensions] = first;
    cube->second[cube->dimensions++] = second;
    return OK;
}

// --- constructors -------------------------------------------------------------------------------

/* The arguments are maybe a cube, and one or two coordinates for a further dimension. */
DATUM_KERNEL(func_cube_extend)
{
    bool extends = arg[0].type.oid != OID_FLOAT8;
    Cube cube = extends ? cube_of(arg) : (Cube){0};
    Status st = add_dimension(call, &cube, arg[extends].float64, arg[call->args_count - 1].float64);

    return st == OK ? cube_pack(call->ctx, call->scope, &cube, out) : st;
}

static Status read_array(FuncCall *call, const Datum *array, DatumList *out)
{
    Status st = kernel_elements(call, array, out);

    for (uint32_t i = 0; st == OK && i < out->count; i++) {
        if (out->data[i].is_null)
            return error_raise(call->ctx, E_ARRAY_SUBSCRIPT,
                               "cannot work with arrays containing NULLs");
    }
    return st;
}

DATUM_KERNEL(func_cube_of_arrays)
{
    Status st = OK;
    DatumList first = {0}, second = {0};
    Cube cube = {0};

    TRY(read_array(call, &arg[0], &first));
    TRY(read_array(call, &arg[call->args_count - 1], &second));
    if (first.count != second.count)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "UR and LL arrays must be of same length");
    for (uint32_t i = 0; i < first.count; i++)
        TRY(add_dimension(call, &cube, first.data[i].float64, second.data[i].float64));
    TRY(cube_pack(call->ctx, call->scope, &cube, out));
done:
    return st;
}

DATUM_KERNEL(func_cube_subset)
{
    Status st = OK;
    Cube from = cube_of(arg), cube = {0};
    DatumList numbers = {0};

    TRY(read_array(call, &arg[1], &numbers));
    for (uint32_t i = 0; i < numbers.count; i++) {
        uint32_t at = (uint32_t)numbers.data[i].int32 - 1;

        if (at >= from.dimensions)
            FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "Index out of bounds");
        TRY(add_dimension(call, &cube, from.first[at], from.second[at]));
    }
    TRY(cube_pack(call->ctx, call->scope, &cube, out));
done:
    return st;
}

DATUM_KERNEL(func_cube_combine)
{
    Cube a = cube_of(&arg[0]), b = cube_of(&arg[1]);
    Cube cube = {.dimensions = MAX(a.dimensions, b.dimensions)};

    for (uint32_t i = 0; i < cube.dimensions; i++) {
        if (call->func->variant == CUBE_UNION) {
            cube.first[i] = MIN(cube_low(&a, i), cube_low(&b, i));
            cube.second[i] = MAX(cube_high(&a, i), cube_high(&b, i));
        } else {
            cube.first[i] = MAX(cube_low(&a, i), cube_low(&b, i));
            cube.second[i] = MIN(cube_high(&a, i), cube_high(&b, i));
        }
    }
    return cube_pack(call->ctx, call->scope, &cube, out);
}

/* A negative radius shrinks the cube, at most to its centre, and adds no dimensions. */
static Status enlarge(FuncCall *call, const Cube *from, double radius, int32_t wanted, Datum *out)
{
    uint32_t least = radius > 0 && wanted > 0 ? (uint32_t)MIN(wanted, CUBE_DIMENSIONS_MAX) : 0;
    Cube cube = {.dimensions = MAX(from->dimensions, least)};

    for (uint32_t i = 0; i < cube.dimensions; i++) {
        cube.first[i] = cube_low(from, i) - radius;
        cube.second[i] = cube_high(from, i) + radius;
        if (cube.first[i] > cube.second[i])
            cube.first[i] = cube.second[i] = (cube.first[i] + cube.second[i]) / 2;
    }
    return cube_pack(call->ctx, call->scope, &cube, out);
}

DATUM_KERNEL(func_cube_enlarge)
{
    Cube cube = cube_of(arg);

    return enlarge(call, &cube, arg[1].float64, arg[2].int32, out);
}

// --- properties ---------------------------------------------------------------------------------

DATUM_KERNEL(func_cube_dim)
{
    out->int32 = (int32_t)cube_of(arg).dimensions;
    return OK;
}

DATUM_KERNEL(func_cube_is_point)
{
    Cube cube = cube_of(arg);

    out->boolean = cube_is_point(&cube);
    return OK;
}

DATUM_KERNEL(func_cube_size)
{
    Cube cube = cube_of(arg);

    out->float64 = cube.dimensions > 0;
    for (uint32_t i = 0; i < cube.dimensions; i++)
        out->float64 *= fabs(cube.second[i] - cube.first[i]);
    return OK;
}

DATUM_KERNEL(func_cube_coordinate)
{
    Cube cube = cube_of(arg);
    int32_t number = arg[1].int32;
    uint32_t at = (uint32_t)number - 1;

    switch (call->func->variant) {
    case CUBE_LOW: out->float64 = cube_low(&cube, at); return OK;
    case CUBE_HIGH: out->float64 = cube_high(&cube, at); return OK;
    case CUBE_STORED:
        if (at >= 2 * cube.dimensions)
            break;
        out->float64 = at < cube.dimensions ? cube.first[at] : cube.second[at - cube.dimensions];
        return OK;
    default: /* the lower and upper bounds in turn; negated for a negative number */
        if (number == 0)
            break;
        at = (uint32_t)(llabs(number) - 1);
        out->float64 = at % 2 ? cube_high(&cube, at / 2) : cube_low(&cube, at / 2);
        out->float64 = number < 0 ? -out->float64 : out->float64;
        return OK;
    }
    return error_raise(call->ctx, E_ARRAY_SUBSCRIPT, "cube index %d is out of bounds", number);
}

// --- relations ----------------------------------------------------------------------------------

/* Dimensions that only the outer cube has do not count. */
DATUM_KERNEL(func_cube_contains)
{
    bool is_turned = call->func->variant == SHAPE_CONTAINED;
    Cube outer = cube_of(&arg[is_turned]), inner = cube_of(&arg[!is_turned]);

    out->boolean = true;
    for (uint32_t i = 0; i < inner.dimensions; i++)
        out->boolean &= cube_low(&outer, i) <= cube_low(&inner, i) &&
                        cube_high(&inner, i) <= cube_high(&outer, i);
    return OK;
}

DATUM_KERNEL(func_cube_overlap)
{
    Cube a = cube_of(&arg[0]), b = cube_of(&arg[1]);

    out->boolean = true;
    for (uint32_t i = 0; i < MAX(a.dimensions, b.dimensions); i++)
        out->boolean &= cube_low(&a, i) <= cube_high(&b, i) && cube_low(&b, i) <= cube_high(&a, i);
    return OK;
}

static double distance(const Datum *arg, int metric)
{
    Cube a = cube_of(&arg[0]), b = cube_of(&arg[1]);
    double total = 0;

    for (uint32_t i = 0; i < MAX(a.dimensions, b.dimensions); i++) {
        double gap = fmax(cube_low(&a, i) - cube_high(&b, i), cube_low(&b, i) - cube_high(&a, i));

        gap = fmax(gap, 0);
        if (metric == CUBE_CHEBYSHEV)
            total = fmax(total, gap);
        else
            total += metric == CUBE_TAXICAB ? gap : gap * gap;
    }
    return metric == CUBE_EUCLIDEAN ? sqrt(total) : total;
}

DATUM_KERNEL(func_cube_distance)
{
    out->float64 = distance(arg, call->func->variant);
    return OK;
}

// --- earthdistance ------------------------------------------------------------------------------

static double chord_to_arc(double chord)
{
    if (chord < 0)
        return 0;
    if (!(chord / (2 * EARTH_RADIUS_M) <= 1))
        return M_PI * EARTH_RADIUS_M;
    return 2 * EARTH_RADIUS_M * asin(chord / (2 * EARTH_RADIUS_M));
}

static double arc_to_chord(double arc)
{
    if (arc < 0)
        return 0;
    if (!(arc / EARTH_RADIUS_M <= M_PI))
        return 2 * EARTH_RADIUS_M;
    return 2 * EARTH_RADIUS_M * sin(arc / (2 * EARTH_RADIUS_M));
}

KERNEL_ROWS(func_earth_radius, KERNEL_RESULT(double) = EARTH_RADIUS_M;)
KERNEL1(func_chord_to_arc, double, double, chord_to_arc(x))
KERNEL1(func_arc_to_chord, double, double, arc_to_chord(x))

DATUM_KERNEL(func_ll_to_earth)
{
    double latitude = arg[0].float64 * RADIANS_PER_DEGREE;
    double longitude = arg[1].float64 * RADIANS_PER_DEGREE;
    Cube cube = {.dimensions = 3,
                 .first = {EARTH_RADIUS_M * cos(latitude) * cos(longitude),
                           EARTH_RADIUS_M * cos(latitude) * sin(longitude),
                           EARTH_RADIUS_M * sin(latitude)}};

    memcpy(cube.second, cube.first, sizeof cube.second);
    return cube_pack(call->ctx, call->scope, &cube, out);
}

DATUM_KERNEL(func_earth_latitude)
{
    Cube cube = cube_of(arg);

    out->float64 =
        asin(fmin(fmax(cube_low(&cube, 2) / EARTH_RADIUS_M, -1), 1)) / RADIANS_PER_DEGREE;
    return OK;
}

DATUM_KERNEL(func_earth_longitude)
{
    Cube cube = cube_of(arg);

    out->float64 = atan2(cube_low(&cube, 1), cube_low(&cube, 0)) / RADIANS_PER_DEGREE;
    return OK;
}

DATUM_KERNEL(func_earth_distance)
{
    out->float64 = chord_to_arc(distance(arg, CUBE_EUCLIDEAN));
    return OK;
}

DATUM_KERNEL(func_earth_box)
{
    Cube cube = cube_of(arg);

    return enlarge(call, &cube, arc_to_chord(arg[1].float64), 3, out);
}

/* Rounded as PostgreSQL's extension does it. */
static double to_radians(double degrees)
{
    return degrees / 360 * (2 * M_PI);
}

/* The haversine formula. */
DATUM_KERNEL(func_geo_distance)
{
    Point a = point_unpack(datum_str(&arg[0])), b = point_unpack(datum_str(&arg[1]));
    double across = fabs(to_radians(a.x) - to_radians(b.x));
    double up = sin(fabs(to_radians(a.y) - to_radians(b.y)) / 2);
    double along = sin((across > M_PI ? 2 * M_PI - across : across) / 2);
    double half = sqrt(up * up + cos(to_radians(a.y)) * cos(to_radians(b.y)) * along * along);

    out->float64 = 2 * EARTH_RADIUS_MILES * asin(half > 1 ? 1 : half);
    return OK;
}
