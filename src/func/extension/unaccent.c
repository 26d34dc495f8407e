// SPDX-License-Identifier: Apache-2.0
//
// unaccent. PostgreSQL's rules are derived from Unicode's decompositions and from CLDR's Latin-
// ASCII transform; this applies ICU's copy of both, one character at a time.
#include "func/extension/unaccent.h"

#include "base/map.h"
#include "func/datum_kernel.h"
#include "types/search/config.h"

#include <unicode/uchar.h>
#include <unicode/ustring.h>
#include <unicode/utf8.h>
#include <unicode/utrans.h>

#define UNITS_MAX 32

typedef struct Unaccent {
    UTransliterator *rules;
    U64Map *known; /* code point -> its replacement */
} Unaccent;

static void close_rules(void *rules)
{
    utrans_close(rules);
}

/* NULL if ICU fails. */
static const char *replacement(FuncCall *call, void **state, UChar32 code)
{
    /* A filter at the very start would apply to all steps. */
    static const UChar id[] = u"Null; [[[:Greek:]&[:L:]]\u0401\u0451] NFD; Latin-ASCII; "
                              u"[\u0300-\u0362\u20dd-\u20e0\u20e2-\u20e4] Remove";
    Unaccent *self = *state;
    UErrorCode error = U_ZERO_ERROR;
    UChar units[UNITS_MAX];
    char bytes[3 * UNITS_MAX + 1];
    int32_t length = 0;

    if (self == NULL) {
        self = *state = scope_new(call->state_scope, Unaccent);
        self->known = u64map_new(call->state_scope);
        self->rules = utrans_openU(id, -1, UTRANS_FORWARD, NULL, 0, NULL, &error);
        scope_defer(call->state_scope, close_rules, self->rules);
    }
    char *found = u64map_get(self->known, (uint64_t)code);
    if (found)
        return found;
    u_strFromUTF32(units, UNITS_MAX, &length, &code, 1, &error);
    int32_t limit = length;
    utrans_transUChars(self->rules, units, &length, UNITS_MAX, 0, &limit, &error);
    u_strToUTF8(bytes, sizeof bytes, NULL, units, length, &error);
    if (U_FAILURE(error))
        return NULL;
    Str text = str_from(bytes);
    found = str_to_c(call->state_scope, text.len > 1 ? str_trim(text) : text);
    u64map_put(self->known, (uint64_t)code, found);
    return found;
}

Status unaccent_append(FuncCall *call, void **state, Str text, StrBuf *out)
{
    Status st = OK;
    UChar32 code;

    for (size_t at = 0, start = 0; at < text.len; start = at) {
        TRY(ctx_check_cancel(call->ctx));
        U8_NEXT_UNSAFE(text.ptr, at, code);
        if (code < 0x80 || u_isUWhiteSpace(code)) {
            strbuf_append(out, text.ptr + start, at - start);
            continue;
        }
        const char *letters = replacement(call, state, code);
        if (letters == NULL)
            FAIL(call->ctx, E_INTERNAL, "ICU could not transliterate U+%04X", code);
        strbuf_append_c(out, letters);
    }

done:
    return st;
}

DATUM_KERNEL(func_unaccent)
{
    Status st = OK;
    StrBuf *plain = kernel_buffer(call);

    if (call->args_count == 2 && arg[0].int64 != TS_DICTIONARY_UNACCENT)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "unaccent() supports only its own dictionary");
    TRY(unaccent_append(call, &call->state, datum_str(&arg[call->args_count - 1]), plain));
    TRY(kernel_return(strbuf_str(plain), out));
done:
    return st;
}
