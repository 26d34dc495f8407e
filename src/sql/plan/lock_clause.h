// SPDX-License-Identifier: Apache-2.0
//
// The clauses that lock rows, as the errors of the binder and of the optimiser name them.
// Any thread.
#ifndef DBASPOT_SQL_PLAN_LOCK_CLAUSE_H
#define DBASPOT_SQL_PLAN_LOCK_CLAUSE_H

#include "sql/plan/plan.h"

static inline const char *lock_clause_words(RowLock mode)
{
    static const char *const words[] = {[ROW_KEY_SHARE] = "FOR KEY SHARE",
                                        [ROW_SHARE] = "FOR SHARE",
                                        [ROW_NO_KEY_UPDATE] = "FOR NO KEY UPDATE",
                                        [ROW_UPDATE] = "FOR UPDATE"};

    return words[mode];
}

static inline Status lock_clause_refuse_optional(Ctx *ctx, RowLock mode)
{
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "%s cannot be applied to the nullable side of an outer join",
                       lock_clause_words(mode));
}

#endif
