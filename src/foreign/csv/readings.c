// SPDX-License-Identifier: Apache-2.0
//
// Classifies a text by the types that can read it without loss. The rules are stricter than those
// of SQL input: 007 and +49301234 are identifiers, and "today" is a word.
#include "foreign/csv/csv.h"
#include "types/datetime.h"

#include <ctype.h>

#define INTEGER_DIGITS_MAX  18
#define FRACTION_DIGITS_MAX 6

static bool take(Str *text, const char *word)
{
    size_t length = 0;

    for (; word[length]; length++) {
        if (length == text->len || text->ptr[length] != word[length])
            return false;
    }
    *text = str_make(text->ptr + length, text->len - length);
    return true;
}

/* Returns their number. *value is exact up to five digits. */
static size_t take_digits(Str *text, int *value)
{
    size_t count = 0;

    for (*value = 0; text->len && *text->ptr >= '0' && *text->ptr <= '9'; text->len--, count++)
        *value = MIN(*value, 99999) * 10 + (*text->ptr++ - '0');
    return count;
}

static bool is_number(Str text, const char *point, const char *group)
{
    int value;
    bool plus = !take(&text, "-") && take(&text, "+"), zero = text.len && *text.ptr == '0';
    size_t digits = take_digits(&text, &value);

    if (zero && digits > 1)
        return false;
    while (text.len && (take(&text, group) || take(&text, "'") || take(&text, "\u00a0") ||
                        take(&text, "\u202f"))) {
        if (zero || digits == 0 || digits > 3 || take_digits(&text, &value) != 3)
            return false;
    }
    if (take(&text, point) ? take_digits(&text, &value) == 0 : digits == 0 || (plus && digits > 6))
        return false;
    if (!take(&text, "e") && !take(&text, "E"))
        return text.len == 0;
    return (take(&text, "-") || take(&text, "+")) && take_digits(&text, &value) && value < 400 &&
           text.len == 0;
}

/* NaN or an infinity. "Nan" is a name. */
static bool is_special_number(Str text)
{
    if (str_is(text, "NaN") || str_is(text, "nan"))
        return true;
    if (!take(&text, "-"))
        take(&text, "+");
    return str_equal_nocase(text, STR("inf")) || str_equal_nocase(text, STR("infinity"));
}

static bool is_ip_address(Str text)
{
    int part;

    for (int i = 0; i < 4; i++) {
        if ((i && !take(&text, ".")) || !take_digits(&text, &part) || part > 255)
            return false;
    }
    return text.len == 0;
}

/* The text is a number. Neither 1,05 nor 1.234,5 is a list. */
static bool is_list(Str text)
{
    int value;

    take(&text, "-");
    if (!take_digits(&text, &value))
        return false;
    if (take(&text, ",") && !take(&text, "0"))
        take_digits(&text, &value);
    return text.len == 0;
}

static uint32_t number_readings(Str text)
{
    Str digits = text;
    int value;
    uint32_t readings = (is_number(text, ".", ",") ? READS_POINT : 0) |
                        (is_number(text, ",", ".") ? READS_COMMA : 0);

    if (readings == 0 && is_special_number(text))
        return READS_POINT | READS_COMMA | READS_WITHOUT_COMMA | READS_WITHOUT_POINT;
    if (readings == 0 || (readings == READS_COMMA && is_ip_address(text)))
        return 0;
    if (!take(&digits, "-"))
        take(&digits, "+");
    if (take_digits(&digits, &value) <= INTEGER_DIGITS_MAX && digits.len == 0)
        readings |= READS_INTEGER;
    if (is_list(text))
        readings |= READS_LIST;
    return readings | (memchr(text.ptr, ',', text.len) ? 0 : READS_WITHOUT_COMMA) |
           (memchr(text.ptr, '.', text.len) ? 0 : READS_WITHOUT_POINT);
}

/* False unless microseconds hold the fraction of a second exactly. */
static bool take_fraction(Str *text)
{
    const char *digits = text->ptr;
    int value;
    size_t count = take_digits(text, &value);

    while (count > FRACTION_DIGITS_MAX && digits[count - 1] == '0')
        count--;
    return count > 0 && count <= FRACTION_DIGITS_MAX;
}

static bool take_time(Str *text)
{
    int hour, part;

    if (!take_digits(text, &hour) || hour > 23 || !take(text, ":") ||
        take_digits(text, &part) != 2 || part > 59)
        return false;
    if (take(text, ":") &&
        (take_digits(text, &part) != 2 || part > 59 || (take(text, ".") && !take_fraction(text))))
        return false;
    return !(take(text, " AM") || take(text, " PM")) || hour <= 12;
}

static bool is_zone(Str text)
{
    int value;

    take(&text, " ");
    if (str_is(text, "Z") || str_is(text, "UTC"))
        return true;
    return (take(&text, "+") || take(&text, "-")) && take_digits(&text, &value) &&
           (!take(&text, ":") || take_digits(&text, &value) == 2) && text.len == 0;
}

static bool is_date(int year, int month, int day)
{
    return year > 0 && month >= 1 && month <= 12 && day >= 1 &&
           day <= date_days_in_month(year, month);
}

static uint32_t date_readings(Str text)
{
    int a, b, c;
    size_t first = take_digits(&text, &a);
    uint32_t orders = 0;

    if (text.len == 0 || !strchr("-/.", *text.ptr))
        return 0;
    char separator[2] = {*text.ptr, 0};
    if (!take(&text, separator) || take_digits(&text, &b) > 2 || !take(&text, separator))
        return 0;
    size_t last = take_digits(&text, &c);
    if (first == 4 && last <= 2 && is_date(a, b, c))
        orders = READS_YEAR_FIRST | READS_DMY | READS_MDY;
    else if (first <= 2 && last == 4)
        orders = (is_date(c, b, a) ? READS_DMY : 0) |
                 (is_date(c, a, b) && *separator != '.' ? READS_MDY : 0);
    if (orders == 0 || text.len == 0)
        return orders ? orders | READS_DATE | READS_TIMESTAMP : 0;
    if (!(take(&text, " ") || take(&text, "T")) || !take_time(&text))
        return 0;
    return text.len == 0   ? orders | READS_TIMESTAMP
           : is_zone(text) ? orders | READS_TIMESTAMPTZ
                           : 0;
}

static bool is_uuid(Str text)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    bool matches = text.len == sizeof form - 1;

    for (size_t i = 0; matches && i < text.len; i++)
        matches = form[i] == '-' ? text.ptr[i] == '-' : isxdigit((uint8_t)text.ptr[i]) != 0;
    return matches;
}

uint32_t csv_readings(Str text)
{
    static const char *const missing[] = {"", "NULL", "NA", "N/A", "#N/A", "\\N", "-"};

    text = str_trim(text);
    uint32_t readings = number_readings(text);
    readings = readings ? readings : date_readings(text);
    if (readings)
        return readings;
    for (size_t i = 0; i < ARRAY_COUNT(missing); i++) {
        if (str_equal_nocase(text, str_from(missing[i])))
            return READS_ANYHOW;
    }
    if (str_equal_nocase(text, STR("true")) || str_equal_nocase(text, STR("false")) ||
        str_is(text, "t") || str_is(text, "f"))
        return READS_BOOL;
    if (is_uuid(text))
        return READS_UUID;
    return take_time(&text) && text.len == 0 ? READS_TIME : 0;
}

Oid csv_type(uint32_t readings, uint32_t *needed)
{
    static const Oid types[] = {OID_BOOL,      OID_INT8,        OID_NUMERIC, OID_NUMERIC, OID_DATE,
                                OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_TIME,    OID_UUID};

    if (!(readings & (READS_DMY | READS_MDY)))
        readings &= ~(uint32_t)(READS_DATE | READS_TIMESTAMP | READS_TIMESTAMPTZ);
    *needed = readings == READS_ANYHOW ? 0 : readings & -readings & READS_TYPES;
    return *needed ? types[__builtin_ctz(*needed)] : OID_TEXT;
}

Str csv_plain_number(Str text, bool decimal_comma)
{
    char *out = (char *)text.ptr;
    size_t length = 0;

    if (is_special_number(str_trim(text)))
        return str_trim(text);
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];
        if (c == (decimal_comma ? ',' : '.'))
            out[length++] = '.';
        else if ((c >= '0' && c <= '9') || strchr("+-eE", c))
            out[length++] = c;
    }
    return str_make(out, length);
}
