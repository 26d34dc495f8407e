// SPDX-License-Identifier: Apache-2.0
//
// ByteList: the encoded keys or rows of a batch, as a row writer builds them and hands them on.
// One thread.
#ifndef DBASPOT_EXEC_MODIFY_BYTE_LIST_H
#define DBASPOT_EXEC_MODIFY_BYTE_LIST_H

#include "base/str.h"

/* Many byte strings in one buffer: the i-th ends at ends[i]. */
typedef struct ByteList {
    StrBuf bytes;
    size_t *ends;
    uint32_t capacity;
} ByteList;

static inline Str byte_list_at(const ByteList *list, uint32_t at)
{
    size_t begin = at ? list->ends[at - 1] : 0;

    return (Str){list->bytes.ptr + begin, list->ends[at] - begin};
}

#endif
