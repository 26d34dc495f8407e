// SPDX-License-Identifier: Apache-2.0
//
// The part of a TypeIoContext that decides what a literal means: the date order, the interval
// style, the time zone and the time. Every node must read a prepared statement with the same. Any
// thread.
#ifndef DBASPOT_SQL_PLAN_LITERAL_CONTEXT_H
#define DBASPOT_SQL_PLAN_LITERAL_CONTEXT_H

#include "base/bytes.h"
#include "types/io.h"

void literal_context_encode(StrBuf *out, const TypeIoContext *io);
/* Leaves the other fields as they are. A zone that this node lacks makes the reader bad. */
void literal_context_decode(ByteReader *reader, TypeIoContext *io);
/* The time is not compared. */
bool literal_settings_equal(const TypeIoContext *a, const TypeIoContext *b);

#endif
