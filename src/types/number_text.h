// SPDX-License-Identifier: Apache-2.0
//
// The notations that PostgreSQL 16 added for numbers: underscores between digits, and integers with
// the prefixes 0x, 0o and 0b. Literals and input functions turn them into plain decimals. Any
// thread.
#ifndef DBASPOT_TYPES_NUMBER_TEXT_H
#define DBASPOT_TYPES_NUMBER_TEXT_H

#include "base/str.h"

/* Appends the number without underscores and in base 10. The text may have a sign and surrounding
   blanks. False if it uses none of these notations, uses them wrongly, or is too long for numeric.
   The syntax of a decimal is checked only around its underscores. */
bool number_text_to_decimal(Str text, StrBuf *out);

#endif
