// SPDX-License-Identifier: Apache-2.0
//
// Advisory locks: numbers that clients lock, by the rules of PostgreSQL. Those of a session are
// counted and last until they are unlocked or the session ends; those of a transaction end with it.
// A lock is waited for in place, on a thread that may block: calls cannot be undone, as a
// statement's writes are. One thread a session.
#ifndef DBASPOT_TXN_ADVISORY_H
#define DBASPOT_TXN_ADVISORY_H

#include "txn/txn.h"

typedef struct AdvisoryLocks AdvisoryLocks;

typedef struct AdvisoryKey {
    uint32_t database;
    uint32_t high, low; /* of the one number, or the two */
    bool pair;          /* two numbers: other locks than those of one */
} AdvisoryKey;

typedef struct AdvisoryRequest {
    AdvisoryKey key;
    bool shared;
    bool transaction; /* ends with it */
    bool wait;
    int64_t deadline_ns; /* INT64_MAX: none */
} AdvisoryRequest;

AdvisoryLocks *advisory_new(TxnManager *manager, int32_t pid);
/* Unlocks all. */
void advisory_free(AdvisoryLocks *locks);
/* *granted false: another holds it, and the request was not to wait. */
Status advisory_lock(Ctx *ctx, AdvisoryLocks *locks, Txn *txn, const AdvisoryRequest *request,
                     bool *granted);
/* One of the session's; false if it has none. */
bool advisory_unlock(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared);
void advisory_unlock_all(AdvisoryLocks *locks);
bool advisory_holds_any(const AdvisoryLocks *locks);

/* A statement begins; if it is to be run again, what the session has locked since is unlocked. */
void advisory_mark(AdvisoryLocks *locks);
void advisory_undo(AdvisoryLocks *locks);

/* Takes an advisory lock's key apart (lock_list). */
void advisory_key_decode(Str bytes, AdvisoryKey *out);

#endif
