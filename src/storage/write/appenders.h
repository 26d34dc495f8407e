// SPDX-License-Identifier: Apache-2.0
//
// The write sets that hold entries of change logs, in the order of their stamps. A set leaves the
// list when it is freed, which is after its commit is installed. Any thread.
#ifndef DBASPOT_STORAGE_WRITE_APPENDERS_H
#define DBASPOT_STORAGE_WRITE_APPENDERS_H

#include "storage/storage.h"

typedef struct Appenders Appenders;

Appenders *appenders_new(void);
void appenders_free(Appenders *list);
/* The set's stamp: installed_ts at the first call, or 0 for a restored prepared transaction. */
Timestamp appenders_join(Storage *storage, WriteSet *set, bool is_restored);
void appenders_leave(WriteSet *set);
/* The lowest stamp that a set has or can still get. */
Timestamp appenders_floor(Storage *storage);
uint64_t appenders_ended(Storage *storage);

#endif
