// SPDX-License-Identifier: Apache-2.0
//
// The length and the code are in network order, like those of every startup packet.
// See greeting.h.
#include "server/gateway/greeting.h"

#include "server/wire.h"

/* Above the port, in the same word. */
#define OWN_ACCOUNT_BIT (1u << 16)
#define PROOF_BYTES     SHA256_BYTES

/* The purpose keeps a challenge, which anybody can ask for, from serving as a proof. */
static bool sign(const uint8_t *secret, char purpose, Str first, Str second, uint8_t *out)
{
    Str key = str_make((const char *)secret, ROOT_SECRET_BYTES);
    StrBuf text = {0};
    Ctx ctx;

    ctx_init(&ctx);
    strbuf_append_char(&text, purpose);
    strbuf_append_str(&text, first);
    strbuf_append_str(&text, second);
    Status st = crypto_hmac_sha256(&ctx, key, strbuf_str(&text), out);
    strbuf_free(&text);
    ctx_free(&ctx);
    return st == OK;
}

static bool prove(const uint8_t *secret, const Challenge *challenge, Str fields, uint8_t *out)
{
    return sign(secret, 'P', str_make((const char *)challenge->bytes, sizeof challenge->bytes),
                fields, out);
}

bool greeting_make_challenge(const uint8_t *secret, Str connection, Challenge *out)
{
    return sign(secret, 'C', connection, STR(""), out->bytes);
}

void greeting_encode_request(StrBuf *out, const Greeting *greeting)
{
    wire_put_int32(out, (int32_t)(3 * sizeof(uint32_t)));
    wire_put_int32(out, REQUEST_GATEWAY);
    bytes_put_u32(out, greeting->group);
}

bool greeting_encode(StrBuf *out, const Greeting *greeting, const Challenge *challenge)
{
    uint8_t proof[PROOF_BYTES] = {0};
    StrBuf fields = {0};

    bytes_put_u32(&fields, greeting->group);
    bytes_put_str(&fields, str_from(greeting->host));
    bytes_put_u32(&fields, greeting->port | (greeting->is_own_account ? OWN_ACCOUNT_BIT : 0));
    bool is_proved = prove(greeting->secret, challenge, strbuf_str(&fields), proof);

    wire_put_int32(out, (int32_t)(2 * sizeof(uint32_t) + sizeof proof + fields.len));
    wire_put_int32(out, REQUEST_GATEWAY);
    strbuf_append(out, proof, sizeof proof);
    strbuf_append_str(out, strbuf_str(&fields));
    strbuf_free(&fields);
    return is_proved;
}

bool greeting_decode_request(Str payload, uint32_t *group)
{
    ByteReader reader = {.rest = payload};

    *group = bytes_take_u32(&reader);
    return !reader.bad && reader.rest.len == 0;
}

bool greeting_is_proved(Str payload, const uint8_t *secret, const Challenge *challenge)
{
    uint8_t proof[PROOF_BYTES];

    ASSERT(payload.len > sizeof proof);
    Str fields = str_make(payload.ptr + sizeof proof, payload.len - sizeof proof);
    return prove(secret, challenge, fields, proof) &&
           crypto_equal(proof, payload.ptr, sizeof proof);
}

bool greeting_decode(Str payload, Greeting *out)
{
    ByteReader reader = {.rest = payload};

    *out = (Greeting){0};
    (void)bytes_take(&reader, PROOF_BYTES);
    out->group = bytes_take_u32(&reader);
    bytes_take_text(&reader, out->host, sizeof out->host);
    uint32_t word = bytes_take_u32(&reader);
    out->port = (uint16_t)word;
    out->is_own_account = (word & OWN_ACCOUNT_BIT) != 0;
    return !reader.bad && reader.rest.len == 0;
}

void server_load_encode(StrBuf *out, const ServerLoad *load)
{
    bytes_put_u64(out, (uint64_t)load->running_ns);
    bytes_put_u64(out, (uint64_t)load->queued_ns);
    bytes_put_u32(out, load->threads);
    bytes_put_str(out, str_from(load->cluster_address));
    bytes_put_u32(out, load->readers.count);
    for (uint32_t i = 0; i < load->readers.count; i++)
        bytes_put_str(out, str_from(load->readers.data[i]));
}

/* An address may become a word of a shell command. */
static const char *take_address(Scope *scope, ByteReader *reader)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_[]";
    const char *address = envelope_take_text(scope, reader);

    reader->bad |= address[strspn(address, allowed)] != '\0';
    return address;
}

bool server_load_decode(Scope *scope, Str bytes, ServerLoad *out)
{
    ByteReader reader = {.rest = bytes};

    *out = (ServerLoad){.running_ns = (int64_t)bytes_take_u64(&reader)};
    out->queued_ns = (int64_t)bytes_take_u64(&reader);
    out->threads = bytes_take_u32(&reader);
    out->cluster_address = take_address(scope, &reader);
    for (uint32_t left = bytes_take_count(&reader, sizeof(uint32_t)); left > 0; left--)
        array_push(scope, &out->readers, take_address(scope, &reader));
    return !reader.bad && out->threads > 0 && out->running_ns >= 0 && out->queued_ns >= 0;
}
