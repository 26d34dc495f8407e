// SPDX-License-Identifier: Apache-2.0
//
// The adapter of ICU's collation and locale services.
// See icu.h.
#include "types/collation/icu.h"

#include <unicode/ucasemap.h>
#include <unicode/ucol.h>

#define KEY_PART_BYTES 1024

struct Collator {
    UCollator *order;
    UCaseMap *cases;
};

static Status check(Ctx *ctx, UErrorCode code)
{
    return U_SUCCESS(code) ? OK
                           : error_raise(ctx, E_INVALID_PARAMETER_VALUE, "ICU collation failed: %s",
                                         u_errorName(code));
}

static void close_collator(void *collator)
{
    ucol_close(((Collator *)collator)->order);
    ucasemap_close(((Collator *)collator)->cases);
}

#define LOCALE_BYTES_MAX 1024
#define CASE_PIECE_BYTES ((size_t)256 << 10)

/* Turkish and Azerbaijani fold I to a dotless i. */
static uint32_t fold_options(const char *locale)
{
    char language[ULOC_LANG_CAPACITY] = {0};

    uloc_getLanguage(locale, language, sizeof language - 1, &(UErrorCode){U_ZERO_ERROR});
    if (strcmp(language, "tr") == 0 || strcmp(language, "az") == 0)
        return U_FOLD_CASE_EXCLUDE_SPECIAL_I;
    return U_FOLD_CASE_DEFAULT;
}

Status collator_open(Ctx *ctx, Scope *scope, const char *locale, Collator **out)
{
    UErrorCode code = U_ZERO_ERROR;

    if (strnlen(locale, LOCALE_BYTES_MAX + 1) > LOCALE_BYTES_MAX)
        return check(ctx, U_ILLEGAL_ARGUMENT_ERROR);
    locale += *locale == LOCALE_NONDETERMINISTIC;
    *out = scope_new(scope, Collator);
    (*out)->order = ucol_open(locale, &code);
    (*out)->cases = ucasemap_open(locale, fold_options(locale), &code);
    scope_defer(scope, close_collator, *out);
    return check(ctx, code);
}

/* ICU cannot be interrupted, but its input can end early. */
typedef struct CancellableText {
    UCharIterator characters;
    UCharIteratorNext *next;
    Ctx *ctx;
    uint16_t ticks;
    Status status;
} CancellableText;

static UChar32 next_unless_cancelled(UCharIterator *characters)
{
    CancellableText *text = (CancellableText *)characters;

    if (++text->ticks == 0 && text->status == OK)
        text->status = ctx_check_cancel(text->ctx);
    return text->status == OK ? text->next(characters) : U_SENTINEL;
}

static UErrorCode append_key(const Collator *collator, UCharIterator *text, size_t length,
                             StrBuf *out)
{
    UErrorCode code = U_ZERO_ERROR;
    int32_t room = (int32_t)length + KEY_PART_BYTES, written = room;
    uint32_t state[2] = {0};

    while (written == room && U_SUCCESS(code)) {
        written = ucol_nextSortKeyPart(collator->order, text, state,
                                       (uint8_t *)strbuf_reserve(out, (size_t)room), room, &code);
        out->len += (size_t)written;
    }
    return code;
}

Status collator_sort_key(Ctx *ctx, Collator *collator, Str text, StrBuf *out)
{
    CancellableText input = {.ctx = ctx};

    uiter_setUTF8(&input.characters, text.ptr, (int32_t)text.len);
    input.next = input.characters.next;
    input.characters.next = next_unless_cancelled;
    UErrorCode code = append_key(collator, &input.characters, text.len, out);
    return input.status == OK ? check(ctx, code) : input.status;
}

void collator_append_key(const Collator *collator, Str text, StrBuf *out)
{
    UCharIterator characters;

    uiter_setUTF8(&characters, text.ptr, (int32_t)text.len);
    UErrorCode code = append_key(collator, &characters, text.len, out);
    ASSERT(U_SUCCESS(code)); /* An open collator fails only if malloc does. */
}

const char *collator_version(Scope *scope, const Collator *collator)
{
    UVersionInfo version;
    char text[U_MAX_VERSION_STRING_LENGTH];

    ucol_getVersion(collator->order, version);
    u_versionToString(version, text);
    return scope_strdup(scope, text);
}

static Status map_case(Ctx *ctx, Collator *collator, Str text, CaseMapping mapping, StrBuf *out)
{
    UErrorCode code = U_ZERO_ERROR;
    int32_t room = (int32_t)MIN(3 * text.len + 1, INT32_MAX), length = (int32_t)text.len, written;
    char *to = strbuf_reserve(out, (size_t)room);

    if (mapping == CASE_TITLE)
        written = ucasemap_utf8ToTitle(collator->cases, to, room, text.ptr, length, &code);
    else if (mapping == CASE_FOLD)
        written = ucasemap_utf8FoldCase(collator->cases, to, room, text.ptr, length, &code);
    else if (mapping == CASE_UPPER)
        written = ucasemap_utf8ToUpper(collator->cases, to, room, text.ptr, length, &code);
    else
        written = ucasemap_utf8ToLower(collator->cases, to, room, text.ptr, length, &code);
    out->len += U_SUCCESS(code) ? (size_t)written : 0;
    return check(ctx, code);
}

/* A long text is cut between a space and an ASCII character, where no mapping has a context. */
Status collator_map_case(Ctx *ctx, Collator *collator, Str text, CaseMapping mapping, StrBuf *out)
{
    Status st = OK;

    for (size_t at = CASE_PIECE_BYTES; at < text.len; at++) {
        if (text.ptr[at - 1] != ' ' || (text.ptr[at] & 0x80))
            continue;
        TRY(map_case(ctx, collator, str_make(text.ptr, at), mapping, out));
        TRY(ctx_check_cancel(ctx));
        text = str_make(text.ptr + at, text.len - at);
        at = CASE_PIECE_BYTES;
    }
    st = map_case(ctx, collator, text, mapping, out);
done:
    return st;
}

const char *icu_locale_at(Scope *scope, uint32_t at)
{
    UErrorCode code = U_ZERO_ERROR;
    char tag[ULOC_FULLNAME_CAPACITY] = {0};

    if (at > (uint32_t)uloc_countAvailable())
        return NULL;
    uloc_toLanguageTag(at ? uloc_getAvailable((int32_t)at - 1) : "", tag, sizeof tag - 1, false,
                       &code);
    return scope_strdup(scope, tag);
}
