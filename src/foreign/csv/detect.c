// SPDX-License-Identifier: Apache-2.0
//
// Detects how a file separates its fields. Each delimiter splits the first records, and the one
// that gives the most records of one width wins.
#include "foreign/csv/header.h"
#include "foreign/text_input.h"

typedef struct Trial {
    CsvHead head;
    uint32_t matches;    /* records of the most frequent width */
    uint32_t skips_left; /* malformed lines that it may pass over */
    bool splits_numbers; /* every split lies between two digits */
} Trial;

static bool is_digit_at(Str text, size_t at)
{
    return at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9';
}

/* *start is the text from the record on. */
static bool next_record(Trial *t, Str *text, bool at_end, Str *start)
{
    for (Str line;; t->skips_left--) {
        *start = *text;
        CsvResult result = csv_split(t->head.dialect, text, at_end, t->head.record);
        if (result != CSV_MALFORMED || !t->skips_left || !text_take_line(text, at_end, &line))
            return result == CSV_RECORD;
    }
}

static void run_trial(Trial *t, Str text, bool at_end, CsvRecord *record)
{
    bool follows_blank = false;

    t->splits_numbers = true;
    t->head.record = record;
    for (Str start; t->head.count < HEAD_RECORDS_MAX && next_record(t, &text, at_end, &start);) {
        t->head.follows_blank[t->head.count] = follows_blank;
        follows_blank = csv_filled(record) == 0;
        if (follows_blank)
            continue;
        t->head.starts[t->head.count] = start;
        t->head.widths[t->head.count++] = record->count;
        for (uint32_t i = 1; i < record->count; i++) {
            Str left = record->fields[i - 1].text;
            t->splits_numbers &=
                is_digit_at(left, left.len - 1) && is_digit_at(record->fields[i].text, 0);
        }
    }
    t->head.width = 1;
    for (uint32_t i = 0; i < t->head.count; i++) {
        uint32_t matches = 0;
        for (uint32_t k = i; k < t->head.count; k++)
            matches += t->head.widths[k] == t->head.widths[i];
        bool plausible =
            i == 0 || 2 * matches > t->head.count || (matches > 1 && i + matches == t->head.count);
        if (t->head.widths[i] > 1 && plausible && matches > t->matches) {
            t->head.width = t->head.widths[i];
            t->matches = matches;
        }
    }
}

static Status choose_delimiter(Ctx *ctx, Trial *trials, size_t count, Trial **out)
{
    Trial *best = trials, *rival = NULL;

    for (Trial *t = trials + 1; t < trials + count; t++) {
        /* The comma is tried first. It yields to others if it looks like a decimal separator. */
        bool wins_tie =
            t->head.dialect.delimiter == '\t' || (best == trials && best->splits_numbers);
        if (t->matches == 0 || t->matches < best->matches)
            continue;
        rival = t->matches == best->matches && !wins_tie ? best : NULL;
        best = t;
    }
    *out = best;
    if (rival == NULL)
        return OK;
    error_raise(ctx, E_BAD_COPY_FORMAT, "the delimiter is ambiguous: both \"%c\" and \"%c\" fit",
                rival->head.dialect.delimiter, best->head.dialect.delimiter);
    error_hint(ctx, "Choose one, as in delimiter => '%c'.", best->head.dialect.delimiter);
    return E_BAD_COPY_FORMAT;
}

/* Some programs end each row with a delimiter, but not the header; or the other way round. A single
   row with a field too many has another cause, and stays an error. */
static void find_trailing_delimiter(CsvHead *head, CsvLayout *layout)
{
    uint32_t first = head->count ? head->count - 1 : 0;

    while (first > 0 && head->widths[first - 1] == head->widths[first])
        first--;
    if (first == 0)
        return;
    uint32_t rows = head->widths[first], above = head->widths[first - 1];
    bool in_rows = rows == above + 1;
    if ((!in_rows && above != rows + 1) || (first > 1 && head->widths[first - 2] == above))
        return;
    uint32_t from = in_rows ? first : first - 1, to = in_rows ? head->count : first;
    for (uint32_t at = from; at < to; at++) {
        if (!csv_ends_with_delimiter(csv_head_record(head, at)))
            return;
    }
    if (csv_filled(csv_head_record(head, first - 1)) < MAX(MIN(rows, above), 2))
        return; /* a title */
    layout->width_before_delimiter = head->width = MIN(rows, above);
    for (uint32_t at = from; at < to; at++)
        head->widths[at]--;
}

/* The table is as wide as its widest row, and shorter rows count as rows of that width. */
static void pad_rows(CsvHead *head)
{
    uint32_t first = 0;

    while (first + 1 < head->count &&
           (head->widths[first] < head->width || head->starts[first].ptr[0] == '#'))
        first++;
    for (uint32_t at = first; at < head->count; at++)
        head->width = MAX(head->width, head->widths[at]);
    for (uint32_t at = first; at < head->count; at++)
        head->widths[at] = head->width;
}

/* Whether the writer put a space after each delimiter, as in "1, Ann". */
static bool has_padding(const CsvHead *head, const CsvLayout *layout)
{
    uint32_t fields[2] = {0}, padded[2] = {0}; /* of the rows, and of the header */

    for (uint32_t at = (uint32_t)layout->titles; at < head->count; at++) {
        const CsvRecord *record = csv_head_record(head, at);
        bool is_header = layout->header && at == layout->titles;
        for (uint32_t i = 1; i < record->count; i++) {
            const CsvField *field = &record->fields[i];
            if (field->text.len == 0)
                continue;
            fields[is_header]++;
            padded[is_header] += field->text.ptr[field->quoted ? -2 : 0] == ' ';
        }
    }
    if (fields[1] && padded[1] == fields[1])
        return 2 * padded[0] >= fields[0];
    return fields[0] > 1 && padded[0] == fields[0];
}

Status csv_detect(Ctx *ctx, Scope *scope, Str text, bool at_end, CsvLayout *layout)
{
    Status st = OK;
    size_t count = layout->dialect.delimiter ? 1 : strlen(CSV_DELIMITERS);
    Trial *trials = scope_new_array(scope, Trial, count), *best;
    CsvRecord *record = scope_new(scope, CsvRecord);

    for (size_t i = 0; i < count; i++) {
        trials[i].head.dialect = layout->dialect;
        trials[i].skips_left = layout->skips_errors ? HEAD_RECORDS_MAX : 0;
        if (count > 1)
            trials[i].head.dialect.delimiter = CSV_DELIMITERS[i];
        run_trial(&trials[i], text, at_end, record);
    }
    TRY(choose_delimiter(ctx, trials, count, &best));
    layout->dialect = best->head.dialect;
    best->head.declared = layout->declared;
    best->head.source = layout->source;
    best->head.scope = scope;
    best->head.readings = scope_new_array(scope, uint32_t, FOREIGN_COLUMNS_MAX);
    best->head.has_years = scope_new_array(scope, bool, FOREIGN_COLUMNS_MAX);
    if (!layout->is_strict)
        find_trailing_delimiter(&best->head, layout);
    if (layout->pads)
        pad_rows(&best->head);
    layout->width = best->head.width;
    TRY(csv_find_header(ctx, &best->head, layout));
    layout->dialect.skips_spaces =
        !layout->is_strict && layout->dialect.delimiter != ' ' && has_padding(&best->head, layout);
done:
    return st;
}
