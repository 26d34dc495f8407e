// SPDX-License-Identifier: Apache-2.0
//
// The messages of an output plugin, as a reader keeps them one after the other in a buffer.
// Pure functions.
#ifndef DBASPOT_STREAM_MESSAGE_H
#define DBASPOT_STREAM_MESSAGE_H

#include "base/bytes.h"

typedef struct StreamMessage {
    uint64_t lsn;
    uint32_t xid;
    bool is_last; /* of its transaction */
    Str bytes;    /* empty: it only ends the transaction, and is not sent */
} StreamMessage;

/* Its last four bytes are the length of `bytes`, if those are empty. */
static inline void stream_message_put(StrBuf *out, StreamMessage message)
{
    bytes_put_u64(out, message.lsn);
    bytes_put_u32(out, message.xid);
    bytes_put_u8(out, message.is_last);
    bytes_put_str(out, message.bytes);
}

static inline StreamMessage stream_message_take(ByteReader *in)
{
    StreamMessage message = {.lsn = bytes_take_u64(in)};

    message.xid = bytes_take_u32(in);
    message.is_last = bytes_take_u8(in);
    message.bytes = bytes_take_str(in);
    return message;
}

#endif
