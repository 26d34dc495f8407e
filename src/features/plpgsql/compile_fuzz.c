// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary text as the body of a function, set-returning function or trigger. Compiling it must
// end with a program or an error.

#include "features/plpgsql/program.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Routine routine = {.head.object.name = STR("f"),
                       .result = count % 3 ? OID_INT4 : OID_TRIGGER,
                       .returns_set = count % 3 == 1,
                       .body = str_from(str_to_c(scope, str_make((const char *)bytes, count)))};
    PlProgram *program;
    Ctx ctx;

    ctx_init(&ctx);
    if (pl_compile(&ctx, scope, &routine, &program) == OK)
        ASSERT(program->block->kind == PL_BLOCK);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
