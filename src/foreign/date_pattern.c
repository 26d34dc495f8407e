// SPDX-License-Identifier: Apache-2.0
//
// The C library reads the text, after the digits of a fraction have been taken out of it.
// See date_pattern.h.
#include "foreign/date_pattern.h"

#include "types/datetime.h"

#include <stdio.h>
#include <time.h>

#define SPECIFIERS          "aAbBdeFHImMpSTyYz%"
#define FRACTION_SPECIFIERS "fgn"
#define FRACTION_DIGITS_MAX 6

Status date_pattern_new(Ctx *ctx, Scope *scope, const char *text, Oid type, const DatePattern **out)
{
    DatePattern *self = scope_new(scope, DatePattern);

    *self = (DatePattern){.text = text, .type = type, .without_fraction = text};
    for (const char *at = strchr(text, '%'); at; at = strchr(at + 1, '%')) {
        int before = (int)(at - text);

        at += at[1] == '-' ? 2 : 1;
        if (*at && strchr(FRACTION_SPECIFIERS, *at) && !self->before_fraction) {
            self->before_fraction = scope_printf(scope, "%.*s", before, text);
            self->without_fraction = scope_printf(scope, "%.*s%s", before, text, at + 1);
        } else if (*at == '\0' || !strchr(SPECIFIERS, *at)) {
            error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                        "format \"%s\" has a specifier that is not supported", text);
            error_hint(ctx, "Use %%Y %%y %%m %%b %%B %%d %%a %%A %%H %%I %%p %%M %%S %%f and %%z.");
            return E_INVALID_PARAMETER_VALUE;
        }
        if (*at == 'z' && type == OID_TIMESTAMP)
            self->type = OID_TIMESTAMPTZ;
    }
    if (strchr(text, '%') == NULL) {
        error_raise(ctx, E_INVALID_PARAMETER_VALUE, "format \"%s\" has no specifier", text);
        error_hint(ctx, "Write it as for strptime, such as '%%d.%%m.%%Y'.");
        return E_INVALID_PARAMETER_VALUE;
    }
    *out = self;
    return OK;
}

/* Moves the digits out of the text. False if microseconds cannot hold them. */
static bool take_fraction(const DatePattern *self, char *text, char *fraction)
{
    char *digits = strptime(text, self->before_fraction, &(struct tm){0});
    size_t count = digits ? strspn(digits, "0123456789") : 0, kept = count;

    while (kept > FRACTION_DIGITS_MAX && digits[kept - 1] == '0')
        kept--;
    if (kept == 0 || kept > FRACTION_DIGITS_MAX)
        return false;
    memcpy(fraction, digits, kept);
    memmove(digits, digits + count, strlen(digits + count) + 1);
    return true;
}

bool date_pattern_read(const DatePattern *self, Str text, char out[static DATE_TEXT_BYTES])
{
    char copy[DATE_TEXT_BYTES] = "", fraction[FRACTION_DIGITS_MAX + 1] = "0";
    struct tm at = {.tm_mday = 1};

    text = str_trim(text);
    if (text.len == 0 || text.len >= sizeof copy)
        return false;
    memcpy(copy, text.ptr, text.len);
    if (self->before_fraction && !take_fraction(self, copy, fraction))
        return false;
    const char *end = strptime(copy, self->without_fraction, &at);
    int year = at.tm_year + 1900, month = at.tm_mon + 1;
    if (!end || *end || year < 1 || at.tm_mday > date_days_in_month(year, month))
        return false;
    int length = snprintf(out, DATE_TEXT_BYTES, "%04d-%02d-%02d", year, month, at.tm_mday);
    if (self->type != OID_DATE)
        length += snprintf(out + length, DATE_TEXT_BYTES - (size_t)length, " %02d:%02d:%02d.%s",
                           at.tm_hour, at.tm_min, at.tm_sec, fraction);
    if (self->type == OID_TIMESTAMPTZ) {
        int minutes = (int)(at.tm_gmtoff < 0 ? -at.tm_gmtoff : at.tm_gmtoff) / 60;
        snprintf(out + length, DATE_TEXT_BYTES - (size_t)length, "%c%02d:%02d",
                 at.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60);
    }
    return true;
}
