// SPDX-License-Identifier: Apache-2.0
//
// Random changes of a catalog's versions beside a plain array. Older versions must not change.
#include "catalog/version_int.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define OBJECTS_MAX 700
#define NAMES_MAX   1000
#define KEPT        8
#define DATABASES   5 /* a name belongs to one; those of 0 are shared */

typedef struct Model {
    CatalogVersion *version;
    Oid owners[NAMES_MAX]; /* of each name; 0: it is free */
} Model;

static Str name_of(Scope *scope, uint32_t name)
{
    return str_from(scope_printf(scope, "t%u", name));
}

static Entry *make_entry(Oid oid, uint32_t name)
{
    Scope *scope = scope_open(NULL, "entry");
    Object *object = scope_new(scope, Object);
    Entry *entry = scope_new(scope, Entry);

    *object = (Object){.kind = OBJECT_TABLE,
                       .oid = oid,
                       .database = name % DATABASES,
                       .name = name_of(scope, name)};
    *entry = (Entry){.refs = 1, .scope = scope, .object = object};
    return entry;
}

/* Drops an object; if the name is free, makes it again under that name. */
static void change(Model *model, Oid oid, uint32_t name)
{
    version_remove(model->version, oid, NULL);
    for (uint32_t i = 0; i < NAMES_MAX; i++) {
        if (model->owners[i] == oid)
            model->owners[i] = 0;
    }
    if (model->owners[name])
        return;
    model->owners[name] = oid;
    version_add(model->version, make_entry(oid, name));
}

/* The objects of other databases are not even candidates. */
static void check_group(const CatalogVersion *version, Scope *scope, Oid database)
{
    ObjectGroup group = {.kind = OBJECT_TABLE, .database = database, .parent = GROUP_ALL};
    const Object *listed[OBJECTS_MAX + 1] = {0};
    ObjectList found = {0};

    version_collect(version, group, scope, &found);
    for (uint32_t i = 0; i < found.count; i++)
        listed[found.data[i]->oid] = found.data[i];
    for (Oid oid = 1; oid <= OBJECTS_MAX; oid++) {
        const Entry *entry = version_find(version, oid);
        bool belongs = database == 0 || oid % DATABASES == 0 || oid % DATABASES == database;

        assert_ptr_equal(listed[oid], entry && belongs ? entry->object : NULL);
    }
}

static void check(const Model *model)
{
    Scope *scope = scope_open(NULL, "check");
    VersionWalk walk = {.version = model->version};
    const Entry *by_oid[OBJECTS_MAX + 1] = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < NAMES_MAX; i++) {
        const Entry *entry = version_find_named(
            model->version, name_key(scope, OBJECT_TABLE, i % DATABASES, 0, name_of(scope, i)));

        assert_int_equal(entry ? entry->object->oid : 0, model->owners[i]);
        by_oid[model->owners[i]] = entry;
        count += entry != NULL;
    }
    assert_int_equal(model->version->objects_count, count);
    for (Oid oid = 1; oid <= OBJECTS_MAX; oid++)
        assert_ptr_equal(version_find(model->version, oid), by_oid[oid]);
    for (const Entry *entry; (entry = version_next(&walk)); count--) {
        assert_ptr_equal(entry, by_oid[entry->object->oid]);
        by_oid[entry->object->oid] = NULL;
    }
    assert_int_equal(count, 0);
    check_group(model->version, scope, model->version->id % DATABASES);
    scope_close(scope);
}

static void versions_agree_with_the_model(void **state UNUSED)
{
    static Model models[KEPT];
    uint64_t seed = 1;
    uint32_t shared_count = 0;

    models[0].version = version_new(0);
    for (uint32_t id = 1; id < 800; id++) {
        Model *last = &models[(id - 1) % KEPT], *next = &models[id % KEPT];

        if (next->version) {
            check(next);
            version_unref(next->version);
        }
        *next = *last;
        next->version = version_copy(last->version, id);
        shared_count += next->version->base != NULL;
        for (uint32_t i = 0; i <= id % 5; i++) {
            seed = hash_u64(seed);
            Oid oid = 1 + seed % OBJECTS_MAX;
            change(next, oid, (seed >> 32) % (NAMES_MAX / DATABASES) * DATABASES + oid % DATABASES);
        }
    }
    assert_in_range(shared_count, 300, 780);
    for (uint32_t i = 0; i < KEPT; i++)
        version_unref(models[i].version);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(versions_agree_with_the_model)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
