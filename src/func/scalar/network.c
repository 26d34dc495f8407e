// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators of inet, cidr, macaddr and macaddr8.
// See datum_kernel.h and types/scalar/inet.h.
#include "func/datum_kernel.h"
#include "types/scalar/inet.h"

static Inet inet_of(const Datum *value)
{
    return inet_unpack(datum_str(value));
}

static Status give(FuncCall *call, Inet value, Datum *out)
{
    out->string = inet_pack(call->scope, out->type.oid == OID_CIDR ? inet_masked(value) : value);
    return OK;
}

static bool same_prefix(Inet a, Inet b, int bits)
{
    return a.width == b.width && ((a.address ^ b.address) & ~inet_host_mask(a, bits)) == 0;
}

static Status check_family(FuncCall *call, Inet a, Inet b)
{
    return a.width == b.width ? OK
                              : error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                                            "cannot combine inet values of different families");
}

static uint128_t bitwise(int operation, uint128_t a, uint128_t b)
{
    return operation == BITWISE_AND ? a & b : operation == BITWISE_OR ? a | b : ~a;
}

KERNEL_ROWS(func_inet_contains, {
    Inet a = inet_unpack(KERNEL_STR(0)), b = inet_unpack(KERNEL_STR(1));
    int test = call->func->variant;
    int longer = test == INET_SUB || test == INET_SUBEQ ? a.bits - b.bits : b.bits - a.bits;
    KERNEL_RESULT(uint8_t) =
        (test == INET_OVERLAP || longer >= (test == INET_SUB || test == INET_SUP)) &&
        same_prefix(a, b, MIN(a.bits, b.bits));
})

KERNEL_ROWS(func_inet_family,
            KERNEL_RESULT(int32_t) = inet_unpack(KERNEL_STR(0)).width == 32 ? 4 : 6;)
KERNEL_ROWS(func_inet_masklen, KERNEL_RESULT(int32_t) = inet_unpack(KERNEL_STR(0)).bits;)
KERNEL_ROWS(func_inet_same_family, KERNEL_RESULT(uint8_t) = inet_unpack(KERNEL_STR(0)).width ==
                                                            inet_unpack(KERNEL_STR(1)).width;)
KERNEL_TEXT_ROWS(func_inet_host, inet_print(&buf, inet_unpack(KERNEL_STR(0)), false);)

/* An IPv4 network shows only the octets of its mask, and an IPv6 one drops a final "::" beyond it.
 */
DATUM_KERNEL(func_cidr_abbrev)
{
    Inet value = inet_of(arg);
    StrBuf *text = kernel_buffer(call);
    int words = MAX((value.bits + 15) / 16, 2);

    inet_print(text, value, false);
    if (value.width == 32)
        text->len -= 2 * (size_t)(4 - MAX((value.bits + 7) / 8, 1));
    else if (text->ptr[text->len - 1] == ':' && (uint16_t)(value.address >> (128 - 16 * words)))
        text->len -= 2;
    strbuf_printf(text, "/%d", value.bits);
    return kernel_return(strbuf_str(text), out);
}

DATUM_KERNEL(func_inet_part)
{
    Inet value = inet_of(arg);
    uint128_t host = inet_host_mask(value, value.bits);

    if (call->func->variant == INET_BROADCAST)
        value.address |= host;
    else if (call->func->variant != INET_NETWORK)
        value =
            (Inet){value.width, value.width, call->func->variant == INET_HOSTMASK ? host : ~host};
    return give(call, value, out);
}

DATUM_KERNEL(func_inet_set_masklen)
{
    Inet value = inet_of(arg);

    if (arg[1].int32 < -1 || arg[1].int32 > value.width)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "invalid mask length: %d",
                           arg[1].int32);
    value.bits = arg[1].int32 < 0 ? value.width : (uint8_t)arg[1].int32;
    return give(call, value, out);
}

DATUM_KERNEL(func_inet_merge)
{
    Inet a = inet_of(&arg[0]), b = inet_of(&arg[1]);
    Status st = check_family(call, a, b);

    a.bits = MIN(a.bits, b.bits);
    while (st == OK && !same_prefix(a, b, a.bits))
        a.bits--;
    return st == OK ? give(call, a, out) : st;
}

DATUM_KERNEL(func_inet_bitwise)
{
    Inet a = inet_of(&arg[0]), b = inet_of(&arg[call->args_count - 1]);
    Status st = check_family(call, a, b);

    return st == OK ? give(call,
                           (Inet){a.width, MAX(a.bits, b.bits),
                                  bitwise(call->func->variant, a.address, b.address)},
                           out)
                    : st;
}

static Status out_of_range(FuncCall *call)
{
    return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "result is out of range");
}

/* The variant is the sign of the offset. */
DATUM_KERNEL(func_inet_offset)
{
    bool swapped = arg[0].type.oid == OID_INT8;
    Inet value = inet_of(&arg[swapped]);
    int128_t offset = (int128_t)arg[!swapped].int64 * call->func->variant;

    if (offset < 0 ? (uint128_t)-offset > value.address
                   : (uint128_t)offset > inet_host_mask(value, 0) - value.address)
        return out_of_range(call);
    value.address += (uint128_t)offset;
    return give(call, value, out);
}

DATUM_KERNEL(func_inet_difference)
{
    Inet a = inet_of(&arg[0]), b = inet_of(&arg[1]);
    Status st = check_family(call, a, b);
    int128_t difference = (int128_t)(a.address - b.address);

    out->int64 = (int64_t)difference;
    return st == OK && out->int64 != difference ? out_of_range(call) : st;
}

DATUM_KERNEL(func_inet_client_addr)
{
    Inet value;

    if (func_check_origin(call) != OK)
        return E_ORIGIN_IS_SHARED;
    return call->session && inet_parse(call->session->client_address, false, &value)
               ? give(call, value, out)
               : kernel_return_null(out);
}

KERNEL_TEXT_ROWS(func_macaddr_bitwise, {
    Str a = KERNEL_STR(0), b = KERNEL_STR(call->args_count - 1);
    for (size_t k = 0; k < a.len; k++)
        strbuf_append_char(
            &buf, (char)bitwise(call->func->variant, (uint8_t)a.ptr[k], (uint8_t)b.ptr[k]));
})

KERNEL_TEXT_ROWS(func_macaddr_trunc, {
    strbuf_append_str(&buf, KERNEL_STR(0));
    memset(buf.ptr + 3, 0, buf.len - 3);
})

KERNEL_TEXT_ROWS(func_macaddr_set7bit, {
    strbuf_append_str(&buf, KERNEL_STR(0));
    buf.ptr[0] |= 2;
})
