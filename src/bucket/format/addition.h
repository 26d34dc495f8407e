// SPDX-License-Identifier: Apache-2.0
//
// An addition is a record that follows a head in its object, and adds commits to its tail. In a
// store that can append, it saves replacing the whole object for each commit. Any thread.
#ifndef DBASPOT_BUCKET_FORMAT_ADDITION_H
#define DBASPOT_BUCKET_FORMAT_ADDITION_H

#include "bucket/format/head.h"

/* The record that turns `stored` into `next`, and raises the counter by one. False, and nothing is
   written, unless `stored` takes additions and `next` differs from it at most by more commits. */
bool addition_encode(StrBuf *out, const Head *stored, const Head *next);
/* Applies the bytes that follow the head's envelope. An incomplete last record is ignored, because
   its commits were never acknowledged. E_DATA_CORRUPTED if a later record follows a damaged one. */
Status additions_apply(Ctx *ctx, const char *name, Str bytes, Head *head);

#endif
