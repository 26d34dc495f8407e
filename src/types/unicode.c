// SPDX-License-Identifier: Apache-2.0
//
// The adapter that includes ICU's headers for text. Passwords are mostly ASCII, which is its own
// normal form and takes no look at ICU. See unicode.h.
#include "types/unicode.h"

#include "base/lanes.h"

#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>
#include <unicode/utf8.h>

static bool is_ascii(Str text)
{
    Lanes all = {0};

    if (text.len < LANES_COUNT) {
        unsigned char any = 0;

        for (size_t i = 0; i < text.len; i++)
            any |= (unsigned char)text.ptr[i];
        return any < 0x80;
    }
    for (size_t i = 0; i + LANES_COUNT < text.len; i += LANES_COUNT)
        all |= lanes_load(text.ptr + i);
    return lanes_mask(all | lanes_load(text.ptr + text.len - LANES_COUNT)) == 0;
}

/* RFC 3454, table B.1: characters that nobody sees. */
static bool is_ignored(UChar32 c)
{
    return c == 0xAD || c == 0x34F || c == 0x1806 || (c >= 0x180B && c <= 0x180D) ||
           (c >= 0x200B && c <= 0x200D) || c == 0x2060 || (c >= 0xFE00 && c <= 0xFE0F) ||
           c == 0xFEFF;
}

/* Blanks of all widths become one, what nobody sees goes; returns the new length. */
static int32_t map(UChar *text, int32_t length)
{
    int32_t kept = 0;

    for (int32_t i = 0; i < length;) {
        UChar32 c;
        U16_NEXT(text, i, length, c);
        if (c == 0x200B) /* in tables C.1.2 and B.1; libpq takes it as a space */
            c = ' ';
        if (is_ignored(c))
            continue;
        if (c != ' ' && u_charType(c) == U_SPACE_SEPARATOR)
            c = ' ';
        U16_APPEND_UNSAFE(text, kept, c); /* never longer than what was read */
    }
    return kept;
}

/* RFC 3454, tables A.1 (unassigned in Unicode 3.2) and C.2 to C.9. */
static bool is_prohibited(UChar32 c)
{
    UVersionInfo age;

    u_charAge(c, age);
    return (U_GET_GC_MASK(c) & (U_GC_C_MASK | U_GC_ZL_MASK | U_GC_ZP_MASK)) || age[0] > 3 ||
           c == 0x340 || c == 0x341 || (c >= 0x2FF0 && c <= 0x2FFB) || c == 0xFFFC || c == 0xFFFD;
}

/* With right-to-left characters, a text must begin and end with one and have no left-to-right
 * character (RFC 3454, section 6). Like libpq, this looks at the text before normalization. */
static bool is_allowed(const UChar *text, int32_t length)
{
    bool any_left = false, any_right = false, first_right = false, right = false;

    for (int32_t i = 0; i < length;) {
        bool first = i == 0;
        UChar32 c;
        U16_NEXT(text, i, length, c);
        if (is_prohibited(c))
            return false;
        UCharDirection direction = u_charDirection(c);
        right = direction == U_RIGHT_TO_LEFT || direction == U_RIGHT_TO_LEFT_ARABIC;
        first_right |= first && right;
        any_right |= right;
        any_left |= direction == U_LEFT_TO_RIGHT;
    }
    return length > 0 && (!any_right || (first_right && right && !any_left));
}

Str unicode_prepare_password(Scope *scope, Str text)
{
    UErrorCode error = U_ZERO_ERROR;
    int32_t length = 0;

    if (is_ascii(text) || text.len > 4096)
        return text;
    UChar *wide = scope_alloc(scope, (text.len + 1) * sizeof *wide);
    u_strFromUTF8(wide, (int32_t)text.len + 1, &length, text.ptr, (int32_t)text.len, &error);
    if (U_FAILURE(error))
        return text;
    length = map(wide, length);
    if (!is_allowed(wide, length))
        return text;
    /* No character's compatible form has more than 18 units. */
    int32_t room = length * 18 + 1;
    UChar *normal = scope_alloc(scope, (size_t)room * sizeof *normal);
    length = unorm2_normalize(unorm2_getNFKCInstance(&error), wide, length, normal, room, &error);
    if (U_FAILURE(error))
        return text;
    char *out = scope_alloc(scope, (size_t)length * 3 + 1);
    u_strToUTF8(out, length * 3 + 1, &length, normal, length, &error);
    return U_FAILURE(error) ? text : (Str){out, (size_t)length};
}

// --- cases -------------------------------------------------------------------------------------

/* Keys, hashes and indexes store what the functions below compute, so a newer ICU must not change
   it. Unicode keeps the case pairs and normal forms of its characters stable, and so it is enough
   to treat those that came after version 15.0 as unassigned. */
static bool is_assigned(UChar32 code)
{
    UVersionInfo age;

    if (code < 0x378) /* the first gap */
        return true;
    u_charAge(code, age);
    return age[0] != 0 && (age[0] < 15 || (age[0] == 15 && age[1] == 0));
}

static uint32_t stable_mapping(UChar32 code, UChar32 mapped)
{
    return (uint32_t)(mapped == code || (is_assigned(code) && is_assigned(mapped)) ? mapped : code);
}

uint32_t unicode_lower(uint32_t code)
{
    return stable_mapping((UChar32)code, u_tolower((UChar32)code));
}

uint32_t unicode_upper(uint32_t code)
{
    return stable_mapping((UChar32)code, u_toupper((UChar32)code));
}

/* Most text; the loop has no branches. */
static void ascii_to_case(char *out, Str text, char first)
{
    if (text.len < LANES_COUNT) {
        for (size_t i = 0; i < text.len; i++)
            out[i] = (char)(text.ptr[i] ^ ((unsigned char)(text.ptr[i] - first) < 26 ? 32 : 0));
        return;
    }
    for (size_t i = 0; i < text.len; i += LANES_COUNT) {
        size_t at = MIN(i, text.len - LANES_COUNT); /* the last block may overlap */
        Lanes bytes = lanes_load(text.ptr + at);

        bytes ^= (Lanes)((Lanes)(bytes - (uint8_t)first) < 26) & 32;
        memcpy(out + at, &bytes, sizeof bytes);
    }
}

void unicode_ascii_to_case(char *out, Str text, UnicodeCase to)
{
    bool in_word = false;

    ascii_to_case(out, text, to == UNICODE_UPPER ? 'a' : 'A');
    for (size_t i = 0; to == UNICODE_INITCAP && i < text.len; i++) {
        bool is_letter = out[i] >= 'a' && out[i] <= 'z';

        if (is_letter && !in_word)
            out[i] = (char)(out[i] - 'a' + 'A');
        in_word = is_letter || (out[i] >= '0' && out[i] <= '9');
    }
}

/* `in_word` says whether a letter or digit precedes the text, and then whether one ends it. */
static size_t piece_to_case(char *out, Str text, UnicodeCase to, bool *in_word)
{
    int64_t length = 0;

    if (to != UNICODE_INITCAP && is_ascii(text)) {
        ascii_to_case(out, text, to == UNICODE_UPPER ? 'a' : 'A');
        return text.len;
    }
    if (to == UNICODE_INITCAP && !*in_word && text.len && is_ascii(text)) {
        unicode_ascii_to_case(out, text, to);
        *in_word = u_isalnum(out[text.len - 1]);
        return text.len;
    }
    for (int64_t i = 0; i < (int64_t)text.len;) {
        UChar32 c;
        U8_NEXT(text.ptr, i, (int64_t)text.len, c);
        bool upper = to == UNICODE_UPPER || (to == UNICODE_INITCAP && !*in_word);
        *in_word = to == UNICODE_INITCAP && u_isalnum(c) && is_assigned(c);
        c = (UChar32)(upper ? unicode_upper((uint32_t)c) : unicode_lower((uint32_t)c));
        U8_APPEND_UNSAFE((uint8_t *)out, length, c);
    }
    return (size_t)length;
}

size_t unicode_to_case(char *out, Str text, UnicodeCase to)
{
    return piece_to_case(out, text, to, &(bool){false});
}

#define CASE_PIECE_BYTES ((size_t)65536)

Status unicode_change_case(Ctx *ctx, char *room, Str text, UnicodeCase to, Str *out)
{
    Status st = OK;
    bool in_word = false;
    size_t length = 0;

    while (text.len > CASE_PIECE_BYTES) {
        size_t bytes = CASE_PIECE_BYTES;
        while (bytes < text.len && U8_IS_TRAIL(text.ptr[bytes]))
            bytes++;
        length += piece_to_case(room + length, str_make(text.ptr, bytes), to, &in_word);
        text = str_make(text.ptr + bytes, text.len - bytes);
        TRY(ctx_check_cancel(ctx));
    }
    *out = str_make(room, length + piece_to_case(room + length, text, to, &in_word));
done:
    return st;
}

/* Normalized at once: bounds the buffers, and the quadratic reordering of combining marks. */
#define SEGMENT_UNITS_MAX 1024
/* The longest compatibility decomposition, of U+FDFA. */
#define EXPANSION_MAX     18

static const UNormalizer2 *find_normalizer(Str form, UErrorCode *error)
{
    return str_equal_nocase(form, STR("NFC"))    ? unorm2_getNFCInstance(error)
           : str_equal_nocase(form, STR("NFD"))  ? unorm2_getNFDInstance(error)
           : str_equal_nocase(form, STR("NFKC")) ? unorm2_getNFKCInstance(error)
           : str_equal_nocase(form, STR("NFKD")) ? unorm2_getNFKDInstance(error)
                                                 : NULL;
}

Status unicode_normalize(Ctx *ctx, Scope *scope, Str text, Str form, StrBuf *out)
{
    Status st = OK;
    UErrorCode error = U_ZERO_ERROR;
    const UNormalizer2 *normalizer = find_normalizer(form, &error);
    UChar from[SEGMENT_UNITS_MAX], to[SEGMENT_UNITS_MAX * EXPANSION_MAX];

    if (normalizer == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid normalization form: %.*s", (int)form.len,
             form.ptr);
    for (int32_t at = 0, end = (int32_t)text.len; at < end;) {
        int32_t units = 0, bytes = 0;
        for (int32_t next = at; at < end; at = next) {
            UChar32 code;
            U8_NEXT_OR_FFFD(text.ptr, next, end, code);
            if (!is_assigned(code) && units == 0) {
                strbuf_append(out, text.ptr + at, (size_t)(next - at));
                continue;
            }
            if (!is_assigned(code))
                break;
            if (units >= SEGMENT_UNITS_MAX / 2 && unorm2_hasBoundaryBefore(normalizer, code))
                break;
            if (units + 2 > SEGMENT_UNITS_MAX)
                FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many consecutive combining characters");
            U16_APPEND_UNSAFE(from, units, code);
        }
        units = unorm2_normalize(normalizer, from, units, to, ARRAY_COUNT(to), &error);
        u_strToUTF8(strbuf_reserve(out, (size_t)units * 3), units * 3, &bytes, to, units, &error);
        out->len += (size_t)bytes;
        if (U_FAILURE(error) || !scope_fits(scope, out->len))
            FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
        TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

uint32_t unicode_next(Str text, size_t *at)
{
    UChar32 code = 0;

    if (*at < text.len)
        U8_NEXT_OR_FFFD(text.ptr, *at, text.len, code);
    return (uint32_t)code;
}

bool unicode_append(StrBuf *out, uint32_t code)
{
    if (code > UCHAR_MAX_VALUE || U_IS_SURROGATE(code))
        return false;
    strbuf_reserve(out, U8_MAX_LENGTH);
    U8_APPEND_UNSAFE(out->ptr, out->len, code);
    return true;
}

bool unicode_is_letter(uint32_t code)
{
    return code < 128
               ? (code | 32) - 'a' < 26
               : (U_GET_GC_MASK((UChar32)code) & (U_GC_L_MASK | U_GC_M_MASK | U_GC_ND_MASK)) != 0 &&
                     is_assigned((UChar32)code);
}

void unicode_append_lower(StrBuf *out, Str text)
{
    char *to = strbuf_reserve(out, UNICODE_CASE_BYTES(text.len));

    out->len += unicode_to_case(to, text, UNICODE_LOWER);
}
