// SPDX-License-Identifier: Apache-2.0
//
// A header is a record that names the declared columns, or whose fields do not fit the columns
// below it. See header.h.
#include "foreign/csv/header.h"
#include <ctype.h>

#define READS_NUMBER    (READS_INTEGER | READS_POINT | READS_COMMA)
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

void csv_summarize(const CsvHead *head, uint32_t from, uint32_t to)
{
    for (uint32_t i = 0; i < FOREIGN_COLUMNS_MAX; i++) {
        head->readings[i] = READS_ANYHOW;
        head->has_years[i] = false;
    }
    for (uint32_t row = from; row < to; row++) {
        const CsvRecord *record = csv_head_record(head, row);
        for (uint32_t i = 0; i < record->count; i++) {
            head->readings[i] &= csv_readings(record->fields[i].text);
            head->has_years[i] |= year_of(record->fields[i].text) != 0;
        }
    }
}

bool csv_is_typed(uint32_t readings)
{
    uint32_t needed;

    return csv_type(readings, &needed) != OID_TEXT;
}

bool csv_is_same_form(Str a, Str b)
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

/* The trimmed fields of a record, which stay valid when another one is read. */
static Str *fields_of(Scope *scope, const CsvHead *head, uint32_t at, uint32_t *count)
{
    const CsvRecord *record = csv_head_record(head, at);
    Str *fields = scope_new_array(scope, Str, record->count + 1);

    *count = record->count;
    for (uint32_t i = 0; i < record->count; i++)
        fields[i] = str_trim(record->fields[i].text);
    return fields;
}

uint32_t csv_shared_fields(const CsvHead *head, uint32_t at, uint32_t other)
{
    Scope *scope = scope_open(head->scope, "fields");
    uint32_t count, shared = 0;
    const Str *fields = fields_of(scope, head, at, &count);
    const CsvRecord *record = csv_head_record(head, other);

    for (uint32_t i = 0; i < count; i++) {
        bool found = false;
        for (uint32_t k = 0; fields[i].len && !found && k < record->count; k++)
            found = str_equal_nocase(fields[i], str_trim(record->fields[k].text));
        shared += found;
    }
    scope_close(scope);
    return shared;
}

/* Whether a word of record `at` recurs in its column, or has the form of the one below it. */
static bool resembles_rows(const CsvHead *head, uint32_t at, uint32_t end)
{
    Scope *scope = scope_open(head->scope, "fields");
    uint32_t count;
    const Str *words = fields_of(scope, head, at, &count);
    bool found = false;

    for (uint32_t row = at + 1; row < end && !found; row++) {
        const CsvRecord *record = csv_head_record(head, row);
        for (uint32_t i = 0; i < MIN(count, record->count); i++) {
            Str below = str_trim(record->fields[i].text);
            found |= (below.len && str_equal(words[i], below)) ||
                     (row == at + 1 && csv_is_same_form(words[i], below));
        }
    }
    scope_close(scope);
    return found;
}

Evidence csv_guess_header(const CsvHead *head, uint32_t at, uint32_t end)
{
    uint32_t captions = 0, values = 0, years = 0, steps = 0, odd_years = 0, fitting = 0,
             missing = 0, letters = 0;
    int previous = 0;

    csv_summarize(head, at + 1, end);
    const CsvRecord *record = csv_head_record(head, at);
    for (uint32_t i = 0; i < record->count; i++) {
        uint32_t own = csv_readings(record->fields[i].text), below = head->readings[i];
        bool is_word = own == 0 || (own == READS_BOOL && !(below & READS_BOOL)) ||
                       (own != READS_ANYHOW && (own & READS_DATE) && below != READS_ANYHOW &&
                        (below & READS_NUMBER));
        int year = year_of(record->fields[i].text);
        captions += is_word && csv_is_typed(below);
        values += !is_word && own != READS_ANYHOW;
        letters += own == READS_BOOL && str_trim(record->fields[i].text).len == 1;
        years += year != 0;
        fitting += !is_word && !year && own != READS_ANYHOW && below != READS_ANYHOW &&
                   csv_is_typed(own & below);
        /* Data frames leave the caption of their row numbers blank. */
        missing += own == READS_ANYHOW && below != READS_ANYHOW &&
                   (str_trim(record->fields[i].text).len > 0 || (i > 0 && csv_is_typed(below)));
        odd_years += year && !head->has_years[i] && below != READS_ANYHOW;
        steps += year && previous && (year == previous + 1 || year == previous - 1);
        previous = year;
    }
    if (captions)
        return fitting >= captions ? MAY_BE_DATA : values ? HAS_CAPTIONS : ONLY_CAPTIONS;
    if (values == 0)
        return missing || resembles_rows(head, at, end) ? MAY_BE_DATA : ONLY_WORDS;
    if (at + 1 == end && letters == values && values < record->count) /* "id,t" without rows */
        return MAY_BE_DATA;
    if (years == values && steps + 1 == years && (steps > 1 || (steps && odd_years == years)))
        return HAS_CAPTIONS;
    return odd_years == values && values < record->count ? MAY_BE_YEAR : IS_DATA;
}

/* Whether the type is one that refuses most words, and parses without the catalog. */
static bool tells_captions(SqlType type)
{
    const TypeInfo *info = type_info(type.oid);

    return type.oid == OID_UUID ||
           (!info->is_oid_alias && info->category && strchr("NBDT", info->category));
}

static bool is_caption_of(Scope *scope, SqlType type, Str word)
{
    Datum value;
    Ctx ctx;

    ctx_init(&ctx);
    bool is_caption = type_input(&ctx, scope, type, word, NULL, &value) != OK;
    ctx_free(&ctx);
    return is_caption;
}

bool csv_names_column(const ForeignSource *source, Str text)
{
    for (uint32_t i = 0; i < foreign_stored_count(source); i++) {
        if (foreign_name_matches(source->columns.data[i].name, text))
            return true;
    }
    return false;
}

/* FOREIGN-1: a record that the declared columns could hold is never taken for a header because of
   the values below it. */
static Evidence declared_evidence(const CsvHead *head, uint32_t at, Evidence guess)
{
    const ForeignSource *declared = head->declared;
    const CsvRecord *record = csv_head_record(head, at);
    Scope *scope = scope_open(head->scope, "fields");
    uint32_t names = 0, captions = 0, values = 0;

    for (uint32_t i = 0; i < MIN(record->count, foreign_stored_count(declared)); i++) {
        Str text = str_trim(record->fields[i].text);
        SqlType type = declared->columns.data[i].type;
        uint32_t readings = csv_readings(text);
        names += csv_names_column(declared, text);
        if (readings == READS_ANYHOW || !tells_captions(type))
            continue;
        if ((readings == 0 || readings == READS_BOOL) && is_caption_of(scope, type, text))
            captions++;
        else
            values++;
    }
    scope_close(scope);
    if (2 * names > foreign_stored_count(declared))
        return DECLARED_NAMES;
    if (captions)
        return values ? MAY_BE_DATA : ONLY_CAPTIONS;
    if (guess == IS_DATA || guess == MAY_BE_YEAR)
        return guess;
    return values && guess != HAS_CAPTIONS ? IS_DATA : MAY_BE_DATA;
}

Evidence csv_header_evidence(const CsvHead *head, uint32_t at)
{
    if (at >= head->count)
        return IS_DATA;
    Evidence guess = csv_guess_header(head, at, head->count);
    return head->declared ? declared_evidence(head, at, guess) : guess;
}

Status csv_find_header(Ctx *ctx, const CsvHead *head, CsvLayout *layout)
{
    Status st = OK;
    uint32_t titles = 0;

    if (layout->titles < 0 && layout->header != 0)
        TRY(csv_count_titles(ctx, head, &titles));
    layout->titles = titles;
    if (layout->header >= 0)
        return OK;
    Evidence evidence = csv_header_evidence(head, titles);
    if (evidence == ONLY_WORDS && !csv_words_are_names(head, titles)) /* FOREIGN-4 */
        evidence = MAY_BE_DATA;
    if (evidence == MAY_BE_YEAR || evidence == MAY_BE_DATA) {
        error_raise(ctx, E_BAD_COPY_FORMAT, "the first row could be data%s",
                    evidence == MAY_BE_YEAR ? ", or a header that names years" : " or a header");
        error_hint(ctx, "Use header => true or header => false.");
        return E_BAD_COPY_FORMAT;
    }
    layout->header = evidence != IS_DATA;
done:
    return st;
}
