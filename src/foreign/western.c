// SPDX-License-Identifier: Apache-2.0
//
// The letters of Central European, Baltic and Turkish code pages share their bytes with symbols and
// rare letters of Windows-1252. Read as that, they show as "Wroc³aw", "Gdañsk" or "Budìjovice".
#include "foreign/western.h"

#include <string.h>

/* Western European text has no longer runs of accented letters. */
#define ACCENTS_MAX 3

typedef enum Place {
    ANYWHERE,
    BEFORE_LETTER,
    BETWEEN_LETTERS,
    AFTER_WORD, /* of three letters or more, unlike the unit in "cm³" */
    BEFORE_ONE_OF,
    NOT_BEFORE_ONE_OF,
} Place;

/* These bytes do not occur in this place. */
static const struct {
    const char *bytes;
    Place place;
    const char *letters;
} unlikely[] = {
    {"\x81\x8d\x8f\x90\x9d\x9f", ANYWHERE, NULL}, /* unassigned, Ÿ */
    {"\xd0\xdd\xde\xf0\xfd\xfe", ANYWHERE, NULL}, /* Ð Ý Þ: Turkish Ğ İ Ş */
    {"\xa3\xa5\xaf\xb3\xb9\xbc\xbe\xcc\xec\xf9", BEFORE_LETTER, NULL}, /* £ ¥ ¯ ³ ¹ ¼ ¾ ì ù */
    {"\xa1\xaa\xb1\xb6\xba\xbf", BETWEEN_LETTERS, NULL},               /* ¡ ª ± ¶ º ¿ */
    {"\xb1\xb3\xb9\xbe\xbf", AFTER_WORD, NULL},                        /* ± ³ ¹ ¾ ¿ */
    {"\x8c\x9c", NOT_BEFORE_ONE_OF, "uUiIdDsS"},                       /* œ: Polish ś */
    {"\xf1", NOT_BEFORE_ONE_OF, "aeiou\xe1\xe9\xed\xf3\xfa"},          /* ñ: Polish ń */
    {"\xf5", NOT_BEFORE_ONE_OF, "e"},                                  /* õ: Hungarian ő */
    {"\xd8\xf8", BEFORE_ONE_OF, "aiou\xe1\xed"},                       /* ø: Czech ř */
    {"\xc8\xe8", BEFORE_ONE_OF, "aeiou\xe1\xed"},                      /* è: Czech č */
};

static bool is_letter(uint8_t c)
{
    return (uint8_t)((c | 0x20) - 'a') < 26 || (c >= 0xc0 && c != 0xd7 && c != 0xf7);
}

static bool is_in_place(Place place, const char *letters, size_t letters_before, uint8_t next)
{
    switch (place) {
    case ANYWHERE: return true;
    case BEFORE_LETTER: return is_letter(next);
    case BETWEEN_LETTERS: return letters_before > 1 && is_letter(next);
    case AFTER_WORD: return letters_before >= 3 && (next < '0' || next > '9');
    case BEFORE_ONE_OF: return next && strchr(letters, next);
    case NOT_BEFORE_ONE_OF: return (letters_before || is_letter(next)) && !strchr(letters, next);
    }
    return false;
}

bool text_is_western(Str bytes)
{
    size_t run = 0, letters = 0;

    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t c = (uint8_t)bytes.ptr[i], next = i + 1 < bytes.len ? (uint8_t)bytes.ptr[i + 1] : 0;
        run = c >= 0x80 ? run + 1 : 0;
        if (run > ACCENTS_MAX)
            return false;
        for (size_t k = 0; run && k < ARRAY_COUNT(unlikely); k++) {
            if (strchr(unlikely[k].bytes, c) &&
                is_in_place(unlikely[k].place, unlikely[k].letters, letters, next))
                return false;
        }
        letters = is_letter(c) ? letters + 1 : 0;
    }
    return true;
}
