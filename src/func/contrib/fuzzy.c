// SPDX-License-Identifier: Apache-2.0
//
// The extension fuzzystrmatch: the Levenshtein distance in characters, and the phonetic codes
// Soundex and Metaphone of ASCII letters, as PostgreSQL computes them. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/unicode.h"

#define TEXT_LENGTH_MAX 255
#define SOUNDEX_LENGTH  4

// --- Levenshtein --------------------------------------------------------------------------------

/* The arguments are two texts; then maybe the costs of an insertion, a deletion and a substitution;
   then maybe a bound, above which any greater result is right. */
DATUM_KERNEL(func_levenshtein)
{
    Str source = datum_str(&arg[0]), target = datum_str(&arg[1]);
    bool has_costs = call->args_count >= 5;
    int64_t insert = has_costs ? arg[2].int32 : 1, delete = has_costs ? arg[3].int32 : 1,
            replace = has_costs ? arg[4].int32 : 1;
    size_t width = str_utf8_length(source), height = str_utf8_length(target);
    int64_t distance = (int64_t)width * delete + (int64_t)height * insert;

    if (width && height) {
        int64_t row[TEXT_LENGTH_MAX + 1];

        if (MAX(width, height) > TEXT_LENGTH_MAX)
            return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                               "levenshtein argument exceeds maximum length of %d characters",
                               TEXT_LENGTH_MAX);
        for (size_t i = 0; i <= width; i++)
            row[i] = (int64_t)i * delete;
        for (size_t at = 0; at < target.len;) {
            uint32_t wanted = unicode_next(target, &at);
            int64_t diagonal = row[0];

            row[0] += insert;
            for (size_t i = 1, from = 0; i <= width; i++) {
                int64_t changed = diagonal + (unicode_next(source, &from) == wanted ? 0 : replace);
                int64_t shifted = MIN(row[i] + insert, row[i - 1] + delete);

                diagonal = row[i];
                row[i] = MIN(changed, shifted);
            }
        }
        distance = row[width];
    }
    if (distance < INT32_MIN || distance > INT32_MAX)
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "integer out of range");
    out->int32 = (int32_t)distance;
    return OK;
}

// --- Soundex ------------------------------------------------------------------------------------

/* In upper case; 0 for anything but an ASCII letter. */
static char letter_of(char c)
{
    return (char)(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c >= 'A' && c <= 'Z' ? c : 0);
}

static char soundex_digit(char c)
{
    char letter = letter_of(c);

    return letter >= 'A' ? "01230120022455012623010202"[letter - 'A'] : c;
}

/* `code` stays all zeros if the text has no letter. */
static void soundex(Str text, char code[SOUNDEX_LENGTH + 1])
{
    size_t length = 0;

    memset(code, 0, SOUNDEX_LENGTH + 1);
    for (size_t i = 0; i < text.len && length < SOUNDEX_LENGTH; i++) {
        char digit = soundex_digit(text.ptr[i]);

        if (length == 0 && letter_of(text.ptr[i]))
            code[length++] = letter_of(text.ptr[i]);
        else if (letter_of(text.ptr[i]) && digit != '0' && digit != soundex_digit(text.ptr[i - 1]))
            code[length++] = digit;
    }
    if (length)
        memset(code + length, '0', SOUNDEX_LENGTH - length);
}

DATUM_KERNEL(func_soundex)
{
    char *code = scope_alloc(call->scope, SOUNDEX_LENGTH + 1);

    soundex(datum_str(arg), code);
    return kernel_return(str_from(code), out);
}

DATUM_KERNEL(func_soundex_difference)
{
    char a[SOUNDEX_LENGTH + 1], b[SOUNDEX_LENGTH + 1];

    soundex(datum_str(&arg[0]), a);
    soundex(datum_str(&arg[1]), b);
    for (size_t i = 0; i < SOUNDEX_LENGTH; i++)
        out->int32 += a[i] == b[i];
    return OK;
}

// --- Metaphone ----------------------------------------------------------------------------------

/* The word has so many blanks before and after it, for the rules that look around. */
#define MARGIN 4

static bool is_in(char c, const char *letters)
{
    return c != 0 && strchr(letters, c) != NULL;
}

static bool is_vowel(char c)
{
    return is_in(c, "AEIOU");
}

static bool softens(char c)
{
    return is_in(c, "EIY");
}

/* What some letters sound like, and how many of them there are. */
typedef struct Sound {
    const char *code;
    size_t length;
} Sound;

static Sound sound_of_c(const char *at)
{
    if (softens(at[1]))
        return (Sound){at[1] == 'I' && at[2] == 'A' ? "X" : at[-1] == 'S' ? "" : "S", 2};
    if (at[1] == 'H')
        return (Sound){at[2] == 'R' || at[-1] == 'S' ? "K" : "X", 2};
    return (Sound){"K", 1};
}

static Sound sound_of_g(const char *at)
{
    if (at[1] == 'H')
        return is_in(at[-3], "BDH") || at[-4] == 'H' ? (Sound){"", 1} : (Sound){"F", 2};
    if (at[1] == 'N')
        return (Sound){!letter_of(at[2]) || (at[2] == 'E' && at[3] == 'D') ? "" : "K", 1};
    return (Sound){softens(at[1]) && at[-1] != 'G' ? "J" : "K", 1};
}

static Sound sound_of_s_or_t(const char *at)
{
    if (at[1] == 'I' && is_in(at[2], "OA"))
        return (Sound){"X", 1};
    if (at[1] == 'H')
        return (Sound){*at == 'S' ? "X" : "0", 2};
    if (*at == 'S')
        return strncmp(at, "SCHW", 4) == 0 ? (Sound){"X", 3} : (Sound){"S", 1};
    return (Sound){"T", 1};
}

static Sound sound_of(const char *at)
{
    static const char *const plain['Z' + 1] = {
        ['F'] = "F", ['J'] = "J", ['L'] = "L", ['M'] = "M",  ['N'] = "N",
        ['Q'] = "K", ['R'] = "R", ['V'] = "F", ['X'] = "KS", ['Z'] = "S"};

    if (!letter_of(*at) || (*at == at[-1] && *at != 'C'))
        return (Sound){"", 1};
    switch (*at) {
    case 'B': return (Sound){at[-1] == 'M' ? "" : "B", 1};
    case 'C': return sound_of_c(at);
    case 'D': return at[1] == 'G' && softens(at[2]) ? (Sound){"J", 2} : (Sound){"T", 1};
    case 'G': return sound_of_g(at);
    case 'H': return (Sound){is_vowel(at[1]) && !is_in(at[-1], "CGPST") ? "H" : "", 1};
    case 'K': return (Sound){at[-1] == 'C' ? "" : "K", 1};
    case 'P': return (Sound){at[1] == 'H' ? "F" : "P", 1};
    case 'S':
    case 'T': return sound_of_s_or_t(at);
    case 'W': return (Sound){is_vowel(at[1]) ? "W" : "", 1};
    case 'Y': return (Sound){is_vowel(at[1]) ? "Y" : "", 1};
    default: return (Sound){plain[(int)*at] ? plain[(int)*at] : "", 1};
    }
}

/* The rules that hold only at the start of a word. Without one, the length is 0. */
static Sound first_sound(const char *at)
{
    static const struct {
        const char *start, *code;
    } rules[] = {{"AE", "E"}, {"A", "A"},  {"E", "E"},  {"I", "I"},  {"O", "O"},  {"U", "U"},
                 {"GN", "N"}, {"KN", "N"}, {"PN", "N"}, {"WR", "R"}, {"WH", "H"}, {"X", "S"}};

    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        if (strncmp(at, rules[i].start, strlen(rules[i].start)) == 0)
            return (Sound){rules[i].code, strlen(rules[i].start)};
    }
    return (Sound){"", 0};
}

DATUM_KERNEL(func_metaphone)
{
    Status st = OK;
    Str text = datum_str(arg);
    StrBuf *code = kernel_buffer(call);
    char padded[TEXT_LENGTH_MAX + 2 * MARGIN + 1] = {0};
    char *at = padded + MARGIN;

    if (text.len == 0)
        return kernel_return(text, out);
    if (text.len > TEXT_LENGTH_MAX || arg[1].int32 > TEXT_LENGTH_MAX)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "%s exceeds the maximum length of %d bytes",
             text.len > TEXT_LENGTH_MAX ? "argument" : "output", TEXT_LENGTH_MAX);
    if (arg[1].int32 <= 0)
        FAIL(call->ctx, E_ZERO_LENGTH_STRING, "output cannot be empty string");
    for (size_t i = 0; i < text.len; i++)
        at[i] = (char)(letter_of(text.ptr[i]) ? letter_of(text.ptr[i]) : ' ');
    at += strspn(at, " ");
    for (Sound sound = first_sound(at);; sound = sound_of(at)) {
        strbuf_append_c(code, sound.code);
        at += sound.length;
        if (*at == 0 || code->len >= (size_t)arg[1].int32)
            break;
    }
    TRY(kernel_return(str_make(strbuf_c(code), MIN(code->len, (size_t)arg[1].int32)), out));
done:
    return st;
}
