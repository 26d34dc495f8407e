// SPDX-License-Identifier: Apache-2.0
//
// Packs numbers of up to 32 bits, lowest bits first, as Parquet's runs and differences have them.
// Any thread.
#ifndef DBASPOT_STORAGE_PARQUET_PACK_H
#define DBASPOT_STORAGE_PARQUET_PACK_H

#include "base/str.h"

/* Appends `groups` times eight values, which is `groups` times `width` bytes. REQUIRES: no value
   has more than `width` <= 32 bits. */
void pack_groups(StrBuf *out, const uint32_t *values, uint32_t groups, uint32_t width);

#endif
