// SPDX-License-Identifier: Apache-2.0
//
// The operations and casts of inet and cidr; see inet.h.
// Any thread.
#include "types/scalar/inet.h"

#include "types/cast_int.h"
#include "types/io_int.h"

#include <arpa/inet.h>

/* The address families of the binary form. */
enum { WIRE_IPV4 = 2, WIRE_IPV6 = 3 };

static uint128_t get_address(const char *bytes, int count)
{
    return count == 4 ? io_get_be(bytes, 4)
                      : (uint128_t)io_get_be(bytes, 8) << 64 | io_get_be(bytes + 8, 8);
}

static void put_address(char *out, Inet value)
{
    for (int i = 0; i < value.width / 8; i++)
        out[i] = (char)(value.address >> (value.width - 8 - 8 * i));
}

StrView inet_pack(Scope *scope, Inet value)
{
    size_t count = value.width / 8;
    char bytes[34] = {(char)count};

    put_address(bytes + 1, inet_masked(value));
    bytes[1 + count] = (char)value.bits;
    put_address(bytes + 2 + count, value);
    return io_keep_string(scope, str_make(bytes, 2 + 2 * count));
}

Inet inet_unpack(Str bytes)
{
    int count = bytes.len ? bytes.ptr[0] : 0;
    Inet value;

    if (count == 4 || count == 16)
        return (Inet){(uint8_t)(8 * count), (uint8_t)bytes.ptr[1 + count],
                      get_address(bytes.ptr + 2 + count, count)};
    /* The first release could copy pg_stat_activity.client_addr to a table, as text. */
    return inet_parse(bytes, false, &value) ? value : (Inet){.width = 32};
}

/* A decimal number up to 255; -1 if there is none. */
static int take_number(const char **at)
{
    int value = -1;

    for (; **at >= '0' && **at <= '9' && value <= 255; ++*at)
        value = MAX(value, 0) * 10 + (**at - '0');
    return value <= 255 ? value : -1;
}

/* Trailing octets may be left out. A cidr without a mask (`bits` < 0) gets that of its class. */
static bool parse_ipv4(const char *at, bool cidr, int bits, Inet *out)
{
    int given = 0;

    *out = (Inet){.width = 32};
    for (;; at++) {
        int octet = take_number(&at);
        if (octet < 0 || given == 32)
            return false;
        given += 8;
        out->address |= (uint128_t)octet << (32 - given);
        if (*at != '.')
            break;
    }
    int first = (int)(out->address >> 24);
    if (bits < 0 && cidr)
        bits = first == 224 && given == 8 ? 4
                                          : MAX(given, first >= 240   ? 32
                                                       : first >= 224 ? 8
                                                       : first >= 192 ? 24
                                                       : first >= 128 ? 16
                                                                      : 8);
    out->bits = (uint8_t)(bits < 0 ? 32 : bits);
    return *at == 0 && out->bits <= 32 && (cidr || out->bits / 8 <= given / 8);
}

bool inet_parse(Str text, bool cidr, Inet *out)
{
    char copy[64] = {0}, bytes[16];
    int bits = -1;

    if (text.len == 0 || text.len >= sizeof copy)
        return false;
    memcpy(copy, text.ptr, text.len);
    char *slash = strchr(copy, '/');
    if (slash) {
        const char *at = slash + 1;
        *slash = 0;
        bits = take_number(&at);
        if (bits < 0 || bits > 128 || *at)
            return false;
    }
    if (strchr(copy, ':') == NULL)
        return parse_ipv4(copy, cidr, bits, out);
    if (inet_pton(AF_INET6, copy, bytes) != 1)
        return false;
    *out = (Inet){128, (uint8_t)(bits < 0 ? 128 : bits), get_address(bytes, 16)};
    return true;
}

void inet_print(StrBuf *out, Inet value, bool with_mask)
{
    char bytes[16] = {0}, text[INET6_ADDRSTRLEN];

    put_address(bytes, value);
    strbuf_append_c(out,
                    inet_ntop(value.width == 32 ? AF_INET : AF_INET6, bytes, text, sizeof text));
    if (with_mask)
        strbuf_printf(out, "/%d", value.bits);
}

static Status inet_input(TYPE_READ_PARAMS)
{
    Inet value;

    if (!inet_parse(text, type.oid == OID_CIDR, &value))
        return io_bad_syntax(ctx, type_info(type.oid)->name, text);
    if (type.oid == OID_CIDR && inet_masked(value).address != value.address) {
        error_raise(ctx, E_INVALID_TEXT, "invalid cidr value: \"%.*s\"", (int)text.len, text.ptr);
        error_detail(ctx, "Value has bits set to right of mask.");
        return E_INVALID_TEXT;
    }
    out->string = inet_pack(scope, value);
    return OK;
}

static void inet_output(TYPE_WRITE_PARAMS)
{
    Inet value = inet_unpack(vector_str(v, row));

    inet_print(out, value, type.oid == OID_CIDR || value.bits != value.width);
}

static Status inet_receive(TYPE_READ_PARAMS)
{
    int count = (int)text.len - 4;

    if ((count == 4 || count == 16) && text.ptr[0] == (count == 4 ? WIRE_IPV4 : WIRE_IPV6) &&
        text.ptr[3] == count) {
        Inet value = {(uint8_t)(8 * count), (uint8_t)text.ptr[1], get_address(text.ptr + 4, count)};
        out->string = inet_pack(scope, value);
        if (value.bits <= value.width &&
            (type.oid == OID_INET || inet_masked(value).address == value.address))
            return OK;
    }
    return error_raise(ctx, E_INVALID_BINARY, "invalid external \"%s\" value",
                       type_info(type.oid)->name);
}

static void inet_send(TYPE_WRITE_PARAMS)
{
    Inet value = inet_unpack(vector_str(v, row));
    char bytes[20] = {value.width == 32 ? WIRE_IPV4 : WIRE_IPV6, (char)value.bits,
                      type.oid == OID_CIDR, (char)(value.width / 8)};

    put_address(bytes + 4, value);
    strbuf_append(out, bytes, 4 + (size_t)value.width / 8);
}

const TypeOps inet_ops = {.io = {inet_input, inet_output, inet_receive, inet_send}};

CAST_KERNEL(cast_inet_cidr)
{
    out->string = inet_pack(call->scope, inet_masked(inet_unpack(datum_str(in))));
    return OK;
}

/* Unlike the output form it always shows the mask. */
CAST_KERNEL(cast_inet_text)
{
    StrBuf text;

    strbuf_init(&text);
    inet_print(&text, inet_unpack(datum_str(in)), true);
    out->string = io_keep_string(call->scope, strbuf_str(&text));
    strbuf_free(&text);
    return OK;
}
