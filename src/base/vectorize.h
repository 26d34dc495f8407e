// SPDX-License-Identifier: Apache-2.0
//
// VECTORIZED compiles a function a second time for AVX2 and BMI2; the loader picks the version that
// the processor runs. For integer loops only: with floats, fused multiplication would change
// results. VECTORIZED_FLOATS is for those: AVX2 without it.
#ifndef DBASPOT_BASE_VECTORIZE_H
#define DBASPOT_BASE_VECTORIZE_H

#include "base/base.h"

#if defined(__x86_64__) && defined(__GLIBC__) && defined(__OPTIMIZE__) && !defined(__clang__) && \
    __GNUC__ >= 12 && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
#define VECTORIZED        __attribute__((target_clones("arch=x86-64-v3", "default")))
#define VECTORIZED_FLOATS __attribute__((target_clones("avx2", "default")))
#define NOT_VECTORIZED    __attribute__((optimize("no-tree-vectorize")))
#else
#define NOT_VECTORIZED
#define VECTORIZED
#define VECTORIZED_FLOATS
#endif

#endif
