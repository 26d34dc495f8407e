// SPDX-License-Identifier: Apache-2.0
//
// The length and the code are in network order, like those of every startup packet.
// See greeting.h.
#include "server/gateway/greeting.h"

#include "server/wire.h"

/* Above the port, in the same word. Servers of 0.2.0 ignore it. */
#define OWN_ACCOUNT_BIT (1u << 16)

void greeting_encode(StrBuf *out, const Greeting *greeting)
{
    Str host = str_from(greeting->host);

    wire_put_int32(out, (int32_t)(5 * sizeof(uint32_t) + sizeof greeting->secret + host.len));
    wire_put_int32(out, REQUEST_GATEWAY);
    strbuf_append(out, greeting->secret, sizeof greeting->secret);
    bytes_put_u32(out, greeting->group);
    bytes_put_str(out, host);
    bytes_put_u32(out, greeting->port | (greeting->is_own_account ? OWN_ACCOUNT_BIT : 0));
}

bool greeting_decode(Str payload, Greeting *out)
{
    ByteReader reader = {.rest = payload};
    Str secret = bytes_take(&reader, sizeof out->secret);

    memcpy(out->secret, secret.ptr, secret.len);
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
