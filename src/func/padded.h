// SPDX-License-Identifier: Apache-2.0
//
// The blanks of char(n), for the kernels that must see them: patterns, and those that print an
// array's elements. Any thread.
#ifndef DBASPOT_FUNC_PADDED_H
#define DBASPOT_FUNC_PADDED_H

#include "types/array.h"
#include "types/vector.h"

#include <string.h>

/* char(n) is held without its blanks, but a pattern sees them. */
static inline Str padded_text(Scope *scope, Str text, SqlType type)
{
    if (type.oid != OID_BPCHAR)
        return text;
    size_t length = str_utf8_length(text);
    size_t wanted = type.typmod < 4 ? 0 : (size_t)type.typmod - 4;

    if (length >= wanted)
        return text;
    char *bytes = scope_alloc(scope, text.len + wanted - length);
    if (text.len)
        memcpy(bytes, text.ptr, text.len);
    memset(bytes + text.len, ' ', wanted - length);
    return (Str){bytes, text.len + wanted - length};
}

/* An array's bytes do not hold the n of char(n); its type does. */
static inline void padded_array_view(Str bytes, SqlType array, ArrayView *out)
{
    array_view(bytes, out);
    if (array.oid == OID_BPCHAR_ARRAY)
        out->element.typmod = array.typmod;
}

#endif
