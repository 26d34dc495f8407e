// SPDX-License-Identifier: Apache-2.0
//
// A header is a record whose fields do not fit the columns below it. Records are skipped as titles
// only above a recognizable header, so that a wrong guess cannot lose data unnoticed. See header.h.
#include "foreign/csv/header.h"
#include <ctype.h>

#define PREAMBLE_RECORDS_MAX 30
#define READS_NUMBER         (READS_INTEGER | READS_POINT | READS_COMMA)

typedef enum Evidence {
    IS_DATA,
    MAY_BE_YEAR,   /* its only value could be a year above a column without years */
    MAY_BE_DATA,   /* it has a field such as the ones below, and little that speaks for a header */
    ONLY_WORDS,    /* above columns of text */
    HAS_CAPTIONS,  /* words or periods above typed columns */
    ONLY_CAPTIONS, /* the same, and no field that could be a value */
} Evidence;

typedef struct Search {
    Scope *scope;
    const CsvHead *head;
    uint32_t *readings; /* by column, of the records that were last summarized */
    bool *has_years;
} Search;

#define CODE_DIGITS_MIN 3

const CsvRecord *csv_head_record(const CsvHead *head, uint32_t at)
{
    Str text = head->starts[at];

    csv_split(head->dialect, &text, true, head->record);
    return head->record;
}

/* 0 if the text is none. */
static int year_of(Str text)
{
    int year = 0;

    text = str_trim(text);
    for (size_t i = 0; text.len == 4 && i < 4; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9')
            return 0;
        year = year * 10 + text.ptr[i] - '0';
    }
    return year >= 1900 && year <= 2100 ? year : 0;
}

static void summarize(Search *s, uint32_t from, uint32_t to)
{
    for (uint32_t i = 0; i < FOREIGN_COLUMNS_MAX; i++) {
        s->readings[i] = READS_ANYHOW;
        s->has_years[i] = false;
    }
    for (uint32_t row = from; row < to; row++) {
        const CsvRecord *record = csv_head_record(s->head, row);
        for (uint32_t i = 0; i < record->count; i++) {
            s->readings[i] &= csv_readings(record->fields[i].text);
            s->has_years[i] |= year_of(record->fields[i].text) != 0;
        }
    }
}

static bool is_typed(uint32_t readings)
{
    uint32_t needed;

    return csv_type(readings, &needed) != OID_TEXT;
}

/* Whether two words are codes of one form, such as #ff0000 and #00ff00, or both have an @. */
static bool is_same_form(Str a, Str b)
{
    uint32_t digits = 0;

    if (a.len > 1 && b.len > 1 && memchr(a.ptr + 1, '@', a.len - 1) && memchr(b.ptr, '@', b.len))
        return true;
    for (size_t i = 0; a.len == b.len && i < a.len; i++) {
        if (a.ptr[i] != b.ptr[i] && !(isalnum((uint8_t)a.ptr[i]) && isalnum((uint8_t)b.ptr[i])))
            return false;
        digits += isdigit((uint8_t)a.ptr[i]) != 0;
    }
    return digits >= CODE_DIGITS_MIN;
}

/* Whether a word of record `at` has the form of the one below it. */
static bool resembles_next(Search *s, uint32_t at)
{
    const CsvRecord *record = csv_head_record(s->head, at);
    uint32_t count = record->count;
    Scope *scope = scope_open(s->scope, "words");
    Str *words = scope_new_array(scope, Str, count + 1);
    bool found = false;

    for (uint32_t i = 0; i < count; i++)
        words[i] = str_copy(scope, record->fields[i].text);
    record = csv_head_record(s->head, at + 1);
    for (uint32_t i = 0; i < MIN(count, record->count); i++)
        found |= is_same_form(words[i], record->fields[i].text);
    scope_close(scope);
    return found;
}

/* How surely record `at` is the header of the records up to `end`. */
static Evidence header_evidence(Search *s, uint32_t at, uint32_t end)
{
    uint32_t captions = 0, values = 0, years = 0, steps = 0, odd_years = 0, fitting = 0,
             missing = 0, letters = 0;
    int previous = 0;

    summarize(s, at + 1, end);
    const CsvRecord *record = csv_head_record(s->head, at);
    for (uint32_t i = 0; i < record->count; i++) {
        uint32_t own = csv_readings(record->fields[i].text), below = s->readings[i];
        bool is_word = own == 0 || (own == READS_BOOL && !(below & READS_BOOL)) ||
                       (own != READS_ANYHOW && (own & READS_DATE) && below != READS_ANYHOW &&
                        (below & READS_NUMBER));
        int year = year_of(record->fields[i].text);
        captions += is_word && is_typed(below);
        values += !is_word && own != READS_ANYHOW;
        letters += own == READS_BOOL && str_trim(record->fields[i].text).len == 1;
        years += year != 0;
        fitting += !is_word && !year && own != READS_ANYHOW && below != READS_ANYHOW &&
                   is_typed(own & below);
        /* Data frames leave the caption of their row numbers blank. */
        missing += own == READS_ANYHOW && below != READS_ANYHOW &&
                   (str_trim(record->fields[i].text).len > 0 || (i > 0 && is_typed(below)));
        odd_years += year && !s->has_years[i] && below != READS_ANYHOW;
        steps += year && previous && (year == previous + 1 || year == previous - 1);
        previous = year;
    }
    if (captions)
        return fitting >= captions ? MAY_BE_DATA : values ? HAS_CAPTIONS : ONLY_CAPTIONS;
    if (values == 0)
        return missing || (at + 1 < end && resembles_next(s, at)) ? MAY_BE_DATA : ONLY_WORDS;
    if (at + 1 == end && letters == values && values < record->count) /* "id,t" without rows */
        return MAY_BE_DATA;
    if (years == values && steps + 1 == years && (steps > 1 || (steps && odd_years == years)))
        return HAS_CAPTIONS;
    return odd_years == values && values < record->count ? MAY_BE_YEAR : IS_DATA;
}

static Evidence evidence_at(Search *s, uint32_t at)
{
    return at < s->head->count ? header_evidence(s, at, s->head->count) : IS_DATA;
}

static Status ambiguous(Ctx *ctx, const char *message, const char *hint)
{
    error_raise(ctx, E_BAD_COPY_FORMAT, "%s", message);
    error_hint(ctx, "%s", hint);
    return E_BAD_COPY_FORMAT;
}

// --- what stands above the table ----------------------------------------------------------------

/* Lines that begin with #. The last may be the header, as in "#id,name". */
static Status count_comments(Ctx *ctx, Search *s, uint32_t *out)
{
    const CsvHead *head = s->head;
    uint32_t count = 0;

    while (count < head->count && head->starts[count].ptr[0] == '#')
        count++;
    *out = count < head->count ? count : 0;
    if (*out == 0 || head->widths[count - 1] != head->width)
        return OK;
    Evidence next = evidence_at(s, count);
    Str last = head->starts[count - 1];
    if (next == ONLY_WORDS && last.len > 1 && last.ptr[1] == ' ' && !head->follows_blank[count])
        return ambiguous(ctx, "a line that begins with \"#\" could be a comment or the header",
                         "Use skip => n for the number of comment lines, or skip => 0.");
    if (next >= HAS_CAPTIONS || (next == ONLY_WORDS && head->follows_blank[count]))
        return OK;
    --*out;
    Str above = *out ? head->starts[*out - 1] : (Str){0};
    bool is_numbered =
        last.len > 1 && last.ptr[1] >= '0' && last.ptr[1] <= '9'; /* as in "#1,Ann" */
    if (above.len > 1 && above.ptr[1] != ' ' && above.ptr[1] != '#' &&
        head->widths[*out - 1] == head->width &&
        (is_numbered || evidence_at(s, *out) != ONLY_CAPTIONS))
        return ambiguous(ctx, "the lines that begin with \"#\" could be comments or data",
                         "Use skip => n for the number of comment lines, or header => false.");
    return OK;
}

/* Whether a record above `at` could be a row of the table below it. */
static bool has_row_above(Search *s, uint32_t first, uint32_t at)
{
    summarize(s, at + 1, s->head->count);
    for (uint32_t row = first; row < at; row++) {
        const CsvRecord *record = csv_head_record(s->head, row);
        bool fits = record->count == s->head->width;
        for (uint32_t i = 0; fits && i < record->count; i++)
            fits = !is_typed(s->readings[i]) ||
                   (csv_readings(record->fields[i].text) & s->readings[i] & READS_TYPES);
        if (fits && 2 * csv_filled(record) > record->count)
            return true;
    }
    return false;
}

/* Pairs such as "Account,12345" above the header can be as wide as the table. */
static Status skip_preamble(Ctx *ctx, Search *s, uint32_t *titles)
{
    const CsvHead *head = s->head;
    uint32_t first = *titles;
    Evidence top = evidence_at(s, first);

    for (uint32_t at = first + 1;
         top < HAS_CAPTIONS && at < MIN(head->count, first + PREAMBLE_RECORDS_MAX); at++) {
        if (head->widths[at] != head->width || (top == ONLY_WORDS && !head->follows_blank[at]) ||
            2 * csv_filled(csv_head_record(head, at)) <= head->width ||
            evidence_at(s, at) != ONLY_CAPTIONS || has_row_above(s, first, at))
            continue;
        if (head->widths[first] == head->width && header_evidence(s, first, at) >= HAS_CAPTIONS)
            return ambiguous(ctx, "the file seems to hold two tables, or a table below a summary",
                             "Use skip => n for the number of lines above the header.");
        *titles = at;
        break;
    }
    return OK;
}

/* Spreadsheets pad a title with delimiters to the table's width. */
static uint32_t skip_short_records(Search *s, uint32_t first)
{
    const CsvHead *head = s->head;
    uint32_t narrow = first;

    while (narrow < head->count && head->widths[narrow] < head->width)
        narrow++;
    uint32_t padded = narrow;
    while (padded < head->count && 2 * csv_filled(csv_head_record(head, padded)) <= head->width)
        padded++;
    if (padded == narrow || padded == head->count)
        return narrow;
    bool needs_types = head->width == 2 && !head->follows_blank[padded]; /* "name," is a header */
    return evidence_at(s, padded) >= (needs_types ? HAS_CAPTIONS : ONLY_WORDS) ? padded : narrow;
}

/* Without types to tell, the record above could as well be a short header, or the header of one
   column whose values hold the delimiter. */
static bool is_title_certain(Search *s, uint32_t titles)
{
    const CsvHead *head = s->head;
    Evidence evidence = evidence_at(s, titles);

    if (evidence != ONLY_WORDS)
        return evidence >= HAS_CAPTIONS;
    return csv_filled(csv_head_record(head, titles - 1)) == 1 &&
           (head->follows_blank[titles] || head->widths[titles - 1] == head->width ||
            head->dialect.delimiter != ',');
}

static Status count_titles(Ctx *ctx, Search *s, uint32_t *out)
{
    Status st = OK;
    uint32_t comments;

    TRY(count_comments(ctx, s, &comments));
    *out = skip_short_records(s, comments);
    TRY(skip_preamble(ctx, s, out));
    if (*out > comments && !is_title_certain(s, *out)) {
        st = error_raise(
            ctx, E_BAD_COPY_FORMAT,
            "the first row has fewer fields than later rows, which have %u separated by \"%c\"",
            s->head->width, s->head->dialect.delimiter);
        error_hint(ctx, "If it is a title, use skip => n. Otherwise check the delimiter option.");
    }
done:
    return st;
}

Status csv_find_header(Ctx *ctx, Scope *scope, const CsvHead *head, CsvLayout *layout)
{
    Status st = OK;
    Search s = {scope, head, scope_new_array(scope, uint32_t, FOREIGN_COLUMNS_MAX),
                scope_new_array(scope, bool, FOREIGN_COLUMNS_MAX)};
    uint32_t titles = 0;

    if (layout->titles < 0 && layout->header != 0)
        TRY(count_titles(ctx, &s, &titles));
    layout->titles = titles;
    if (layout->header >= 0)
        return OK;
    Evidence evidence = evidence_at(&s, titles);
    if (evidence == MAY_BE_YEAR)
        return ambiguous(ctx, "the first row could be data, or a header that names years",
                         "Use header => true or header => false.");
    if (evidence == MAY_BE_DATA)
        return ambiguous(ctx, "the first row could be data or a header",
                         "Use header => true or header => false.");
    layout->header = evidence != IS_DATA;
done:
    return st;
}
