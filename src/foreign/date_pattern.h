// SPDX-License-Identifier: Apache-2.0
//
// The options dateformat and timestampformat, which are patterns of strptime. A pattern is
// immutable, so any thread may use it.
#ifndef DBASPOT_FOREIGN_DATE_PATTERN_H
#define DBASPOT_FOREIGN_DATE_PATTERN_H

#include "types/type.h"

#define DATE_TEXT_BYTES 96

typedef struct DatePattern {
    const char *text;
    Oid type; /* date, timestamp, or timestamptz if a timestamp has %z */
    /* strptime has no fractions of a second, so these two leave them out. */
    const char *without_fraction;
    const char *before_fraction; /* NULL: it has no fraction */
} DatePattern;

/* `type` is date or timestamp. 22023 for a specifier that is not supported. */
Status date_pattern_new(Ctx *ctx, Scope *scope, const char *text, Oid type,
                        const DatePattern **out);
/* Writes the value in ISO 8601. False unless all of the text matches, and the day exists. */
bool date_pattern_read(const DatePattern *self, Str text, char out[static DATE_TEXT_BYTES]);

#endif
