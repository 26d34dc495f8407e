// SPDX-License-Identifier: Apache-2.0
//
// tsvector. Bytes, little-endian: the number of lexemes (4), the end of each entry (4 each), then
// the entries in lexeme order: the lexeme's length (2), the lexeme, its positions (2 each). A
// position has its weight in the two highest bits, from D = 0 to A = 3. Any thread.
#ifndef DBASPOT_TYPES_SEARCH_TSVECTOR_H
#define DBASPOT_TYPES_SEARCH_TSVECTOR_H

#include "base/array.h"
#include "types/ops.h"

#define TS_LEXEME_BYTES_MAX 2046
#define TS_POSITION_MAX     16383
#define TS_POSITIONS_MAX    256
#define TS_WEIGHT_SHIFT     14

typedef struct TsEntry {
    Str lexeme;
    const char *positions;
    uint32_t positions_count;
} TsEntry;

uint32_t tsvector_count(Str vector);
TsEntry tsvector_entry(Str vector, uint32_t at);
/* The entries [*first, *end) that equal the lexeme or, with `prefix`, start with it. */
void tsvector_find(Str vector, Str lexeme, bool prefix, uint32_t *first, uint32_t *end);

static inline uint16_t ts_entry_position(const TsEntry *entry, uint32_t at)
{
    uint16_t position;

    memcpy(&position, entry->positions + at * sizeof position, sizeof position);
    return position;
}

/* 3 for 'A' or 'a' down to 0 for D; -1 for other characters. */
static inline int ts_weight(char letter)
{
    return (letter | 32) >= 'a' && (letter | 32) <= 'd' ? 'd' - (letter | 32) : -1;
}

/* One occurrence of a lexeme. */
typedef struct TsWord {
    Str lexeme;
    uint32_t position; /* 0: none */
    uint8_t weight;
} TsWord;
typedef ARRAY(TsWord) TsWords;

/* Appends within the memory budget of `scope`. */
Status ts_words_add(Ctx *ctx, Scope *scope, TsWords *words, TsWord word);
Status tsvector_words(Ctx *ctx, Scope *scope, Str vector, TsWords *out);
/* Sorts the words and packs them. */
Status tsvector_make(Ctx *ctx, Scope *scope, TsWords *words, Datum *out);

/* Reads a lexeme at *at of a terminated text: in quotes, or up to a blank or one of `ends`. False
 * if it is empty or unfinished. */
bool ts_read_lexeme(const char **at, const char *ends, StrBuf *out);
void ts_print_lexeme(StrBuf *out, Str lexeme);
Status ts_check_lexeme(Ctx *ctx, Str lexeme);

#endif
