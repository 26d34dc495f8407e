// SPDX-License-Identifier: Apache-2.0
//
// Lists, percent-encoding and hexadecimal.
// See text.h.
#include "http/text.h"

static const char digits[] = "0123456789abcdef";

Str http_split(Str *rest, char separator)
{
    if (rest->len == 0)
        return STR("");
    const char *end = memchr(rest->ptr, separator, rest->len);
    Str head = {rest->ptr, end ? (size_t)(end - rest->ptr) : rest->len};
    size_t taken = head.len + (end != NULL);

    *rest = str_make(rest->ptr + taken, rest->len - taken);
    return head;
}

bool http_skip(Str *rest, const char *prefix)
{
    size_t length = strlen(prefix);

    if (rest->len < length || !str_is(str_make(rest->ptr, length), prefix))
        return false;
    *rest = str_make(rest->ptr + length, rest->len - length);
    return true;
}

bool http_list_has(Str list, Str item)
{
    while (list.len) {
        Str entry = http_split(&list, ',');

        if (str_equal_nocase(str_trim(http_split(&entry, ';')), item))
            return true;
    }
    return false;
}

/* -1 unless both are lower-case digits. */
static int hex_byte(char high, char low)
{
    const char *first = strchr(digits, high), *second = strchr(digits, low);

    return high && low && first && second ? (int)((first - digits) * 16 + (second - digits)) : -1;
}

Status http_unescape(Ctx *ctx, Scope *scope, Str text, bool in_query, Str *out)
{
    char *bytes = scope_alloc(scope, text.len + 1);
    size_t length = 0, bad_at;

    for (size_t i = 0; i < text.len; i++) {
        int byte = in_query && text.ptr[i] == '+' ? ' ' : (uint8_t)text.ptr[i];

        if (byte == '%') {
            byte = i + 2 < text.len ? hex_byte(text.ptr[i + 1] | 32, text.ptr[i + 2] | 32) : -1;
            i += 2;
        }
        bytes[length++] = (char)MAX(byte, 0);
    }
    *out = str_make(bytes, length);
    if (!str_utf8_valid(*out, &bad_at))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "the URL is not percent-encoded UTF-8");
    return OK;
}

bool http_parse_count(Str text, int64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (i == 18 || text.ptr[i] < '0' || text.ptr[i] > '9')
            return false;
        *out = *out * 10 + (text.ptr[i] - '0');
    }
    return text.len > 0;
}

const char *http_hex(Scope *scope, Str bytes)
{
    char *text = scope_alloc(scope, 2 * bytes.len + 1);

    for (size_t i = 0; i < bytes.len; i++) {
        text[2 * i] = digits[(uint8_t)bytes.ptr[i] >> 4];
        text[2 * i + 1] = digits[bytes.ptr[i] & 15];
    }
    return text;
}

bool http_unhex(Scope *scope, Str text, Str *out)
{
    char *bytes = scope_alloc(scope, text.len / 2 + 1);

    *out = str_make(bytes, text.len / 2);
    for (size_t i = 0; i < out->len; i++) {
        int byte = hex_byte(text.ptr[2 * i], text.ptr[2 * i + 1]);

        if (byte < 0)
            return false;
        bytes[i] = (char)byte;
    }
    return text.len % 2 == 0;
}

StrBuf *http_buffer(Scope *scope)
{
    StrBuf *buffer = scope_new(scope, StrBuf);

    strbuf_init_in(buffer, scope);
    return buffer;
}
