// SPDX-License-Identifier: Apache-2.0
//
// The session's settings decide for each statement whether the cache is used. Copies of the
// snapshot inherit the decision. See reader.h.
#include "txn/spot/reader.h"

#include "txn/txn_int.h"

void txn_read_through(Txn *txn, SpotReader *reader)
{
    txn->snapshot.spot = spot_reader_begin(reader);
    txn->snapshot.no_fast_paths = reader && !spot_reader_has_fast_paths(reader);
}
