// SPDX-License-Identifier: Apache-2.0
//
// Long rows are compressed once, when they are flushed. RocksDB compresses its blocks again in
// every compaction, and that is quick only for bytes that are compressed already. A packed row is
// its length (u32, little-endian) and an LZ4 block. Its key says that it is packed. Any thread.
#ifndef DBASPOT_STORAGE_WOS_PACKED_ROW_H
#define DBASPOT_STORAGE_WOS_PACKED_ROW_H

#include "storage/wos/version_key.h"

/* Replaces *row by its packed form in `buffer` if that pays, and sets the kind of its key. */
Status packed_row_make(Ctx *ctx, StrBuf *buffer, Str *row, VersionKind *kind);
/* Replaces the stored *row by the plain one in `buffer`, if the version is packed. */
Status packed_row_open(Ctx *ctx, const VersionKey *version, StrBuf *buffer, Str *row);

#endif
