// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary text as a statement, as a PL/pgSQL body and as a Cypher query. Redacting must end, and
// a password before it must never appear.
#include "sql/redact/redact.h"

#include "base/find.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static const char *const frames[][2] = {
        {"", ""}, {"DO $fuzz$", "$fuzz$"}, {"SELECT * FROM cypher('g', $fuzz$", "$fuzz$) a"}};
    const Str password = STR("hunter2hunter2");
    Str input = str_make(count ? (const char *)bytes : "", count);
    StrBuf text = {0}, scratch = {0};

    for (size_t i = 0; i < ARRAY_COUNT(frames) && !str_find(input, password); i++) {
        strbuf_clear(&text);
        strbuf_printf(&text, "ALTER ROLE a PASSWORD '%s' VALID UNTIL 'infinity'; %s", password.ptr,
                      frames[i][0]);
        strbuf_append_str(&text, input);
        strbuf_append_c(&text, frames[i][1]);
        ASSERT(!str_find(audit_redact(strbuf_str(&text),
                                      &(RedactOptions){.keeps_literals = count & 1}, &scratch),
                         password));
    }
    strbuf_free(&text);
    strbuf_free(&scratch);
    return 0;
}
