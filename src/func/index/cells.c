// SPDX-License-Identifier: Apache-2.0
//
// A term is two zero bytes, the size class, and the position in big-endian order. A position
// interleaves two fixed-point coordinates, starting with x. See cells.h.
#include "func/index/cells.h"

#include "os/thread.h"
#include "types/geometry/shape.h"

#define FRACTION_BITS   20
#define SIGN            (UINT64_C(1) << 63)
/* Beyond the tolerance of the geometric operators, and beyond rounding. */
#define MARGIN          1e-5
#define RELATIVE_MARGIN 1e-12
#define CLASSES_MAX     8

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

/* The inverse of spread. */
static uint64_t even_bits(unsigned __int128 bits)
{
    uint64_t high = (uint64_t)(bits >> 64) & runs[0], low = (uint64_t)bits & runs[0];

    for (int i = 0; i <= 4; i++) {
        high = (high | high >> (1 << i)) & runs[i + 1];
        low = (low | low >> (1 << i)) & runs[i + 1];
    }
    return high << 32 | low;
}

static unsigned __int128 last_position(Cell cell)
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

Str cell_term(Cell cell, bool is_last, char room[static CELL_TERM_BYTES])
{
    unsigned __int128 position = is_last ? last_position(cell) : cell.position;

    room[0] = room[1] = 0;
    room[2] = (char)cell.size_class;
    for (uint32_t i = CELL_TERM_BYTES; i > 3; position >>= 8)
        room[--i] = (char)position;
    return str_make(room, CELL_TERM_BYTES);
}

bool cell_of_term(Str term, Cell *out)
{
    if (term.len != CELL_TERM_BYTES || term.ptr[0] || term.ptr[1])
        return false;
    *out = (Cell){.size_class = (uint8_t)term.ptr[2], .bits = CELL_BITS};
    for (uint32_t i = 3; i < CELL_TERM_BYTES; i++)
        out->position = out->position << 8 | (uint8_t)term.ptr[i];
    return true;
}

// --- distances ----------------------------------------------------------------------------------

/* How far the values of a class reach from their centres, along each axis. */
static double reach_of(uint8_t size_class)
{
    if (size_class == CELL_SIZE_MAX)
        return INFINITY;
    return size_class ? ldexp(1, 2 * size_class - FRACTION_BITS) : 0;
}

static double gap_to(uint64_t first, uint64_t last, double reach, double coordinate)
{
    double low = first == 0 ? -INFINITY : coordinate_of(first);
    double high = last == UINT64_MAX ? INFINITY : coordinate_of(last + 1);
    double gap = MAX(low - coordinate, coordinate - high);

    return MAX(gap - reach - MARGIN - RELATIVE_MARGIN * (fabs(gap) + fabs(coordinate)), 0);
}

double cell_distance(Cell cell, Point point)
{
    unsigned __int128 last = last_position(cell);
    double reach = reach_of(cell.size_class);

    if (cell.bits == 0 || isinf(reach))
        return 0;
    return hypot(gap_to(even_bits(cell.position >> 1), even_bits(last >> 1), reach, point.x),
                 gap_to(even_bits(cell.position), even_bits(last), reach, point.y));
}

double cell_clearance(Cell cell)
{
    return ldexp(1, (int)(CELL_BITS - cell.bits) / 2 - FRACTION_BITS) -
           2 * (reach_of(cell.size_class) + MARGIN);
}

// --- terms --------------------------------------------------------------------------------------

static bool is_finite(Point point)
{
    return isfinite(point.x) && isfinite(point.y);
}

static Cell cell_of_shape(const Shape *shape)
{
    Box box = shape_bounds(shape);
    bool is_bounded = is_finite(box.low) && is_finite(box.high);
    uint8_t size_class = 0;

    for (uint32_t i = 0; shape->type == OID_POLYGON && i < shape->count; i++)
        is_bounded &= is_finite(shape_point(shape, i));
    if (!is_bounded)
        return cell_at((Point){0, 0}, CELL_SIZE_MAX);
    if (shape->type == OID_POINT)
        return cell_at(box.low, 0);
    Point centre = {box.low.x / 2 + box.high.x / 2, box.low.y / 2 + box.high.y / 2};
    double reach = MAX(MAX(box.high.x - centre.x, centre.x - box.low.x),
                       MAX(box.high.y - centre.y, centre.y - box.low.y));
    while (reach_of(size_class) < reach)
        size_class++;
    return cell_at(centre, size_class);
}

static Status cell_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Shape shape = shape_of(value);
    Cell cell = cell_of_shape(&shape);
    char room[CELL_TERM_BYTES];
    Status st = point_terms.extract(call, value, out);

    if (st != OK || (shape.type == OID_POINT && cell.size_class == CELL_SIZE_MAX))
        return st;
    return terms_add(call, out, cell_term(cell, false, room));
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
        if (classes[i].terms != &point_terms || classes[i].extension)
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
