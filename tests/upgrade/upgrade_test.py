#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Release promises: tests/upgrade/upgrade_test.py BUILD_DIR [--sanitize=LIST] [--only REGEX]

The data directories of each release open whole and answer as PostgreSQL does after the same
statements. Its clusters, backups, audit logs, slots and edges go on working. Programs compiled against a release's headers run with today's shared library."""

import argparse
import difflib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parent / name) for name in ("server", "tools", "embedded")]

from check import promised, run  # noqa: E402
from deployments import site  # noqa: E402
from fixtures import DEPLOYMENTS, VARIANTS, key_flags, psql  # noqa: E402
from postgres import Postgres  # noqa: E402
from wire import Client, Failed, Server, expect  # noqa: E402

WITHOUT_XMIN = ("0.1.0", "d8af045")
SCRIPTS = ["read.sql", "change.sql", "read.sql"]


def expect_same(found, wanted):
    difference = difflib.unified_diff(wanted.splitlines(), found.splitlines(), n=0, lineterm="")
    expect(found == wanted, "\n".join(list(difference)[:20]))


def expect_stamps(server, release):
    """Rows from before format 5 have the frozen xmin until they are written, also after compaction and a restart."""
    with Client(server) as client:
        client.rows("VACUUM keyless")
        found = client.rows("SELECT count(*) FILTER (WHERE xmin = '2') > 0, count(*) FILTER (WHERE xmin <> '2') FROM keyless")
    expect(found == [["t", "1"] if release.name in WITHOUT_XMIN else ["f", "51"]], f"old rows, and the one that change.sql adds: {found}")


def reference_answers(release):
    with Postgres() as peer:
        expect_same(psql(peer.where, release / "load.sql"), "")
        answers = [psql(peer.where, release / script) for script in SCRIPTS]
    expect("ERROR" not in answers[0] + answers[-1], "read.sql fails on PostgreSQL")
    return answers


def expect_shell_upgrades_on_request(program, data):
    def contents():
        return {path: path.read_bytes() for path in Path(data).rglob("*") if path.is_file() and path.name != "dbaspot.lock"}

    before = contents()
    shell = [program, "shell", data, "-XAtq", "-c", "SET timezone = 'Asia/Tokyo'", "-c", "SELECT count(*) > 0 FROM keyless"]
    expect_same(run(shell), "t\n")
    expect(contents() == before, "a query has changed the directory")
    expect_same(run([*shell, "-c", "CREATE TABLE written (); DROP TABLE written", "-c", "SHOW timezone"]), "t\nAsia/Tokyo\n")
    expect(contents() != before, "a write has not reached the directory")


def directory_opens(build, release, variant, answers, directory):
    program, flags = str(build / "dbaspot"), key_flags(variant, directory)
    if variant == "plain" and release.name in WITHOUT_XMIN:
        expect_shell_upgrades_on_request(program, shutil.copytree(f"{directory}/data", f"{directory}/for_shell"))
    steps = list(zip(SCRIPTS, answers, strict=True))
    for part in (steps, steps[-1:]):
        with Server(program, *flags, directory=directory) as server:
            for script, wanted in part:
                expect_same(psql(("127.0.0.1", server.port), release / script), wanted)
            expect_stamps(server, release)
    # The first start has fixed the literals of indexes, so another default zone finds them intact.
    run([program, "check", *flags, "--timezone=Pacific/Honolulu", f"{directory}/data"])


def deployment_goes_on(build, deployment, directory):
    with site(str(build / "dbaspot")) as cluster:
        for _ in range(deployment.nodes):
            cluster.new()
        shutil.copytree(directory, cluster.directory, dirs_exist_ok=True)
        deployment.go_on(cluster)


def programs_run(build, sanitize, directory):
    headers = "".join(path.read_text() for path in Path(directory, "include").iterdir())
    declared = set(re.findall(r"\b(dbaspot_\w+)\(", headers)) - {"dbaspot_plugin_entry"}  # a plugin defines it
    exported = set(run(["nm", "-Dj", "--without-symbol-versions", build / "libdbaspot.so.0"]).split())
    expect(declared and declared <= exported, f"no longer exported: {declared - exported}")
    sources = sorted(Path(directory, "examples").glob("*.c"))
    expect(sources, "no examples")
    for source in sources:
        binary = source.with_suffix("")
        flags = [f"-I{directory}/include", f"-Wl,-rpath,{build}", "-pthread"]
        flags += [f"-fsanitize={sanitize}"] if sanitize else []
        run([os.environ.get("CC", "cc"), source, build / "libdbaspot.so.0", "-o", binary, *flags])
        expect_same(run([binary], cwd=directory), promised(source))
    for source in Path(directory, "examples").glob("plugin/*.c"):
        plugin = source.with_suffix(".so")
        run([os.environ.get("CC", "cc"), "-shared", "-fPIC", f"-I{directory}/include", source, "-o", plugin])
        with Server(str(build / "dbaspot"), "--plugins", str(plugin)) as server, Client(server) as client:
            client.rows(f"CREATE EXTENSION {source.stem}")
            expect(client.value("SELECT harmonic_mean(x) FROM unnest('{1,3}'::float8[]) x") == "1.5", "the plugin's aggregate")


def passes(archive, test, *arguments):
    with tempfile.TemporaryDirectory() as directory:
        try:
            shutil.unpack_archive(archive, directory)
            test(*arguments, directory)
        except (Failed, subprocess.CalledProcessError) as error:
            print(f"FAIL {archive}\n{traceback.format_exc()}{getattr(error, 'output', '')}")
            return False
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--sanitize", default="")
    parser.add_argument("--only", default="", help="the archives whose RELEASE/NAME matches")
    options = parser.parse_args()
    build, results = options.build.resolve(), []
    for release in sorted(path.parent for path in HERE.glob("*/load.sql")):
        names = [path.name.removesuffix(".tar.xz") for path in sorted(release.glob("*.tar.xz"))]
        names = [name for name in names if re.search(options.only, f"{release.name}/{name}")]
        answers = reference_answers(release) if set(names) & set(VARIANTS) else None
        for name in names:
            archive = release / f"{name}.tar.xz"
            if name in VARIANTS:
                results.append(passes(archive, directory_opens, build, release, name, answers))
            elif name == "sdk":
                results.append(passes(archive, programs_run, build, options.sanitize))
            else:
                results.append(passes(archive, deployment_goes_on, build, DEPLOYMENTS[name]))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
