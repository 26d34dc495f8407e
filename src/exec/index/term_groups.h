// SPDX-License-Identifier: Apache-2.0
//
// Groups the rows of a key range by their terms, in a hash table. What it gives to a sorter are
// blocks: a term and some of its row keys, ascending. So terms are sorted, not entries. One worker.
#ifndef DBASPOT_EXEC_INDEX_TERM_GROUPS_H
#define DBASPOT_EXEC_INDEX_TERM_GROUPS_H

#include "exec/sorter.h"
#include "func/index/opclass.h"

/* The columns of the sorter's tuples. A term begins with the number of its index column. */
enum { BLOCK_TERM, BLOCK_KEYS, BLOCK_COLUMNS };

typedef struct TermGroups TermGroups;

TermGroups *term_groups_new(Worker *worker);
/* Blocks are sorted by their terms and first row keys. It spills when the worker's memory is used.
 */
Sorter *term_groups_sorter(const TermGroups *groups);
/* Begins a row. REQUIRES: the rows since the last flush are neighbours in the table, in order. */
Status term_groups_add_row(TermGroups *groups, Str row_key);
/* Of the last row; they may repeat. */
Status term_groups_add_terms(TermGroups *groups, uint32_t column, const Terms *terms);
/* Gives the rows so far to the sorter. */
Status term_groups_flush(TermGroups *groups);
/* Pairs of a term and a row that were flushed. */
uint64_t term_groups_entries_count(const TermGroups *groups);

/* The next row key of a block: `shared` bytes of the one before it, then the suffix. */
static inline Str block_next_key(Str *keys, size_t *shared)
{
    const uint8_t *at = (const uint8_t *)keys->ptr;
    uint32_t length = at[1], head = 2;

    *shared = at[0];
    if (UNLIKELY(length == UINT8_MAX)) {
        memcpy(&length, at + head, sizeof length);
        head += sizeof length;
    }
    Str suffix = {keys->ptr + head, length};
    *keys = str_make(suffix.ptr + length, keys->len - head - length);
    return suffix;
}

#endif
