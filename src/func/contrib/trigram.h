// SPDX-License-Identifier: Apache-2.0
//
// Trigrams as pg_trgm defines them: of each lower-cased word, padded with two blanks before and one
// after. Shared by the similarity functions and the trigram indexes. Any thread.
#ifndef DBASPOT_FUNC_CONTRIB_TRIGRAM_H
#define DBASPOT_FUNC_CONTRIB_TRIGRAM_H

#include "base/array.h"
#include "func/func.h"

/* Three characters of 21 bits, the first one highest. */
typedef uint64_t Trigram;
typedef ARRAY(Trigram) Trigrams;

/* Appends the trigrams in text order. An open end may be inside a word, and is not padded. */
Status trigrams_add(FuncCall *call, Str text, bool open_start, bool open_end, Trigrams *out);
Status trigrams_sort_unique(Ctx *ctx, Trigrams *trigrams);
void trigram_print(StrBuf *out, Trigram trigram);
/* The session's threshold for a combination of TRIGRAM_WORD and TRIGRAM_STRICT. */
Status trigram_threshold(FuncCall *call, int variant, double *out);

#endif
