// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a CSV file. Detection and splitting must end, and a value that is classified
// as a number must be readable as one.
#include "foreign/csv/csv.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    CsvRecord *record = scope_new(scope, CsvRecord);
    CsvLayout layout = {.dialect = {.quote = '"', .escape = count % 2 ? '"' : '\\'},
                        .header = -1,
                        .titles = -1,
                        .skips_errors = count % 5 == 0,
                        .pads = count % 7 < 2};
    Str text = str_make((const char *)bytes, MIN(count, 4096));
    Datum number;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = csv_detect(&ctx, scope, text, count % 3, &layout);
    while (st == OK && csv_split(layout.dialect, &text, true, record) == CSV_RECORD) {
        for (uint32_t i = 0; i < record->count; i++) {
            Str value = csv_field_text(scope, layout.dialect, &record->fields[i]);
            uint32_t needed;
            SqlType type = sql_type(csv_type(csv_readings(value), &needed));
            if (needed & (READS_INTEGER | READS_POINT | READS_COMMA))
                ASSERT(type_input(&ctx, scope, type, csv_plain_number(value, needed == READS_COMMA),
                                  NULL, &number) == OK);
        }
    }
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
