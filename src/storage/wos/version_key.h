// SPDX-License-Identifier: Apache-2.0
//
// Keys of tier 3: the relation (u32, big-endian), the encoded key as it is, then a suffix of nine
// bytes: the inverted timestamp (u64, big-endian) and a VersionKind (u8). The order is
// that of what comes before the suffix, a prefix first, then of the suffix: versions of a key stand
// together, newest first. The layout and the order are on disk. Any thread.
#ifndef DBASPOT_STORAGE_WOS_VERSION_KEY_H
#define DBASPOT_STORAGE_WOS_VERSION_KEY_H

#include "storage/relation.h"

enum { VERSION_RELATION_BYTES = 4, VERSION_SUFFIX_BYTES = 9 };

typedef enum VersionKind {
    VERSION_TOMBSTONE = 0,
    VERSION_ROW = 1,
    VERSION_PACKED_ROW = 2, /* from directory format 6 on; see packed_row.h */
    VERSION_DIFF = 3,       /* likewise; see table/row_diff.h */
} VersionKind;

typedef struct VersionKey {
    RelationId relation;
    Str key;
    Timestamp ts;
    bool tombstone;
    bool is_packed;
    bool is_diff;
} VersionKey;

/* Replaces what is in `out`. `kind` 0 is a tombstone, and the place to seek from. */
void version_key_make(StrBuf *out, RelationId relation, Str key, Timestamp ts, char kind);
/* out->key points into the bytes. False for a key that nobody here made. */
bool version_key_parse(const char *bytes, size_t len, VersionKey *out);
/* <0, 0, >0; any bytes. */
int version_key_compare(Str a, Str b);

#endif
