// SPDX-License-Identifier: Apache-2.0
//
// See message.h. Raft messages are also checked for what raft-rs would assert on: the indexes of
// appended entries, and the context of a read request.
#include "cluster/net/message.h"

#include "storage/replica/outbox.h"

#define ENTRY_HEADER_BYTES 21u

void hello_encode(StrBuf *out, const Hello *hello)
{
    bytes_put_u8(out, (uint8_t)hello->purpose);
    bytes_put_u64(out, hello->cluster_id);
    bytes_put_u32(out, hello->from);
    bytes_put_u32(out, hello->to);
    bytes_put_str(out, str_from(hello->address));
    bytes_put_str(out, str_from(hello->release));
    bytes_put_u32(out, hello->node);
    bytes_put_u8(out, hello->protocols.oldest);
    bytes_put_u8(out, hello->protocols.newest);
    bytes_put_u8(out, hello->protocol);
    bytes_put_u64(out, hello->digest);
}

void hello_decode(ByteReader *reader, uint8_t version, Hello *out)
{
    *out = (Hello){.purpose = (LinkPurpose)bytes_take_u8(reader)};
    out->cluster_id = bytes_take_u64(reader);
    out->from = bytes_take_u32(reader);
    out->to = bytes_take_u32(reader);
    bytes_take_text(reader, out->address, sizeof out->address);
    if (version < 2)
        return;
    bytes_take_text(reader, out->release, sizeof out->release);
    out->node = bytes_take_u32(reader);
    if (version != FRAME_VERSION)
        return;
    out->protocols.oldest = bytes_take_u8(reader);
    out->protocols.newest = bytes_take_u8(reader);
    out->protocol = bytes_take_u8(reader);
    out->digest = bytes_take_u64(reader);
    reader->bad |= out->purpose > LINK_LOOP_CALLS;
}

void peer_status_encode(StrBuf *out, const PeerStatus *status)
{
    bytes_put_u64(out, status->applied_index);
    bytes_put_u64(out, status->commit_index);
    bytes_put_u64(out, status->compact_index);
    bytes_put_u64(out, status->lease_epoch);
    bytes_put_u8(out, status->is_retiring);
}

void peer_status_decode(ByteReader *reader, PeerStatus *out)
{
    out->applied_index = bytes_take_u64(reader);
    out->commit_index = bytes_take_u64(reader);
    out->compact_index = bytes_take_u64(reader);
    out->lease_epoch = bytes_take_u64(reader);
    out->is_retiring = bytes_take_u8(reader);
}

void log_point_encode(StrBuf *out, const LogPoint *point)
{
    bytes_put_u64(out, point->index);
    bytes_put_u64(out, point->term);
    bytes_put_u64(out, point->commit_ts);
}

void log_point_decode(ByteReader *reader, LogPoint *out)
{
    out->index = bytes_take_u64(reader);
    out->term = bytes_take_u64(reader);
    out->commit_ts = bytes_take_u64(reader);
}

void message_encode(StrBuf *out, const RaftMessage *message)
{
    const uint64_t numbers[] = {message->to,          message->from,       message->term,
                                message->log_term,    message->index,      message->commit,
                                message->commit_term, message->reject_hint};

    bytes_put_u8(out, message->kind);
    bytes_put_u8(out, message->reject);
    strbuf_append(out, numbers, sizeof numbers);
    bytes_put_str(out, message->context);
    bytes_put_u32(out, (uint32_t)message->entries_count);
    for (size_t i = 0; i < message->entries_count; i++) {
        bytes_put_u64(out, message->entries[i].index);
        bytes_put_u64(out, message->entries[i].term);
        bytes_put_u8(out, message->entries[i].is_config);
        bytes_put_str(out, message->entries[i].data);
    }
}

void message_decode(Scope *scope, ByteReader *reader, RaftMessage *out)
{
    uint64_t *const numbers[] = {&out->to,    &out->from,   &out->term,        &out->log_term,
                                 &out->index, &out->commit, &out->commit_term, &out->reject_hint};

    out->kind = bytes_take_u8(reader);
    out->reject = bytes_take_u8(reader);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        *numbers[i] = bytes_take_u64(reader);
    out->context = bytes_take_str(reader);
    out->entries_count = bytes_take_count(reader, ENTRY_HEADER_BYTES);
    RaftEntry *entries = scope_new_array(scope, RaftEntry, out->entries_count + 1);
    for (size_t i = 0; i < out->entries_count; i++) {
        entries[i].index = bytes_take_u64(reader);
        entries[i].term = bytes_take_u64(reader);
        entries[i].is_config = bytes_take_u8(reader);
        entries[i].data = bytes_take_str(reader);
        if (entries[i].data.len > OUTBOX_CHUNK_BYTES_MAX ||
            (out->kind == RAFT_APPEND && entries[i].index != out->index + 1 + i))
            reader->bad = true;
    }
    out->entries = entries;
    if (out->kind == RAFT_READ_INDEX && out->entries_count != 1)
        reader->bad = true;
}
