// SPDX-License-Identifier: Apache-2.0
//
// Collation and case mapping by ICU locale, such as "de" or "und-u-kn-true".
// Any thread, except that a Collator maps case for one thread at a time.
#ifndef DBASPOT_TYPES_COLLATION_ICU_H
#define DBASPOT_TYPES_COLLATION_ICU_H

#include "base/str.h"

typedef struct Collator Collator;

/* Before a locale: texts with the same sort key are equal, whatever their bytes. */
#define LOCALE_NONDETERMINISTIC '~'

static inline bool locale_is_nondeterministic(Str locale)
{
    return locale.len && locale.ptr[0] == LOCALE_NONDETERMINISTIC;
}

/* It is closed with the scope. 22023 for a locale that ICU rejects. */
Status collator_open(Ctx *ctx, Scope *scope, const char *locale, Collator **out);
/* Appends bytes whose memcmp order is the locale's order of the texts. */
Status collator_sort_key(Ctx *ctx, Collator *collator, Str text, StrBuf *out);
/* The same for short texts: it cannot be cancelled. */
void collator_append_key(const Collator *collator, Str text, StrBuf *out);
/* Collators of one locale with the same version make the same sort keys. */
const char *collator_version(Scope *scope, const Collator *collator);

typedef enum CaseMapping { CASE_LOWER, CASE_UPPER, CASE_TITLE, CASE_FOLD } CaseMapping;
Status collator_map_case(Ctx *ctx, Collator *collator, Str text, CaseMapping mapping, StrBuf *out);

/* The language tag of ICU's locale number `at`, the root locale first; NULL past the last. */
const char *icu_locale_at(Scope *scope, uint32_t at);

#endif
