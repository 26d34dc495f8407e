// SPDX-License-Identifier: Apache-2.0
//
// pg_snapshot and txid_snapshot: "xmin:xmax:" and the ids between them that were running. A value
// is that text in its canonical form. Any thread.
#ifndef DBASPOT_TYPES_SCALAR_SNAPSHOT_H
#define DBASPOT_TYPES_SCALAR_SNAPSHOT_H

#include "types/ops.h"

enum { OID_TXID_SNAPSHOT = 2970, OID_PG_SNAPSHOT = 5038 };

extern const TypeOps snapshot_ops;

#endif
