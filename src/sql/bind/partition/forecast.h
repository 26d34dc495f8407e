// SPDX-License-Identifier: Apache-2.0
//
// What an INSERT's partitions would add to its plan, found without binding or locking them. A plan
// that binds them late can then batch its rows as one that names them all. The binder's thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_FORECAST_H
#define DBASPOT_SQL_BIND_PARTITION_FORECAST_H

#include "sql/bind/query_int.h"

typedef struct PartitionForecast {
    bool runs_routines;
    bool observes_order; /* a BEFORE row trigger or a volatile check can tell when a row comes */
} PartitionForecast;

/* Over all levels below the table. A trigger that is created before its partition is locked still
   fires, but perhaps for the rows in another order. */
Status bind_partition_forecast(Binder *b, const ModifyPlan *insert, PartitionForecast *out);

#endif
