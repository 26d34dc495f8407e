// SPDX-License-Identifier: Apache-2.0
//
// The operations on row values that need the attributes of their type, which
// TypeIoContext.row_field supplies. Private to this layer. Any thread.
#ifndef DBASPOT_TYPES_ROW_COMPOSITE_H
#define DBASPOT_TYPES_ROW_COMPOSITE_H

#include "types/cast_int.h"
#include "types/ops.h"

Status composite_input(TYPE_READ_PARAMS);
Status composite_receive(TYPE_READ_PARAMS);
/* Between `record` and a composite type, in either direction. */
Status cast_row(const CastCall *call, const Vector *in, uint32_t rows, Vector *out);
/* Reads a field of a row or a bound of a range up to one of `ends`, and removes its quoting. False
 * at the end of the text. */
bool composite_scan_field(Str text, const char *ends, size_t *at, StrBuf *out);

#endif
