// SPDX-License-Identifier: Apache-2.0
//
// What a site knows of one key of a multi-writer table: a vector clock, and the versions that no
// known write has superseded. Merging is commutative, associative and idempotent. Pure functions.
#ifndef DBASPOT_SYNC_RECORD_H
#define DBASPOT_SYNC_RECORD_H

#include "base/array.h"
#include "base/bytes.h"

#define SYNC_RECORD_BYTES_MAX ((size_t)32 << 20)

/* Names one write. */
typedef struct Dot {
    uint64_t site, counter;
} Dot;

typedef struct SyncValue {
    Str text;         /* absent: NULL */
    uint64_t time_us; /* when it last changed; 0: the column is newer than the row, and unset */
    Str shares;       /* of a counter (counter.h); else empty */
} SyncValue;

/* Columns past `count` were added later, and are NULL. */
typedef struct Sibling {
    Dot dot;
    uint64_t time_us;
    uint32_t count; /* 0: a deletion */
    SyncValue *values;
} Sibling;

/* Zeros for an unknown key. */
typedef struct SyncRecord {
    ARRAY(Dot) clock;        /* by site */
    ARRAY(Sibling) siblings; /* by time, then by site */
} SyncRecord;

/* Equal records have equal bytes; those of an unknown key are empty. */
Str sync_record_encode(Scope *scope, const SyncRecord *record);
/* The values point into `bytes`. */
Status sync_record_decode(Ctx *ctx, Scope *scope, Str bytes, SyncRecord *out);

bool sync_record_knows(const SyncRecord *record, Dot dot);
SyncRecord sync_record_merge(Scope *scope, const SyncRecord *a, const SyncRecord *b);
/* A fill gives values to columns that are newer than the row. It keeps the row's time, so it loses
   against every concurrent write, and adds only its columns to the winner. */
typedef enum SyncFill { FILL_NEVER, FILL_IF_ONLY_UNSET, FILL_ALWAYS } SyncFill;

typedef struct SyncRules {
    bool by_column;
    SyncFill fill;
    const bool *is_counter; /* by column; NULL: none */
    bool resets_counters;   /* a new row's values replace those of concurrent writes */
} SyncRules;

/* Supersedes all siblings. The write's counter and time are lower bounds. */
SyncRecord sync_record_write(Scope *scope, const SyncRecord *old, Sibling write, SyncRules rules);
/* The newest sibling, with its counters added up, and the newest value of each column that it has
   not set; `by_column`: of all columns. */
Sibling sync_record_visible(Scope *scope, const SyncRecord *record, bool by_column);

/* Whether the record has one sibling, with the values of `write`. */
bool sync_record_is_only(const SyncRecord *record, const Sibling *write, const bool *is_counter);

static inline bool sync_record_is_live(const SyncRecord *record)
{
    return record->siblings.count && array_last(&record->siblings).count;
}

static inline SyncValue sibling_value(const Sibling *sibling, uint32_t at)
{
    return at < sibling->count ? sibling->values[at] : (SyncValue){0};
}

#endif
