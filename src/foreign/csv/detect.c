// SPDX-License-Identifier: Apache-2.0
//
// Detects the delimiter, title rows and the header. Each delimiter splits the first records, and
// the one that gives the most records of one width wins. Records are skipped as titles only above a
// recognizable header, so that a wrong guess cannot lose data unnoticed.
#include "foreign/csv/csv.h"

#include <stdlib.h>

#define RECORDS_MAX 200

typedef struct Trial {
    CsvDialect dialect;
    uint32_t count;
    Str starts[RECORDS_MAX]; /* the text from each record that is not blank */
    uint32_t widths[RECORDS_MAX];
    uint32_t width, matches; /* the most frequent width */
    bool splits_numbers;     /* every split lies between two digits */
} Trial;

static bool is_digit_at(Str text, size_t at)
{
    return at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9';
}

static void run_trial(Trial *t, Str text, bool at_end, CsvRecord *record)
{
    t->splits_numbers = true;
    for (Str start = text;
         t->count < RECORDS_MAX && csv_split(t->dialect, &text, at_end, record) == CSV_RECORD;
         start = text) {
        if (csv_filled(record) == 0)
            continue;
        t->starts[t->count] = start;
        t->widths[t->count++] = record->count;
        for (uint32_t i = 1; i < record->count; i++) {
            Str left = record->fields[i - 1].text;
            t->splits_numbers &=
                is_digit_at(left, left.len - 1) && is_digit_at(record->fields[i].text, 0);
        }
    }
    t->width = 1;
    for (uint32_t i = 0; i < t->count; i++) {
        uint32_t matches = 0;
        for (uint32_t k = i; k < t->count; k++)
            matches += t->widths[k] == t->widths[i];
        bool plausible =
            i == 0 || 2 * matches > t->count || (matches > 1 && i + matches == t->count);
        if (t->widths[i] > 1 && plausible && matches > t->matches) {
            t->width = t->widths[i];
            t->matches = matches;
        }
    }
}

static Status choose_delimiter(Ctx *ctx, Trial *trials, size_t count, Trial **out)
{
    Trial *best = trials, *rival = NULL;

    for (Trial *t = trials + 1; t < trials + count; t++) {
        /* The comma is tried first. It yields to others if it looks like a decimal separator. */
        bool wins_tie = t->dialect.delimiter == '\t' || (best == trials && best->splits_numbers);
        if (t->matches == 0 || t->matches < best->matches)
            continue;
        rival = t->matches == best->matches && !wins_tie ? best : NULL;
        best = t;
    }
    *out = best;
    if (rival == NULL)
        return OK;
    error_raise(ctx, E_BAD_COPY_FORMAT, "the delimiter is ambiguous: both \"%c\" and \"%c\" fit",
                rival->dialect.delimiter, best->dialect.delimiter);
    error_hint(ctx, "Choose one, as in delimiter => '%c'.", best->dialect.delimiter);
    return E_BAD_COPY_FORMAT;
}

static const CsvRecord *record_at(const Trial *t, uint32_t at, CsvRecord *record)
{
    Str text = t->starts[at];

    csv_split(t->dialect, &text, true, record);
    return record;
}

static bool is_next_year(Str before, Str text)
{
    long year = 0, previous = 0;

    for (size_t i = 0; i < 4; i++) {
        if (text.len != 4 || before.len != 4 || !is_digit_at(text, i) || !is_digit_at(before, i))
            return false;
        year = year * 10 + text.ptr[i] - '0';
        previous = previous * 10 + before.ptr[i] - '0';
    }
    return labs(year - 2000) <= 100 && labs(year - previous) == 1;
}

/* How surely the record is a header. 2: it has words above typed columns. 1: it has only words, or
   consecutive years. */
static int header_evidence(Scope *scope, const Trial *t, uint32_t at, CsvRecord *record)
{
    uint32_t *excluded = scope_new_array(scope, uint32_t, FOREIGN_COLUMNS_MAX), needed;
    uint32_t captions = 0, values = 0, years = 0;

    for (uint32_t row = at + 1; row < t->count; row++) {
        record_at(t, row, record);
        for (uint32_t i = 0; i < record->count; i++)
            excluded[i] |= ~csv_readings(record->fields[i].text) & READS_ANYHOW;
    }
    record_at(t, at, record);
    for (uint32_t i = 0; i < record->count; i++) {
        uint32_t own = csv_readings(record->fields[i].text), below = READS_ANYHOW & ~excluded[i];
        bool is_word = own == 0 || (own == READS_BOOL && !(below & READS_BOOL));
        captions += is_word && csv_type(below, &needed) != OID_TEXT;
        values += !is_word && own != READS_ANYHOW;
        years += i > 0 && is_next_year(record->fields[i - 1].text, record->fields[i].text);
    }
    return captions > 0 ? 2 : values == 0 || (years > 1 && years + 1 == values);
}

/* Spreadsheets pad a title with delimiters to the table's width. */
static uint32_t count_titles(Scope *scope, const Trial *t, CsvRecord *record)
{
    uint32_t narrow = 0;

    while (narrow < t->count && t->widths[narrow] < t->width)
        narrow++;
    uint32_t padded = narrow;
    while (padded < t->count && 2 * csv_filled(record_at(t, padded, record)) <= t->width)
        padded++;
    if (padded == narrow || padded == t->count)
        return narrow;
    return header_evidence(scope, t, padded, record) > (t->width == 2) ? padded : narrow;
}

Status csv_detect(Ctx *ctx, Scope *scope, Str head, bool at_end, CsvLayout *layout)
{
    static const char delimiters[] = {',', ';', '|', '\t'};
    Status st = OK;
    size_t count = layout->dialect.delimiter ? 1 : ARRAY_COUNT(delimiters);
    Trial *trials = scope_new_array(scope, Trial, count), *t;
    CsvRecord *record = scope_new(scope, CsvRecord);

    for (size_t i = 0; i < count; i++) {
        trials[i].dialect = layout->dialect;
        if (count > 1)
            trials[i].dialect.delimiter = delimiters[i];
        run_trial(&trials[i], head, at_end, record);
    }
    TRY(choose_delimiter(ctx, trials, count, &t));
    layout->dialect = t->dialect;
    uint32_t titles =
        layout->titles < 0 && layout->header != 0 ? count_titles(scope, t, record) : 0;
    int evidence = titles < t->count ? header_evidence(scope, t, titles, record) : 0;
    /* Without types to tell, a title of several fields could as well be a short header. */
    if (titles > 0 && evidence <= (csv_filled(record_at(t, titles - 1, record)) > 1)) {
        st = error_raise(
            ctx, E_BAD_COPY_FORMAT,
            "the first row has fewer fields than later rows, which have %u separated by \"%c\"",
            t->width, t->dialect.delimiter);
        error_hint(ctx, "If it is a title, use skip => n. Otherwise check the delimiter option.");
    }
    layout->titles = titles;
    if (layout->header < 0)
        layout->header = evidence > 0;
done:
    return st;
}
