// SPDX-License-Identifier: Apache-2.0
//
// query_int of the extension intarray: a boolean expression over integers (word_query.h).
// Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_INTARRAY_H
#define DBASPOT_TYPES_CONTRIB_INTARRAY_H

#include "types/contrib/word_query.h"
#include "types/ops.h"

enum { OID_QUERY_INT = 9226 };

extern const TypeOps query_int_ops;

/* A WordReader. The word is terminated. */
Status query_int_read_word(Ctx *ctx, Scope *scope, Str *text, Str *out);

#endif
