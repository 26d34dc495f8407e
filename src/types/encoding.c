// SPDX-License-Identifier: Apache-2.0
//
// The iconv adapter; see encoding.h. ASCII text, the common case, is copied without a converter.
// Any thread.
#include "types/encoding.h"

#include <errno.h>
#include <iconv.h>

#define OUTPUT_PIECE_BYTES 65536u
#define NESTING_MAX        64u
#define WORD_BYTES         sizeof(uint32_t)

static const Encoding encodings[] = {
    {6, "UTF8", "UNICODE", NULL},
    {0, "SQL_ASCII", NULL, NULL},
    {1, "EUC_JP", NULL, "EUC-JP-MS"},
    {2, "EUC_CN", NULL, "EUC-CN"},
    {3, "EUC_KR", NULL, "EUC-KR"},
    {4, "EUC_TW", NULL, "EUC-TW"},
    {8, "LATIN1", NULL, "ISO-8859-1"},
    {9, "LATIN2", NULL, "ISO-8859-2"},
    {10, "LATIN3", NULL, "ISO-8859-3"},
    {11, "LATIN4", NULL, "ISO-8859-4"},
    {12, "LATIN5", NULL, "ISO-8859-9"},
    {13, "LATIN6", NULL, "ISO-8859-10"},
    {14, "LATIN7", NULL, "ISO-8859-13"},
    {15, "LATIN8", NULL, "ISO-8859-14"},
    {16, "LATIN9", NULL, "ISO-8859-15"},
    {17, "LATIN10", NULL, "ISO-8859-16"},
    {18, "WIN1256", "WINDOWS1256", "CP1256"},
    {20, "WIN866", "WINDOWS866", "CP866"},
    {21, "WIN874", "WINDOWS874", "CP874"},
    {23, "WIN1251", "WINDOWS1251", "CP1251"},
    {24, "WIN1252", "WINDOWS1252", "CP1252"},
    {29, "WIN1250", "WINDOWS1250", "CP1250"},
    {30, "WIN1253", "WINDOWS1253", "CP1253"},
    {31, "WIN1254", "WINDOWS1254", "CP1254"},
    {32, "WIN1255", "WINDOWS1255", "CP1255"},
    {33, "WIN1257", "WINDOWS1257", "CP1257"},
    {25, "ISO_8859_5", NULL, "ISO-8859-5"},
    {26, "ISO_8859_6", NULL, "ISO-8859-6"},
    {27, "ISO_8859_7", NULL, "ISO-8859-7"},
    {28, "ISO_8859_8", NULL, "ISO-8859-8"},
    {22, "KOI8R", "KOI8", "KOI8-R"},
    {34, "KOI8U", NULL, "KOI8-U"},
    {35, "SJIS", "SHIFTJIS", "CP932"},
    {36, "BIG5", "WIN950", "BIG5"},
    {37, "GBK", "WIN936", "GBK"},
    {38, "UHC", "WIN949", "CP949"},
    {39, "GB18030", NULL, "GB18030"},
};

/* Consumes up to the next letter or digit and returns it in lower case; 0 at the end. */
static int next_significant(Str *name)
{
    while (name->len) {
        int c = (unsigned char)*name->ptr++;
        name->len--;
        if ((c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z'))
            return c | 32;
    }
    return 0;
}

static bool same_name(Str name, const char *known)
{
    Str other = str_from(known);
    int c;

    do {
        c = next_significant(&name);
        if (known == NULL || c != next_significant(&other))
            return false;
    } while (c);
    return true;
}

const Encoding *encoding_find(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(encodings); i++) {
        const Encoding *at = &encodings[i];
        if (same_name(name, at->name) || same_name(name, at->alias) || same_name(name, at->charset))
            return at;
    }
    return NULL;
}

const Encoding *encoding_by_number(int32_t number)
{
    for (size_t i = 0; i < ARRAY_COUNT(encodings); i++) {
        if (encodings[i].number == number)
            return &encodings[i];
    }
    return NULL;
}

// --- text ---------------------------------------------------------------------------------------

static Str take(Str *input, size_t bytes)
{
    Str front = {input->ptr, MIN(bytes, input->len)};

    if (front.len)
        *input = (Str){input->ptr + front.len, input->len - front.len};
    return front;
}

/* Consumes the character that cannot be converted, or its first byte. */
static Status reject_character(Ctx *ctx, Conversion how, Str *text, StrBuf *out)
{
    const char *name = how.encoding->name;
    StrBuf hex;

    strbuf_init(&hex);
    while (text->len && (hex.len == 0 || (!how.to_utf8 && (*text->ptr & 0xC0) == 0x80)))
        strbuf_printf(&hex, " 0x%02x", (unsigned char)*take(text, 1).ptr);
    if (how.lossy)
        strbuf_append_char(out, '?');
    else
        error_raise(ctx, E_UNTRANSLATABLE_CHARACTER,
                    "character with byte sequence%s in encoding \"%s\" has no equivalent in "
                    "encoding \"%s\"",
                    strbuf_c(&hex), how.to_utf8 ? name : "UTF8", how.to_utf8 ? "UTF8" : name);
    strbuf_free(&hex);
    return how.lossy ? OK : E_UNTRANSLATABLE_CHARACTER;
}

Status encoding_convert_piece(Ctx *ctx, Conversion how, Str *text, StrBuf *out)
{
    Status st = OK;
    const char *charset = how.encoding->charset;
    size_t ascii = charset ? 0 : text->len;

    while (ascii < text->len && (unsigned char)text->ptr[ascii] < 0x80)
        ascii++;
    strbuf_append_str(out, take(text, ascii));
    if (charset == NULL || text->len == 0)
        return OK;
    iconv_t converter = how.to_utf8 ? iconv_open("UTF-8", charset) : iconv_open(charset, "UTF-8");
    if ((intptr_t)converter == -1)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "the C library cannot convert encoding \"%s\"", how.encoding->name);
    for (bool last = false, stuck = false; !last && st == OK;) {
        size_t room = MIN((text->len + 2) * 4, OUTPUT_PIECE_BYTES);
        char *to = strbuf_reserve(out, room);
        last = stuck || text->len == 0; /* then it flushes a character that was held back */
        int error =
            iconv(converter, last ? NULL : (char **)&text->ptr, &text->len, &to, &room) == SIZE_MAX
                ? errno
                : 0;
        out->len = (size_t)(to - out->ptr);
        stuck = error == EINVAL;
        if (error == EILSEQ)
            st = reject_character(ctx, how, text, out);
    }
    iconv_close(converter);
    return st;
}

Status encoding_convert(Ctx *ctx, Conversion how, Str text, StrBuf *out)
{
    Status st = encoding_convert_piece(ctx, how, &text, out);

    if (st != OK || text.len == 0)
        return st;
    return error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"%s\": 0x%02x",
                       how.to_utf8 ? how.encoding->name : "UTF8", (unsigned char)*text.ptr);
}

// --- binary formats -----------------------------------------------------------------------------

/* Malformed input is passed on for the type's receive function to reject. */
typedef struct Transcoder {
    Ctx *ctx;
    Conversion how;
    StrBuf *out;
} Transcoder;

static Status convert_value(const Transcoder *t, Oid type, Str value, uint32_t depth);

static uint32_t copy_word(Str *input, StrBuf *out)
{
    Str bytes = take(input, WORD_BYTES);
    uint32_t word = UINT32_MAX;

    strbuf_append_str(out, bytes);
    if (bytes.len == WORD_BYTES)
        memcpy(&word, bytes.ptr, WORD_BYTES);
    return __builtin_bswap32(word);
}

static Status convert_field(const Transcoder *t, Oid type, Str *input, uint32_t depth)
{
    uint32_t length = copy_word(input, t->out);
    size_t start = t->out->len;

    if (length > input->len) /* NULL */
        return OK;
    Status st = convert_value(t, type, take(input, length), depth);
    length = __builtin_bswap32((uint32_t)(t->out->len - start));
    memcpy(t->out->ptr + start - WORD_BYTES, &length, WORD_BYTES);
    return st;
}

static Status convert_value(const Transcoder *t, Oid type, Str value, uint32_t depth)
{
    Status st = OK;
    const TypeInfo *info = depth < NESTING_MAX ? type_info(type) : NULL;

    if (info && (info->category == 'S' || info->category == 'E' || type == OID_JSON ||
                 type == OID_JSONB || type == OID_UNKNOWN))
        return encoding_convert(t->ctx, t->how, value, t->out);
    if (info == NULL || (info->element == OID_INVALID && !type_is_row(type))) {
        strbuf_append_str(t->out, value);
        return OK;
    }
    size_t count = copy_word(&value, t->out); /* of dimensions, or of fields */
    if (!type_is_row(type))                   /* flags, element type, and each dimension's bounds */
        strbuf_append_str(t->out, take(&value, (count + 1) * 2 * WORD_BYTES));
    while (value.len)
        TRY(convert_field(t, type_is_row(type) ? copy_word(&value, t->out) : info->element, &value,
                          depth + 1));
done:
    return st;
}

Status encoding_convert_field(Ctx *ctx, Conversion how, Oid type, Str *input, StrBuf *out)
{
    return convert_field(&(Transcoder){ctx, how, out}, type, input, 0);
}

Status encoding_convert_value(Ctx *ctx, Scope *scope, Conversion how, Oid type, Str *value)
{
    StrBuf out;

    strbuf_init(&out);
    Status st = convert_value(&(Transcoder){ctx, how, &out}, type, *value, 0);
    if (st == OK && out.len)
        *value = str_copy(scope, strbuf_str(&out));
    strbuf_free(&out);
    return st;
}
