// SPDX-License-Identifier: Apache-2.0
//
// The parts of the CSV reader: splitting records, classifying values, and detecting the layout of a
// file. Any thread.
#ifndef DBASPOT_FOREIGN_CSV_CSV_H
#define DBASPOT_FOREIGN_CSV_CSV_H

#include "foreign/foreign.h"

typedef struct CsvDialect {
    char delimiter, quote, escape; /* quote 0: none */
    bool skips_spaces;             /* at the start of a field that is not quoted */
} CsvDialect;

typedef struct CsvField {
    Str text; /* without the outer quotes */
    bool quoted, has_escapes;
} CsvField;

typedef struct CsvRecord {
    uint32_t count;
    uint32_t lines;
    const char *problem; /* of CSV_MALFORMED */
    CsvField fields[FOREIGN_COLUMNS_MAX];
} CsvRecord;

typedef enum CsvResult { CSV_RECORD, CSV_INCOMPLETE, CSV_END, CSV_MALFORMED } CsvResult;

/* Consumes one record from *text. `at_end`: no more text follows. */
CsvResult csv_split(CsvDialect dialect, Str *text, bool at_end, CsvRecord *out);
/* A copy of the field, unescaped. */
Str csv_field_text(Scope *scope, CsvDialect dialect, const CsvField *field);
/* The number of fields that are not blank. */
uint32_t csv_filled(const CsvRecord *record);
bool csv_ends_with_delimiter(const CsvRecord *record);

/* The ways in which a text can be read. Those of a column are the intersection over its values. */
enum {
    READS_BOOL = 1 << 0,
    READS_INTEGER = 1 << 1,
    READS_POINT = 1 << 2, /* 1,234.5 */
    READS_COMMA = 1 << 3, /* 1.234,5 */
    READS_DATE = 1 << 4,
    READS_TIMESTAMP = 1 << 5,
    READS_TIMESTAMPTZ = 1 << 6,
    READS_TIME = 1 << 7,
    READS_UUID = 1 << 8,
    READS_TYPES = (1 << 9) - 1,
    READS_DMY = 1 << 9,
    READS_MDY = 1 << 10,
    READS_YEAR_FIRST = 1 << 11,
    READS_WITHOUT_COMMA = 1 << 12,
    READS_WITHOUT_POINT = 1 << 13,
    READS_LIST = 1 << 14,         /* one integer, or two with a comma between them */
    READS_ANYHOW = (1 << 15) - 1, /* a blank, or a marker such as N/A */
};
uint32_t csv_readings(Str text);
/* The first type among the readings; *needed gets the reading that it requires, 0 for text. */
Oid csv_type(uint32_t readings, uint32_t *needed);
/* Rewrites a number in place, without group separators and with a decimal point. */
Str csv_plain_number(Str text, bool decimal_comma);

typedef struct CsvLayout {
    CsvDialect dialect; /* delimiter 0: to be detected */
    int64_t header;     /* 0 or 1; -1: to be detected */
    int64_t titles;     /* records before the table, blank ones not counted; -1: to be detected */
    bool is_strict;     /* as COPY is: padding is data, and a last delimiter starts a field */
    /* The columns that a header is recognized by; NULL: it is guessed from the values alone. */
    const ForeignSource *declared;
    const ForeignSource *source; /* with the columns that are known so far; may be NULL */
    /* A record of so many fields may end with a delimiter; 0: none may. */
    uint32_t width_before_delimiter;
    bool skips_errors, pads; /* ignore_errors, null_padding */
    uint32_t width;          /* of most of the first records, or with `pads` of the widest */
} CsvLayout;

/* Completes the layout from the first records. 22P04 names what is ambiguous. */
Status csv_detect(Ctx *ctx, Scope *scope, Str text, bool at_end, CsvLayout *layout);

#endif
