#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Does each fuzz target find a bug in what it feeds?

    tests/fuzz/planted_test.py [TARGET...]      the names below; none: all
    tests/fuzz/planted_test.py --places         only whether each has its place in the sources
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tools"))
import planted

SECONDS = 120

# fuzz target: what is broken, file, the piece of source, what is planted
BUGS = {
    "backup_manifest_fuzz": (
        "a file may lie outside the data directory",
        "src/backup/manifest.c", "!checkpoint_path_is_valid(path) || ", ""),
    "server_conn_fuzz": (
        "a message may be shorter than its own length field",
        "src/server/conn_protocol.c", "if (length < 4 || length > bytes_max) {",
        "if (length > bytes_max) {"),
    "cluster_net_frame_fuzz": (
        "a frame is checked before all of it has arrived",
        "src/cluster/net/frame.c", "    if (reader.bad)\n        return OK;\n    if (checksum", "    if (checksum"),
    "capi_query_fuzz": (
        "a remainder by zero is taken",
        "src/types/numeric.c",
        "        return OK;\n    }\n    if (numeric_signum(b) == 0)\n"
        "        return error_raise(ctx, E_DIVISION_BY_ZERO, \"division by zero\");\n",
        "        return OK;\n    }\n"),
    "node_copy_fuzz": (
        "a quote inside a quoted field is written once",
        "src/copy/copy_format.c",
        "if (value.ptr[i] == options->quote || value.ptr[i] == options->escape)",
        "if (value.ptr[i] == options->escape && options->escape != options->quote)"),
    "capi_arrow_arrow_fuzz": (
        "offsets may go backwards",
        "src/capi/arrow/arrow_import.c", "if (*begin < 0 || *end < *begin)", "if (*begin < 0)"),
    "storage_parquet_parquet_fuzz": (
        "a code may lie outside the dictionary",
        "src/storage/parquet/values.c", "greatest_code(out, count) >= codes_count)",
        "greatest_code(out, count) == UINT32_MAX)"),
    "storage_wal_recover_fuzz": (
        "a record may end beyond its segment",
        "src/storage/wal/record.c", "|| header->length > size ||", "||"),
    "storage_write_writeset_fuzz": (
        "a row may end beyond its record",
        "src/storage/write/writeset_code.c", "if (rest.len < whole)", "if (rest.len + 1 < whole)"),
}


def find(build, name):
    """Runs the bug's target until it fails; without a bug, every one on the seeds that are kept."""
    seconds = {"FUZZ_SECONDS": str(SECONDS if name else 1)}
    code, _ = planted.execute(["tools/fuzz", build, *([name] if name else [])], cwd=planted.COPY,
                              env={**os.environ, **seconds}, timeout=20 * SECONDS)
    return "found" if code else ""


if __name__ == "__main__":
    planter = planted.Planter("fuzz", lambda name: [name or "fuzzers"], find)
    sys.exit(planter.run(sys.argv[1:], BUGS))
