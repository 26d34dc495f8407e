// SPDX-License-Identifier: Apache-2.0
//
// pg_lsn: a position in the log. A value is its 8 bytes, most significant first, so values sort as
// bytes. xid8, a transaction id, has the same form.
#ifndef DBASPOT_TYPES_SCALAR_LSN_H
#define DBASPOT_TYPES_SCALAR_LSN_H

#include "types/ops.h"

extern const TypeOps xid8_ops;

uint64_t lsn_number(Str value);
StrView lsn_value(uint64_t number);
Status lsn_parse(Ctx *ctx, Scope *scope, Str text, uint64_t *out);
const char *lsn_text(Scope *scope, uint64_t number);

#endif
