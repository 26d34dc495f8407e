// SPDX-License-Identifier: Apache-2.0
//
// Collation and case mapping by ICU locale, such as "de" or "und-u-kn-true".
// A Collator belongs to one thread; the rest is for any.
#ifndef DBASPOT_TYPES_COLLATION_ICU_H
#define DBASPOT_TYPES_COLLATION_ICU_H

#include "base/str.h"

typedef struct Collator Collator;

/* It is closed with the scope. 22023 for a locale that ICU rejects. */
Status collator_open(Ctx *ctx, Scope *scope, const char *locale, Collator **out);
/* Appends bytes whose memcmp order is the locale's order of the texts. */
Status collator_sort_key(Ctx *ctx, Collator *collator, Str text, StrBuf *out);
Status collator_map_case(Ctx *ctx, Collator *collator, Str text, bool upper, StrBuf *out);

/* The language tag of ICU's locale number `at`, the root locale first; NULL past the last. */
const char *icu_locale_at(Scope *scope, uint32_t at);

#endif
