#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes files of a portable build independent of the system, except for glibc and libgcc.

    tools/bundle.py PREFIX FOLDER FILE...

Copies what the FILEs link or load from PREFIX (build/portable/ARCH) to FOLDER, and edits them to
look there. The copies get private names, because the loader would take any library of the same
name that the process already has. src/os/bundle.c is
the counterpart at run time.
"""

import argparse
import os
import pathlib
import re
import shutil
import struct
import subprocess

PRIVATE = "dbaspot-"
LOADED_ON_FIRST_USE = [
    "libavro.so.23",
    "libcrypt.so.2",
    "libcurl.so.4",
    "libjansson.so.4",
    "libpq.so.5",
    "libxml2.so.16",
]
OF_THE_SYSTEM = re.compile(r"(lib(c|dl|gcc_s|m|pthread|resolv|rt|util)\.so|ld-linux)")

SHT_DYNSYM = 11
STB_WEAK, STB_GNU_UNIQUE = 2, 10
SYMBOL_BYTES, SYMBOL_INFO_AT = 24, 4


def patchelf(*arguments: str | pathlib.Path) -> str:
    return subprocess.check_output(["patchelf", *arguments], text=True)


def needed_by(file: pathlib.Path) -> list[str]:
    return [
        name for name in patchelf("--print-needed", file).split() if not OF_THE_SYSTEM.match(name)
    ]


def weaken_unique_symbols(file: pathlib.Path) -> None:
    """The loader would merge them between two copies of libstdc++, which can crash streams."""
    data = bytearray(file.read_bytes())
    sections_at, section_bytes, count = struct.unpack_from("<40xQ10xHH", data)
    for index in range(count):
        kind, start, size = struct.unpack_from(
            "<4xI16xQQ", data, sections_at + index * section_bytes
        )
        if kind != SHT_DYNSYM:
            continue
        for at in range(start + SYMBOL_INFO_AT, start + size, SYMBOL_BYTES):
            if data[at] >> 4 == STB_GNU_UNIQUE:
                data[at] = STB_WEAK << 4 | data[at] & 0xF
    file.write_bytes(data)


def redirect(file: pathlib.Path, folder: pathlib.Path) -> None:
    weaken_unique_symbols(file)
    renames = [
        word for name in needed_by(file) for word in ("--replace-needed", name, PRIVATE + name)
    ]
    if renames:
        patchelf(*renames, file)
    patchelf("--set-rpath", f"$ORIGIN/{os.path.relpath(folder, file.parent)}", file)


def bundle(prefix: pathlib.Path, folder: pathlib.Path, files: list[pathlib.Path]) -> None:
    strip = prefix.parent / f"tools/bin/{prefix.name}-conda-linux-gnu-strip"
    pending = LOADED_ON_FIRST_USE + [name for file in files for name in needed_by(file)]
    folder.mkdir(parents=True)
    while pending:
        name = pending.pop()
        copy = folder / (PRIVATE + name)
        if copy.exists():
            continue
        subprocess.run([strip, "--strip-unneeded", "-o", copy, prefix / "lib" / name], check=True)
        copy.chmod(0o755)
        pending += needed_by(copy)
        patchelf("--set-soname", copy.name, copy)
        redirect(copy, folder)
    for file in files:
        # The symbol table stays, for the stack traces of crash reports.
        subprocess.run([strip, "--strip-debug", file], check=True)
        redirect(file, folder)
    shutil.copytree(
        prefix / "share/zoneinfo",
        folder / "zoneinfo",
        ignore=shutil.ignore_patterns("*.*", "right", "build"),
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("prefix", type=pathlib.Path)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("files", type=pathlib.Path, nargs="+")
    args = parser.parse_args()
    bundle(args.prefix, args.folder, args.files)


if __name__ == "__main__":
    main()
