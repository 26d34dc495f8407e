// SPDX-License-Identifier: Apache-2.0
//
// CRC-32C by the SSE 4.2 or ARMv8 instruction (the build's baselines), eight bytes at a time, or
// by a table of 256 entries that the first caller fills. Both give what RFC 3720 says. Called by
// whatever stores bytes. Any thread.
#include "base/crc32c.h"

#if defined(__SSE4_2__)
#include <nmmintrin.h>

/* The instruction takes three cycles, so three stripes are summed at once. They fill a page. */
#define STRIPE_BYTES ((size_t)1360)
/* x^(8 * STRIPE_BYTES) modulo the polynomial, with its bits reflected. */
#define STRIPE_POWER 0xd6a79573u

/* The state after a stripe of zeros. */
static uint32_t skip_stripe(uint32_t state)
{
    uint32_t product = 0, power = STRIPE_POWER;

#pragma GCC unroll 32
    for (int bit = 31; bit >= 0; bit--) {
        product ^= power & -(state >> bit & 1);
        power = power >> 1 ^ (0x82f63b78u & -(power & 1));
    }
    return product;
}

static uint32_t sum_stripes(uint32_t before, const unsigned char *at)
{
    uint64_t states[3] = {before, 0, 0}, word;

    for (size_t i = 0; i < STRIPE_BYTES; i += sizeof word) {
#pragma GCC unroll 3
        for (size_t stripe = 0; stripe < 3; stripe++) {
            memcpy(&word, at + stripe * STRIPE_BYTES + i, sizeof word);
            states[stripe] = _mm_crc32_u64(states[stripe], word);
        }
    }
    return skip_stripe(skip_stripe((uint32_t)states[0]) ^ (uint32_t)states[1]) ^
           (uint32_t)states[2];
}

uint32_t crc32c(uint32_t crc, const void *bytes, size_t count)
{
    const unsigned char *at = bytes;
    uint64_t state = ~crc;

    for (; count >= 3 * STRIPE_BYTES; count -= 3 * STRIPE_BYTES, at += 3 * STRIPE_BYTES)
        state = sum_stripes((uint32_t)state, at);
    for (; count >= 8; count -= 8, at += 8) {
        uint64_t word;

        memcpy(&word, at, sizeof word);
        state = _mm_crc32_u64(state, word);
    }
    for (; count > 0; count--, at++)
        state = _mm_crc32_u8((uint32_t)state, *at);
    return ~(uint32_t)state;
}

#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>

uint32_t crc32c(uint32_t crc, const void *bytes, size_t count)
{
    const unsigned char *at = bytes;
    uint32_t state = ~crc;
    uint64_t word;

    for (; count >= sizeof word; count -= sizeof word, at += sizeof word) {
        memcpy(&word, at, sizeof word);
        state = __crc32cd(state, word);
    }
    while (count--)
        state = __crc32cb(state, *at++);
    return ~state;
}

#else

static uint32_t table[256];
static _Atomic bool table_ready;

static void fill_table(void)
{
    /* Threads that race here write the same values; the flag orders them before their readers. */
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t x = i;

        for (int bit = 0; bit < 8; bit++)
            x = (x >> 1) ^ (x & 1 ? 0x82f63b78u : 0);
        __atomic_store_n(&table[i], x, __ATOMIC_RELAXED);
    }
    atomic_store_explicit(&table_ready, true, memory_order_release);
}

uint32_t crc32c(uint32_t crc, const void *bytes, size_t count)
{
    const unsigned char *at = bytes;
    uint32_t state = ~crc;

    if (!atomic_load_explicit(&table_ready, memory_order_acquire))
        fill_table();
    for (; count > 0; count--, at++)
        state = (state >> 8) ^ __atomic_load_n(&table[(state ^ *at) & 0xff], __ATOMIC_RELAXED);
    return ~state;
}

#endif
