// SPDX-License-Identifier: Apache-2.0
//
// A relation at a snapshot as whole column files and the rows that are newer than they, so that
// another storage can take the files unchanged. One thread at a time.
#ifndef DBASPOT_STORAGE_TABLE_TABLE_PART_H
#define DBASPOT_STORAGE_TABLE_TABLE_PART_H

#include "storage/table/table.h"

/* The keys from some key on that are either those of one file, or come before the next such. */
typedef struct TablePart {
    KeyRange range;
    const struct Segment *segment; /* NULL: they can only be read as rows */
} TablePart;

/* The result lives as long as the snapshot. */
TablePart table_part_at(const Snapshot *snapshot, const KeyPlace *from, bool has_files);
/* Of its file; 0 if it has none. */
uint64_t table_part_bytes(const TablePart *part);
/* REQUIRES: it has a file. */
const char *table_part_path(Scope *scope, const TablePart *part);
/* A row whose ptr is NULL has been deleted. */
typedef Status (*PartRow)(void *arg, Str key, Str row);
/* Calls `each` for what is newer than the part's file, in key order. */
Status table_part_news(Ctx *ctx, const Snapshot *snapshot, const TablePart *part, PartRow each,
                       void *arg);
/* Appends its file for load_image_decode, as a load into `target`. *rows: those in the file. */
Status table_part_encode(Ctx *ctx, const TablePart *part, RelationId target, bool is_lent,
                         StrBuf *out, uint64_t *rows);

#endif
