// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a message, a key, armor and options. Reading must end with a result or an
// error, and the bytes must survive encryption and armor.
#include "func/pgp/pgp.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void swallow(Ctx *ctx, Status st)
{
    ASSERT(st == ctx->error.status);
    error_clear(ctx);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Ctx ctx;
    Pgp pgp = {&ctx, scope_open(NULL, "fuzz"), .password = STR("secret")};
    Str input = count ? str_make((const char *)bytes, count) : STR(""), message, plain;
    const char *options = scope_printf(pgp.scope, "s2k-mode=1, compress-algo=%zu, disable-mdc=%zu",
                                       count % 3, count % 2);

    ctx_init(&ctx);
    scope_set_budget(pgp.scope, (size_t)256 << 20);
    swallow(&ctx, pgp_read_options(&pgp, input));
    ASSERT(pgp_read_options(&pgp, str_from(options)) == OK);
    ASSERT(pgp_encrypt(&pgp, input, &message) == OK);
    ASSERT(pgp_armor(&pgp, message, &(PgpHeaders){0}, &message) == OK);
    ASSERT(pgp_dearmor(&pgp, message, &(PgpHeaders){0}, &message) == OK);
    ASSERT(pgp_decrypt(&pgp, message, &plain) == OK && str_equal(plain, input));
    swallow(&ctx, pgp_decrypt(&pgp, input, &plain));
    swallow(&ctx, pgp_dearmor(&pgp, input, &(PgpHeaders){0}, &plain));
    swallow(&ctx, pgp_key_id(&pgp, input, &plain));
    pgp.key = input;
    if (pgp_encrypt(&pgp, STR("data"), &message) != OK)
        message = input;
    error_clear(&ctx);
    swallow(&ctx, pgp_decrypt(&pgp, message, &plain));
    ctx_free(&ctx);
    scope_close(pgp.scope);
    return 0;
}
