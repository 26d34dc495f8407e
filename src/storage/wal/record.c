// SPDX-License-Identifier: Apache-2.0
//
// Checks of what a log file holds: record.h says how it looks. Nothing here trusts a length before
// the checksum over it holds, and nothing reads beyond the bytes that were given. Pure functions,
// used by recovery; any thread.
#include "storage/wal/record.h"

#include "base/crc32c.h"

static const char segment_magic[8] = {'d', 'b', 'a', 's', 'p', 'o', 't', 'L'};

bool record_extensions_valid(const char *fields, size_t bytes)
{
    while (bytes >= sizeof(RecordExtension)) {
        RecordExtension extension;

        memcpy(&extension, fields, sizeof extension);
        if (extension.bytes > bytes - sizeof extension)
            return false;
        fields += sizeof extension + extension.bytes;
        bytes -= sizeof extension + extension.bytes;
    }
    return bytes == 0;
}

bool record_parse(const char *segment, size_t size, uint32_t number, size_t offset,
                  RecordHeader *header)
{
    return offset <= size &&
           record_parse_at(segment + offset, size - offset, log_position(number, offset), header);
}

bool record_parse_at(const char *at, size_t size, LogPosition position, RecordHeader *header)
{
    if (size < sizeof *header)
        return false;
    memcpy(header, at, sizeof *header);
    if (header->position != position || header->length > size || header->length < sizeof *header ||
        header->payload_bytes > header->length - sizeof *header)
        return false;
    if (header->checksum !=
        crc32c(0, at + sizeof header->checksum, header->length - sizeof header->checksum))
        return false;
    return record_extensions_valid(at + sizeof *header + header->payload_bytes,
                                   header->length - sizeof *header - header->payload_bytes);
}

/* SEAL-1: a place is written once, and a key is that of one life of the log. What is not known when
   the payload is sealed, or protects it only from accidents, is not part of the label. */
CipherText record_text(const RecordHeader *header)
{
    size_t from = offsetof(RecordHeader, commit_ts);
    CipherText text = {.label = {(const char *)header + from, sizeof *header - from}};

    static_assert(sizeof header->position <= sizeof text.nonce, "a position is a nonce");
    memcpy(text.nonce, &header->position, sizeof header->position);
    return text;
}

bool record_open(const char *at, const RecordHeader *header, Cipher *cipher, StrBuf *plaintext,
                 WalRecord *out)
{
    Str payload = {at + sizeof *header, header->payload_bytes};
    const char *end = payload.ptr + payload.len;
    RecordExtension seal = {0};

    *out = (WalRecord){
        .kind = header->kind,
        .partition = header->partition,
        .user = header->user,
        .txn_id = header->txn_id,
        .commit_ts = header->commit_ts,
        .batch = header->batch,
        .position = header->position,
        .end = header->position + align_up(header->length, WAL_ALIGN),
        .payload = payload,
    };
    if (!cipher)
        return true;
    CipherText text = record_text(header);
    strbuf_clear(plaintext);
    text.pieces[0] =
        (CipherPiece){payload.ptr, strbuf_reserve(plaintext, payload.len + 1), payload.len};
    out->payload.ptr = plaintext->ptr;
    if ((size_t)(at + header->length - end) >= RECORD_SEAL_BYTES)
        memcpy(&seal, end, sizeof seal);
    return seal.tag == RECORD_SEAL && seal.bytes == CIPHER_TAG_BYTES &&
           cipher_open(cipher, &text, (const uint8_t *)end + sizeof seal);
}

static uint32_t header_checksum(const SegmentHeader *header)
{
    return crc32c(0, header, offsetof(SegmentHeader, checksum));
}

void segment_header_make(SegmentHeader *header, uint32_t number, LogPosition previous_end,
                         uint64_t bytes, const WalKey *key)
{
    memset(header, 0, sizeof *header);
    memcpy(header->magic, segment_magic, sizeof header->magic);
    header->version = WAL_SEGMENT_VERSION;
    header->number = number;
    header->previous_end = previous_end;
    header->bytes = bytes;
    if (key) {
        memcpy(header->salt, key->salt, sizeof header->salt);
        header->key_id = key->id;
    }
    header->checksum = header_checksum(header);
}

bool segment_header_valid(const SegmentHeader *header, uint32_t number)
{
    return memcmp(header->magic, segment_magic, sizeof header->magic) == 0 &&
           header->number == number && header->checksum == header_checksum(header);
}
