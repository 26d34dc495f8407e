#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the fixtures of a release: tests/upgrade/fixtures.py VERSION COMMIT RELEASED_PROGRAM [NAME...]

The released program runs VERSION/load.sql and is killed, once on a plain data directory and once on
an encrypted one. It also writes each of DEPLOYMENTS. sdk.tar.xz holds the commit's public headers and C examples.
NAMEs select archives. Run it with build/venv/bin/python, which has ONNX Runtime."""

import lzma
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path[1:1] = [str(HERE.parent / name) for name in ("server", "tools")]

import deployments  # noqa: E402
import features  # noqa: E402
import stores  # noqa: E402
from wire import Client, Server, expect  # noqa: E402

DEPLOYMENTS: dict[str, Any] = {
    "cluster": deployments.Shards,
    "unfinalized": deployments.Unfinalized,
    "prepared": deployments.PreparedShards,
    "archive": deployments.Archived,
    "subscription": deployments.Subscribed,
    "edge": deployments.Edge,
    "counter": deployments.Counted,
    "store": stores.Branched,
    "store_format_1": stores.FirstFormat,
    "store_cluster": stores.StoredCluster,
    "features": features.Features,
    "definitions": features.Definitions,
    "corrected": features.Corrected,
}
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
    with deployments.site(program) as cluster:
        for _ in range(deployment.nodes):
            cluster.new()
        deployment.write(cluster)
        for node in cluster.made:
            if node.is_running():
                node.kill()
        with tarfile.open(release / f"{name}.tar.xz", "w:xz") as archive:
            for path in sorted(cluster.directory.iterdir()):
                if path.suffix != ".log":
                    archive.add(path, path.name)


def main() -> None:
    version, commit, program, *names = sys.argv[1:]
    for name in names or (*VARIANTS, *DEPLOYMENTS, "sdk"):
        if name in VARIANTS:
            make_directory(os.path.abspath(program), HERE / version, name)
        elif name == "sdk":
            sdk = subprocess.check_output(["git", "archive", commit, "include", "examples/*.c"], cwd=HERE.parents[1])
            (HERE / version / "sdk.tar.xz").write_bytes(lzma.compress(sdk))
        else:
            make_deployment(os.path.abspath(program), HERE / version, name)


if __name__ == "__main__":
    main()
