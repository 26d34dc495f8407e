// SPDX-License-Identifier: Apache-2.0
//
// The trailing blanks of char values (TYPES-2). A char(n) is held without them, and n says how many
// it has. A bpchar without a length is held with them, and comparisons, hashes and keys must ignore
// them. Any thread.
#ifndef DBASPOT_TYPES_BLANKS_H
#define DBASPOT_TYPES_BLANKS_H

#include "types/datum.h"

/* Whether the type is bpchar without a length. */
static inline bool type_holds_blanks(SqlType type)
{
    return type.oid == OID_BPCHAR && type.typmod < 0;
}

static inline bool type_is_char_or_its_array(Oid type)
{
    return type == OID_BPCHAR || type == OID_BPCHAR_ARRAY;
}

/* Whether the cast adds the padding of char(n), to a value or to an array's elements. */
static inline bool cast_adds_blanks(SqlType from, SqlType to)
{
    return type_is_char_or_its_array(to.oid) && from.oid == to.oid && from.typmod >= 0 &&
           to.typmod < 0;
}

static inline Str strip_blanks(Str text)
{
    while (text.len && text.ptr[text.len - 1] == ' ')
        text.len--;
    return text;
}

static inline StrView strview_strip_blanks(const StrView *view)
{
    Str text = strip_blanks(strview_str(view));

    return strview_make(text.ptr, text.len);
}

/* The bytes of a string that decide its equality and order. */
static inline Str significant_bytes(Oid type, Str text)
{
    return type == OID_BPCHAR ? strip_blanks(text) : text;
}

#endif
