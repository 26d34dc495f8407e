// SPDX-License-Identifier: Apache-2.0
//
// Two numerics, separated by a comma. Whatever parses must survive printing and key encoding, order
// as its key does, and satisfy a = b * div(a, b) + mod(a, b).
#include "types/key.h"
#include "types/numeric.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static Status parse(Ctx *ctx, Scope *scope, Str text, Numeric *out, Str *key)
{
    Status st = OK;
    const KeyColumn column = {.type = sql_type(OID_NUMERIC)};
    Datum datum = {.type = column.type};
    StrBuf *buf = scope_new(scope, StrBuf);

    strbuf_init_in(buf, scope);
    TRY(numeric_parse(ctx, scope, text, out));
    numeric_print(buf, out);
    st = numeric_parse(ctx, scope, strbuf_str(buf), &datum.numeric);
    ASSERT(st == OK && datum.numeric.scale == out->scale && datum.numeric.kind == out->kind);
    strbuf_clear(buf);
    key_append_datum(buf, &column, &datum);
    Str rest = *key = strbuf_str(buf);
    st = key_decode(ctx, scope, &column, &rest, &datum);
    ASSERT(st == OK && rest.len == 0 && numeric_compare(&datum.numeric, out) == 0);
    ASSERT(numeric_hash(&datum.numeric) == numeric_hash(out));
done:
    return st;
}

static Status check(Ctx *ctx, Scope *scope, Str left, Str right)
{
    Status st = OK;
    Numeric a, b, sum, rest;
    Str a_key, b_key;

    TRY(parse(ctx, scope, left, &a, &a_key));
    TRY(parse(ctx, scope, right, &b, &b_key));
    ASSERT((numeric_compare(&a, &b) < 0) == (str_compare(a_key, b_key) < 0));
    if (numeric_is_special(&a) || numeric_is_special(&b))
        goto done;
    TRY(numeric_div_trunc(ctx, scope, &a, &b, &sum));
    TRY(numeric_mod(ctx, scope, &a, &b, &rest));
    TRY(numeric_mul(ctx, scope, &sum, &b, &sum));
    TRY(numeric_add(ctx, scope, &sum, &rest, &sum));
    ASSERT(numeric_compare(&sum, &a) == 0 && numeric_signum(&rest) * numeric_signum(&a) >= 0);
    rest = numeric_abs(rest);
    b = numeric_abs(b);
    ASSERT(numeric_compare(&rest, &b) < 0);
done:
    return st;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const char *text = (const char *)bytes, *comma = count ? memchr(text, ',', count) : NULL;
    Ctx ctx;

    if (comma == NULL)
        return 0;
    Scope *scope = scope_open(NULL, "fuzz");
    size_t length = (size_t)(comma - text);
    ctx_init(&ctx);
    Status st = check(&ctx, scope, str_make(text, length), str_make(comma + 1, count - length - 1));
    ASSERT(st == ctx.error.status);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
