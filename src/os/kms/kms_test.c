// SPDX-License-Identifier: Apache-2.0
//
// What needs no key service: lists of key files, and URIs that are refused before any request.
// tests/encryption/kms_test.py has the services.
#include "os/kms/kms.h"

#include "os/file.h"
#include "os/kms/service.h"

#include <setjmp.h>
#include <stdlib.h>
#include <sys/prctl.h>

#include <cmocka.h>

static char dir[] = "/tmp/dbaspot-kms-XXXXXX";
static const uint8_t key[CIPHER_KEY_BYTES] = "a data key";
static Scope *scope;
static Ctx ctx;

static void write_file(const char *name, const char *text)
{
    File *file;

    assert_int_equal(file_open(&ctx, files_os(), scope_printf(scope, "%s/%s", dir, name),
                               FILE_WRITE | FILE_EXTERNAL, &file),
                     OK);
    assert_int_equal(file_write(&ctx, file, text, strlen(text), 0), OK);
    file_close(file);
}

static Status unwrap_with(const char *uris, const StrBuf *wrapped)
{
    uint8_t again[CIPHER_KEY_BYTES];
    Status st = kms_provider(uris).unwrap(&ctx, uris, strbuf_str(wrapped), again);

    if (st == OK)
        assert_memory_equal(again, key, sizeof key);
    error_clear(&ctx);
    return st;
}

static void the_first_key_wraps_and_all_unwrap(void **state UNUSED)
{
    const char *a = scope_printf(scope, "file:%s/a%%20key", dir);
    const char *b = scope_printf(scope, "file:%s/b", dir);
    const char *list = scope_printf(scope, "list:%s/list", dir);
    StrBuf wrapped = {0};

    write_file("a key", scope_printf(scope, "%064d\n", 1));
    write_file("b", scope_printf(scope, "%064d", 2));
    write_file("list", scope_printf(scope, "\xEF\xBB\xBF# keys\r\n\r\n%s # new\r\n\t%s", a, b));
    assert_int_equal(kms_provider(list).wrap(&ctx, list, key, &wrapped), OK);
    assert_int_equal(prctl(PR_GET_DUMPABLE), 0);
    assert_int_equal(unwrap_with(a, &wrapped), OK);
    assert_int_equal(unwrap_with(b, &wrapped), E_CONFIG_FILE);
    assert_int_equal(unwrap_with(scope_printf(scope, "%s file:%s/none %s", b, dir, a), &wrapped),
                     OK);
    write_file("list", "# nothing\n");
    assert_int_equal(unwrap_with(list, &wrapped), E_CONFIG_FILE);
    write_file("list", list);
    assert_int_equal(unwrap_with(list, &wrapped), E_CONFIG_FILE);
    strbuf_free(&wrapped);
}

static void bad_uris_are_refused_without_their_secrets(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {" ", "no master key"},
        {"SECRET", "must start with"},
        {"other:key", "expected file:"},
        {"file:", "names no key"},
        {"file:a%2", "hexadecimal"},
        {"file:a%00", "control character"},
        {"file:a?b", "NAME=VALUE"},
        {"vault:https://127.0.0.1:1/key", "MOUNT/KEY"},
        {"vault:https://127.0.0.1:1/transit/key?token=SECRET", "unknown option"},
        {"vault:https://127.0.0.1:1/transit/key?namespace=a&namespace=b", "repeats"},
        {"vault:https://user:SECRET@127.0.0.1:1/transit/key", "credentials"},
        {"vault:http://127.0.0.2:1/transit/key", "must be https"},
        {"vault:ftp://127.0.0.1:1/transit/key", "must be https"},
        {"pkcs11:token=a;object=b", "it needs"},
        {"pkcs11:model=a;id=%00?module-path=m&pin-source=p", "it needs"},
        {"pkcs11:token=a;pin-value=SECRET", "unknown option"},
        {"awskms:a\"b?region=r&endpoint=http://127.0.0.1:1", "expected a key id"},
        {"awskms:a?region=r/s&endpoint=http://127.0.0.1:1", "needs a region"},
    };
    StrBuf wrapped = {0};

    setenv("VAULT_TOKEN", "test", true);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(kms_provider(cases[i][0]).wrap(&ctx, cases[i][0], key, &wrapped),
                         E_CONFIG_FILE);
        if (!strstr(ctx.error.message, cases[i][1]) || strstr(ctx.error.message, "SECRET"))
            fail_msg("%s: %s", cases[i][0], ctx.error.message);
        error_clear(&ctx);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_key_wraps_and_all_unwrap),
        cmocka_unit_test(bad_uris_are_refused_without_their_secrets),
    };

    scope = scope_open(NULL, "test");
    ASSERT(mkdtemp(dir));
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    failed += files_remove_tree(&ctx, files_os(), dir) != OK;
    scope_close(scope);
    return failed;
}
