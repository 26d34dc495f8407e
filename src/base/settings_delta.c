// SPDX-License-Identifier: Apache-2.0
//
// A byte says whether there are settings, and a counted string holds what settings_encode gives.
// See settings_delta.h.
#include "base/settings_delta.h"

void settings_put_delta(StrBuf *out, const Settings *settings, const Settings *base)
{
    bytes_put_u8(out, settings != NULL);
    bytes_put_u32(out, 0);
    size_t start = out->len;
    if (settings)
        settings_encode(out, settings, base);
    uint32_t length = (uint32_t)(out->len - start);
    memcpy(out->ptr + start - sizeof length, &length, sizeof length);
}

Status settings_take_delta(Ctx *ctx, ByteReader *reader, const Settings *base, Settings **settings,
                           bool *changed)
{
    bool exists = bytes_take_u8(reader);
    Str bytes = bytes_take_str(reader);
    StrBuf present = {0};

    if (!exists)
        return OK;
    if (*settings)
        settings_encode(&present, *settings, base);
    bool is_same = *settings && str_equal(strbuf_str(&present), bytes);
    strbuf_free(&present);
    if (is_same)
        return OK;
    settings_free(*settings);
    *settings = settings_copy(base);
    *changed = true;
    return settings_decode(ctx, *settings, bytes);
}
