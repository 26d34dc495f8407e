# SPDX-License-Identifier: Apache-2.0
"""The C sources in embedded/, compiled into a library of this process."""

import ctypes
import importlib.util
import subprocess
import sys
from pathlib import Path

BENCH = Path(__file__).resolve().parent


def load(directory: str, program: str, with_duckdb: bool) -> ctypes.CDLL:
    """dbaspot's library must lie beside `program`."""
    build, path = Path(program).parent, Path(directory, "cases.so")
    if not (build / "libdbaspot.so").exists():
        sys.exit(f"{build}/libdbaspot.so is missing: run `make release`")
    subprocess.run(["cc", "-O2", "-Wall", "-Werror", "-shared", "-fPIC", "-o", path,
                    *sorted(BENCH.glob("embedded/*.c")), f"-I{BENCH.parent}/include", f"-L{build}",
                    "-ldbaspot", "-lsqlite3", "-ldl", f"-Wl,-rpath,{build}"], check=True)
    library = ctypes.CDLL(str(path))
    library.bench_open.restype = library.bench_attach.restype = ctypes.c_void_p
    library.bench_open.argtypes = [ctypes.c_char_p, ctypes.c_char_p, ctypes.c_int, ctypes.c_int64]
    library.bench_attach.argtypes = [ctypes.c_char_p, ctypes.c_char_p, ctypes.c_int]
    library.bench_run.restype = library.bench_random.restype = ctypes.c_double
    library.bench_run.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_double]
    library.bench_random.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int64,
                                     ctypes.c_double]
    library.bench_close.argtypes = library.bench_version.argtypes = [ctypes.c_void_p]
    library.bench_version.restype = ctypes.c_char_p
    if with_duckdb:
        # The module is the library, too; it needs Python's symbols, which this process has.
        found = importlib.util.find_spec("_duckdb") or importlib.util.find_spec("duckdb.duckdb")
        assert found and found.origin
        library.bench_load_duckdb(found.origin.encode())
    return library
