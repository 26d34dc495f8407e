// SPDX-License-Identifier: Apache-2.0
//
// Large values outside their rows, so that an update of other columns does not write them again.
// Such a row is stored as a stub, and its values as entries of the table's overflow relation. The
// functions of table.h return ordinary rows. See README.md. Any thread.
#ifndef DBASPOT_STORAGE_OVERFLOW_OVERFLOW_H
#define DBASPOT_STORAGE_OVERFLOW_OVERFLOW_H

#include "storage/table/table.h"

/* The smallest value that leaves its row. Rows that are never updated gain nothing by it. */
#define OVERFLOW_INSERT_BYTES ((size_t)32 << 10)
#define OVERFLOW_UPDATE_BYTES ((size_t)4 << 10)

/* No row or index entry starts with these bytes (OVERFLOW-1). */
#define OVERFLOW_STUB_MAGIC  STR("\xa5\xff\x9c\x1e\x73\xd2\x48\xeb")
/* What a column with RowColumn.is_unread gives for a value outside its row. */
#define OVERFLOW_PLACEHOLDER STR("\xff\xfe overflow")

static inline bool overflow_is_stub(Str row)
{
    Str magic = OVERFLOW_STUB_MAGIC;

    return UNLIKELY(row.len >= magic.len && memcmp(row.ptr, magic.ptr, magic.len) == 0);
}

/* A filter for the whole process, with false positives: whether the relation has stubs. */
bool overflow_may_exist(RelationId relation);
void overflow_note_relation(RelationId relation);

typedef struct OverflowRows {
    const Relation *relation;
    const Batch *batch;
    size_t value_bytes_min;
    const bool *updated; /* by column; where false, a placeholder keeps the value. May be NULL */
} OverflowRows;

/* As row_encode_batch, but a row with large values becomes a stub that carries them. Only
 * overflow_write can store it. */
Status overflow_encode(Ctx *ctx, Scope *scope, const OverflowRows *rows, StrBuf *out, size_t *ends);

/* What one overflow_write can add to a set: the row, its directory, and 1,600 new and old values.
 */
#define OVERFLOW_WRITES_MAX 4096

typedef struct OverflowWrite {
    KeyPlace at;
    const Str *row; /* NULL: a deletion */
    Timestamp seen_ts;
    bool is_new; /* the key has no live row */
} OverflowWrite;

/* As writeset_put or writeset_delete. Also writes the values that have changed, and deletes those
 * that the row no longer has. A row that is replaced by a stub must be locked (OVERFLOW-3). */
Status overflow_write(Ctx *ctx, Storage *storage, WriteSet *set, const OverflowWrite *write);
/* Repeats another storage's write of a row or an entry. This one may have further entries for the
   row, which go when that write shows that they are out of date. */
Status overflow_repeat(Ctx *ctx, Storage *storage, WriteSet *set, const OverflowWrite *write);

typedef struct OverflowReader {
    const Snapshot *snapshot;
    RelationId relation;
    const RowCodec *codec; /* columns that it does not read get placeholders; NULL: all are read */
} OverflowReader;

/* Replaces the stubs among the rows with ordinary rows, in `scope`. */
Status overflow_expand(Ctx *ctx, Scope *scope, const OverflowReader *reader, const Str *keys,
                       Str *rows, uint32_t count);

typedef struct OverflowStubs {
    const Str *keys;
    const Str *rows; /* stubs and ordinary rows */
    uint32_t count;
} OverflowStubs;

/* Completes `batch`, which the reader's codec has decoded from the stripped rows: each placeholder
   becomes a view of its value. A value in memory is not copied; others are read into `scope`.
   Adds the values' sizes to *bytes. */
Status overflow_attach(Ctx *ctx, Scope *scope, const OverflowReader *reader,
                       const OverflowStubs *stubs, Batch *batch, size_t *bytes);
/* Replaces the stubs with the rows that they contain, which have placeholders for large values. */
Status overflow_strip(Ctx *ctx, Str *rows, uint32_t count);
/* How many rows a scan should take after these and `attached_bytes` of their large values, to bound
   the memory of a batch. */
uint32_t overflow_next_batch(const Str *rows, uint32_t count, size_t attached_bytes,
                             uint32_t batch_rows);

#endif
