// SPDX-License-Identifier: Apache-2.0
//
// Lets one set name a file that another has uploaded, so that a shard moves without being copied.
// The source offers the file, the target takes a loan, and the source offers it again. Only if both
// offers are equal has the loan come in time. For the leaders of sets; any thread.
#ifndef DBASPOT_BUCKET_MEMBER_LOANS_H
#define DBASPOT_BUCKET_MEMBER_LOANS_H

#include "bucket/bucket.h"

/* False if it does not upload at present, or if its files are encrypted with keys of its own. NULL
   allowed. The functions below require that this has been true. */
bool loans_are_possible(Bucket *bucket);
/* Waits for the upload of a finished file, and appends the description of its object. */
Status loan_offer(Ctx *ctx, Bucket *bucket, const char *path, StrBuf *out);
/* Until `scope` closes, the storage may adopt the object. It can then commit the file at any time.
   Fails if a replica of the set has not moved into the store yet. */
Status loan_take(Ctx *ctx, Scope *scope, Bucket *bucket, Str description);

#endif
