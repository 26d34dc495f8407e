#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the fixtures of a release: tests/upgrade/fixtures.py VERSION COMMIT RELEASED_PROGRAM

The released program runs VERSION/load.sql and is killed, once on a plain data directory and once on
an encrypted one. It also writes each of deployments.py. sdk.tar.xz holds the commit's public headers and C examples."""

import lzma
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path[1:1] = [str(HERE.parent / name) for name in ("server", "tools")]

from deployments import DEPLOYMENTS, site  # noqa: E402
from wire import Client, Server, expect  # noqa: E402

VARIANTS = ("plain", "encrypted")
TEST_KEY = "0123456789abcdef" * 4


def key_flags(variant: str, directory: str) -> list[str]:
    if variant == "plain":
        return []
    key = Path(directory, "key")
    key.write_text(TEST_KEY, encoding="ascii")
    key.chmod(0o600)
    return [f"--encryption-key-file={key}"]


def psql(where: tuple[str, int], script: Path, *options: str) -> str:
    """The rows and SQLSTATEs that a script prints."""
    command = ["psql", "-XqAt", "-h", where[0], "-p", str(where[1]), "-U", "postgres"]
    return subprocess.run(
        [*command, "-v", "VERBOSITY=sqlstate", *options, "-f", str(script)],
        env={"PATH": os.environ["PATH"], "PGCLIENTENCODING": "UTF8"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=True,
    ).stdout


def make_directory(program: str, release: Path, variant: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        # Without a cache, flushed rows are not counted as in memory.
        flags = ["--log-segment-size=1MB", "--cache-limit=1kB", *key_flags(variant, directory)]
        server = Server(program, *flags, directory=directory)
        try:
            errors = psql(("127.0.0.1", server.port), release / "load.sql", "-v", "dbaspot=1")
            expect(errors == "", errors)
            with Client(server) as client:
                tiers = dict(client.rows("SELECT tier, rows FROM dbaspot.tiers WHERE table_name = 'item'"))
                total = int(client.value("SELECT count(*) FROM item"))
            # The row store's size is only estimated, but it must hold what the other tiers do not.
            memory, files = int(tiers["memory"]), int(tiers["files"])
            expect(memory and files and memory + files < total, f"a tier is empty: {tiers}")
        finally:
            server.process.kill()
            server.process.wait()
        with tarfile.open(release / f"{variant}.tar.xz", "w:xz") as archive:
            archive.add(Path(directory, "data"), "data")


def make_deployment(program: str, release: Path, name: str) -> None:
    deployment = DEPLOYMENTS[name]
    with site(program) as cluster:
        for _ in range(deployment.nodes):
            cluster.new()
        deployment.write(cluster)
        for node in cluster.nodes:
            if node.is_running():
                node.kill()
        with tarfile.open(release / f"{name}.tar.xz", "w:xz") as archive:
            for path in sorted(cluster.directory.iterdir()):
                if path.suffix != ".log":
                    archive.add(path, path.name)


def main() -> None:
    version, commit, program = sys.argv[1:]
    for variant in VARIANTS:
        make_directory(os.path.abspath(program), HERE / version, variant)
    for name in DEPLOYMENTS:
        make_deployment(os.path.abspath(program), HERE / version, name)
    sdk = subprocess.check_output(["git", "archive", commit, "include", "examples/*.c"], cwd=HERE.parents[1])
    (HERE / version / "sdk.tar.xz").write_bytes(lzma.compress(sdk))


if __name__ == "__main__":
    main()
