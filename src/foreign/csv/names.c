// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a row of words above columns of text is a header. Words alone do not show that,
// since "Ann,Paris" has the same shape as "name,city". Each rule here needs something that sets the
// row apart from the rows below it (FOREIGN-4). See header.h.
#include "foreign/csv/header.h"

#include <ctype.h>

/* A column of numbers may have one other value in so many. */
#define DIRTY_ROWS_MIN 20

/* Words that usually name a column, and are seldom a value. */
static const char column_words[] =
    " account address amount author brand category city class code color colour column comment"
    " comments company content country county created currency customer date department"
    " description email employee field file first firstname full gender group id item job key"
    " label language last lastname location message name note notes number order owner path"
    " phone postcode price product quantity region role sku source state status street subject"
    " surname tag tags target text time title total type updated url user username value zip ";

static bool is_column_word(Str word)
{
    char padded[32] = " ";

    if (word.len + 3 > sizeof padded)
        return false;
    for (size_t i = 0; i < word.len; i++)
        padded[1 + i] = (char)tolower((uint8_t)word.ptr[i]);
    padded[1 + word.len] = ' ';
    return strstr(column_words, padded) != NULL;
}

/* Whether the text is made of such words, as "Last name" and "customerId" are, or is an identifier
   that ends with one, as "vendor_id" is. */
static bool is_column_name(Str text)
{
    bool are_all_known = true, is_last_known = false, has_underscore = false;

    text = str_trim(text);
    for (size_t at = text.len && text.ptr[0] == '#'; at < text.len;) {
        size_t end = at + 1;

        if (text.ptr[at] == ' ' || text.ptr[at] == '_') {
            has_underscore |= text.ptr[at++] == '_';
            continue;
        }
        if (!isalpha((uint8_t)text.ptr[at]))
            return false;
        while (end < text.len && isalpha((uint8_t)text.ptr[end]) &&
               !(isupper((uint8_t)text.ptr[end]) && islower((uint8_t)text.ptr[end - 1])))
            end++;
        is_last_known = is_column_word(str_make(text.ptr + at, end - at));
        are_all_known &= is_last_known;
        at = end;
    }
    return is_last_known && (are_all_known || has_underscore);
}

/* Counts of a column's fields that are not blank. */
typedef struct Forms {
    uint32_t filled, column_names, lower_case, capitalized;
    uint32_t plain;     /* without digits, and no address */
    uint32_t figures;   /* with digits and without letters: 007, 10.0.0.1 or +1 555 0100 */
    uint32_t addresses; /* of mail or of the web */
    uint32_t codes;     /* in the form of the column's first value, such as X1234 */
    Str first;
} Forms;

static void count_field(Forms *forms, Str text)
{
    bool has_digit = false, has_letter = false, has_capital = false, is_address = false;

    if (csv_readings(text) == READS_ANYHOW)
        return;
    text = str_trim(text);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = (uint8_t)text.ptr[i];

        has_digit |= isdigit(c) != 0;
        has_letter |= isalpha(c) || c >= 0x80;
        has_capital |= isupper(c) || c >= 0x80;
        is_address |=
            i > 0 && i + 3 < text.len && (c == '@' || memcmp(text.ptr + i, "://", 3) == 0);
    }
    if (forms->filled++ == 0)
        forms->first = text;
    forms->column_names += is_column_name(text);
    forms->lower_case += has_letter && !has_capital;
    forms->capitalized += text.len && isupper((uint8_t)text.ptr[0]);
    forms->plain += has_letter && !has_digit && !is_address;
    forms->figures += has_digit && !has_letter;
    forms->addresses += is_address;
    forms->codes += csv_is_same_form(text, forms->first);
}

static Forms *count_forms(Scope *scope, const CsvHead *head, uint32_t from, uint32_t to)
{
    Forms *columns = scope_new_array(scope, Forms, head->width);

    for (uint32_t row = from; row < to; row++) {
        const CsvRecord *record = csv_head_record(head, row);
        for (uint32_t i = 0; i < MIN(record->count, head->width); i++)
            count_field(&columns[i], record->fields[i].text);
    }
    return columns;
}

/* Whether the values have a form that a plain word cannot have, as if the column had a type. */
static bool excludes_words(const Forms *column)
{
    return column->filled > 0 &&
           (DIRTY_ROWS_MIN * (column->filled - column->figures) <= column->filled ||
            column->addresses == column->filled ||
            (column->filled > 1 && column->codes == column->filled));
}

/* Half of the fields or more must be usual names, in columns whose values are not. One such name
   could be chance, so it counts only above a column that is mostly figures, or in a row of lower
   case above capitalized values. */
static bool has_usual_names(const Forms *top, const Forms *below, uint32_t width)
{
    uint32_t names = 0, filled = 0, lower_case = 0;
    bool is_above_capitals = false, is_above_figures = false;

    for (uint32_t i = 0; i < width; i++) {
        filled += top[i].filled;
        lower_case += top[i].lower_case;
        names += top[i].column_names && DIRTY_ROWS_MIN * below[i].column_names <= below[i].filled;
        is_above_figures |= top[i].column_names && 2 * below[i].figures > below[i].filled;
        is_above_capitals |=
            top[i].filled && below[i].filled && below[i].capitalized == below[i].filled;
    }
    if (names == 0 || 2 * names < filled)
        return false;
    return names > 1 || is_above_figures || (lower_case == filled && is_above_capitals);
}

/* Data frames write their row numbers under a blank caption. */
static bool is_above_row_numbers(const CsvHead *head, uint32_t at)
{
    bool is_numbered = at + 2 < head->count && csv_head_record(head, at)->fields[0].text.len == 0;

    for (uint32_t i = 0; is_numbered && i < 2; i++)
        is_numbered = str_is(csv_head_record(head, at + 1 + i)->fields[0].text, i ? "1" : "0");
    return is_numbered;
}

/* Whether the fields count up in their last character, as "a,b,c" and "col1,col2" do. */
static bool is_series(const CsvRecord *record)
{
    bool is = record->count > 1;

    for (uint32_t i = 1; is && i < record->count; i++) {
        Str a = str_trim(record->fields[i - 1].text), b = str_trim(record->fields[i].text);
        is = a.len && a.len == b.len && memcmp(a.ptr, b.ptr, a.len - 1) == 0 &&
             a.ptr[a.len - 1] + 1 == b.ptr[b.len - 1];
    }
    return is;
}

/* Such a series is a header only if no value below it could belong to one like it. */
static bool has_serial_names(const CsvHead *head, uint32_t at)
{
    const CsvRecord *record = csv_head_record(head, at);
    size_t length = str_trim(record->fields[0].text).len;
    bool has = is_series(record);

    for (uint32_t row = at + 1; has && row < head->count; row++) {
        record = csv_head_record(head, row);
        bool is_alike = record->count == head->width;
        for (uint32_t i = 0; i < record->count; i++)
            is_alike &= str_trim(record->fields[i].text).len == length;
        has = !is_alike && !is_series(record);
    }
    return has;
}

/* Whether most fields name columns that an earlier file or a foreign table's definition gave. */
static bool has_known_names(const CsvHead *head, uint32_t at)
{
    const CsvRecord *record = csv_head_record(head, at);
    uint32_t names = 0;

    for (uint32_t i = 0; head->source && i < record->count; i++)
        names += csv_names_column(head->source, str_trim(record->fields[i].text));
    return 2 * names > record->count;
}

bool csv_words_are_names(const CsvHead *head, uint32_t at)
{
    Scope *scope = scope_open(head->scope, "forms");
    const Forms *top = count_forms(scope, head, at, at + 1);
    const Forms *below = count_forms(scope, head, at + 1, head->count);
    bool are_names = has_known_names(head, at) || is_above_row_numbers(head, at) ||
                     has_serial_names(head, at) || has_usual_names(top, below, head->width);

    for (uint32_t i = 0; i < head->width; i++)
        are_names |= top[i].plain && excludes_words(&below[i]);
    scope_close(scope);
    return are_names;
}
