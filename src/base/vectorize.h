// SPDX-License-Identifier: Apache-2.0
//
// VECTORIZED compiles a function also for AVX2 and for AVX-512; the loader picks the version that
// the processor runs. For integer loops only: with floats, fused multiplication would change
// results. VECTORIZED_FLOATS is for those: AVX2 without it.
#ifndef DBASPOT_BASE_VECTORIZE_H
#define DBASPOT_BASE_VECTORIZE_H

#include "base/base.h"

#if defined(__x86_64__) && defined(__GLIBC__) && defined(__OPTIMIZE__) && !defined(__clang__) && \
    __GNUC__ >= 12 && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
#define VECTOR_LEVELS     "arch=x86-64-v4", "arch=x86-64-v3", "default"
#define VECTORIZED        __attribute__((target_clones(VECTOR_LEVELS)))
#define VECTORIZED_FLOATS __attribute__((target_clones("avx2", "default")))
#define NOT_VECTORIZED    __attribute__((optimize("no-tree-vectorize")))
#else
#define NOT_VECTORIZED
#define VECTORIZED
#define VECTORIZED_FLOATS
#endif

/* For kernels that are written for AVX-512, and whose callers ask the processor. */
#ifdef __x86_64__
#define HAS_AVX512
#define AVX512 __attribute__((target("avx512f,avx512bw,avx512dq,avx512vl")))

static inline bool cpu_has_avx512(void)
{
    return __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512dq") &&
           __builtin_cpu_supports("avx512vl");
}
#endif

/* Into the second-level cache, which can have more fetches under way than the first. */
static ALWAYS_INLINE void prefetch_far(const void *at)
{
    __builtin_prefetch(at, 0, 2);
    __asm__ volatile(""); /* or gcc drops the calls of a function that does nothing else */
}

#endif
