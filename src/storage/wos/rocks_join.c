// SPDX-License-Identifier: Apache-2.0
//
// Joins small files. RocksDB puts an ingested file that overlaps no other straight into its last
// level, and never compacts it. So a database that appends a few rows between two starts would
// gain a file each time, and every start opens them all. See wos.h.
#include "storage/wos/rocks_int.h"

#include "storage/wos/version_key.h"

#include <stdlib.h>

#define SMALL_BYTES   ((size_t)1 << 20)
#define RUN_FILES_MIN 8u

static int by_first_key(const void *a, const void *b)
{
    return version_key_compare(((const RowsFile *)a)->first, ((const RowsFile *)b)->first);
}

RowsFile *rocks_list_files(Scope *scope, const rocksdb_livefiles_t *live, uint32_t *count)
{
    RowsFile *files = scope_new_array(scope, RowsFile, (size_t)rocksdb_livefiles_count(live) + 1);

    *count = 0;
    for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
        if (strcmp(rocksdb_livefiles_column_family_name(live, i), ROCKS_ROWS_FAMILY) != 0)
            continue;
        RowsFile *file = &files[(*count)++];
        file->first.ptr = rocksdb_livefiles_smallestkey(live, i, &file->first.len);
        file->last.ptr = rocksdb_livefiles_largestkey(live, i, &file->last.len);
        file->bytes = rocksdb_livefiles_size(live, i);
    }
    qsort(files, *count, sizeof *files, by_first_key);
    return files;
}

static void join_run(Wos *wos, const RowsFile *run, uint32_t count)
{
    if (count < RUN_FILES_MIN)
        return;
    const RowsFile *last = &run[count - 1];
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();

    rocksdb_compactoptions_set_bottommost_level_compaction(options, 2 /* always */);
    rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
    rocksdb_compact_range_cf_opt(wos->db, wos->families[FAMILY_ROWS], options, run->first.ptr,
                                 run->first.len, last->last.ptr, last->last.len);
    rocksdb_compactoptions_destroy(options);
}

/* A run has only files that overlap no other, so joining it rewrites no large one. */
void wos_join_small_files(Wos *wos)
{
    if (!rocks_try_enter(wos))
        return;
    Scope *scope = scope_open(NULL, "small files");
    const rocksdb_livefiles_t *live = rocksdb_livefiles(wos->db);
    uint32_t count, start = 0;
    const RowsFile *files = rocks_list_files(scope, live, &count);
    Str reached = {0}; /* the greatest key of the files before */

    for (uint32_t i = 0; i < count; i++) {
        const RowsFile *file = &files[i];
        bool is_alone = (i == 0 || version_key_compare(reached, file->first) < 0) &&
                        (i + 1 == count || version_key_compare(file->last, file[1].first) < 0);

        if (i == 0 || version_key_compare(reached, file->last) < 0)
            reached = file->last;
        if (is_alone && file->bytes < SMALL_BYTES)
            continue;
        join_run(wos, files + start, i - start);
        start = i + 1;
    }
    join_run(wos, files + start, count - start);
    rocksdb_livefiles_destroy(live);
    scope_close(scope);
    rocks_leave(wos);
}
