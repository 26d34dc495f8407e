// SPDX-License-Identifier: Apache-2.0
//
// The change journal: a relation whose keys begin with the timestamp of the commit that wrote them.
// Writers leave that part zero, and it is filled in when the commit is installed. A scan at a
// snapshot therefore gives exactly the entries up to it, in commit order.
#ifndef DBASPOT_STORAGE_JOURNAL_JOURNAL_H
#define DBASPOT_STORAGE_JOURNAL_JOURNAL_H

#include "storage/storage.h"

/* A change stream numbers a commit's changes by the timestamps before the commit's own. It needs
   one for each write, and these few more. */
#define JOURNAL_SPARE_POSITIONS 4u

/* Big-endian. A set appends its id, since two sets can commit at one timestamp. */
typedef struct JournalKey {
    uint64_t ts, number;
} JournalKey;

static inline Str journal_key(JournalKey *key, Timestamp ts, uint64_t number)
{
    *key = (JournalKey){__builtin_bswap64(ts), __builtin_bswap64(number)};
    return str_make((const char *)key, sizeof *key);
}

static inline bool relation_is_journal(RelationId relation)
{
    return relation == RELATION_JOURNAL || relation == RELATION_HINTS || relation == RELATION_AUDIT;
}

/* Fills in the timestamp of such a relation's key, unless it has one. */
void journal_stamp(char *key, size_t key_bytes, Timestamp commit_ts);

/* The size of one storage's journal, kept up to date by journal_trim. Zeros at first, and again
   after a failure. One thread at a time. */
typedef struct JournalMeter {
    bool is_of_hints, is_of_audit;
    JournalKey first; /* no entry is before it */
    Timestamp counted_ts;
    uint64_t bytes;
} JournalMeter;

/* Adds some entries up to `floor_ts` to `deletions`, which the caller commits; none: all are gone.
 */
Status journal_trim(Ctx *ctx, Storage *storage, JournalMeter *meter, Timestamp floor_ts,
                    WriteSet *deletions);

#endif
