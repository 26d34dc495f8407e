// SPDX-License-Identifier: Apache-2.0
//
// Finds where the table of a CSV file begins, and whether it has a header. Private to this folder.
// Any thread.
#ifndef DBASPOT_FOREIGN_CSV_HEADER_H
#define DBASPOT_FOREIGN_CSV_HEADER_H

#include "foreign/csv/csv.h"

#define HEAD_RECORDS_MAX 200

/* The first records of a file that are not blank, as one delimiter splits them. */
typedef struct CsvHead {
    CsvDialect dialect;
    uint32_t count;
    Str starts[HEAD_RECORDS_MAX]; /* the text from each record on */
    uint32_t widths[HEAD_RECORDS_MAX];
    bool follows_blank[HEAD_RECORDS_MAX];
    uint32_t width;    /* of the table */
    CsvRecord *record; /* holds the one that was last read */
} CsvHead;

const CsvRecord *csv_head_record(const CsvHead *head, uint32_t at);
/* Completes `titles` and `header`. 22P04 names what is ambiguous. */
Status csv_find_header(Ctx *ctx, Scope *scope, const CsvHead *head, CsvLayout *layout);

#endif
