// SPDX-License-Identifier: Apache-2.0
//
// The order of tuples, as a sequence of 64-bit words that are read from their fields. Tuples
// compare as their first words do, then as their second words, and so on. So a sort moves only one
// word and one pointer for each row, and reads a later word only where the earlier ones are equal.
// Numbers and strings that order bytewise are read as they are stored. Any other key is kept in a
// field of its own, as its normalised key (types/key.h). Any thread.
#ifndef DBASPOT_EXEC_SORT_ORDER_H
#define DBASPOT_EXEC_SORT_ORDER_H

#include "exec/tuple.h"
#include "types/key.h"

typedef struct SortEntry {
    uint64_t word; /* the one that the sort has reached */
    Tuple tuple;
} SortEntry;

typedef struct OrderKey {
    TupleField field;
    uint64_t inversion; /* all ones if descending, else 0 */
    uint64_t null_word; /* 0 if NULLs come first, else all ones */
} OrderKey;

typedef struct SortOrder {
    const TupleLayout *layout;
    const OrderKey *keys;
    uint32_t keys_count;
} SortOrder;

/* Names a word. Zeroed, it is the first one. `key` is keys_count after the last one. */
typedef struct SortStep {
    uint32_t key;
    uint32_t part; /* of a string: a byte offset */
} SortStep;

/* Whether values of this column are read as they are, without a normalised key. */
bool order_reads_plainly(const KeyColumn *column);
OrderKey order_key_of(const KeyColumn *column, const TupleField *field);

static inline bool order_has_ended(const SortOrder *order, SortStep step)
{
    return step.key == order->keys_count;
}

/* The word that orders tuples which all have `word` at `step`. */
SortStep order_next_step(const SortOrder *order, SortStep step, uint64_t word);
/* Sets the words of the entries. REQUIRES: their tuples agree in all earlier words. */
void order_load_words(const SortOrder *order, SortStep step, SortEntry *entries, size_t count);
/* How many bytes of a string, from `step` on, all entries share with the tuple `like`. It is 0 for
   other types, and where they share less than a word. */
uint32_t order_shared_bytes(const SortOrder *order, SortStep step, Tuple like,
                            const SortEntry *entries, size_t count);

/* The first word of a tuple; 0 if the order has no keys. */
uint64_t order_first_word(const SortOrder *order, Tuple tuple);
/* The first words of a vector's rows. REQUIRES: the column is read plainly. */
void order_first_words(const KeyColumn *column, const Vector *v, uint32_t rows, uint64_t *out);
int order_compare(const SortOrder *order, Tuple a, Tuple b);
/* Keeps those of rows[0..count) that come strictly before `tuple`, and returns their number.
   keys[i] has the values of the i-th key's field. */
uint32_t order_select_before(const SortOrder *order, const Vector *const *keys, Tuple tuple,
                             uint32_t *rows, uint32_t count);

#endif
