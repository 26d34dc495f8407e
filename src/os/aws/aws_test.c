// SPDX-License-Identifier: Apache-2.0
//
// What needs no request: signatures, and the syntax of profiles and answers.
// tests/backup/cloud_test.py has the rest.
#include "os/aws/aws_int.h"

#include <setjmp.h>

#include <cmocka.h>

/* The example "Get Bucket (List Objects)" in Amazon S3's description of Signature Version 4. */
static void the_signature_matches_amazons_example(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    AwsCredentials example = {.key_id = "example",
                              .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
    AwsRequest request = {.service = "s3", .region = "us-east-1", .credentials = &example};
    HttpCall call = {.method = "GET",
                     .url = "https://examplebucket.s3.amazonaws.com:443?max-keys=2&prefix=J"};
    Ctx ctx = {0};

    assert_int_equal(aws_sign(&ctx, scope, &request, 1369353600, &call), OK);
    assert_string_equal(call.headers[3],
                        "Authorization: AWS4-HMAC-SHA256 "
                        "Credential=example/20130524/us-east-1/s3/aws4_request, "
                        "SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature="
                        "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
    scope_close(scope);
}

static void profiles_follow_their_files_syntax(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    Str file =
        STR("\xEF\xBB\xBF[default]\r\nKEY=1=2\r\n[a]\n  key = plain\n  other = x\n"
            "[ profile  a ] # note\nkey = prefixed\n; key = comment\ns3 =\n  key = nested\n");

    assert_string_equal(aws_profile_find(scope, file, true, "default", "key"), "1=2");
    assert_string_equal(aws_profile_find(scope, file, false, "a", "key"), "plain");
    assert_string_equal(aws_profile_find(scope, file, false, "a", "other"), "x");
    assert_string_equal(aws_profile_find(scope, file, true, "a", "key"), "prefixed");
    assert_null(aws_profile_find(scope, file, true, "a", "other"));
    assert_null(aws_profile_find(scope, file, true, "a", "s3"));
    scope_close(scope);
}

static void expiry_times_honour_their_zone(void **state UNUSED)
{
    static const char *const times[] = {"2001-09-09T01:46:40Z", "2001-09-09T01:46:40.123456+00:00",
                                        "2001-09-09 03:16:40+01:30", "2001-09-08T20:46:40-0500",
                                        "soon"};
    Scope *scope = scope_open(NULL, "test");
    AwsCredentials found;
    Ctx ctx = {0};

    for (size_t i = 0; i < ARRAY_COUNT(times); i++) {
        bool is_valid = i + 1 < ARRAY_COUNT(times);
        const char *json = scope_printf(
            scope, "{\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"b\",\"Expiration\":\"%s\"}",
            times[i]);

        assert_int_equal(aws_credentials_parse(&ctx, scope, "test", str_from(json), &found),
                         is_valid ? OK : E_IO);
        assert_int_equal(found.expiry_s, is_valid ? 1000000000 : 0);
    }
    ctx_free(&ctx);
    scope_close(scope);
}

static void a_containers_token_stays_off_the_network(void **state UNUSED)
{
    assert_true(aws_is_container_url("http://169.254.170.23/v1/credentials"));
    assert_false(aws_is_container_url("http://169.254.170.2@a.test/"));
    assert_false(aws_is_container_url("http://169.254.170.2.a.test/"));
}

/* From partitions.json of AWS's SDKs. */
static void regions_have_their_partitions_domain(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");

    assert_string_equal(aws_endpoint(scope, "s3", "eu-west-1"),
                        "https://s3.eu-west-1.amazonaws.com");
    assert_string_equal(aws_endpoint(scope, "s3", "cn-north-1"),
                        "https://s3.cn-north-1.amazonaws.com.cn");
    assert_string_equal(aws_endpoint(scope, "kms", "eusc-de-east-1"),
                        "https://kms.eusc-de-east-1.amazonaws.eu");
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_signature_matches_amazons_example),
        cmocka_unit_test(profiles_follow_their_files_syntax),
        cmocka_unit_test(expiry_times_honour_their_zone),
        cmocka_unit_test(a_containers_token_stays_off_the_network),
        cmocka_unit_test(regions_have_their_partitions_domain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
