// SPDX-License-Identifier: Apache-2.0
//
// Format 1 is the format's byte and the participants. Format 2 has their count before them, and
// the promises behind. It is written only if there are promises. See commit_record.h.
#include "shard/coord/commit_record.h"

enum { FORMAT_PLAIN = 1, FORMAT_WITH_PROMISES = 2 };

void commit_record_encode(StrBuf *out, Str participants, Str promises)
{
    bytes_put_u8(out, promises.len ? FORMAT_WITH_PROMISES : FORMAT_PLAIN);
    if (promises.len)
        bytes_put_u8(out, (uint8_t)participants.len);
    strbuf_append_str(out, participants);
    strbuf_append_str(out, promises);
}

void commit_record_put_promise(StrBuf *out, const Promise *promise)
{
    bytes_put_u8(out, (uint8_t)promise->set);
    bytes_put_u64(out, promise->term);
    bytes_put_str(out, promise->image);
}

CommitRecord commit_record_parse(Str row)
{
    CommitRecord record = {.promises.rest = row};
    ByteReader *reader = &record.promises;
    uint8_t format = bytes_take_u8(reader);

    reader->bad |= format != FORMAT_PLAIN && format != FORMAT_WITH_PROMISES;
    record.participants =
        bytes_take(reader, format == FORMAT_PLAIN ? reader->rest.len : bytes_take_u8(reader));
    return record;
}

bool commit_record_next_promise(CommitRecord *record, Promise *out)
{
    ByteReader *reader = &record->promises;

    if (reader->bad || reader->rest.len == 0)
        return false;
    out->set = bytes_take_u8(reader);
    out->term = bytes_take_u64(reader);
    out->image = bytes_take_str(reader);
    reader->bad |= !set_id_is_valid(out->set);
    return !reader->bad;
}
