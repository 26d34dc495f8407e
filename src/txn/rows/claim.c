// SPDX-License-Identifier: Apache-2.0
//
// See claim.h. The key of a claim is the hash of its group, a name that no other claim has, and the
// entry. Each claimant also holds the group's key FOR KEY SHARE, so FOR UPDATE locks the group.
#include "txn/rows/claim.h"

#include "base/hash.h"
#include "os/clock.h"
#include "txn/rows/rows_int.h"

/* A new claim is compared with every claim of its group. */
#define CLAIMS_MAX 1000

typedef struct ClaimHeader {
    uint64_t group;
    uint64_t transaction;
    int64_t time_us; /* a prepared transaction's claims outlive the numbering of transactions */
} ClaimHeader;
static_assert(offsetof(ClaimHeader, transaction) == CLAIM_GROUP_BYTES, "the lock table hashes it");

/* Takes the claim. *out is the key of an earlier one that conflicts; empty: there is none. */
static Status join_group(Scope *scope, Txn *txn, const EntryClaim *claim, LockTag *own, Str *out)
{
    Status st = OK;
    ClaimHeader header = {hash_str(claim->group.key), txn->id, clock_wall_us()};
    char *key = scope_alloc(scope, sizeof header + claim->entry.len);
    bool conflicts = false;
    uint32_t count;
    Str *others;

    memcpy(key, &header, sizeof header);
    memcpy(key + sizeof header, claim->entry.ptr, claim->entry.len);
    *own = (LockTag){LOCK_CLAIM, claim->group.relation, {key, sizeof header + claim->entry.len}};
    *out = (Str){0};
    lock_join_group(txn->manager->locks, &txn->owner, own, scope, &others, &count);
    for (uint32_t i = 0; i < count && !conflicts; i++) {
        Str entry = {others[i].ptr + sizeof header, others[i].len - sizeof header};
        TRY(claim->conflicts(claim->arg, entry, &conflicts));
        if (conflicts)
            *out = others[i];
    }
done:
    return st;
}

Status txn_claim_entry(Ctx *ctx, Scope *scope, Txn *txn, const EntryClaim *claim,
                       TxnVerdict *verdict)
{
    Status st = OK;
    LockTable *locks = txn->manager->locks;
    LockTag own, other = {.kind = LOCK_CLAIM, .object = claim->group.relation};
    bool skipped;
    bool locks_group = claim->entry.len == 0 || relation_is_sharded(claim->group.relation) ||
                       ++txn->claims_count > CLAIMS_MAX;

    TRY(txn_lock_row(ctx, txn, claim->group.relation, claim->group.key,
                     locks_group ? ROW_UPDATE : ROW_KEY_SHARE, false, false, &skipped, verdict));
    while (!locks_group && *verdict == TXN_GRANTED) {
        TRY(join_group(scope, txn, claim, &own, &other.key));
        if (other.key.len == 0)
            break;
        /* Two waiters that conflict with each other would deadlock if both kept their claims. */
        lock_release_last(locks, &txn->owner, &own, 1u << CLAIM_HELD);
        TRY(txn_take_lock(ctx, txn, &other, CLAIM_AWAITED, verdict));
        if (*verdict == TXN_GRANTED)
            lock_release_last(locks, &txn->owner, &other, 1u << CLAIM_AWAITED);
    }
done:
    return st;
}
