// SPDX-License-Identifier: Apache-2.0
//
// The text and binary forms of cube and earth, and their order, which ignores which corner came
// first. See cube.h.
#include "types/contrib/cube.h"

#include "base/hash.h"
#include "types/cast_int.h"
#include "types/geometry/numbers.h"

#include <math.h>

#define BINARY_POINT_BIT 0x80000000u

void cube_unpack(Str bytes, Cube *out)
{
    size_t half = bytes.len / 2;

    ASSERT(half <= sizeof out->first);
    out->dimensions = (uint32_t)(half / sizeof(double));
    memcpy(out->first, bytes.ptr, half);
    memcpy(out->second, bytes.ptr + half, half);
}

bool cube_is_point(const Cube *cube)
{
    for (uint32_t i = 0; i < cube->dimensions; i++) {
        if (cube->first[i] != cube->second[i] && !(isnan(cube->first[i]) && isnan(cube->second[i])))
            return false;
    }
    return true;
}

double cube_low(const Cube *cube, uint32_t at)
{
    return at < cube->dimensions ? MIN(cube->first[at], cube->second[at]) : 0;
}

double cube_high(const Cube *cube, uint32_t at)
{
    return at < cube->dimensions ? MAX(cube->first[at], cube->second[at]) : 0;
}

/* The name of the constraint of PostgreSQL's domain that it breaks; NULL if there is none. */
static const char *earth_objection(const Cube *cube)
{
    double radius = hypot(hypot(cube_low(cube, 0), cube_low(cube, 1)), cube_low(cube, 2));

    if (cube->dimensions > 3)
        return "not_3d";
    if (!cube_is_point(cube))
        return "not_point";
    return fabs(radius / EARTH_RADIUS_M - 1) < 1e-6 ? NULL : "on_surface";
}

Status cube_pack(Ctx *ctx, Scope *scope, const Cube *cube, Datum *out)
{
    const char *objection = out->type.oid == OID_EARTH ? earth_objection(cube) : NULL;
    size_t half = cube->dimensions * sizeof(double);
    char bytes[sizeof cube->first + sizeof cube->second];

    if (objection)
        return error_raise(ctx, E_CHECK_VIOLATION,
                           "value for domain earth violates check constraint \"%s\"", objection);
    memcpy(bytes, cube->first, half);
    memcpy(bytes + half, cube->second, half);
    return type_keep_bytes(ctx, scope, str_make(bytes, 2 * half), out);
}

Status cast_cube_earth(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    Cube cube;

    for (uint32_t row = 0; row < rows; row++) {
        Datum result = {.type = call->target};

        if (cast_row_valid(in, row)) {
            cube_unpack(vector_str(in, row), &cube);
            TRY(cube_pack(call->ctx, call->scope, &cube, &result));
        }
        vector_flat(out, StrView)[row] = result.string;
    }
done:
    return st;
}

// --- text and binary ----------------------------------------------------------------------------

static uint32_t read_corner(NumberReader *reader, bool is_enclosed, double *out)
{
    uint32_t count = 0;

    numbers_require(reader, !is_enclosed || numbers_accept(reader, '('));
    if (is_enclosed && numbers_accept(reader, ')'))
        return 0;
    do
        out[count++] = numbers_next(reader);
    while (count < CUBE_DIMENSIONS_MAX && numbers_accept(reader, ','));
    numbers_require(reader, !is_enclosed || numbers_accept(reader, ')'));
    return count;
}

static Status cube_input(TYPE_READ_PARAMS)
{
    NumberReader reader = {text, FLOAT_OK};
    bool in_brackets = numbers_accept(&reader, '[');
    bool is_enclosed = in_brackets || numbers_peek(&reader) == '(';
    Cube cube = {0};

    cube.dimensions = read_corner(&reader, is_enclosed, cube.first);
    if (is_enclosed && numbers_accept(&reader, ',')) {
        numbers_require(&reader, read_corner(&reader, true, cube.second) == cube.dimensions);
    } else {
        numbers_require(&reader, !in_brackets);
        memcpy(cube.second, cube.first, sizeof cube.second);
    }
    numbers_require(&reader, !in_brackets || numbers_accept(&reader, ']'));
    Status st = numbers_finish(&reader, ctx, "cube", text);

    return st == OK ? cube_pack(ctx, scope, &cube, out) : st;
}

static void print_corner(StrBuf *out, const double *numbers, uint32_t count,
                         const TypeIoContext *io)
{
    strbuf_append_char(out, '(');
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(out, i ? ", " : "");
        float_print(out, numbers[i], io ? io->float_shorter : 0);
    }
    strbuf_append_char(out, ')');
}

static void cube_output(TYPE_WRITE_PARAMS)
{
    Cube cube;

    cube_unpack(vector_str(v, row), &cube);
    print_corner(out, cube.first, cube.dimensions, io);
    if (cube_is_point(&cube))
        return;
    strbuf_append_char(out, ',');
    print_corner(out, cube.second, cube.dimensions, io);
}

static Status cube_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    uint32_t header = text.len >= 4 ? (uint32_t)io_get_be(text.ptr, 4) : 0;
    Cube cube = {.dimensions = header & ~BINARY_POINT_BIT};
    size_t half = cube.dimensions * sizeof(double), second = header & BINARY_POINT_BIT ? 0 : half;

    if (cube.dimensions > CUBE_DIMENSIONS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "cube dimension is too large");
    TRY(io_want_bytes(ctx, text, 4 + half + second));
    for (uint32_t i = 0; i < cube.dimensions; i++) {
        const char *at = text.ptr + 4 + i * sizeof(double);

        memcpy(&cube.first[i], (uint64_t[]){io_get_be(at, 8)}, sizeof(double));
        memcpy(&cube.second[i], (uint64_t[]){io_get_be(at + second, 8)}, sizeof(double));
    }
    TRY(cube_pack(ctx, scope, &cube, out));
done:
    return st;
}

static void cube_send(TYPE_WRITE_PARAMS)
{
    Str bytes = vector_str(v, row);
    Cube cube;
    uint64_t bits;

    cube_unpack(bytes, &cube);
    bool is_point = cube_is_point(&cube);

    io_put_be(out, cube.dimensions | (is_point ? BINARY_POINT_BIT : 0), 4);
    for (size_t at = 0; at < (is_point ? bytes.len / 2 : bytes.len); at += sizeof bits) {
        memcpy(&bits, bytes.ptr + at, sizeof bits);
        io_put_be(out, bits, sizeof bits);
    }
}

// --- order --------------------------------------------------------------------------------------

#define KEY_BYTES_MAX (1 + 2 * CUBE_DIMENSIONS_MAX * sizeof(double))

/* The number of dimensions, the lower bounds and the upper bounds, ordered as bytes. */
static Str make_key(Str value, char key[KEY_BYTES_MAX])
{
    size_t length = 0;
    Cube cube;
    uint64_t bits;

    cube_unpack(value, &cube);
    key[length++] = (char)cube.dimensions;
    for (uint32_t i = 0; i < 2 * cube.dimensions; i++) {
        double bound =
            i < cube.dimensions ? cube_low(&cube, i) : cube_high(&cube, i - cube.dimensions);

        bound = isnan(bound) ? NAN : bound + 0.0; /* one NaN, and no -0 */
        memcpy(&bits, &bound, sizeof bits);
        bits = bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
        for (int shift = 56; shift >= 0; shift -= 8)
            key[length++] = (char)(bits >> shift);
    }
    return str_make(key, length);
}

static int cube_compare(Str a, Str b)
{
    char first[KEY_BYTES_MAX], second[KEY_BYTES_MAX];

    return str_compare(make_key(a, first), make_key(b, second));
}

static uint64_t cube_hash(Str value)
{
    char key[KEY_BYTES_MAX];

    return hash_str(make_key(value, key));
}

static void cube_sort_key(StrBuf *out, Str value)
{
    char key[KEY_BYTES_MAX];

    strbuf_append_str(out, make_key(value, key));
}

const TypeOps cube_ops = {.io = {cube_input, cube_output, cube_receive, cube_send},
                          .compare = cube_compare,
                          .hash = cube_hash,
                          .sort_key = cube_sort_key};
