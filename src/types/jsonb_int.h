// SPDX-License-Identifier: Apache-2.0
//
// What the reader and the builder of jsonb's binary form share; the form stands in jsonb.h. Private
// to this room.
#ifndef DBASPOT_TYPES_JSONB_INT_H
#define DBASPOT_TYPES_JSONB_INT_H

#include "types/jsonb.h"

typedef enum JsonTag {
    TAG_NULL,
    TAG_STRING,
    TAG_NUMBER,
    TAG_FALSE,
    TAG_TRUE,
    TAG_ARRAY,
    TAG_OBJECT
} JsonTag;

/* The kind and the depth of an array or object. */
#define JSONB_HEAD_BYTES 3

static inline int jsonb_key_order(Str a, Str b)
{
    if (a.len != b.len)
        return a.len > b.len ? 1 : -1;
    return a.len ? memcmp(a.ptr, b.ptr, a.len) : 0;
}

/* jsonb_put_close, with a sort of the keys that can be cancelled. */
Status jsonb_close_cancellable(Ctx *ctx, JsonbBuilder *b);

#endif
