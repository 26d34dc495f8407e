// SPDX-License-Identifier: Apache-2.0
//
// The words that make a name sensitive, and the strings that give a secret away by themselves. See
// secrets.h.
#include "sql/redact/secrets.h"

static bool has_word_at(const char *at, const char *end, Str word)
{
    if ((size_t)(end - at) < word.len)
        return false;
    for (size_t i = 1; i < word.len; i++) {
        if ((at[i] | 0x20) != word.ptr[i])
            return false;
    }
    return true;
}

/* Where the first such word begins, also inside a longer one; NULL if there is none. */
static const char *find_word(Str text)
{
    static const Str words[128][3] = {
        [':'] = {{"://", 3}},
        ['a'] = {{"apikey", 6}},
        ['c'] = {{"crypt", 5}, {"credential", 10}, {"connection", 10}},
        ['h'] = {{"hmac", 4}},
        ['i'] = {{"identified", 10}}, /* a password in the syntax of MySQL and Oracle */
        ['p'] = {{"passw", 5}, {"passphrase", 10}, {"pwd", 3}},
        ['s'] = {{"secret", 6}},
        ['t'] = {{"token", 5}},
    };
    const char *end = text.ptr + text.len;

    for (const char *at = text.ptr; at + 2 < end; at++) {
        const Str *word = words[(*at | 0x20) & 0x7f];
        if (word->len == 0) {
            if (*at == '_' && has_word_at(at, end, STR("_key")))
                return at;
            continue;
        }
        for (uint32_t i = 0; i < ARRAY_COUNT(words[0]) && word[i].len; i++) {
            if ((at[1] | 0x20) == word[i].ptr[1] && has_word_at(at, end, word[i]))
                return at;
        }
    }
    return NULL;
}

bool secret_is_suggested(Str text)
{
    return find_word(text) != NULL;
}

static bool has_any(Str text, const char *characters)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] && strchr(characters, text.ptr[i]))
            return true;
    }
    return false;
}

bool secret_is_held(Str text)
{
    const char *word = find_word(text);

    if (word == NULL)
        return false;
    Str after = str_make(word + 1, (size_t)(text.ptr + text.len - word) - 1);
    if (*word == ':')
        return has_any(after, "@?") || (find_word(after) && has_any(after, "=:'\"$"));
    return has_any(after, "=:'\"$");
}

bool secret_may_follow(Str text)
{
    size_t end = text.len;

    while (end > 0 && has_any(str_make(text.ptr + end - 1, 1), " \t\r\n=:'\"("))
        end--;
    if (end >= 3 && str_equal_nocase(str_make(text.ptr + end - 3, 3), STR(" by")))
        end -= 3; /* IDENTIFIED BY */
    size_t start = end;
    while (start > 0 && !has_any(str_make(text.ptr + start - 1, 1), " \t\r\n"))
        start--;
    return secret_is_suggested(str_make(text.ptr + start, end - start));
}
