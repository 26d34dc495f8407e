// SPDX-License-Identifier: Apache-2.0
//
// The text of a value as LIKE and regular expressions see it. For the kernels of both, in any
// thread.
#ifndef DBASPOT_FUNC_PADDED_H
#define DBASPOT_FUNC_PADDED_H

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

#endif
