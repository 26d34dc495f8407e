// SPDX-License-Identifier: Apache-2.0
//
// The grammar's key words, for those who quote identifiers (quote.h) or ask for the list
// (pg_get_keywords). Immutable; any thread.
#include "func/func_int.h"
#include "func/quote.h"

#define KEYWORD_LENGTH_MAX 31u

typedef struct Keyword {
    const char *word;
    char category;
    bool is_label;
} Keyword;

static const Keyword keywords[] = {
#define KEYWORD(word, category, is_label) {word, category, is_label},
#include "func/keywords.def"
#undef KEYWORD
};

/* The binder asks for every column of every table, so no word's length is computed. */
static inline int compare_word(Str name, const char *word)
{
    size_t at = 0;

    while (at < name.len && word[at] && name.ptr[at] == word[at])
        at++;
    return at == name.len                              ? -(word[at] != '\0')
           : (uint8_t)name.ptr[at] < (uint8_t)word[at] ? -1
                                                       : 1;
}

/* By the first and the last letter. */
static uint8_t bucket_of(Str word)
{
    return (uint8_t)(word.ptr[0] * 27 + word.ptr[word.len - 1]);
}

/* Bit n: the bucket has a word of n letters that needs quotes. Bit 0 is always set. */
static uint32_t reserved_lengths(uint8_t bucket)
{
    static _Atomic uint32_t known[UINT8_MAX + 1];
    uint32_t lengths = atomic_load_explicit(&known[bucket], memory_order_relaxed);

    if (lengths)
        return lengths;
    for (size_t i = 0; i < ARRAY_COUNT(keywords); i++) {
        Str word = str_make(keywords[i].word, strlen(keywords[i].word));
        if (keywords[i].category != 'U' && bucket_of(word) == bucket)
            lengths |= 1u << word.len;
    }
    atomic_store_explicit(&known[bucket], lengths | 1, memory_order_relaxed);
    return lengths | 1;
}

bool quote_is_reserved(Str name)
{
    size_t low = 0;
    size_t high = ARRAY_COUNT(keywords);

    if (name.len == 0 || name.len > KEYWORD_LENGTH_MAX ||
        !(reserved_lengths(bucket_of(name)) >> name.len & 1))
        return false;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = compare_word(name, keywords[middle].word);
        if (order == 0)
            return keywords[middle].category != 'U';
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return false;
}

static const char *category_words(char category)
{
    switch (category) {
    case 'U': return "unreserved";
    case 'C': return "unreserved (cannot be function or type name)";
    case 'T': return "reserved (can be function or type name)";
    default: return "reserved";
    }
}

static void put(Batch *out, uint32_t column, const char *text, size_t length)
{
    vector_flat(&out->columns[column], StrView)[out->rows_count] = strview_make(text, length);
}

/* There are fewer than a batch holds. */
Status set_keywords(UNUSED FuncCall *call, UNUSED const Datum *args, UNUSED uint32_t args_count,
                    Batch *out, bool *done)
{
    static_assert(ARRAY_COUNT(keywords) <= BATCH_ROWS_MAX, "the key words fit into a batch");

    if (out->rows_count > 0)
        return OK;
    for (size_t i = 0; i < ARRAY_COUNT(keywords); i++) {
        const Keyword *word = &keywords[i];
        const char *category = category_words(word->category);
        const char *label = word->is_label ? "can be bare label" : "requires AS";
        put(out, 0, word->word, strlen(word->word));
        put(out, 1, &word->category, 1);
        vector_flat(&out->columns[2], uint8_t)[out->rows_count] = word->is_label;
        put(out, 3, category, strlen(category));
        put(out, 4, label, strlen(label));
        out->rows_count++;
    }
    *done = true;
    return OK;
}
