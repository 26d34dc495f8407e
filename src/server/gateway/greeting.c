// SPDX-License-Identifier: Apache-2.0
//
// The length and the code are in network order, like those of every startup packet.
// See greeting.h.
#include "server/gateway/greeting.h"

#include "server/wire.h"

void greeting_encode(StrBuf *out, const Greeting *greeting)
{
    Str host = str_from(greeting->host);

    wire_put_int32(out, (int32_t)(5 * sizeof(uint32_t) + sizeof greeting->secret + host.len));
    wire_put_int32(out, REQUEST_GATEWAY);
    strbuf_append(out, greeting->secret, sizeof greeting->secret);
    bytes_put_u32(out, greeting->group);
    bytes_put_str(out, host);
    bytes_put_u32(out, greeting->port);
}

bool greeting_decode(Str payload, Greeting *out)
{
    ByteReader reader = {.rest = payload};
    Str secret = bytes_take(&reader, sizeof out->secret);

    memcpy(out->secret, secret.ptr, secret.len);
    out->group = bytes_take_u32(&reader);
    bytes_take_text(&reader, out->host, sizeof out->host);
    out->port = (uint16_t)bytes_take_u32(&reader);
    return !reader.bad && reader.rest.len == 0;
}
