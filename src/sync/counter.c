// SPDX-License-Identifier: Apache-2.0
//
// Shares are the epoch, then Share structs by site. Amounts are in units of the last digit, and
// wrap around, so their sum is right however large each has grown. See counter.h.
#include "sync/counter.h"

#define EPOCH_BYTES sizeof(uint64_t)
/* With a leading zero, as in 0.5. */
#define DIGITS_MAX  (COUNTER_DIGITS_MAX + 1)

typedef struct Share {
    Dot dot; /* the site's last change */
    uint128_t amount;
} Share;

static_assert(sizeof(Share) == 32, "shares are stored as they are");

static bool parse(Str text, uint128_t *amount, uint32_t *scale)
{
    bool is_negative = text.len && text.ptr[0] == '-', has_point = false;
    uint32_t digits = 0;

    *amount = *scale = 0;
    for (size_t i = is_negative; i < text.len; i++) {
        if (text.ptr[i] == '.' && !has_point) {
            has_point = true;
            continue;
        }
        if (text.ptr[i] < '0' || text.ptr[i] > '9' || ++digits > DIGITS_MAX)
            return false;
        *amount = *amount * 10 + (uint128_t)(text.ptr[i] - '0');
        *scale += has_point;
    }
    if (is_negative)
        *amount = -*amount;
    return digits > 0;
}

static Str print(Scope *scope, uint128_t amount, uint32_t scale)
{
    char text[48], *end = text + sizeof text, *at = end;
    bool is_negative = amount >> 127;

    if (is_negative)
        amount = -amount;
    for (uint32_t digits = 0; amount || digits <= scale; digits++, amount /= 10) {
        if (scale && digits == scale)
            *--at = '.';
        *--at = (char)('0' + (int)(amount % 10));
    }
    if (is_negative)
        *--at = '-';
    return str_copy(scope, str_make(at, (size_t)(end - at)));
}

bool counter_is_number(Str text)
{
    uint128_t amount;
    uint32_t scale;

    return parse(text, &amount, &scale);
}

bool counter_is_valid(const SyncValue *value)
{
    return value->shares.len % sizeof(Share) == EPOCH_BYTES && counter_is_number(value->text);
}

static uint64_t epoch_of(Str shares)
{
    return bytes_take_u64(&(ByteReader){.rest = shares});
}

static Share share_at(Str shares, size_t at)
{
    Share share;

    memcpy(&share, shares.ptr + EPOCH_BYTES + at * sizeof share, sizeof share);
    return share;
}

/* `a` and `b` are of one epoch; `a` may be empty. */
static Str merge_shares(Scope *scope, Str a, Str b, uint128_t *total)
{
    size_t a_count = a.len / sizeof(Share), b_count = b.len / sizeof(Share), size = EPOCH_BYTES;
    char *out = scope_alloc(scope, a.len + b.len);

    memcpy(out, b.ptr, EPOCH_BYTES);
    *total = 0;
    for (size_t i = 0, k = 0; i < a_count || k < b_count; size += sizeof(Share)) {
        bool is_a =
            k == b_count || (i < a_count && share_at(a, i).dot.site <= share_at(b, k).dot.site);
        Share share = is_a ? share_at(a, i++) : share_at(b, k++);
        if (is_a && k < b_count && share_at(b, k).dot.site == share.dot.site) {
            Share other = share_at(b, k++);
            share = other.dot.counter >= share.dot.counter ? other : share;
        }
        memcpy(out + size, &share, sizeof share);
        *total += share.amount;
    }
    return str_make(out, size);
}

Str counter_write(Scope *scope, Str before, Str text, Dot dot, uint64_t epoch)
{
    char own[EPOCH_BYTES + sizeof(Share)];
    Share share = {.dot = dot};
    uint128_t total;
    uint32_t scale;
    bool is_number = parse(text, &share.amount, &scale);

    ASSERT(is_number);
    for (size_t i = 0; i < before.len / sizeof(Share); i++) {
        if (share_at(before, i).dot.site != dot.site)
            share.amount -= share_at(before, i).amount;
    }
    epoch = before.len ? epoch_of(before) : epoch;
    memcpy(own, &epoch, EPOCH_BYTES);
    memcpy(own + EPOCH_BYTES, &share, sizeof share);
    return merge_shares(scope, before, str_make(own, sizeof own), &total);
}

SyncValue counter_merge(Scope *scope, const SyncValue *a, const SyncValue *b)
{
    SyncValue out = {.time_us = MAX(a->time_us, b->time_us)};
    uint128_t total;
    uint32_t scale;

    if (epoch_of(a->shares) != epoch_of(b->shares))
        return epoch_of(a->shares) > epoch_of(b->shares) ? *a : *b;
    (void)parse(b->text, &total, &scale);
    out.shares = merge_shares(scope, a->shares, b->shares, &total);
    out.text = print(scope, total, scale);
    return out;
}
