// SPDX-License-Identifier: Apache-2.0
//
// Scans of signs against a comparison with every code, and selection against counting.
#include "storage/ann/signs.h"

#include "storage/ann/ranked.h"
#include "types/contrib/embedding.h"

#include <setjmp.h>

#include <cmocka.h>

#define MEMBERS    6001u
#define LARGE      30000u
#define DIMENSIONS 200u
#define AXES       12u
#define FOUND      128u
#define TARGETS    20u

typedef struct Space {
    Quantizer quantizer;
    float axes[AXES][DIMENSIONS], centre[DIMENSIONS];
    float offset; /* of all elements, away from the centre */
    uint64_t seed;
} Space;

/* From -1 to 1. */
static float draw(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (float)(*seed >> 40) / (1 << 23) - 1;
}

static void draw_code(Space *space, void *out)
{
    float vector[DIMENSIONS];

    for (uint32_t i = 0; i < DIMENSIONS; i++)
        vector[i] = space->offset;
    for (uint32_t axis = 0; axis < AXES; axis++) {
        float weight = draw(&space->seed);
        for (uint32_t i = 0; i < DIMENSIONS; i++)
            vector[i] += weight * space->axes[axis][i];
    }
    assert_true(quantizer_prepare(&space->quantizer, vector));
    quantizer_encode(&space->quantizer, vector, out);
}

/* How many searches gave an answer. Each answer begins with the ten nearest codes. */
static uint32_t count_answers(uint32_t metric, float offset)
{
    Scope *scope = scope_open(NULL, "test");
    Space space = {.quantizer = quantizer_make(metric, DIMENSIONS), .offset = offset, .seed = 1};
    size_t bytes = space.quantizer.code_bytes;
    char *codes = scope_alloc(scope, (MEMBERS + 1) * bytes), *target = codes + MEMBERS * bytes;
    uint32_t answers = 0, found[FOUND];
    const Signs *signs;
    Ctx ctx;

    ctx_init(&ctx);
    space.quantizer.centre = space.centre;
    for (uint32_t i = 0; i < AXES * DIMENSIONS; i++)
        space.axes[i % AXES][i / AXES] = draw(&space.seed);
    for (uint32_t slot = 0; slot < MEMBERS; slot++)
        draw_code(&space, codes + slot * bytes);
    assert_int_equal(signs_new(&ctx, scope, &space.quantizer, codes, MEMBERS, &signs), OK);
    assert_true(signs_pay(signs, FOUND) && !signs_pay(signs, 40));
    for (uint32_t turn = 0; turn < TARGETS; turn++) {
        draw_code(&space, target);
        if (!signs_search(scope, signs, target, FOUND, found))
            continue;
        float tenth = space.quantizer.distance(target, codes + found[9] * bytes, bytes);
        uint32_t nearer = 0;
        for (uint32_t slot = 0; slot < MEMBERS; slot++)
            nearer += space.quantizer.distance(target, codes + slot * bytes, bytes) < tenth;
        assert_int_equal(nearer, 9);
        answers++;
    }
    ctx_free(&ctx);
    scope_close(scope);
    return answers;
}

static void a_scan_finds_the_nearest_codes(void **state UNUSED)
{
    assert_int_equal(count_answers(NEAREST_L2, 0), TARGETS);
    assert_int_equal(count_answers(NEAREST_COSINE, 0), TARGETS);
    assert_int_equal(count_answers(NEAREST_PRODUCT, 0), TARGETS);
}

/* ANN-4: all members of a distant cluster have the same signs. */
static void a_scan_gives_up_where_signs_are_equal(void **state UNUSED)
{
    assert_int_equal(count_answers(NEAREST_COSINE, 8), 0);
}

static void large_graphs_widen_only_broad_searches(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    Quantizer quantizer = quantizer_make(NEAREST_COSINE, 1024);
    char *codes = scope_alloc(scope, LARGE * quantizer.code_bytes);
    const Signs *small, *large;
    Ctx ctx;

    ctx_init(&ctx);
    quantizer.centre = scope_new_array(scope, float, quantizer.dimensions);
    assert_int_equal(signs_new(&ctx, scope, &quantizer, codes, MEMBERS, &small), OK);
    assert_int_equal(signs_new(&ctx, scope, &quantizer, codes, LARGE, &large), OK);
    assert_int_equal(signs_widen(small, FOUND), FOUND);
    assert_false(signs_pay(large, FOUND));
    assert_true(signs_pay(large, signs_widen(large, FOUND)));
    assert_int_equal(signs_widen(large, 40), 40);
    assert_int_equal(signs_widen(NULL, FOUND), FOUND);
    ctx_free(&ctx);
    scope_close(scope);
}

static void selection_handles_ties_and_every_rank(void **state UNUSED)
{
    uint64_t seed = 1;
    Ranked items[40];

    for (uint32_t count = 1; count <= ARRAY_COUNT(items); count++) {
        for (uint32_t wanted = 1; wanted <= count; wanted++) {
            uint64_t seen = 0;

            for (uint32_t i = 0; i < count; i++)
                items[i] = (Ranked){(float)(int)(draw(&seed) * (float)wanted), i};
            ranked_select(items, count, wanted);
            for (uint32_t i = 0; i < count; i++) {
                float last = items[wanted - 1].distance;
                assert_true(i < wanted ? items[i].distance <= last : items[i].distance >= last);
                seen |= UINT64_C(1) << items[i].at;
            }
            assert_int_equal(seen, (UINT64_C(1) << count) - 1);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scan_finds_the_nearest_codes),
        cmocka_unit_test(a_scan_gives_up_where_signs_are_equal),
        cmocka_unit_test(large_graphs_widen_only_broad_searches),
        cmocka_unit_test(selection_handles_ties_and_every_rank),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
