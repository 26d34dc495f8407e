#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Does the model test of storage find what it is there for?

    tests/crash/planted_test.py [BUG...]        the names below; none: all
    tests/crash/planted_test.py --places        only whether each has its place in the sources
"""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tools"))
import planted

FILES = os.path.join(planted.COPY, "tmp")  # of tests that end in the middle
SEEDS = 12
TEST_SECONDS_MAX = 300

# name: what it breaks, file, the piece of source, what is planted
BUGS = {
    "flush-before-durable": (
        "tier 3 gets commits that the log may still lose",
        "src/storage/compaction/storage_flush.c",
        "    TRY(wal_wait_durable(ctx, storage->wal, flush->last_ts)); /* STORAGE-4 */\n", ""),
    "log-trimmed-early": (
        "the log goes before its commits are flushed",
        "src/storage/compaction/storage_flush.c",
        "storage_set_flushed(ctx, storage, flush->replay_from, flush->last_ts)",
        "storage_set_flushed(ctx, storage, wal_durable_position(storage->wal), flush->last_ts)"),
    "log-not-synced": (
        "a commit is called durable when it is written",
        "src/storage/wal/flush.c",
        "    TRY(write_range(ctx, wal, written, end));\n    TRY(sync_file(ctx, wal));\n",
        "    TRY(write_range(ctx, wal, written, end));\n"),
    "file-not-synced": (
        "rows count in a file of columns that may be lost",
        "src/storage/ros/writer.c",
        "    writer->sync_status = file_sync(&writer->sync_ctx, writer->unsynced);\n", ""),
    "name-not-synced": (
        "the file's name may be lost",
        "src/storage/ros/writer.c",
        "    if (!writer->skips_syncs)\n"
        "        TRY(files_sync_dir(ctx, writer->spec.store->files, writer->spec.store->dir));\n", ""),
    "snapshot-not-awaited": (
        "a move takes what is newest, whatever older snapshots see",
        "src/storage/storage_history.c",
        "    storage->moving_ts = storage->horizon_ts;\n",
        "    storage->moving_ts = storage->horizon_ts = wal_durable_ts(storage->wal);\n"),
    "deletion-forgotten": (
        "a merge drops the deletion that hides a row of tier 5",
        "src/storage/compaction/storage_merge.c",
        "bool drop_tombstones = spec->drop_tombstones && !place->walk.table;",
        "bool drop_tombstones = spec->drop_tombstones;"),
    "history-dropped": (
        "a compaction drops versions that open snapshots see",
        "src/storage/wos/rocks_open.c",
        "drop = filter->newer_ts <= filter->horizon;", "drop = true;"),
    "deleted-row-shown": (
        "a scan shows a row of tier 5 that was deleted since",
        "src/storage/table/table_walk.c",
        "    } else if (exact) {\n        step->low++;\n    }\n", "    }\n"),
    "segment-of-its-neighbour": (
        "a key is looked for in the wrong file",
        "src/storage/ros/manifest.c",
        "if (str_compare(table->segments[middle].low, key) <= 0)",
        "if (str_compare(table->segments[middle].low, key) < 0)"),
    "live-file-removed": (
        "the file of a table is taken for an old one",
        "src/storage/compaction/storage_files.c",
        "    set_obsolete(replaced, true);\n    set_obsolete(table, false);\n",
        "    set_obsolete(table, false);\n    set_obsolete(replaced, true);\n"),
    "bounds-too-tight": (
        "a scan passes over the row group whose last value it wants",
        "src/storage/table/table_walk.c",
        "datum_compare(&stats->max, &zone->low) < 0", "datum_compare(&stats->max, &zone->low) <= 0"),
    "load-forgotten": (
        "the log goes, and with it the only word of a load",
        "src/storage/compaction/storage_flush.c",
        "storage_save_tables(ctx, storage, &batch)",
        "wos_meta_write(ctx, storage->wos, batch.edits.data, batch.edits.count)"),
    "load-over-rows": (
        "rows are loaded among others that old snapshots see",
        "src/storage/write/load.c",
        "    if (!load->has_limit || str_compare(last, strbuf_str(&load->limit)) < 0)\n",
        "    if (last.ptr)\n"),
}


def find(build, name):
    """The first seed with which the test fails."""
    for seed in range(1, (SEEDS if name else 4) + 1):
        shutil.rmtree(FILES, ignore_errors=True)
        os.makedirs(FILES)
        code, _ = planted.execute([build + "/unit/storage_model_test"], timeout=TEST_SECONDS_MAX,
                                  env={**os.environ, "DBASPOT_SEED": str(seed), "TMPDIR": FILES})
        if code != 0:
            return f"found with seed {seed}"
    return ""


if __name__ == "__main__":
    planter = planted.Planter("dev", lambda name: ["storage_model_test"], find)
    sys.exit(planter.run(sys.argv[1:], BUGS))
