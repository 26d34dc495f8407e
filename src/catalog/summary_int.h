// SPDX-License-Identifier: Apache-2.0
//
// A catalog version's cache of values that are computed from the parts of an object, such as the
// sorted bounds of a table's partitions. See catalog_parts_summary. Any thread.
#ifndef DBASPOT_CATALOG_SUMMARY_INT_H
#define DBASPOT_CATALOG_SUMMARY_INT_H

#include "base/map.h"
#include "catalog/object.h"
#include "os/thread.h"

typedef struct Summaries {
    Mutex mutex;
    Scope *scope;      /* NULL until the first is put */
    U64Map *by_parent; /* reference-counted, since versions and plans share them */
} Summaries;

typedef struct SummaryValue {
    Scope *scope; /* a root, in which `value` lies */
    const void *value;
    uint64_t stamp; /* it is found only under the same stamp */
} SummaryValue;

void summaries_init(Summaries *summaries);
void summaries_free(Summaries *summaries);
/* NULL if there is none. The value lives at least as long as `user`. */
const void *summaries_find(Summaries *summaries, Scope *user, Oid parent, uint64_t stamp);
/* Takes over the value's scope, and keeps it at least as long as `user`. */
void summaries_put(Summaries *summaries, Scope *user, Oid parent, SummaryValue value);
/* A part of `parent` has changed. Does nothing for 0. */
void summaries_forget(Summaries *summaries, Oid parent);
/* Shares some or all of the values of `from`. REQUIRES: no other thread knows `summaries` yet. */
void summaries_inherit(Summaries *summaries, Summaries *from);

#endif
