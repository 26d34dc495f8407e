// SPDX-License-Identifier: Apache-2.0
//
// The rules that keep a set's log in commit timestamp order although the home group or an anchor
// chooses the timestamps of distributed transactions. A prepared transaction has a lower bound for
// its timestamp, and nothing is logged at or above that bound before it (SHARD-1). Pure state,
// which order_test.c drives through seeded schedules.
#ifndef DBASPOT_SHARD_SET_ORDER_H
#define DBASPOT_SHARD_SET_ORDER_H

#include "storage/relation.h"

/* Timestamps that a new bound leaves for other commits. */
#define ORDER_ROOM ((Timestamp)1 << TIMESTAMP_COUNTER_BITS)

/* The group that decides (a byte; 0: the home group), its term, and a number within that.
   Big-endian, so that names sort as keys. */
typedef struct TxnName {
    uint64_t parts[2];
} TxnName;

static inline TxnName txn_name(uint64_t term, uint64_t number)
{
    return (TxnName){{__builtin_bswap64(term), __builtin_bswap64(number)}};
}

static inline Str txn_name_key(const TxnName *name)
{
    return str_make((const char *)name, sizeof *name);
}

static inline TxnName txn_name_anchored(uint32_t anchor, uint64_t term, uint64_t number)
{
    return txn_name((uint64_t)anchor << 56 | term, number);
}

static inline uint32_t txn_name_anchor(TxnName name)
{
    return (uint32_t)(__builtin_bswap64(name.parts[0]) >> 56);
}

/* Of the group that decides. */
static inline uint64_t txn_name_term(TxnName name)
{
    return __builtin_bswap64(name.parts[0]) << 8 >> 8;
}

static inline bool txn_name_is_before(TxnName a, TxnName b)
{
    return memcmp(&a, &b, sizeof a) < 0;
}

/* PREPARE TRANSACTION names its branches by a random number, so the name outlives terms and
 * clusters. */
static inline TxnName txn_name_held(uint64_t random)
{
    return txn_name(0, random | 1);
}

static inline bool txn_name_is_held(TxnName name)
{
    return name.parts[0] == 0;
}

typedef enum Outcome {
    OUTCOME_OPEN = 0,
    OUTCOME_COMMITTED = 1,
    OUTCOME_ABORTED = 2,
    OUTCOME_HELD = 3, /* it has no bound, since it cannot commit before order_resume (SHARD-15) */
} Outcome;

typedef struct OrderEntry {
    struct OrderEntry *next;
    TxnName name;
    Outcome outcome;
    Timestamp ts;    /* the commit timestamp, or while it is open a lower bound */
    bool is_resumed; /* since the last question about it was sent */
} OrderEntry;

typedef struct CommitOrder {
    Timestamp last_ts; /* of the log */
    Timestamp read_ts; /* the greatest that was read at */
    OrderEntry *entries;
    /* The set may have been repaired. Its founding is then logged before the prepared transactions
           that it inherited, which are installed later than they committed. */
    bool is_refounded;
} CommitOrder;

/* What the coordinator allows a commit in one set. */
typedef struct CommitWindow {
    Timestamp floor_ts; /* exclusive */
    Timestamp now_ts;   /* preferred */
    Timestamp limit_ts; /* inclusive */
    uint64_t anchor;    /* the set itself, if others will commit at the same timestamp; else 0 */
} CommitWindow;

/* The next record's timestamp. `window` NULL: the record has no rows that readers see. 0: the
   window has passed. It may be used only if order_blocker finds nothing at it. */
Timestamp order_next_ts(const CommitOrder *order, const CommitWindow *window);
/* The first entry after `from` (NULL: the start) that may commit at or below `ts`; NULL: none. */
OrderEntry *order_blocker(const CommitOrder *order, const OrderEntry *from, Timestamp ts);
/* The committed entry that is next in the log; NULL: none is certain to be. */
OrderEntry *order_ready(const CommitOrder *order);

/* After its prepare is in the log; `is_inherited`: by an earlier leader. */
void order_add(CommitOrder *order, OrderEntry *entry, bool is_inherited);
void order_remove(CommitOrder *order, const OrderEntry *entry);
OrderEntry *order_find(const CommitOrder *order, TxnName name);
/* Takes in what the coordinator says; repeated, late and unknown answers are harmless. */
void order_learn(CommitOrder *order, TxnName name, Outcome outcome, Timestamp ts);

/* COMMIT PREPARED has begun; returns the least commit timestamp. */
Timestamp order_resume(const CommitOrder *order, OrderEntry *entry);

/* After order_learn of everything that the anchor has decided above `after_ts` and up to `ts`, one
   of its commits: its other transactions come later. */
void order_learn_rest(CommitOrder *order, uint32_t anchor, Timestamp after_ts, Timestamp ts);

#endif
