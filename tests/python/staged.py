# SPDX-License-Identifier: Apache-2.0
"""Lays the Python package out as its wheel does, around the library in the first argument, and imports it."""

import atexit
import contextlib
import pathlib
import shutil
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
SITE = pathlib.Path(tempfile.mkdtemp())
atexit.register(shutil.rmtree, SITE)
shutil.copytree(ROOT / "packaging/python/dbaspot", SITE / "dbaspot")
(SITE / "dbaspot/libdbaspot.so").symlink_to(pathlib.Path(sys.argv[1]).resolve())
(SITE / "dbaspot-0.dist-info").mkdir()
(SITE / "dbaspot-0.dist-info/METADATA").write_text("Name: dbaspot\nVersion: 0\n")
shutil.copy(ROOT / "packaging/python/entry_points.txt", SITE / "dbaspot-0.dist-info")
sys.path[:0] = [str(SITE), str(ROOT / "tests/server")]
sys.dont_write_bytecode = True

import dbaspot
from wire import expect, main

__all__ = ["ROOT", "SITE", "dbaspot", "equal", "expect", "main", "raises"]


def equal(found, wanted):
    expect(found == wanted, f"{found!r} is not {wanted!r}")


@contextlib.contextmanager
def raises(kind, sqlstate=None):
    try:
        yield
    except kind as error:
        equal(sqlstate and error.sqlstate, sqlstate)
    else:
        expect(False, f"no {kind.__name__} was raised")
