// SPDX-License-Identifier: Apache-2.0
//
// The parsed form of a stub, and access to the overflow relation. Private to this folder;
// README.md has the formats.
#ifndef DBASPOT_STORAGE_OVERFLOW_STUB_H
#define DBASPOT_STORAGE_OVERFLOW_STUB_H

#include "base/bytes.h"
#include "storage/overflow/overflow.h"

/* In place of a column id: the entry that lists the ids of a row's values. */
#define OVERFLOW_DIRECTORY UINT32_MAX

typedef struct Stub {
    uint32_t ends_at, variable_count; /* of the row's layout (row_int.h) */
    Str columns;                      /* u32 column ids of the values */
    Str slots;   /* u32 each, ascending: their numbers among the variable-width columns */
    Str row;     /* with placeholders */
    Str carried; /* before it is stored: a counted string for each value */
} Stub;

/* Checks that the row's offsets are in order and within it. */
Status stub_parse(Ctx *ctx, Str bytes, Stub *out);

static inline uint32_t stub_word(Str list, size_t at)
{
    uint32_t word;

    memcpy(&word, list.ptr + at * sizeof word, sizeof word);
    return word;
}

static inline bool stub_lists(Str columns, uint32_t column_id)
{
    for (size_t i = 0; i < columns.len / sizeof column_id; i++) {
        if (stub_word(columns, i) == column_id)
            return true;
    }
    return false;
}

KeyPlace overflow_place(Scope *scope, const KeyPlace *row, uint32_t column_id);
/* The entry's value; its ptr is NULL if there is none. */
Status overflow_get(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyPlace entry, Str *out);

#endif
