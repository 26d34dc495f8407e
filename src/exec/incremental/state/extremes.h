// SPDX-License-Identifier: Apache-2.0
//
// The lowest few keys of a multiset, with their counts: exactly those below a bound that only
// falls. A minimum is therefore known until all of them have been removed. One thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_STATE_EXTREMES_H
#define DBASPOT_EXEC_INCREMENTAL_STATE_EXTREMES_H

#include "base/bytes.h"

typedef struct Extremes Extremes;

/* Counts a key up or down; its last `value_bytes` bytes are its value. *self starts as NULL. */
Status extremes_add(Ctx *ctx, Scope *scope, Extremes **self, Str key, uint32_t value_bytes,
                    int sign);
/* The value of the lowest key; false if no key is left. */
bool extremes_first(const Extremes *self, Str *value);
/* `self` may be NULL. */
void extremes_encode(const Extremes *self, StrBuf *out);
/* The result keeps pointers into the bytes, and may overwrite them. */
Extremes *extremes_decode(Scope *scope, ByteReader *in);

#endif
