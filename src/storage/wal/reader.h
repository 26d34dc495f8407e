// SPDX-License-Identifier: Apache-2.0
//
// Random access to durable records of a log that is being written. The caller keeps the segments
// from being trimmed and reads only below wal_durable_position. One thread at a time.
#ifndef DBASPOT_STORAGE_WAL_READER_H
#define DBASPOT_STORAGE_WAL_READER_H

#include "storage/wal/wal.h"

typedef struct WalReader WalReader;

/* `files`, `keys` and `dir` as in WalOptions; they must outlive the reader. */
WalReader *wal_reader_new(Files *files, const KeySet *keys, const char *dir);
/* From now on the newest records come from the memory of the log that writes them. The log is
   written with direct I/O, so each read of its end would otherwise go to the device. */
void wal_reader_follow(WalReader *reader, Wal *wal);
/* Takes the published records from `position` on from that log's memory, and has it sync them in
   the background. wal_read can then read forward up to *end, whose newest commit is *ts, although
   that is not durable yet. False: there are too many, or they begin in another segment. */
bool wal_read_ahead(WalReader *reader, LogPosition position, LogPosition *end, Timestamp *ts);
/* NULL allowed. */
void wal_reader_free(WalReader *reader);
/* The record at `position`, or the first one after it if a segment starts or ends there; the next
   one is at out->end. WAL_SKIP records are returned too. *found is false if no record lies before
   `end`, a durable position or wal_read_ahead's. The payload lives until the next call.
   E_DATA_CORRUPTED for damage, E_UNDEFINED_FILE for a trimmed segment. */
Status wal_read(Ctx *ctx, WalReader *reader, LogPosition position, LogPosition end, WalRecord *out,
                bool *found);

#endif
