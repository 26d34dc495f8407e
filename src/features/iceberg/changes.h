// SPDX-License-Identifier: Apache-2.0
//
// Tells what a change of a table's files does to its rows, for incremental readers (ICEBERG-6). One
// thread at a time; it blocks.
#ifndef DBASPOT_ICEBERG_CHANGES_H
#define DBASPOT_ICEBERG_CHANGES_H

#include "features/iceberg/collect.h"

/* Compares spec->known with `files`. OPERATION_REPLACE: the latter have all rows of the former. If
   they have more, those are written to the file that inserted->name names; otherwise inserted->rows
   stays 0. REQUIRES: no field has changed its type. */
Status changes_classify(Ctx *ctx, const CollectSpec *spec, const PublishedFiles *files,
                        PublishedFile *inserted, Operation *out);

#endif
