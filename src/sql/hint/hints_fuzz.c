// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as hints. Parsing must end, and every hint that it gives must name a table.
// One thread.
#include "sql/hint/hints.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    const Hints *hints = hints_parse(scope, str_make((const char *)bytes, count));

    for (uint32_t i = 0; hints && i < hints->list.count; i++) {
        const Hint *hint = &hints->list.data[i];

        ASSERT(hint->names_count > 0 && hint->names[hint->names_count - 1].len > 0);
    }
    scope_close(scope);
    return 0;
}
