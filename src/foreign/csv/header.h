// SPDX-License-Identifier: Apache-2.0
//
// Finds where the table of a CSV file begins, and whether it has a header. Private to this folder.
// Any thread.
#ifndef DBASPOT_FOREIGN_CSV_HEADER_H
#define DBASPOT_FOREIGN_CSV_HEADER_H

#include "foreign/csv/csv.h"

#define HEAD_RECORDS_MAX 200
#define CSV_DELIMITERS   ",;|\t" /* those that are detected */

/* The first records of a file that are not blank, as one delimiter splits them. */
typedef struct CsvHead {
    CsvDialect dialect;
    uint32_t count;
    Str starts[HEAD_RECORDS_MAX]; /* the text from each record on */
    uint32_t widths[HEAD_RECORDS_MAX];
    bool follows_blank[HEAD_RECORDS_MAX];
    uint32_t width;                         /* of the table */
    const ForeignSource *declared, *source; /* see CsvLayout */
    /* Working memory, which the functions below overwrite. */
    Scope *scope;
    CsvRecord *record;  /* the one that was last read */
    uint32_t *readings; /* by column, of the records that were last summarized */
    bool *has_years;
} CsvHead;

/* How surely a record is a header, from least to most. */
typedef enum Evidence {
    IS_DATA,
    MAY_BE_YEAR,    /* its only value could be a year above a column without years */
    MAY_BE_DATA,    /* it has a field such as the ones below, and little that speaks for a header */
    ONLY_WORDS,     /* above columns of text */
    HAS_CAPTIONS,   /* words or periods above typed columns */
    ONLY_CAPTIONS,  /* the same, and no field that could be a value */
    DECLARED_NAMES, /* it names most of the declared columns */
} Evidence;

const CsvRecord *csv_head_record(const CsvHead *head, uint32_t at);
/* Fills `readings` and `has_years` from the records from `from` to before `to`. */
void csv_summarize(const CsvHead *head, uint32_t from, uint32_t to);
bool csv_is_typed(uint32_t readings);
/* The number of filled fields of record `at` that record `other` has too, in any position. */
uint32_t csv_shared_fields(const CsvHead *head, uint32_t at, uint32_t other);
/* Whether two words are codes of one form, such as #ff0000 and #00ff00, or both have an @. */
bool csv_is_same_form(Str a, Str b);
bool csv_names_column(const ForeignSource *source, Str text);
/* Judges record `at` by the records below it, up to before `end`. */
Evidence csv_guess_header(const CsvHead *head, uint32_t at, uint32_t end);
/* Judges record `at` by all records below it, and by the declared columns. */
Evidence csv_header_evidence(const CsvHead *head, uint32_t at);
/* For a record with the evidence ONLY_WORDS: whether something shows that it is a header. */
bool csv_words_are_names(const CsvHead *head, uint32_t at);

/* The number of records above the table. 22P04 if one of them could be data. */
Status csv_count_titles(Ctx *ctx, const CsvHead *head, uint32_t *out);
/* Completes `titles` and `header`. 22P04 names what is ambiguous. */
Status csv_find_header(Ctx *ctx, const CsvHead *head, CsvLayout *layout);

#endif
