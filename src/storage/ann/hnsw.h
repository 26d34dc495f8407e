// SPDX-License-Identifier: Apache-2.0
//
// The adapter of USearch: an HNSW graph over codes that the caller owns and measures. Members are
// numbered by slot, in the order in which they were added. Threads that add or search at the same
// time use different contexts.
#ifndef DBASPOT_STORAGE_ANN_HNSW_H
#define DBASPOT_STORAGE_ANN_HNSW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct Hnsw Hnsw;
/* Never NaN. */
typedef float (*HnswDistance)(const void *a, const void *b, size_t code_bytes);

/* Asks the processor for the start of a code that will soon be measured. */
static inline void hnsw_prefetch_code(const void *code, size_t code_bytes)
{
    for (size_t at = 0; at < code_bytes && at < 512; at += 64)
        __builtin_prefetch((const char *)code + at);
}

typedef struct HnswSpace {
    char *codes; /* by slot */
    size_t code_bytes;
    HnswDistance distance;
    uint32_t contexts_count;
} HnswSpace;

/* An upper bound of the memory for the members' links, and of their saved form. */
size_t hnsw_links_bytes(uint32_t members, uint32_t m);
/* `links` has hnsw_links_bytes. NULL: out of memory. */
Hnsw *hnsw_new(const HnswSpace *space, uint32_t members_max, uint32_t m, char *links);
/* Copies the code to its slot. False: out of memory. */
bool hnsw_add(Hnsw *self, uint32_t context, uint32_t row, const void *code, uint32_t breadth);
uint32_t hnsw_members_count(const Hnsw *self);
uint32_t hnsw_row(const Hnsw *self, uint32_t slot);
/* Returns the bytes written; 0 if there is too little room. */
size_t hnsw_save(const Hnsw *self, char *out, size_t room);
/* Reads saved links in place. NULL: they are malformed. */
Hnsw *hnsw_view(const HnswSpace *space, const char *saved, size_t bytes);
/* Up to *count slots, nearest first. False: out of memory. */
bool hnsw_search(const Hnsw *self, uint32_t context, const void *code, uint32_t *count,
                 uint32_t *out);
/* NULL is allowed. */
void hnsw_free(Hnsw *self);

#ifdef __cplusplus
}
#endif

#endif
