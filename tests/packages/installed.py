# SPDX-License-Identifier: Apache-2.0
"""Finds and unpacks the files of `make package`, and makes tests/http importable."""

import contextlib
import pathlib
import platform
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/http"))
sys.dont_write_bytecode = True

import web
from web import equal, expect

__all__ = ["equal", "expect", "web"]

ARCHS = ("x86_64", "aarch64")
HOST = platform.machine()
TOOLS = ROOT / "build/portable/tools"


def output(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=900, **options)
    expect(result.returncode == 0, f"{command[-3:]} gave {result.returncode}: {result.stdout[-4000:]}{result.stderr[-4000:]}")
    return result.stdout


def package(pattern):
    found = list((ROOT / "build/packages").glob(pattern))
    expect(len(found) == 1, f"build/packages has {len(found)} of {pattern}; run make package")
    return found[0]


def wheel(arch=HOST):
    return package(f"*-manylinux_2_28_{arch}.whl")


@contextlib.contextmanager
def folder():
    with tempfile.TemporaryDirectory(prefix="dbaspot-package-") as name:
        yield pathlib.Path(name)


def unpack(prefix, arch=HOST):
    """As docs/install.md does."""
    prefix.mkdir()
    output("tar", "-xf", package(f"*-linux-{arch}.tar.gz"), "-C", prefix, "--strip-components", "1")
    return prefix


def sysroot(arch):
    return TOOLS / f"{arch}-conda-linux-gnu/sysroot"


def libgcc(arch):
    return next(TOOLS.glob(f"lib/gcc/{arch}-conda-linux-gnu/*/libgcc_s.so.1"))


def program_for(home, arch, system=None):
    """The archive's program; for another processor, a script that runs it under QEMU with glibc 2.28, or in the tree `system`."""
    program = unpack(home / arch, arch) / "bin/dbaspot"
    if arch == HOST:
        return str(program)
    script = home / f"dbaspot-{arch}"
    script.write_text(f'#!/bin/sh\nexec qemu-{arch}-static -cpu neoverse-n1 -L "{system or sysroot(arch)}" '
                      f'-E LD_LIBRARY_PATH="{libgcc(arch).parent}" "{program}" "$@"\n')
    script.chmod(0o755)
    return str(script)


def printed_by_example(source):
    """The words that an example's opening comment promises."""
    text = re.search(r'Prints:(.*?)("""|\*/|#include)', source.read_text(), re.DOTALL)[1]
    return [word for word in text.split() if word not in ("*", "//")]
