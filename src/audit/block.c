// SPDX-License-Identifier: Apache-2.0
//
// Each block has a key of its own, derived from a random salt, so its nonce can be constant.
// See block.h.
#include "audit/block.h"

#include "base/crc32c.h"
#include "base/find.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdio.h>

#define BLOCK_FORMAT      1u
#define CHECKPOINT_PREFIX "dbaspot-audit-1:"
#define STATEMENT_BYTES   160

bool audit_commit_is_after(AuditCommit a, AuditCommit b)
{
    return a.ts != b.ts ? a.ts > b.ts : a.number != b.number ? a.number > b.number : a.set > b.set;
}

// --- checkpoints --------------------------------------------------------------------------------

static const char hex_digits[] = "0123456789abcdef";

static void put_hex(char *out, const uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        out[2 * i] = hex_digits[bytes[i] >> 4];
        out[2 * i + 1] = hex_digits[bytes[i] & 15];
    }
}

/* The signed part is text, so that other tools can check a printed checkpoint. */
static Str signed_text(const AuditCheckpoint *checkpoint, char out[STATEMENT_BYTES])
{
    size_t length = (size_t)snprintf(
        out, STATEMENT_BYTES,
        CHECKPOINT_PREFIX "%llu:%llu:%llu:", (unsigned long long)checkpoint->block,
        (unsigned long long)checkpoint->last_entry, (unsigned long long)checkpoint->time_us);

    put_hex(out + length, checkpoint->hash, SHA256_BYTES);
    return str_make(out, length + 2 * (size_t)SHA256_BYTES);
}

bool audit_checkpoint_is_signed(const AuditCheckpoint *checkpoint, const SignatureKey *key)
{
    char text[STATEMENT_BYTES];

    return signature_is_valid(key, signed_text(checkpoint, text), checkpoint->signature);
}

void audit_checkpoint_print(StrBuf *out, const AuditCheckpoint *checkpoint)
{
    char text[STATEMENT_BYTES], signature[2 * SIGNATURE_BYTES];

    strbuf_append_str(out, signed_text(checkpoint, text));
    strbuf_append_char(out, ':');
    put_hex(signature, checkpoint->signature, SIGNATURE_BYTES);
    strbuf_append(out, signature, sizeof signature);
}

static uint64_t take_decimal(ByteReader *reader)
{
    uint64_t number = 0;

    for (uint8_t c; (c = bytes_take_u8(reader)) != ':' && !reader->bad;) {
        reader->bad = c < '0' || c > '9';
        number = number * 10 + (c & 15u);
    }
    return number;
}

static void take_hex(ByteReader *reader, uint8_t *out, size_t count)
{
    for (size_t i = 0; i < 2 * count; i++) {
        const char *digit = memchr(hex_digits, bytes_take_u8(reader), sizeof hex_digits - 1);
        reader->bad |= !digit;
        out[i / 2] = (uint8_t)(out[i / 2] << 4 | (digit ? digit - hex_digits : 0));
    }
}

bool audit_checkpoint_find(Str *text, AuditCheckpoint *out)
{
    const Str prefix = STR(CHECKPOINT_PREFIX);

    for (const char *at; text->len && (at = str_find(*text, prefix)) != NULL;) {
        *text = str_make(at + prefix.len, text->len - (size_t)(at - text->ptr) - prefix.len);
        ByteReader reader = {.rest = *text};
        *out = (AuditCheckpoint){.block = take_decimal(&reader)};
        out->last_entry = take_decimal(&reader);
        out->time_us = (int64_t)take_decimal(&reader);
        take_hex(&reader, out->hash, SHA256_BYTES);
        reader.bad |= bytes_take_u8(&reader) != ':';
        take_hex(&reader, out->signature, SIGNATURE_BYTES);
        if (!reader.bad)
            return true;
    }
    return false;
}

// --- records ------------------------------------------------------------------------------------

void audit_record_encode(StrBuf *out, const AuditRecord *record)
{
    bytes_put_u64(out, record->commit.ts);
    bytes_put_u8(out, (uint8_t)record->commit.set);
    bytes_put_str(out, record->entry);
}

bool audit_record_next(ByteReader *payload, AuditRecord *out)
{
    if (payload->rest.len == 0)
        return false;
    out->commit = (AuditCommit){.ts = bytes_take_u64(payload)};
    out->commit.set = bytes_take_u8(payload);
    out->entry = bytes_take_str(payload);
    return !payload->bad;
}

// --- blocks -------------------------------------------------------------------------------------

static Status describe(Ctx *ctx, const AuditHeader *header, const char *block, AuditCheckpoint *out)
{
    uint8_t hash[DIGEST_BYTES_MAX] = {0};
    size_t hash_bytes;
    Str hashed = {block, sizeof *header + header->payload_bytes + CIPHER_TAG_BYTES};
    Status st = crypto_digest(ctx, DIGEST_SHA256, hashed, hash, &hash_bytes);

    *out = (AuditCheckpoint){
        .block = header->block, .last_entry = header->last_entry, .time_us = header->time_us};
    memcpy(out->hash, hash, sizeof out->hash);
    return st;
}

static CipherText cipher_text(const AuditHeader *header, const void *from, void *to)
{
    return (CipherText){.label = {(const char *)header, sizeof *header},
                        .pieces = {{from, to, header->payload_bytes}}};
}

Status audit_block_seal(Ctx *ctx, const AuditKeys *keys, const AuditBatch *batch,
                        AuditCheckpoint *chain, StrBuf *out)
{
    Status st = OK;
    AuditHeader header = {.version = BLOCK_FORMAT,
                          .payload_bytes = (uint32_t)batch->payload.len,
                          .block = chain->block + 1,
                          .last_entry = chain->last_entry + batch->count,
                          .time_us = clock_wall_us(),
                          .last_commit = batch->last_commit};
    char statement[STATEMENT_BYTES];
    AuditCheckpoint checkpoint;
    Cipher *cipher = NULL;

    ASSERT(batch->payload.len <= AUDIT_PAYLOAD_BYTES_MAX);
    memcpy(header.magic, AUDIT_MAGIC, sizeof header.magic);
    memcpy(header.previous, chain->hash, sizeof header.previous);
    TRY(random_entropy(ctx, header.salt, sizeof header.salt));
    TRY(cipher_new(ctx, keys->encryption, header.salt, &cipher));
    size_t bytes = audit_block_bytes(&header);
    char *block = strbuf_reserve(out, bytes), *tag = block + bytes - AUDIT_TRAILER_BYTES;
    memcpy(block, &header, sizeof header);
    CipherText text = cipher_text(&header, batch->payload.ptr, block + sizeof header);
    cipher_seal(cipher, &text, (uint8_t *)tag);
    TRY(describe(ctx, &header, block, &checkpoint));
    TRY(signature_sign(ctx, keys->signing, signed_text(&checkpoint, statement),
                       checkpoint.signature));
    memcpy(tag + CIPHER_TAG_BYTES, checkpoint.signature, SIGNATURE_BYTES);
    uint32_t checksum = crc32c(0, block, bytes - sizeof checksum);
    memcpy(block + bytes - sizeof checksum, &checksum, sizeof checksum);
    out->len += bytes;
    *chain = checkpoint;
done:
    cipher_free(cipher);
    return st;
}

size_t audit_block_bytes(const AuditHeader *header)
{
    return memcmp(header->magic, AUDIT_MAGIC, sizeof header->magic) == 0 &&
                   header->version == BLOCK_FORMAT &&
                   header->payload_bytes <= AUDIT_PAYLOAD_BYTES_MAX
               ? sizeof *header + header->payload_bytes + AUDIT_TRAILER_BYTES
               : 0;
}

Status audit_block_parse(Ctx *ctx, Str bytes, AuditBlock *out, bool *is_whole)
{
    uint32_t checksum;
    size_t checked = bytes.len - sizeof checksum;

    memcpy(&out->header, bytes.ptr, sizeof out->header);
    ASSERT(bytes.len == audit_block_bytes(&out->header));
    out->bytes = bytes;
    memcpy(&checksum, bytes.ptr + checked, sizeof checksum);
    *is_whole = checksum == crc32c(0, bytes.ptr, checked);
    Status st = describe(ctx, &out->header, bytes.ptr, &out->checkpoint);
    memcpy(out->checkpoint.signature, bytes.ptr + checked - SIGNATURE_BYTES, SIGNATURE_BYTES);
    return st;
}

Status audit_block_decrypt(Ctx *ctx, const AuditKeys *keys, const AuditBlock *block,
                           StrBuf *payload)
{
    Status st = OK;
    const AuditHeader *header = &block->header;
    const char *from = block->bytes.ptr + sizeof *header;
    Cipher *cipher = NULL;

    strbuf_clear(payload);
    TRY(cipher_new(ctx, keys->encryption, header->salt, &cipher));
    CipherText text = cipher_text(header, from, strbuf_reserve(payload, header->payload_bytes));
    if (!cipher_open(cipher, &text, (const uint8_t *)from + header->payload_bytes))
        FAIL(ctx, E_DATA_CORRUPTED, "block %llu of the audit log cannot be decrypted",
             (unsigned long long)header->block);
    payload->len = header->payload_bytes;
done:
    cipher_free(cipher);
    return st;
}
