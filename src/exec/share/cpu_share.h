// SPDX-License-Identifier: Apache-2.0
//
// Divides the processor among accounts (tenants and resource groups) by their shares. A thread
// charges its time to the account that it works for. While the machine is saturated, an account
// that is ahead of another active one gets a rate limit, and its threads wait at safe points. Any
// thread.
#ifndef DBASPOT_EXEC_SHARE_CPU_SHARE_H
#define DBASPOT_EXEC_SHARE_CPU_SHARE_H

#include "base/scope.h"

typedef struct CpuShares CpuShares;
typedef struct CpuAccount CpuAccount;

/* Both live as long as `scope`, which the caller guards. */
CpuShares *cpu_shares_new(Scope *scope, uint32_t cores);
CpuAccount *cpu_account_new(Scope *scope, CpuShares *shares);
void cpu_account_set_share(CpuAccount *account, uint32_t share);
/* Others give way to it by its share, but it never waits itself. Before its first use. */
void cpu_account_exempt(CpuAccount *account);
int64_t cpu_account_used_ns(const CpuAccount *account);
/* Its next work has to wait, which an event loop must not do. */
bool cpu_account_is_ahead(const CpuAccount *account);

/* Other things that an account is charged for. */
typedef struct AccountCounts {
    _Atomic int64_t sent_bytes, store_requests;
} AccountCounts;
AccountCounts *cpu_account_counts(CpuAccount *account);
/* For the account that this thread works for, if any. */
void cpu_share_count_request(void);

/* From now on this thread works for `account` (NULL: for nobody). Returns the one before. */
CpuAccount *cpu_share_switch(CpuAccount *account);
CpuAccount *cpu_share_current(void);
/* Charges this thread's time, and waits on a pool thread while its account is ahead. Cheap without
   an account. REQUIRES: no mutex is held. */
Status cpu_share_wait(Ctx *ctx);

/* One step of the controller, for tests: the new limit in thousandths of a core; 0: none. */
typedef struct CpuRound {
    double used, share; /* the account's; `used` in cores */
    double least;       /* the smallest use per share among the other active accounts; -1: none */
    double shares;      /* of all active accounts */
    uint32_t cores;
    bool is_saturated;
} CpuRound;
uint32_t cpu_share_next_limit(const CpuRound *round, uint32_t limit);

#endif
