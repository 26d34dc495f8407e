// SPDX-License-Identifier: Apache-2.0
//
// Arithmetic on money, and its sum. The variant is the operator.
// See datum_kernel.h.
#include "func/agg.h"
#include "func/datum_kernel.h"

#include <math.h>

static Status give(Ctx *ctx, int128_t cents, int64_t *out)
{
    *out = (int64_t)cents;
    return *out == cents ? OK : error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "money out of range");
}

DATUM_KERNEL(func_money_arithmetic)
{
    bool swapped = arg[0].type.oid != OID_MONEY;
    const Datum *other = &arg[!swapped];
    int128_t cents = arg[swapped].int64;
    Oid type = other->type.oid;
    int64_t whole = type == OID_INT2   ? other->int16
                    : type == OID_INT4 ? other->int32
                                       : other->int64;
    double real = type == OID_FLOAT4   ? (double)other->float32
                  : type == OID_FLOAT8 ? other->float64
                                       : (double)whole;
    int op = call->func->variant;

    if (op == '/' && real == 0)
        return error_raise(call->ctx, E_DIVISION_BY_ZERO, "division by zero");
    if (out->type.oid == OID_FLOAT8) {
        out->float64 = (double)cents / real;
        return OK;
    }
    if (type == OID_FLOAT4 || type == OID_FLOAT8) {
        real = rint(op == '*' ? (double)cents * real : (double)cents / real);
        return give(call->ctx, fabs(real) < 0x1p64 ? (int128_t)real : UINT64_MAX, &out->int64);
    }
    return give(call->ctx,
                op == '+'   ? cents + whole
                : op == '-' ? cents - whole
                : op == '*' ? cents * whole
                            : cents / whole,
                &out->int64);
}

typedef struct MoneySum {
    int128_t cents;
    bool any;
} MoneySum;

AGG_BYTES(money_sum, MoneySum)
AGG_UPDATES(money_sum, MoneySum, const int64_t *values = v->values,
            (s->cents += values[at], s->any = true))

Status agg_money_sum_combine(AggCall *call UNUSED, void *into, const void *from)
{
    ((MoneySum *)into)->cents += ((const MoneySum *)from)->cents;
    ((MoneySum *)into)->any |= ((const MoneySum *)from)->any;
    return OK;
}

AGG_FINISH(money_sum, MoneySum, !s->any, {
    Status st = give(call->ctx, s->cents, &vector_flat(out, int64_t)[i]);
    if (st != OK)
        return st;
})

/* A number from 1 to 999. */
static void append_words(StrBuf *out, unsigned number)
{
    static const char *const units[] = {"",        "one",     "two",       "three",    "four",
                                        "five",    "six",     "seven",     "eight",    "nine",
                                        "ten",     "eleven",  "twelve",    "thirteen", "fourteen",
                                        "fifteen", "sixteen", "seventeen", "eighteen", "nineteen"};
    static const char *const tens[] = {"",      "",      "twenty",  "thirty", "forty",
                                       "fifty", "sixty", "seventy", "eighty", "ninety"};
    unsigned rest = number % 100;

    if (number >= 100)
        strbuf_printf(out, "%s hundred%s", units[number / 100],
                      rest == 0   ? ""
                      : rest < 20 ? " and "
                                  : " ");
    if (rest < 20)
        strbuf_append_c(out, units[rest]);
    else
        strbuf_printf(out, "%s%s%s", tens[rest / 10], rest % 10 ? " " : "", units[rest % 10]);
}

DATUM_KERNEL(func_cash_words)
{
    static const char *const groups[] = {" quadrillion ", " trillion ", " billion ",
                                         " million ",     " thousand ", ""};
    uint64_t cents = arg->int64 < 0 ? -(uint64_t)arg->int64 : (uint64_t)arg->int64,
             unit = UINT64_C(100000000000000000);
    StrBuf *text = kernel_buffer(call);

    strbuf_append_c(text, arg->int64 < 0 ? "minus " : "");
    for (size_t i = 0; i < ARRAY_COUNT(groups); i++, unit /= 1000) {
        if (cents / unit % 1000 == 0)
            continue;
        append_words(text, (unsigned)(cents / unit % 1000));
        strbuf_append_c(text, groups[i]);
    }
    strbuf_printf(text, "%s dollar%s and %s", cents < 100 ? "zero" : "",
                  cents / 100 == 1 ? "" : "s", cents % 100 ? "" : "zero");
    append_words(text, (unsigned)(cents % 100));
    strbuf_append_c(text, cents % 100 == 1 ? " cent" : " cents");
    text->ptr[0] = (char)(text->ptr[0] - 'a' + 'A');
    return kernel_return(strbuf_str(text), out);
}
