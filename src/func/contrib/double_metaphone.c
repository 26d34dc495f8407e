// SPDX-License-Identifier: Apache-2.0
//
// Lawrence Philips's Double Metaphone: a primary and an alternative code of up to four characters
// for how a name sounds. Each letter has a rule that looks at its neighbours. Any thread.
#include "func/datum_kernel.h"

#define CODE_LENGTH 4

typedef struct Word {
    Str text;
    int64_t at;
    bool is_slavic; /* or Germanic: it has a W, a K or a CZ */
} Word;

/* What the letters at `at` add to the two codes, and how many of them that takes. */
typedef struct Sound {
    const char *primary, *alternative;
    int length;
} Sound;

static Sound both(const char *code, int length)
{
    return (Sound){code, code, length};
}

/* In upper case. The word is followed by blanks. */
static char letter(const Word *w, int64_t offset)
{
    int64_t at = w->at + offset;

    if (at < 0)
        return '\0';
    char c = at < (int64_t)w->text.len ? w->text.ptr[at] : ' ';

    return c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
}

/* Whether one of the choices, which | separates, begins that far from the current letter. */
static bool has(const Word *w, int64_t offset, const char *choices)
{
    for (const char *choice = choices;; choice++) {
        size_t length = strcspn(choice, "|"), same = 0;

        while (same < length && letter(w, offset + (int64_t)same) == choice[same])
            same++;
        if (same == length)
            return true;
        choice += length;
        if (*choice == '\0')
            return false;
    }
}

static bool starts(const Word *w, const char *choices)
{
    return has(w, -w->at, choices);
}

static bool is_vowel(const Word *w, int64_t offset)
{
    return has(w, offset, "A|E|I|O|U|Y");
}

/* How many letters follow the current one. */
static int64_t remaining(const Word *w)
{
    return (int64_t)w->text.len - 1 - w->at;
}

static bool is_germanic(const Word *w)
{
    return starts(w, "VAN |VON |SCH");
}

/* One letter, or two if the next is one of these. */
static int with_next(const Word *w, const char *choices)
{
    return 1 + has(w, 1, choices);
}

static Sound sound_of_ch(const Word *w)
{
    if (w->at > 0 && has(w, 0, "CHAE"))
        return (Sound){"K", "X", 2};
    if (w->at == 0 && has(w, 1, "HARAC|HARIS|HOR|HYM|HIA|HEM") && !starts(w, "CHORE"))
        return both("K", 2);
    if (is_germanic(w) || has(w, -2, "ORCHES|ARCHIT|ORCHID") || has(w, 2, "T|S") ||
        ((w->at == 0 || has(w, -1, "A|O|U|E")) && has(w, 2, "L|R|N|M|B|H|F|V|W| ")))
        return both("K", 2);
    if (w->at == 0)
        return both("X", 2);
    return starts(w, "MC") ? both("K", 2) : (Sound){"X", "K", 2};
}

static Sound sound_of_c(const Word *w)
{
    if (w->at > 1 && !is_vowel(w, -2) && has(w, -1, "ACH") && !has(w, 2, "I") &&
        (!has(w, 2, "E") || has(w, -2, "BACHER|MACHER")))
        return both("K", 2);
    if (w->at == 0 && has(w, 0, "CAESAR"))
        return both("S", 2);
    if (has(w, 0, "CHIA"))
        return both("K", 2);
    if (has(w, 0, "CH"))
        return sound_of_ch(w);
    if (has(w, 0, "CZ") && !has(w, -2, "WICZ"))
        return (Sound){"S", "X", 2};
    if (has(w, 1, "CIA"))
        return both("X", 3);
    if (has(w, 0, "CC") && !(w->at == 1 && starts(w, "M"))) {
        if (!has(w, 2, "I|E|H") || has(w, 2, "HU"))
            return both("K", 2);
        return both((w->at == 1 && starts(w, "A")) || has(w, -1, "UCCEE|UCCES") ? "KS" : "X", 3);
    }
    if (has(w, 0, "CK|CG|CQ"))
        return both("K", 2);
    if (has(w, 0, "CI|CE|CY"))
        return (Sound){"S", has(w, 0, "CIO|CIE|CIA") ? "X" : "S", 2};
    if (has(w, 1, " C| Q| G"))
        return both("K", 3);
    return both("K", has(w, 1, "CE|CI") ? 1 : with_next(w, "C|K|Q"));
}

static Sound sound_of_d(const Word *w)
{
    if (has(w, 0, "DG"))
        return has(w, 2, "I|E|Y") ? both("J", 3) : both("TK", 2);
    return both("T", with_next(w, "T|D"));
}

static Sound sound_of_gh(const Word *w)
{
    if (w->at > 0 && !is_vowel(w, -1))
        return both("K", 2);
    if (w->at == 0)
        return both(has(w, 2, "I") ? "J" : "K", 2);
    if (has(w, -2, "B|H|D") || has(w, -3, "B|H|D") || has(w, -4, "B|H"))
        return both("", 2);
    if (has(w, -1, "U") && has(w, -3, "C|G|L|R|T"))
        return both("F", 2);
    return both(has(w, -1, "I") ? "" : "K", 2);
}

static Sound sound_of_g(const Word *w)
{
    if (has(w, 1, "H"))
        return sound_of_gh(w);
    if (has(w, 1, "N")) {
        if (w->at == 1 && is_vowel(w, -1) && !w->is_slavic)
            return (Sound){"KN", "N", 2};
        return has(w, 2, "EY") || w->is_slavic ? both("KN", 2) : (Sound){"N", "KN", 2};
    }
    if (has(w, 1, "LI") && !w->is_slavic)
        return (Sound){"KL", "L", 2};
    if (w->at == 0 && has(w, 1, "Y|ES|EP|EB|EL|EY|IB|IL|IN|IE|EI|ER"))
        return (Sound){"K", "J", 2};
    if (has(w, 1, "ER|Y") && !starts(w, "DANGER|RANGER|MANGER") && !has(w, -1, "E|I|RGY|OGY"))
        return (Sound){"K", "J", 2};
    if (!has(w, 1, "E|I|Y") && !has(w, -1, "AGGI|OGGI"))
        return both("K", with_next(w, "G"));
    if (is_germanic(w) || has(w, 1, "ET"))
        return both("K", 2);
    return (Sound){"J", has(w, 1, "IER ") ? "J" : "K", 2};
}

static Sound sound_of_j(const Word *w)
{
    int length = with_next(w, "J");

    if (has(w, 0, "JOSE") || starts(w, "SAN "))
        return (Sound){(w->at == 0 && has(w, 4, " ")) || starts(w, "SAN ") ? "H" : "J", "H", 1};
    if (w->at == 0)
        return (Sound){"J", "A", length};
    if (is_vowel(w, -1) && !w->is_slavic && has(w, 1, "A|O"))
        return (Sound){"J", "H", length};
    if (remaining(w) == 0)
        return (Sound){"J", "", length};
    return both(has(w, 1, "L|T|K|S|N|M|B|Z") || has(w, -1, "S|K|L") ? "" : "J", length);
}

static Sound sound_of_l(const Word *w)
{
    if (!has(w, 1, "L"))
        return both("L", 1);
    bool is_spanish =
        (remaining(w) == 2 && has(w, -1, "ILLO|ILLA|ALLE")) ||
        ((has(w, remaining(w) - 1, "AS|OS") || has(w, remaining(w), "A|O")) && has(w, -1, "ALLE"));

    return (Sound){"L", is_spanish ? "" : "L", 2};
}

static Sound sound_of_sc(const Word *w)
{
    if (!has(w, 2, "H"))
        return both(has(w, 2, "I|E|Y") ? "S" : "SK", 3);
    if (has(w, 3, "OO|ER|EN|UY|ED|EM"))
        return (Sound){has(w, 3, "ER|EN") ? "X" : "SK", "SK", 3};
    return (Sound){"X", w->at == 0 && !is_vowel(w, 3) && !has(w, 3, "W") ? "S" : "X", 3};
}

static Sound sound_of_s(const Word *w)
{
    if (has(w, -1, "ISL|YSL"))
        return both("", 1);
    if (w->at == 0 && has(w, 0, "SUGAR"))
        return (Sound){"X", "S", 1};
    if (has(w, 0, "SH"))
        return both(has(w, 1, "HEIM|HOEK|HOLM|HOLZ") ? "S" : "X", 2);
    if (has(w, 0, "SIO|SIA"))
        return (Sound){"S", w->is_slavic ? "S" : "X", 3};
    if ((w->at == 0 && has(w, 1, "M|N|L|W")) || has(w, 1, "Z"))
        return (Sound){"S", "X", with_next(w, "Z")};
    if (has(w, 0, "SC"))
        return sound_of_sc(w);
    return (Sound){remaining(w) == 0 && has(w, -2, "AI|OI") ? "" : "S", "S", with_next(w, "S|Z")};
}

static Sound sound_of_t(const Word *w)
{
    if (has(w, 0, "TION|TIA|TCH"))
        return both("X", 3);
    if (has(w, 0, "TH|TTH"))
        return (Sound){has(w, 2, "OM|AM") || is_germanic(w) ? "T" : "0", "T", 2};
    return both("T", with_next(w, "T|D"));
}

static Sound sound_of_w(const Word *w)
{
    bool is_first = w->at == 0 && (is_vowel(w, 1) || has(w, 0, "WH"));
    bool has_f = is_first && is_vowel(w, 1);

    if (has(w, 0, "WR"))
        return both("R", 2);
    if ((remaining(w) == 0 && is_vowel(w, -1)) || has(w, -1, "EWSKI|EWSKY|OWSKI|OWSKY") ||
        starts(w, "SCH"))
        return (Sound){"", "F", 1};
    if (has(w, 0, "WICZ|WITZ"))
        return is_first ? (Sound){"ATS", "FFX", 4} : (Sound){"TS", "FX", 4};
    return is_first ? (Sound){"A", has_f ? "F" : "A", 1} : both("", 1);
}

static Sound sound_of_z(const Word *w)
{
    if (has(w, 1, "H"))
        return both("J", 2);
    bool is_ts = has(w, 1, "ZO|ZI|ZA") || (w->is_slavic && w->at > 0 && !has(w, -1, "T"));

    return (Sound){"S", is_ts ? "TS" : "S", with_next(w, "Z")};
}

static Sound sound_of(const Word *w)
{
    if (is_vowel(w, 0))
        return both(w->at == 0 ? "A" : "", 1);
    switch (letter(w, 0)) {
    case 'B': return both("P", with_next(w, "B"));
    case 'C': return sound_of_c(w);
    case 'D': return sound_of_d(w);
    case 'F': return both("F", with_next(w, "F"));
    case 'G': return sound_of_g(w);
    case 'H': return (w->at == 0 || is_vowel(w, -1)) && is_vowel(w, 1) ? both("H", 2) : both("", 1);
    case 'J': return sound_of_j(w);
    case 'K': return both("K", with_next(w, "K"));
    case 'L': return sound_of_l(w);
    case 'M':
        return both("M", has(w, -1, "UMB") && (remaining(w) == 1 || has(w, 2, "ER"))
                             ? 2
                             : with_next(w, "M"));
    case 'N': return both("N", with_next(w, "N"));
    case 'P': return has(w, 1, "H") ? both("F", 2) : both("P", with_next(w, "P|B"));
    case 'Q': return both("K", with_next(w, "Q"));
    case 'R': {
        bool is_french =
            remaining(w) == 0 && !w->is_slavic && has(w, -2, "IE") && !has(w, -4, "ME|MA");
        return (Sound){is_french ? "" : "R", "R", with_next(w, "R")};
    }
    case 'S': return sound_of_s(w);
    case 'T': return sound_of_t(w);
    case 'V': return both("F", with_next(w, "V"));
    case 'W': return sound_of_w(w);
    case 'X':
        if (w->at == 0)
            return both("S", 1);
        return both(remaining(w) == 0 && has(w, -2, "AU|OU") ? "" : "KS", with_next(w, "C|X"));
    case 'Z': return sound_of_z(w);
    default: return both("", 1);
    }
}

/* The variant chooses the alternative code. */
DATUM_KERNEL(func_double_metaphone)
{
    Word word = {.text = datum_str(arg)};
    StrBuf *code = kernel_buffer(call);

    for (; word.at < (int64_t)word.text.len && !word.is_slavic; word.at++) {
        if (word.at % 4096 == 0 && ctx_check_cancel(call->ctx) != OK)
            return call->ctx->error.status;
        word.is_slavic = has(&word, 0, "W|K|CZ");
    }
    word.at = 0;
    word.at = has(&word, 0, "GN|KN|PN|WR|PS");
    for (uint32_t step = 0; word.at < (int64_t)word.text.len && code->len < CODE_LENGTH; step++) {
        Sound sound = sound_of(&word);

        if (step % 4096 == 0 && ctx_check_cancel(call->ctx) != OK)
            return call->ctx->error.status;
        strbuf_append_c(code, call->func->variant ? sound.alternative : sound.primary);
        word.at += sound.length;
    }
    return kernel_return(code->len ? str_make(code->ptr, MIN(code->len, CODE_LENGTH)) : STR(""),
                         out);
}
