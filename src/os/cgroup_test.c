// SPDX-License-Identifier: Apache-2.0
//
// Limits are found in the process's own control group and in its ancestors, in a directory tree
// that imitates /sys/fs/cgroup.
#include "os/cgroup.h"
#include "os/file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void put(Scope *scope, const char *dir, const char *name, const char *text)
{
    Ctx ctx = {0};
    File *file = NULL;

    assert_int_equal(files_make_dir(&ctx, files_os(), dir), OK);
    assert_int_equal(file_open(&ctx, files_os(), scope_printf(scope, "%s/%s", dir, name),
                               FILE_WRITE | FILE_CREATE, &file),
                     OK);
    assert_int_equal(file_write(&ctx, file, text, strlen(text), 0), OK);
    file_close(file);
}

static void the_tightest_ancestor_wins(void **state UNUSED)
{
    char mount[] = "/tmp/dbaspot-cgroup-XXXXXX";
    Scope *scope = scope_open(NULL, "test");
    Ctx ctx = {0};

    assert_non_null(mkdtemp(mount));
    put(scope, mount, "cpu.max", "max 100000\n");
    put(scope, scope_printf(scope, "%s/slice", mount), "memory.max", "1000\n");
    put(scope, scope_printf(scope, "%s/slice/unit", mount), "memory.max", "2000\n");
    put(scope, scope_printf(scope, "%s/slice/unit", mount), "cpu.max", "150000 100000\n");
    put(scope, scope_printf(scope, "%s/memory", mount), "memory.limit_in_bytes", "3000\n");
    CgroupLimits unified = cgroup_limits(mount, "0::/slice/unit\n");
    CgroupLimits legacy = cgroup_limits(mount, "3:cpu,cpuacct:/\n2:memory:/not/visible\n");
    put(scope, scope_printf(scope, "%s/slice", mount), "memory.high", "max\n");
    put(scope, scope_printf(scope, "%s/slice/unit", mount), "memory.high", "900\n");
    CgroupLimits throttled = cgroup_limits(mount, "0::/slice/unit\n");
    assert_int_equal(files_remove_tree(&ctx, files_os(), mount), OK);
    scope_close(scope);
    assert_int_equal(unified.memory_bytes, 1000);
    assert_int_equal(throttled.memory_bytes, 900);
    assert_int_equal(unified.cores, 2);
    assert_int_equal(legacy.memory_bytes, 3000);
    assert_int_equal(legacy.cores, UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_tightest_ancestor_wins)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
