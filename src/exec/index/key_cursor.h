// SPDX-License-Identifier: Apache-2.0
//
// Finds the rows within a scan's bounds or branches, for one outer row at a time, and fetches them
// in batches. Index scans and index joins share it. Belongs to one worker.
#ifndef DBASPOT_EXEC_INDEX_KEY_CURSOR_H
#define DBASPOT_EXEC_INDEX_KEY_CURSOR_H

#include "exec/scan.h"

typedef struct KeyCursor KeyCursor;

/* Rows to fetch. Zeroed is empty. */
typedef struct RowKeys {
    uint32_t count, capacity;
    Str *keys;
    Str *entries;    /* of an index-only scan */
    bool *found;     /* set by the fetch */
    uint32_t *outer; /* the row of the seek */
} RowKeys;

/* `outer`: the columns that the bounds see; NULL for none. */
Status key_cursor_new(Worker *worker, const Plan *scan, const Visible *outer, KeyCursor **out);
/* Evaluates the bounds for a batch of outer rows. */
Status key_cursor_eval(KeyCursor *cursor, const Batch *outer);
Status key_cursor_seek(KeyCursor *cursor, uint32_t row);
/* After a seek: there are more candidates than the plan allows, and the cursor gives none. */
bool key_cursor_overflowed(const KeyCursor *cursor);
/* After a seek: the ranges in key order, without overlaps. */
KeyRange *key_cursor_ranges(const KeyCursor *cursor, uint32_t *count);
/* Appends `max` keys in the scan's order, or fewer at the end. Their bytes go to `scope`. */
Status key_cursor_next(KeyCursor *cursor, Scope *scope, uint32_t max, RowKeys *out);
/* The scan's columns of the rows that exist, before its filters. */
Status key_cursor_fetch(KeyCursor *cursor, Scope *scope, const Snapshot *snapshot, RowKeys *rows,
                        Batch *out);

#endif
