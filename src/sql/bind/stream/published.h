// SPDX-License-Identifier: Apache-2.0
//
// Publications in the binder.
// Private to it.
#ifndef DBASPOT_SQL_BIND_STREAM_PUBLISHED_H
#define DBASPOT_SQL_BIND_STREAM_PUBLISHED_H

#include "sql/bind/bind_int.h"

/* Sets modify->published. `level` has the table's new row. */
Status bind_published(Binder *b, Level *level, ModifyPlan *modify);

#endif
