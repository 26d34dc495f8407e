// SPDX-License-Identifier: Apache-2.0
//
// A head with additions reads as the version that the last whole one made, wherever the object is
// cut and whatever follows. Damage before the last one is reported.
#include "bucket/format/addition.h"

#include "os/random.h"

#include <setjmp.h>

#include <cmocka.h>

enum { VERSIONS = 6, GROUP = 7, SEEDS = 8 };

typedef struct History {
    Scope *scope;
    Ctx ctx;
    Head *versions, *decoded;
    StrBuf object;
    size_t ends[VERSIONS]; /* of each version in the object */
} History;

static void add_commits(Random *random, Head *head)
{
    for (uint64_t left = 1 + random_below(random, 60); left > 0; left--)
        head->tail[head->tail_bytes++] = (char)random_below(random, 256);
    head->through_ts += random_below(random, 3);
    head->is_behind = random_below(random, 2);
}

static History make_history(uint64_t seed)
{
    History self = {.scope = scope_open(NULL, "test")};
    Random random;

    random_seed(&random, seed);
    self.versions = scope_new_array(self.scope, Head, VERSIONS);
    self.decoded = scope_new(self.scope, Head);
    self.versions[0] = (Head){.group = GROUP,
                              .token = seed + 1,
                              .counter = 100,
                              .state = HEAD_OWNED,
                              .has_legal_hold = seed % 2,
                              .takes_additions = true};
    head_encode(&self.object, &self.versions[0]);
    self.ends[0] = self.object.len;
    for (uint32_t i = 1; i < VERSIONS; i++) {
        self.versions[i] = self.versions[i - 1];
        add_commits(&random, &self.versions[i]);
        assert_true(addition_encode(&self.object, &self.versions[i - 1], &self.versions[i]));
        self.versions[i].counter++;
        self.ends[i] = self.object.len;
    }
    return self;
}

static void free_history(History *self)
{
    strbuf_free(&self->object);
    ctx_free(&self->ctx);
    scope_close(self->scope);
}

static void expect_version(History *self, Str object, uint32_t version)
{
    StrBuf found = {0}, expected = {0};

    assert_int_equal(head_decode(&self->ctx, GROUP, object, self->decoded), OK);
    assert_false(self->decoded->takes_additions);
    self->decoded->takes_additions = true;
    head_encode(&found, self->decoded);
    head_encode(&expected, &self->versions[version]);
    assert_true(str_equal(strbuf_str(&found), strbuf_str(&expected)));
    strbuf_free(&found);
    strbuf_free(&expected);
}

static void a_cut_object_is_the_last_whole_version(void **state UNUSED)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        History self = make_history(seed);
        uint32_t version = 0;

        for (size_t end = self.ends[0]; end <= self.object.len; end++) {
            version += version + 1 < VERSIONS && end == self.ends[version + 1];
            expect_version(&self, str_make(self.object.ptr, end), version);
        }
        assert_int_equal(version, VERSIONS - 1);
        free_history(&self);
    }
}

static void damage_before_the_last_addition_is_reported(void **state UNUSED)
{
    History self = make_history(1);

    for (size_t at = self.ends[0]; at < self.object.len; at++) {
        self.object.ptr[at] ^= 0x10;
        if (at < self.ends[VERSIONS - 2]) {
            assert_int_equal(head_decode(&self.ctx, GROUP, strbuf_str(&self.object), self.decoded),
                             E_DATA_CORRUPTED);
            error_clear(&self.ctx);
        } else {
            expect_version(&self, strbuf_str(&self.object), VERSIONS - 2);
        }
        self.object.ptr[at] ^= 0x10;
    }
    free_history(&self);
}

static void additions_of_earlier_versions_and_other_owners_are_ignored(void **state UNUSED)
{
    History self = make_history(2), other = make_history(3);
    StrBuf object = {0};

    strbuf_append(&object, self.object.ptr, self.ends[2]);
    strbuf_append(&object, other.object.ptr + other.ends[2], other.object.len - other.ends[2]);
    strbuf_append(&object, self.object.ptr + self.ends[0], self.ends[2] - self.ends[0]);
    expect_version(&self, strbuf_str(&object), 2);
    strbuf_free(&object);
    free_history(&self);
    free_history(&other);
}

static void only_commits_can_be_added(void **state UNUSED)
{
    History self = make_history(4);
    Head *stored = &self.versions[1], *next = self.decoded;
    StrBuf record = {0};

    for (int change = 0; change < 7; change++) {
        *next = self.versions[2];
        next->counter = stored->counter;
        switch (change) {
        case 0: next->has_legal_hold = true; break;
        case 1: next->counter++; break;
        case 2: next->tail[0] ^= 1; break;
        case 3: next->tail_bytes = 0; break;
        case 4: next->state = HEAD_RELEASED; break;
        case 5: next->wake_us = 1; break;
        default: stored->takes_additions = next->takes_additions = false; break;
        }
        assert_false(addition_encode(&record, stored, next));
        assert_int_equal(record.len, 0);
    }
    free_history(&self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_object_is_the_last_whole_version),
        cmocka_unit_test(damage_before_the_last_addition_is_reported),
        cmocka_unit_test(additions_of_earlier_versions_and_other_owners_are_ignored),
        cmocka_unit_test(only_commits_can_be_added),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
