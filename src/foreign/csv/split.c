// SPDX-License-Identifier: Apache-2.0
//
// Records by RFC 4180, with any line ending. A quote inside an unquoted field is data, and spaces
// around a quoted field are ignored.
#include "foreign/csv/csv.h"

static const char *skip_spaces(CsvDialect dialect, const char *at, const char *end)
{
    while (at < end && *at == ' ' && dialect.delimiter != ' ')
        at++;
    return at;
}

static bool ends_field(CsvDialect dialect, char c)
{
    return c == dialect.delimiter || c == '\n' || c == '\r';
}

/* Returns the position behind the field; NULL if its quote is not closed. */
static const char *split_field(CsvDialect dialect, const char *start, const char *end,
                               CsvRecord *record)
{
    CsvField *field = &record->fields[record->count++];
    const char *at = skip_spaces(dialect, start, end);

    *field = (CsvField){.quoted = at < end && dialect.quote && *at == dialect.quote};
    if (!field->quoted) {
        start = dialect.skips_spaces ? at : start;
        while (at < end && !ends_field(dialect, *at))
            at++;
        field->text = str_make(start, (size_t)(at - start));
        return at;
    }
    for (start = ++at; at < end; at++) {
        if (*at == dialect.escape && at + 1 < end &&
            (at[1] == dialect.quote || at[1] == dialect.escape)) {
            field->has_escapes = true;
            at++;
        } else if (*at == dialect.quote) {
            field->text = str_make(start, (size_t)(at - start));
            return skip_spaces(dialect, at + 1, end);
        }
        record->lines += *at == '\n';
    }
    return NULL;
}

static CsvResult malformed(CsvRecord *record, const char *problem)
{
    record->problem = problem;
    return CSV_MALFORMED;
}

CsvResult csv_split(CsvDialect dialect, Str *text, bool at_end, CsvRecord *out)
{
    if (text->len == 0)
        return at_end ? CSV_END : CSV_INCOMPLETE;
    const char *at = text->ptr, *end = at + text->len;
    out->count = 0;
    out->lines = 1;
    for (;; at++) {
        if (out->count == FOREIGN_COLUMNS_MAX)
            return malformed(out, "a row has more than 1600 fields");
        at = split_field(dialect, at, end, out);
        if (!at_end && (at == NULL || end - at < 2)) /* LF may follow a CR */
            return CSV_INCOMPLETE;
        if (at == NULL)
            return malformed(out, "unterminated CSV quoted field");
        if (at == end || *at != dialect.delimiter)
            break;
    }
    if (at < end && !ends_field(dialect, *at))
        return malformed(out, "unexpected text after a closing quote");
    at += at < end && *at == '\r';
    at += at < end && *at == '\n';
    *text = str_make(at, (size_t)(end - at));
    return CSV_RECORD;
}

Str csv_field_text(Scope *scope, CsvDialect dialect, const CsvField *field)
{
    char *copy = scope_strndup(scope, field->text.ptr, field->text.len);
    size_t length = 0;

    if (!field->has_escapes)
        return str_make(copy, field->text.len);
    for (size_t i = 0; i < field->text.len; i++) {
        i += copy[i] == dialect.escape &&
             (copy[i + 1] == dialect.quote || copy[i + 1] == dialect.escape);
        copy[length++] = copy[i];
    }
    return str_make(copy, length);
}

uint32_t csv_filled(const CsvRecord *record)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < record->count; i++)
        count += str_trim(record->fields[i].text).len > 0;
    return count;
}

bool csv_ends_with_delimiter(const CsvRecord *record)
{
    const CsvField *last = &record->fields[record->count - 1];

    return record->count > 1 && !last->quoted && str_trim(last->text).len == 0;
}
