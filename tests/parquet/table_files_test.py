#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the files of TPC-H's largest table leave uncompressed, and what that costs.

    tests/parquet/table_files_test.py DBASPOT [TEST...]
"""

import math
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from interop_test import pa, pq

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench" / "tpch"))
import schema

PROGRAM = os.path.abspath(sys.argv.pop(1))
PAGE_ROWS = 2048
COLUMNS_OF_Q6 = {"l_shipdate", "l_discount", "l_quantity", "l_extendedprice"}


def packed_bytes(data, chunk):
    """An estimate of the chunk's size with each page compressed."""
    start, size = chunk.dictionary_page_offset or chunk.data_page_offset, chunk.total_compressed_size
    step = math.ceil(size / math.ceil(chunk.num_values / PAGE_ROWS))
    return sum(len(pa.compress(data[at:min(at + step, start + size)], "zstd")) for at in range(start, start + size, step))


class Lineitem(unittest.TestCase):
    def test_scans_decompress_little_and_files_stay_small(self):
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run([PROGRAM, "workload", "tpch", "--scale", "0.02", "--out", directory], check=True,
                           capture_output=True)
            subprocess.run([PROGRAM, "shell", f"{directory}/db", "-q", "-c", schema.TABLES["lineitem"], "-c",
                            f"COPY lineitem FROM '{directory}/lineitem.csv' (FORMAT csv, HEADER)", "-c", "VACUUM"], check=True)
            read = decompressed = size = saved = 0
            for path in Path(directory, "db", "ros").glob("*.parquet"):
                data, footer = path.read_bytes(), pq.read_metadata(path)
                size += len(data)
                for group in map(footer.row_group, range(footer.num_row_groups)):
                    for chunk in map(group.column, range(group.num_columns)):
                        is_plain = chunk.compression == "UNCOMPRESSED"
                        saved += max(chunk.total_compressed_size - packed_bytes(data, chunk), 0) if is_plain else 0
                        if chunk.path_in_schema in COLUMNS_OF_Q6:
                            read += chunk.total_uncompressed_size
                            decompressed += 0 if is_plain else chunk.total_uncompressed_size
        self.assertLess(decompressed, read / 2)
        self.assertLess(size, 1.03 * (size - saved))


if __name__ == "__main__":
    unittest.main()
