// SPDX-License-Identifier: Apache-2.0
//
// Finds where the table begins. One step proposes a record, and another checks everything above it:
// only comments, titles and pairs such as "Account,12345" are skipped (FOREIGN-1). Anything else is
// an error, so a wrong proposal cannot lose rows. See header.h.
#include "foreign/csv/header.h"

#define TITLES_MAX 30 /* not counting comments */

static Status may_be_data(Ctx *ctx, const char *message)
{
    error_raise(ctx, E_BAD_COPY_FORMAT, "%s", message);
    error_hint(ctx, "Use skip => n for the number of lines above the table, or skip => 0.");
    return E_BAD_COPY_FORMAT;
}

static bool is_sparse(const CsvHead *head, uint32_t at)
{
    return 2 * csv_filled(csv_head_record(head, at)) <= head->width;
}

/* A blank line means nothing in a file that has one after every record. */
static bool is_set_off(const CsvHead *head, uint32_t at)
{
    bool is_double_spaced = at + 1 < head->count;

    for (uint32_t row = at + 1; row < head->count; row++)
        is_double_spaced &= head->follows_blank[row];
    return head->follows_blank[at] && !is_double_spaced;
}

/* Lines that begin with #. The last may be the header, as in "#id,name". */
static Status count_comments(Ctx *ctx, const CsvHead *head, uint32_t *out)
{
    uint32_t count = 0;

    while (count < head->count && head->starts[count].ptr[0] == '#')
        count++;
    *out = count < head->count ? count : 0;
    if (*out && head->widths[count - 1] == head->width) {
        Evidence next = csv_header_evidence(head, count);
        if (next == ONLY_WORDS && head->starts[count - 1].ptr[1] == ' ' && !is_set_off(head, count))
            return may_be_data(ctx,
                               "a line that begins with \"#\" could be a comment or the header");
        if (next < ONLY_WORDS || (next == ONLY_WORDS && !is_set_off(head, count)))
            --*out;
    }
    for (uint32_t at = 0; at < *out; at++) {
        if (head->widths[at] == head->width && !strchr(" #", head->starts[at].ptr[1]))
            return may_be_data(ctx, "the lines that begin with \"#\" could be comments or data");
    }
    return OK;
}

/* How the values of a record compare with the typed columns of the table. */
typedef enum Fit { FIT_UNKNOWN, FIT_MATCHES, FIT_CONFLICTS } Fit;

/* REQUIRES: csv_summarize has read the table's rows. */
static Fit fit_of(const CsvHead *head, uint32_t at)
{
    const CsvRecord *record = csv_head_record(head, at);
    Fit fit = FIT_UNKNOWN;

    for (uint32_t i = 0; i < record->count; i++) {
        uint32_t own = csv_readings(record->fields[i].text);
        if (own == READS_ANYHOW || !csv_is_typed(head->readings[i]))
            continue;
        if (!(own & head->readings[i] & READS_TYPES))
            return FIT_CONFLICTS;
        fit = FIT_MATCHES;
    }
    return fit;
}

/* Whether a record from `first` on could be a full row of the table that `header` begins. */
static bool has_row_above(const CsvHead *head, uint32_t first, uint32_t header)
{
    csv_summarize(head, header + 1, head->count);
    for (uint32_t at = first; at < header; at++) {
        if (head->widths[at] == head->width && !is_sparse(head, at) &&
            fit_of(head, at) != FIT_CONFLICTS)
            return true;
    }
    return false;
}

/* The first record that has the table's shape, unless a clearer header follows it. Spreadsheets pad
   a title with delimiters, and a summary can be as wide as the table. */
static uint32_t propose_start(const CsvHead *head, uint32_t first)
{
    uint32_t wide = first;

    while (wide < head->count && head->widths[wide] < head->width)
        wide++;
    uint32_t start = wide;
    while (start < head->count && is_sparse(head, start) &&
           csv_ends_with_delimiter(csv_head_record(head, start)))
        start++;
    if (start > wide && csv_header_evidence(head, start) < ONLY_WORDS)
        start = wide;
    Evidence top = csv_header_evidence(head, start);
    for (uint32_t at = start + 1; top < HAS_CAPTIONS && at < MIN(head->count, first + TITLES_MAX);
         at++) {
        if (head->widths[at] == head->width && (top != ONLY_WORDS || head->follows_blank[at]) &&
            !is_sparse(head, at) && csv_header_evidence(head, at) >= ONLY_CAPTIONS &&
            !has_row_above(head, first, at))
            return at;
    }
    return start;
}

/* Whether the record is a phrase that happens to hold the delimiter, as "Sales, March 2024". */
static bool is_phrase(const CsvHead *head, uint32_t at)
{
    const CsvRecord *record = csv_head_record(head, at);
    bool is_spaced = record->count > 1;

    for (uint32_t i = 1; i < record->count; i++) {
        const CsvField *field = &record->fields[i];
        is_spaced &= !field->quoted && field->text.len > 1 && field->text.ptr[0] == ' ';
    }
    return is_spaced;
}

/* Whether a record above the header is a title, or a label with its value.
   REQUIRES: csv_summarize has read the table's rows. */
static bool is_note(const CsvHead *head, uint32_t at, uint32_t header)
{
    Fit fit = fit_of(head, at);
    bool is_apart = is_set_off(head, header);
    bool is_text =
        is_phrase(head, at) && !is_phrase(head, header) && head->widths[at] != head->width;
    const CsvRecord *record = csv_head_record(head, at);
    uint32_t filled = csv_filled(record);

    if (filled == 1)
        return fit != FIT_MATCHES || is_apart;
    if (csv_readings(record->fields[0].text) != 0)
        return false;
    if (is_text)
        return true;
    return filled == 2 &&
           (fit == FIT_CONFLICTS || (fit == FIT_UNKNOWN && is_apart && head->width > 2));
}

/* Whether a table of its own begins at a record above the header: it has names of that header, or
   captions of its own, and another record follows it. */
static bool begins_table(const CsvHead *head, uint32_t at, uint32_t header, bool is_first)
{
    uint32_t filled = csv_filled(csv_head_record(head, at));

    if (at + 1 == header)
        return false;
    if (csv_shared_fields(head, at, header) == filled)
        return true;
    return is_first && filled > 1 && (header - at > 2 || head->width == filled) &&
           csv_guess_header(head, at, header) >= HAS_CAPTIONS;
}

/* Whether several records above the header would be rows under one of the other delimiters. */
static bool has_other_delimiter(const CsvHead *head, uint32_t first, uint32_t header)
{
    for (const char *delimiter = CSV_DELIMITERS; *delimiter; delimiter++) {
        uint32_t count = 0;
        for (uint32_t at = first; at < header; at++) {
            const CsvRecord *record = csv_head_record(head, at);
            Str text = record->fields[0].text;
            count += record->count == 1 && memchr(text.ptr, *delimiter, text.len) != NULL;
        }
        if (count > 1 && *delimiter != head->dialect.delimiter)
            return true;
    }
    return false;
}

/* Above columns of text, a title looks like a header that lacks names, or like the header of one
   column whose values hold the delimiter. */
static bool is_header_certain(const CsvHead *head, uint32_t header)
{
    Evidence evidence = csv_header_evidence(head, header);

    if (head->declared)
        return evidence == DECLARED_NAMES;
    if (evidence != ONLY_WORDS)
        return evidence >= HAS_CAPTIONS;
    return header + 1 < head->count && csv_filled(csv_head_record(head, header - 1)) == 1 &&
           (is_set_off(head, header) ||
            (head->widths[header - 1] == 1 && head->dialect.delimiter != ','));
}

static Status check_titles(Ctx *ctx, const CsvHead *head, uint32_t first, uint32_t header)
{
    if (!is_header_certain(head, header)) {
        if (head->widths[first] == head->width)
            return may_be_data(ctx, "the first row could be a title, a header or data");
        error_raise(
            ctx, E_BAD_COPY_FORMAT,
            "the first row has fewer fields than later rows, which have %u separated by \"%c\"",
            head->width, head->dialect.delimiter);
        error_hint(ctx, "If it is a title, use skip => n. Otherwise check the delimiter option.");
        return E_BAD_COPY_FORMAT;
    }
    bool has_table = has_other_delimiter(head, first, header), has_pair = false;
    for (uint32_t at = first; at < header && !has_table; at++) {
        has_table = begins_table(head, at, header, !has_pair);
        has_pair |= csv_filled(csv_head_record(head, at)) > 1;
    }
    if (has_table)
        return may_be_data(ctx, "the file seems to hold two tables, or a table below a summary");
    csv_summarize(head, header + 1, head->count);
    for (uint32_t at = first; at < header; at++) {
        if (header - first > TITLES_MAX || !is_note(head, at, header))
            return may_be_data(ctx, "the lines above the header could be a summary or data");
    }
    return OK;
}

Status csv_count_titles(Ctx *ctx, const CsvHead *head, uint32_t *out)
{
    Status st = OK;
    uint32_t comments;

    TRY(count_comments(ctx, head, &comments));
    *out = propose_start(head, comments);
    if (*out > comments)
        TRY(check_titles(ctx, head, comments, *out));
done:
    return st;
}
