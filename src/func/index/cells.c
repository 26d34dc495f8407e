// SPDX-License-Identifier: Apache-2.0
//
// A term is two zero bytes, the size class, and the position in big-endian order. A position
// interleaves two fixed-point coordinates, starting with x. See cells.h.
#include "func/index/cells.h"

#include "func/spatial/spatial.h"
#include "os/thread.h"
#include "types/contrib/cube.h"
#include "types/geometry/shape.h"
#include "types/spatial/wkb.h"

#include <float.h>

#define FRACTION_BITS   20
#define SIGN            (UINT64_C(1) << 63)
/* Beyond the tolerance of the geometric operators, and beyond rounding. */
#define MARGIN          1e-5
#define RELATIVE_MARGIN 1e-12
/* Of a shape's size. The operators find the nearest point of a long edge only roughly. */
#define EDGE_MARGIN     (1.0 / 64)
#define CLASSES_MAX     9

// --- positions ----------------------------------------------------------------------------------

static uint64_t fixed_point(double coordinate)
{
    double scaled = floor(ldexp(coordinate, FRACTION_BITS));

    if (scaled >= 0x1p63)
        return UINT64_MAX;
    return scaled <= -0x1p63 ? 0 : (uint64_t)(int64_t)scaled ^ SIGN;
}

static double coordinate_of(uint64_t fixed)
{
    return (double)(int64_t)(fixed ^ SIGN) / (1 << FRACTION_BITS);
}

/* Mask i keeps every other run of 2^i bits. */
static const uint64_t runs[] = {0x5555555555555555, 0x3333333333333333, 0x0f0f0f0f0f0f0f0f,
                                0x00ff00ff00ff00ff, 0x0000ffff0000ffff, 0x00000000ffffffff};

static unsigned __int128 spread(uint64_t bits)
{
    uint64_t high = bits >> 32, low = bits & runs[5];

    for (int i = 4; i >= 0; i--) {
        high = (high | high << (1 << i)) & runs[i];
        low = (low | low << (1 << i)) & runs[i];
    }
    return (unsigned __int128)high << 64 | low;
}

static inline uint64_t even_bits_of_word(uint64_t bits)
{
    bits &= runs[0];
    bits = (bits | bits >> 1) & runs[1];
    bits = (bits | bits >> 2) & runs[2];
    bits = (bits | bits >> 4) & runs[3];
    bits = (bits | bits >> 8) & runs[4];
    return (bits | bits >> 16) & runs[5];
}

/* The inverse of spread. */
static ALWAYS_INLINE uint64_t even_bits(unsigned __int128 bits)
{
    return even_bits_of_word((uint64_t)(bits >> 64)) << 32 | even_bits_of_word((uint64_t)bits);
}

unsigned __int128 cell_last_position(Cell cell)
{
    return cell.bits == CELL_BITS ? cell.position
                                  : cell.position | ~(unsigned __int128)0 >> cell.bits;
}

Cell cell_at(Point centre, uint8_t size_class)
{
    return (Cell){spread(fixed_point(centre.x)) << 1 | spread(fixed_point(centre.y)), size_class,
                  CELL_BITS};
}

Cell cell_half(Cell cell, bool is_upper)
{
    ASSERT(cell.bits < CELL_BITS);
    cell.bits++;
    cell.position |= (unsigned __int128)is_upper << (CELL_BITS - cell.bits);
    return cell;
}

Cell cell_around(Cell a, Cell b)
{
    unsigned __int128 differs = a.position ^ b.position;
    uint64_t high = (uint64_t)(differs >> 64), low = (uint64_t)differs;

    if (differs == 0)
        return a;
    a.bits = (uint8_t)(high ? __builtin_clzll(high) : 64 + __builtin_clzll(low));
    a.position &= ~(~(unsigned __int128)0 >> a.bits);
    return a;
}

Str cell_term(Cell cell, bool is_last, char room[static CELL_TERM_BYTES])
{
    unsigned __int128 position = is_last ? cell_last_position(cell) : cell.position;

    room[0] = room[1] = 0;
    room[2] = (char)cell.size_class;
    for (uint32_t i = CELL_TERM_BYTES; i > 3; position >>= 8)
        room[--i] = (char)position;
    return str_make(room, CELL_TERM_BYTES);
}

// --- distances ----------------------------------------------------------------------------------

/* Far faster than ldexp. REQUIRES: the result is a normal number. */
static double power_of_two(int exponent)
{
    uint64_t bits = (uint64_t)(exponent + DBL_MAX_EXP - 1) << (DBL_MANT_DIG - 1);
    double power;

    memcpy(&power, &bits, sizeof power);
    return power;
}

/* How far the values of a class reach from their centres, along each axis. */
static double reach_of(uint8_t size_class)
{
    if (size_class == CELL_SIZE_MAX)
        return INFINITY;
    return size_class ? power_of_two(2 * size_class - FRACTION_BITS) : 0;
}

/* The greatest with the same first bits. */
static uint64_t last_coordinate(uint64_t first, uint32_t bits)
{
    return bits == 64 ? first : first | UINT64_MAX >> bits;
}

static ALWAYS_INLINE double start_of(uint64_t first)
{
    return first == 0 ? -INFINITY : coordinate_of(first);
}

static ALWAYS_INLINE double end_of(uint64_t last)
{
    return last == UINT64_MAX ? INFINITY : coordinate_of(last + 1);
}

CellBounds cell_bounds(Cell cell)
{
    double reach = reach_of(cell.size_class) * (1 + RELATIVE_MARGIN);
    uint64_t x = even_bits(cell.position >> 1), y = even_bits(cell.position);

    return (CellBounds){.low = {start_of(x) - reach, start_of(y) - reach},
                        .high = {end_of(last_coordinate(x, (cell.bits + 1u) / 2)) + reach,
                                 end_of(last_coordinate(y, cell.bits / 2u)) + reach}};
}

static ALWAYS_INLINE double gap_to(double low, double high, double coordinate)
{
    double gap = MAX(low - coordinate, coordinate - high);

    return MAX(gap - MARGIN - RELATIVE_MARGIN * (fabs(gap) + fabs(coordinate)), 0);
}

static double spherical_gap(const CellBounds *bounds, Point point)
{
    Extent window = {{.x = bounds->low.x - MARGIN, .y = bounds->low.y - MARGIN},
                     {.x = bounds->high.x + MARGIN, .y = bounds->high.y + MARGIN}};

    return sphere_window_degrees(&window, (Coord){.x = point.x, .y = point.y}) - MARGIN;
}

double cell_bounds_distance(const CellBounds *bounds, const CellTarget *target)
{
    Point point = target->centre;
    double distance;

    if (target->is_spherical) {
        distance = spherical_gap(bounds, point);
    } else {
        double across = gap_to(bounds->low.x, bounds->high.x, point.x);
        double up = gap_to(bounds->low.y, bounds->high.y, point.y);
        double square = across * across + up * up;

        distance = LIKELY(isfinite(square)) ? sqrt(square) : hypot(across, up);
    }
    return MAX(distance - target->radius, 0);
}

double cell_target_distance(const CellTarget *target, double distance)
{
    return target->is_spherical ? distance / SPHERE_METRES_PER_DEGREE : distance;
}

bool cell_meets_window(Cell cell, const CellBounds *window)
{
    CellBounds bounds = cell_bounds(cell);

    return bounds.low.x <= window->high.x && bounds.high.x >= window->low.x &&
           bounds.low.y <= window->high.y && bounds.high.y >= window->low.y;
}

uint32_t cell_cover_window(const CellBounds *window, uint8_t size_class, Cell *out)
{
    double reach = reach_of(size_class) * (1 + RELATIVE_MARGIN);
    uint64_t x[] = {fixed_point(window->low.x - reach), fixed_point(window->high.x + reach)};
    uint64_t y[] = {fixed_point(window->low.y - reach), fixed_point(window->high.y + reach)};
    uint32_t shift = 0, count = 0;

    /* The smallest cells of which three in a row span the window. */
    while ((x[1] >> shift) - (x[0] >> shift) > 2 || (y[1] >> shift) - (y[0] >> shift) > 2)
        shift++;
    for (uint64_t i = 0; i <= (x[1] >> shift) - (x[0] >> shift); i++) {
        for (uint64_t k = 0; k <= (y[1] >> shift) - (y[0] >> shift); k++) {
            Cell cell = {spread(((x[0] >> shift) + i) << shift) << 1 |
                             spread(((y[0] >> shift) + k) << shift),
                         size_class, (uint8_t)(CELL_BITS - 2 * shift)};
            uint32_t at = count++;

            for (; at > 0 && out[at - 1].position > cell.position; at--)
                out[at] = out[at - 1];
            out[at] = cell;
        }
    }
    return count;
}

uint32_t cell_cover(const CellTarget *target, double radius, uint8_t size_class,
                    Cell out[static CELL_COVER_MAX])
{
    Point centre = target->centre;
    double extent = radius + target->radius + reach_of(size_class);

    if (target->is_spherical) { /* a degree of longitude is shorter, and they wrap around */
        double latitude = MIN(fabs(centre.y) + radius + target->radius, 90);

        extent /= cos(latitude * M_PI / 180);
        if (fabs(centre.x) + extent >= 180)
            extent = INFINITY;
    }
    /* Twice what gap_to allows for, so that the rounding here is covered too. */
    extent += 2 * (MARGIN + RELATIVE_MARGIN * (extent + MAX(fabs(centre.x), fabs(centre.y))));
    uint64_t x[] = {fixed_point(centre.x - extent), fixed_point(centre.x + extent)};
    uint64_t y[] = {fixed_point(centre.y - extent), fixed_point(centre.y + extent)};
    uint32_t bits = (uint32_t)__builtin_clzll(MAX(x[1] - x[0], y[1] - y[0]) | 1), count = 0;

    /* A cell with so many bits of each coordinate is wider than the square. */
    uint64_t mask = ~(UINT64_MAX >> bits);
    for (int i = 0; i <= ((x[0] ^ x[1]) & mask ? 1 : 0); i++) {
        for (int k = 0; k <= ((y[0] ^ y[1]) & mask ? 1 : 0); k++)
            out[count++] = (Cell){spread(x[i] & mask) << 1 | spread(y[k] & mask), size_class,
                                  (uint8_t)(2 * bits)};
    }
    return count;
}

double cell_clearance(Cell cell)
{
    return power_of_two((int)(CELL_BITS - cell.bits) / 2 - FRACTION_BITS) -
           2 * (reach_of(cell.size_class) + MARGIN);
}

// --- terms --------------------------------------------------------------------------------------

static bool is_finite(Point point)
{
    return isfinite(point.x) && isfinite(point.y);
}

static bool is_cube(const Datum *value)
{
    return type_info(value->type.oid)->ops == &cube_ops;
}

/* False unless they are finite. */
static bool find_bounds(const Datum *value, Box *out)
{
    bool is_bounded = true;

    if (is_cube(value)) {
        Cube cube;

        cube_unpack(datum_str(value), &cube);
        for (uint32_t i = 0; i < MIN(cube.dimensions, 2u); i++)
            is_bounded &= isfinite(cube.first[i]) && isfinite(cube.second[i]);
        out->low = (Point){cube_low(&cube, 0), cube_low(&cube, 1)};
        out->high = (Point){cube_high(&cube, 0), cube_high(&cube, 1)};
        return is_bounded;
    }
    Shape shape = shape_of(value);

    *out = shape_bounds(&shape);
    for (uint32_t i = 0; shape.type == OID_POLYGON && i < shape.count; i++)
        is_bounded &= is_finite(shape_point(&shape, i));
    return is_bounded && is_finite(out->low) && is_finite(out->high);
}

static Point centre_of(Box box)
{
    return (Point){box.low.x / 2 + box.high.x / 2, box.low.y / 2 + box.high.y / 2};
}

static Cell cell_of_box(Box box)
{
    Point centre = centre_of(box);
    double reach = MAX(MAX(box.high.x - centre.x, centre.x - box.low.x),
                       MAX(box.high.y - centre.y, centre.y - box.low.y));
    uint8_t size_class = 0;

    while (reach_of(size_class) < reach)
        size_class++;
    return cell_at(centre, size_class);
}

static Status cell_extract(FuncCall *call, const Datum *value, Terms *out)
{
    char room[CELL_TERM_BYTES];
    Box box;
    bool is_bounded = find_bounds(value, &box),
         is_point = !is_cube(value) && shape_of(value).type == OID_POINT;
    Status st = point_terms.extract(call, value, out);

    if (st != OK || (is_point && !is_bounded))
        return st;
    Cell cell = cell_at((Point){0, 0}, CELL_SIZE_MAX);
    if (is_bounded)
        cell = is_point ? cell_at(box.low, 0) : cell_of_box(box);
    return terms_add(call, out, cell_term(cell, false, room));
}

static Box box_of_window(Extent window)
{
    return (Box){.low = {window.low.x, window.low.y}, .high = {window.high.x, window.high.y}};
}

static Status spatial_extract(FuncCall *call, const Datum *value, Terms *out)
{
    char room[CELL_TERM_BYTES];
    Extent window;
    Status st = spatial_window(call->ctx, call->scope, value, &window);

    if (st != OK || extent_is_empty(&window))
        return st;
    Box box = box_of_window(window);
    Cell cell = cell_at((Point){0, 0}, CELL_SIZE_MAX);

    if (is_finite(box.low) && is_finite(box.high))
        cell = cell_of_box(box);
    return terms_add(call, out, cell_term(cell, false, room));
}

const TermOps spatial_terms = {" ", spatial_extract, NULL};

Oid cell_target_type(Oid type)
{
    return type == OID_CUBE || type_is_spatial(type) ? type : OID_POINT;
}

/* Without memory for a geography's tree, the operand has no place, and the index is not used. */
static bool find_window(Scope *scope, const Datum *operand, Extent *out)
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = spatial_window(&ctx, scope, operand, out);
    ctx_free(&ctx);
    return st == OK && isfinite((out->high.x - out->low.x) + (out->high.y - out->low.y));
}

bool cell_target_of(Scope *scope, const Datum *operand, CellTarget *out)
{
    bool is_spatial = type_is_spatial(operand->type.oid);
    Extent window;
    Box box;

    if (is_spatial ? !find_window(scope, operand, &window) : !find_bounds(operand, &box))
        return false;
    /* Other systems have spheres of other sizes. */
    if (operand->type.oid == OID_GEOGRAPHY && wkb_header(datum_str(operand)).srid != SRID_WGS84)
        return false;
    if (is_spatial)
        box = box_of_window(window);
    out->is_spherical = operand->type.oid == OID_GEOGRAPHY;
    out->centre = centre_of(box);
    out->radius = hypot(box.high.x - box.low.x, box.high.y - box.low.y) * (0.5 + RELATIVE_MARGIN);
    if (out->is_spherical)
        out->radius =
            sphere_window_reach_degrees(&window, (Coord){.x = out->centre.x, .y = out->centre.y});
    out->blur = out->radius + RELATIVE_MARGIN * MAX(fabs(out->centre.x), fabs(out->centre.y));
    return isfinite(out->radius);
}

bool cell_value_is_beyond(const Datum *value, const CellTarget *target, double radius)
{
    Point centre = target->centre;
    Box box;

    if (isinf(radius) || type_is_spatial(value->type.oid) || !find_bounds(value, &box))
        return false;
    double across = MAX(MAX(box.low.x - centre.x, centre.x - box.high.x), 0);
    double up = MAX(MAX(box.low.y - centre.y, centre.y - box.high.y), 0);
    double gap = sqrt(across * across + up * up);
    double size = (box.high.x - box.low.x) + (box.high.y - box.low.y);
    double margin = 2 * (MARGIN + RELATIVE_MARGIN * (gap + fabs(centre.x) + fabs(centre.y)));

    return isfinite(gap) && gap - margin - size * EDGE_MARGIN > radius + target->radius;
}

static Status cell_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    return point_terms.search(call, op, operand, out);
}

const TermOps cell_terms = {POINT_OPERATORS, cell_extract, cell_search};

static OpClass twins[CLASSES_MAX];

static void make_twins(void)
{
    uint32_t count, made = 0;
    const OpClass *classes = opclass_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (classes[i].terms != &point_terms)
            continue;
        ASSERT(made < CLASSES_MAX);
        twins[made] = classes[i];
        twins[made++].terms = &cell_terms;
    }
}

const OpClass *opclass_with_cells(const OpClass *opclass)
{
    static Once once = ONCE_INIT;

    once_run(&once, make_twins);
    for (uint32_t i = 0; opclass && i < CLASSES_MAX; i++) {
        if (twins[i].oid == opclass->oid)
            return &twins[i];
    }
    return NULL;
}
