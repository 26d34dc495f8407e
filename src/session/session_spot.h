// SPDX-License-Identifier: Apache-2.0
//
// Lets a statement read through the hot-row cache. The access history belongs to the session and
// is made at its first statement.
#ifndef DBASPOT_SESSION_SESSION_SPOT_H
#define DBASPOT_SESSION_SESSION_SPOT_H

#include "session/session_int.h"
#include "txn/spot/reader.h"

static inline void session_use_spot(Session *session, Txn *txn)
{
    if (session->spot == NULL)
        session->spot = spot_reader_new(session->scope, &session->settings);
    txn_read_through(txn, session->spot);
}

#endif
