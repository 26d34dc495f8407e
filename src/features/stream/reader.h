// SPDX-License-Identifier: Apache-2.0
//
// Reads a slot's changes in steps of bounded size, each at a snapshot of its own.
// The session's thread, which may block.
#ifndef DBASPOT_STREAM_READER_H
#define DBASPOT_STREAM_READER_H

#include "features/stream/pgoutput.h"
#include "features/stream/slots.h"

typedef struct SlotReader {
    Session *session;
    Slot slot;
    Output *output;
    struct Wal2json *json; /* NULL for pgoutput */
    StrBuf messages;       /* of the last step; see pgoutput_open */
    Timestamp done_ts;     /* all commits up to here have been read whole */
    bool has_more;         /* the last step ended before its snapshot */
    StrBuf next_key;
    Timestamp open_ts;    /* of the last entry */
    uint64_t last_number; /* of that transaction's last entry */
    uint64_t start_lsn;   /* as the consumer named it; 0 after the first read */
} SlotReader;

/* The slot is released with the scope. */
Status slot_reader_open(Ctx *ctx, Scope *scope, Session *session, const AstSenderCommand *start,
                        SlotReader **out);
Status slot_reader_step(Ctx *ctx, SlotReader *self, Timestamp limit_ts);

#endif
