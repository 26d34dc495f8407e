// SPDX-License-Identifier: Apache-2.0
//
// Compacts when reads need it. A seek visits every file of level 0, and with little memory the
// flushes are small, so two dozen files can wait there for a compaction by size. Once those visits
// have cost as much as rewriting the store would, RocksDB is asked to do that in the background.
// Reads therefore never cause more work than they have already wasted. See wos.h.
#include "storage/wos/rocks_int.h"

/* The cost is reviewed after so many units of it. */
#define REVIEW_UNITS     4096u
/* A compaction rewrites about so many bytes in the time of one unit in one file. */
#define BYTES_PER_UNIT   32u
#define LEVEL0_FILES_MIN 4u

void rocks_note_seek(Wos *wos, SeekCost cost)
{
    uint64_t before = atomic_fetch_add_explicit(&wos->seek_units, cost, memory_order_relaxed);

    if (before / REVIEW_UNITS != (before + cost) / REVIEW_UNITS && wos->options.review_due)
        wos->options.review_due(wos->options.review_arg);
}

bool wos_has_seeks_to_review(const Wos *wos)
{
    return atomic_load_explicit(&wos->seek_units, memory_order_relaxed) >= REVIEW_UNITS;
}

void wos_review_seeks(Wos *wos)
{
    uint64_t units = atomic_exchange(&wos->seek_units, 0);
    char *error = NULL;

    if (!rocks_try_enter(wos))
        return;
    uint64_t files = rocks_level0_files(wos);

    if (files < LEVEL0_FILES_MIN || atomic_load(&wos->is_full))
        wos->wasted_bytes = 0;
    else
        wos->wasted_bytes += (files - 1) * units * BYTES_PER_UNIT;
    if (wos->wasted_bytes > rocks_property(wos, "rocksdb.live-sst-files-size")) {
        wos->wasted_bytes = 0;
        rocksdb_suggest_compact_range_cf(wos->db, wos->families[FAMILY_ROWS], NULL, 0, NULL, 0,
                                         &error);
        rocksdb_free(error); /* it was only a hint */
    }
    rocks_leave(wos);
}
