// SPDX-License-Identifier: Apache-2.0
//
// What VACUUM does for the pending deletions of inverted indexes (exec/index/pending.h).
// One thread.
#ifndef DBASPOT_COMMANDS_TABLE_CLEAN_INDEXES_H
#define DBASPOT_COMMANDS_TABLE_CLEAN_INDEXES_H

#include "commands/ddl.h"

#define CLEAN_SOME_ROWS 2048

typedef enum CleanEffort {
    CLEAN_SOME,     /* CLEAN_SOME_ROWS of each index, so that the table's lock is soon free */
    CLEAN_UNLOCKED, /* all but the deletions of keys that are being written */
    CLEAN_ALL,      /* 55P03 if such keys remain after a while */
} CleanEffort;

typedef struct IndexCleaning {
    Oid table;
    CleanEffort effort;
    uint64_t cleaned_count; /* out: deletions */
} IndexCleaning;

/* Commits transactions of its own. REQUIRES: env->txns, and SHARE UPDATE EXCLUSIVE on the table. */
Status ddl_clean_indexes(Ctx *ctx, Scope *scope, DdlEnv *env, IndexCleaning *request);

#endif
