// SPDX-License-Identifier: Apache-2.0
//
// See session_concurrency.h. The adaptive way: a transaction that reads one snapshot throughout
// would fail anyway if somebody else changed its rows, so it waits for nobody until it has lost.
// Then the next ones lock as they go; each further loss doubles their number, each commit without a
// lock makes it smaller again. Other sessions learn of it, too, table by table (txn.c). At READ
// COMMITTED nobody expects to lose: locks are taken at once.
#include "session/session_concurrency.h"

#include "session/session_replay.h"
#include "txn/remote.h"

/* How many transactions lock as they go after a loss. */
#define CAREFUL_MIN       1000u
#define CAREFUL_MAX       64000u
/* Who has written so many rows has too much to lose. */
#define ADAPTIVE_ROWS_MAX 1000u

/* In the order of the setting's choices. */
enum { OPTIMISTIC, PESSIMISTIC, ADAPTIVE };

static uint64_t late_rows(const Session *session)
{
    int64_t choice = settings_int(session->settings, SETTING_CONCURRENCY);

    if (choice == PESSIMISTIC || replay_is_repeating(session))
        return 0;
    if (choice == OPTIMISTIC)
        return TXN_ALWAYS_LATE;
    return txn_isolation(session->txn) == ISOLATION_READ_COMMITTED || session->careful_left
               ? 0
               : ADAPTIVE_ROWS_MAX;
}

bool concurrency_is_optimistic(const Session *session)
{
    return settings_int(session->settings, SETTING_CONCURRENCY) == OPTIMISTIC;
}

void concurrency_limit_waits(Session *session)
{
    txn_limit_remote_waits(session->txn, settings_int(session->settings, SETTING_LOCK_TIMEOUT));
}

void concurrency_choose(Session *session)
{
    txn_lock_late(session->txn, late_rows(session));
    if (session->routing.context.enabled)
        concurrency_limit_waits(session);
}

void concurrency_note_lost(Session *session)
{
    session->careful = MIN(MAX(2 * session->careful, CAREFUL_MIN), CAREFUL_MAX);
    session->careful_left = session->careful;
}

void concurrency_note_won(Session *session)
{
    if (session->careful_left)
        session->careful_left--;
    else if (session->careful)
        session->careful--;
}
