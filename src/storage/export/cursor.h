// SPDX-License-Identifier: Apache-2.0
//
// A log cursor: reads a storage's durable commits as the commit stream. It retains nothing itself;
// its user holds a slot (retention.h). One thread at a time.
#ifndef DBASPOT_STORAGE_EXPORT_CURSOR_H
#define DBASPOT_STORAGE_EXPORT_CURSOR_H

#include "storage/replica/stream.h"
#include "storage/storage.h"

typedef struct LogCursor LogCursor;

/* Starts with the first commit after `after_ts`. Free it before the storage closes. */
LogCursor *log_cursor_new(Storage *storage, Timestamp after_ts);
/* From now on a loaded file is not read: `describe` appends what its STREAM_OBJECT is to say, and
   gets the argument of `emit`. */
typedef Status (*DescribeFile)(Ctx *ctx, void *arg, const char *path, StrBuf *out);
void log_cursor_name_files(LogCursor *cursor, DescribeFile describe);
/* Lets the cursor go on to *ts, the newest installed commit, while the log is still syncing it.
   False: it cannot do so now. REQUIRES: the storage is a lone node's. */
bool log_cursor_read_ahead(LogCursor *cursor, Timestamp *ts);
/* NULL allowed. */
void log_cursor_free(LogCursor *cursor);
/* Emits all records of the next transaction; *found is false if no more is durable yet. After an
   error the next call starts that transaction again. E_SNAPSHOT_TOO_OLD: its log is gone. */
Status log_cursor_next(Ctx *ctx, LogCursor *cursor, StreamEmit emit, void *arg, bool *found);
/* The last commit emitted; at first `after_ts`. */
Timestamp log_cursor_ts(const LogCursor *cursor);
/* The commit that log_cursor_next would emit; 0: none is durable yet. */
Status log_cursor_peek(Ctx *ctx, LogCursor *cursor, Timestamp *out);

#endif
