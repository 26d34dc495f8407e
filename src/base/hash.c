// SPDX-License-Identifier: Apache-2.0
//
// The adapter to xxHash, inlined so that the library's symbols stay ours. Any thread.
// The contract, and which thread may call, stands in the header.
#include "base/hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t hash_memory(const void *bytes, size_t count)
{
    return XXH3_64bits(bytes, count);
}

uint64_t hash_xxh64(const void *bytes, size_t count)
{
    return XXH64(bytes, count, 0);
}

uint128_t hash_xxh128(const void *bytes, size_t count, uint64_t seed)
{
    XXH128_hash_t hash = XXH3_128bits_withSeed(bytes, count, seed);

    return (uint128_t)hash.high64 << 64 | hash.low64;
}
